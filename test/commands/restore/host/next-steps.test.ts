import assert from 'node:assert/strict';
import { test } from 'node:test';
import { option } from '../../../../src/base/text/shell.ts';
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
    clusterId: 0x1234567890n,
    token: 't',
    isTokenRandom: true,
    isAllMembers: true,
    databaseBytes: 100,
    targetVersion: '3.7',
    services: [serviceOf('b')],
    ...over,
  });

const commandsOf = (over?: Partial<Restored>): string[] => stepsOf(over).flatMap(({ commands }) => commands);

test('stops the other hosts, and installs on this one first', () => {
  assert.deepEqual(commandsOf(), [
    'scp -rp out/a.etcd a:restore-12345678.etcd',
    'scp -rp out/c.etcd c:restore-12345678.etcd',
    'ssh -t a etcdkit member stop',
    'ssh -t c etcdkit member stop',
    'etcdkit member install out/b.etcd',
    'ssh -t a etcdkit member install restore-12345678.etcd',
    'ssh -t c etcdkit member install restore-12345678.etcd',
  ]);
});

test('ends with member start on a control plane, unless it is the only member', () => {
  const services = [serviceOf('b', { isControlPlane: true })];
  assert.equal(commandsOf({ services }).at(-1), 'etcdkit member start');
  assert.deepEqual(commandsOf({ services, members: [memberAt('b')] }), ['etcdkit member install out/b.etcd']);
});

test('selects each container of this host, without ssh', () => {
  const services = ['a', 'b'].map((name) => serviceOf(name, { flags: [option('installation', name)] }));
  assert.deepEqual(commandsOf({ services, members: [memberAt('a'), memberAt('b')] }), [
    'etcdkit member stop --installation b',
    'etcdkit member install out/a.etcd --installation a',
    'etcdkit member install out/b.etcd --installation b',
  ]);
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
