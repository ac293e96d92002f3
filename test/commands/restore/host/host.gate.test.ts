import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { verify } from '../../../../src/check/verify.ts';
import { ToolError } from '../../../../src/errors.ts';
import { findHost } from '../../../../src/host/find.ts';
import { plainContext } from '../../../../src/context.ts';
import { prepareHost } from '../../../../src/commands/restore/host/host.ts';
import { restoreOnHost } from '../../../../src/commands/restore/restore.ts';
import type { RestoreResult } from '../../../../src/commands/restore/result.ts';
import type { RestoreTarget } from '../../../../src/output/member-target.ts';
import type { HostService } from '../../../../src/commands/restore/request.ts';
import { buildDatabase, put, sealed, text } from '../../../store/database-builder.ts';
import { zipOf } from '../../../support/archives.ts';
import { hostTree, podManifest } from '../../../support/host-trees.ts';
import { until } from '../../../support/wait.ts';

const PASSWORD = 'hunter2';
const HASH = createHash('sha256').update(PASSWORD).digest('hex').slice(0, 12);
const backupWith = (key: string): Uint8Array => sealed(buildDatabase({ records: [put(2, key)] }));

interface Case {
  token?: string;
  backup?: Uint8Array;
  name?: string;
  target?: (server: string) => RestoreTarget;
  environment?: Record<string, string>;
  /** The files of a host on which the server has never run. */
  files?: Record<string, string>;
}

for (const kind of ['k3s', 'rke2']) {
  const variable = `${kind.toUpperCase()}_TOKEN`;
  const config = `etc/rancher/${kind}/config.yaml`;
  const unit = (flags = ''): Record<string, string> => ({
    [`etc/systemd/system/${kind === 'k3s' ? kind : 'rke2-server'}.service`]: `[Service]\nEnvironmentFile=-/env\nExecStart=/bin/${kind} server ${flags}`,
  });

  async function outcomeOf(t: TestContext, given: Case): Promise<string> {
    const server = `var/lib/rancher/${kind}/server`;
    const {
      token = `K10abc::server:${PASSWORD}\n`,
      backup = backupWith(`/bootstrap/${HASH}`),
      name = 'b.db',
      environment = {},
    } = given;
    const root = hostTree(t, {
      ...(given.files ?? { [`${server}/db/etcd/config`]: 'name: a', [`${server}/token`]: token }),
      [name]: backup,
    });
    const out = join(root, 'out');
    const target = given.target?.(join(root, server)) ?? { allMembers: out };
    const before = readdirSync(root);
    let report: RestoreResult;
    try {
      report = await restoreOnHost(join(root, name), { root, target }, plainContext({ environment }));
    } catch (error) {
      assert.ok(error instanceof ToolError);
      assert.doesNotMatch(`${error.message} ${error.hint}`, /hunter/);
      assert.deepEqual(readdirSync(root), before);
      return error.code;
    }
    if (report.output === null) return 'restores';
    assert.deepEqual(readdirSync(root), [...before, 'out'].sort());
    assert.deepEqual(readdirSync(out), [basename(report.output)]);
    const { verdict, kind: form } = await verify(report.output);
    assert.deepEqual([verdict, form], ['GOOD', 'backup']);
    const steps = report.steps.flatMap((step) => [step.text, ...step.commands]).join('\n');
    assert.doesNotMatch(steps, /hunter/);
    const parts = {
      reset: `${kind} server --cluster-reset --cluster-reset-restore-path=${report.output} `,
      edit: 'remove the setting server',
      identity: ' --config=/c.yaml --node-ip=10.0.0.5',
      flag: ` --token="$${variable}"`,
      prompt: `read -rs ${variable}`,
    };
    return Object.entries(parts)
      .flatMap(([part, text]) => (steps.includes(text) ? part : []))
      .join(', ');
  }

  const CASES: ReadonlyArray<[title: string, Case, outcome: string]> = [
    ['the right token', {}, 'reset'],
    ['a gzipped backup', { name: 'b.db.gz', backup: gzipSync(backupWith(`/bootstrap/${HASH}`)) }, 'reset'],
    [
      'a zipped backup',
      {
        name: 'b.db.zip',
        backup: zipOf({ token: text(PASSWORD), 'b.db': backupWith(`/bootstrap/${HASH}`) }),
      },
      'reset',
    ],
    [
      'a target in its directory',
      { target: (server) => ({ dataDir: join(server, 'db/etcd') }) },
      'restore.handover',
    ],
    [
      'all members in its directory',
      { target: (server) => ({ allMembers: join(server, 'db') }) },
      'restore.handover',
    ],
    ['a target elsewhere', { target: (server) => ({ dataDir: join(server, 'copy.etcd') }) }, 'restores'],
    ['another token', { token: 'hunter3' }, 'restore.token'],
    ['no token', { token: '' }, 'restore.token'],
    [
      'the right token in a variable',
      { token: 'hunter3', environment: { [variable]: PASSWORD } },
      'reset, flag',
    ],
    [
      'a server that has joined another',
      { files: { ...unit(), [config]: `token: ${PASSWORD}\nserver: https://a:6443` } },
      'reset, edit',
    ],
    [
      'an address and a configuration in the unit',
      { files: { ...unit('-i 10.0.0.5 --config /c.yaml'), 'c.yaml': `token: ${PASSWORD}` } },
      'reset, identity',
    ],
    ['a new host without a token', { files: unit() }, 'restore.token'],
    ['the token in a flag', { files: unit(`-t ${PASSWORD}`) }, 'reset, flag, prompt'],
    [
      'the token in the environment file',
      { files: { ...unit(), env: `${variable}='${PASSWORD}'` } },
      'reset, flag, prompt',
    ],
    [
      'the token in a file that the configuration names',
      { files: { ...unit(), [config]: 'token-file: /secret', secret: PASSWORD } },
      'reset',
    ],
    [
      'the right token in a variable, and another for the service',
      { files: { ...unit(), [config]: 'token: hunter3' }, environment: { [variable]: PASSWORD } },
      'restore.token',
    ],
    ['the backup of another program', { backup: backupWith('key') }, 'restore.token'],
    ['a damaged backup', { backup: backupWith(`/bootstrap/${HASH}`).fill(1, -4) }, 'backup.digest'],
  ];
  for (const [title, given, outcome] of CASES)
    test(`${kind} with ${title}: ${outcome}`, async (t) => assert.equal(await outcomeOf(t, given), outcome));
}

