import assert from 'node:assert/strict';
import { test } from 'node:test';
import { option, shellQuote } from '../../../../src/base/text/shell.ts';
import type { HostService } from '../../../../src/commands/restore/request.ts';
import { planNextSteps } from '../../../../src/commands/restore/host/next-steps.ts';

type Restored = Parameters<typeof planNextSteps>[0];

const memberAt = (name: string, host = name): Restored['members'][number] => ({
  id: 1n,
  name,
  peerUrls: [`http://${host}:2380`],
  isLearner: false,
  dataDir: `out/${name}.etcd`,
  walDir: `out/${name}.etcd/member/wal`,
});

const serviceOf = (name: string, over: Partial<HostService> = {}): HostService => ({
  selector: `app_${name}`,
  flags: [],
  isManaged: true,
  name,
  peerUrls: [`http://${name}:2380`],
  dataDir: '/data',
  walDir: undefined,
  ...over,
});

/** Returns the steps after a restore of the members a, b and c, on the host of b. */
const stepsOf = (over: Partial<Restored> = {}): ReturnType<typeof planNextSteps> =>
  planNextSteps({
    members: ['a', 'b', 'c'].map((name) => memberAt(name)),
    oldMembers: [],
    token: 't',
    isTokenRandom: true,
    isAllMembers: true,
    databaseBytes: 100,
    targetVersion: '3.7',
    services: [serviceOf('b')],
    ...over,
  });

const commandsOf = (over?: Partial<Restored>): string[] => stepsOf(over).flatMap(({ commands }) => commands);

test('prints no command for another host', () => {
  assert.deepEqual(commandsOf(), ['etcdkit member install out/b.etcd']);
  assert.match(
    stepsOf({ isRescue: true })[0]!.text,
    /member stop --restored NAME.etcd on every other old host/,
  );
});

test('points to member restore, if that gives the same data', () => {
  const [path, dataDir] = [import.meta.filename, import.meta.dirname];
  const services = [serviceOf('b', { canRestoreMember: true, dataDir })];
  const restore = 'etcdkit member restore';
  assert.deepEqual(commandsOf({ services, path, digest: 'good' }), [`${restore} ${shellQuote(path)}`]);
  assert.deepEqual(commandsOf({ services, path: '-', digest: 'good' }), [`${restore} BACKUP`]);
  assert.deepEqual(commandsOf({ services, path: dataDir, digest: 'recovered', isRescue: true }), [restore]);
  assert.deepEqual(commandsOf({ services, path, digest: 'recovered' }), [
    'etcdkit member install out/b.etcd',
  ]);
});

test('chains the commands for the containers of this host, with each check before the first install', () => {
  const services = ['a', 'b'].map((name) => serviceOf(name, { flags: [option('installation', name)] }));
  const chain = [
    'etcdkit member stop --restored out/a.etcd --installation b',
    'etcdkit member install out/a.etcd --installation a',
    'etcdkit member install out/b.etcd --installation b',
  ];
  const members = [memberAt('a'), memberAt('b')];
  assert.deepEqual(commandsOf({ services, members, isRescue: true }), [chain.join(' && ')]);
});

test('finds the host of a member without a name by its peer URL', () => {
  const commands = commandsOf({ members: [memberAt('a'), memberAt('unnamed-2', 'b')] });
  assert.ok(commands.includes('etcdkit member install out/unnamed-2.etcd'));
});

const OBSTACLES: Record<string, Partial<Restored>> = {
  'a service that is too old': { services: [serviceOf('b', { version: '3.6' })] },
  'a service that cannot be stopped': { services: [serviceOf('b', { isManaged: false })] },
  'a namesake in another cluster': { services: [serviceOf('b', { peerUrls: ['http://staging:2380'] })] },
  'two projects with the same member': { services: [serviceOf('b'), serviceOf('b')] },
  'a chosen token': { isTokenRandom: false },
  'a pod of a StatefulSet': { members: [memberAt('b', 'etcd-0.etcd-headless.apisix.svc.cluster.local')] },
};

for (const [title, over] of Object.entries(OBSTACLES))
  test(`names no command or path of this host for ${title}`, () => {
    assert.doesNotMatch(commandsOf(over).join('\n'), /etcdkit|systemctl|\/data|\/var\/lib/);
  });

test('says first that the members are not those of this host', () => {
  const [first] = stepsOf(OBSTACLES['a namesake in another cluster']);
  assert.match(first!.text, /^this host's etcd is none of these members;.* --initial-cluster$/);
  assert.doesNotMatch(stepsOf({ services: [] })[0]!.text, /none of these/);
});