test('does not take a later copy for the stopped manifest', async (t) => {
  const manifest = podManifest({ args: ['--data-dir=/var/lib/etcd'] });
  const root = hostTree(t, { 'etc/kubernetes/etcd.yaml': manifest });
  const parked = join(root, 'etc/kubernetes/etcd.yaml');
  const copy = (text: string): Promise<void> =>
    until(
      () => (
        writeFileSync(`${parked}.save`, text),
        statSync(`${parked}.save`).ctimeMs > statSync(parked).ctimeMs
      ),
    );
  await copy(manifest);
  assert.equal(findHost({ root }).source, parked);
  await copy(manifest.replace('/var/lib/etcd', '/var/lib/etcd/old'));
  assert.throws(() => findHost({ root }, { isClient: true }), { code: 'host.several' });
  await copy(`${manifest}# edited\n`);
  assert.throws(() => findHost({ root }), { code: 'host.several' });
  assert.equal(findHost({ root }, { isClient: true }).source, parked);
});

for (const [title, path, text] of [
  ['manifest', 'tmp/etcd.yaml', podManifest({ args: ['--data-dir=/var/lib/etcd'], dataPath: '/srv/etcd' })],
  ['unit', 'lib/systemd/system/etcd.service', '[Service]\nExecStart=/usr/bin/etcd --data-dir /srv/etcd\n'],
] as const)
  test(`does not pass over a stopped ${title} with later data`, (t) => {
    const [old, later] = ['var/lib/etcd/member/snap/db', 'srv/etcd/member/snap/db'] as const;
    const root = hostTree(t, {
      [path]: text,
      [old]: '',
      [later]: '',
      'etc/kubernetes/etcd.yaml': podManifest({ args: ['--data-dir=/var/lib/etcd'] }),
    });
    utimesSync(join(root, old), 1, 1);
    assert.throws(() => findHost({ root }), { code: 'host.several' });
  });

test("takes no steps from the service on another machine's disk", async (t) => {
  const root = hostTree(t, {
    'etc/kubernetes/manifests/etcd.yaml': podManifest({ args: ['--data-dir=/var/lib/etcd'] }),
    'etc/machine-id': 'another',
  });
  const options = { root, target: { allMembers: 'out' } };
  assert.deepEqual(await prepareHost(options, plainContext()), []);
});

for (const [listened, isMoved] of [
  ['127.0.0.1:2390', true],
  ['0.0.0.0:2390', true],
  ['0.0.0.0:2380,http://0.0.0.0:2390', false],
] as const)
  test(`${isMoved ? 'accepts' : 'ignores'} an unadvertised peer URL with listeners on ${listened}`, async (t) => {
    const args = [
      '--initial-advertise-peer-urls=http://127.0.0.1:2380',
      `--listen-peer-urls=http://${listened}`,
    ];
    const root = hostTree(t, { 'etc/kubernetes/manifests/etcd.yaml': podManifest({ args }) });
    const options = { root, target: { allMembers: 'out' } };
    const [service] = (await prepareHost(options, plainContext())) as HostService[];
    assert.equal(service!.peerUrls!.includes('http://127.0.0.1:2390'), isMoved);
  });

test('names the tool of another installation', async (t) => {
  const root = hostTree(t, { 'var/lib/k0s/x': '' });
  const notices: string[] = [];
  const context = plainContext({ notice: (line) => void notices.push(line) });
  await prepareHost({ root, target: { allMembers: 'out' } }, context);
  assert.match(notices.join(), /k0s restore/);
});
