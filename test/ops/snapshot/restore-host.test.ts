import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { shellQuote } from '../../../src/bytes/text/shell.ts';
import { ToolError } from '../../../src/errors.ts';
import { findHost } from '../../../src/host/find.ts';
import { plainContext } from '../../../src/input/context.ts';
import { prepareHost } from '../../../src/ops/snapshot/restore-host.ts';
import type { RestoreTarget } from '../../../src/ops/snapshot/restore.ts';
import { buildDatabase, metaRows, put, sealed, text } from '../../store/database-builder.ts';
import { zipOf } from '../../support/archives.ts';
import { pod } from '../../support/doctor-facts.ts';
import { hostTree, podManifest } from '../../support/host-trees.ts';
import { until } from '../../support/wait.ts';

const PASSWORD = 'hunter2';
const HASH = createHash('sha256').update(PASSWORD).digest('hex').slice(0, 12);
const backupWith = (key: string): Uint8Array => sealed(buildDatabase({ records: [put(2, key)] }));

interface Case {
  token?: string;
  backup?: Uint8Array;
  name?: string;
  target?: (server: string) => RestoreTarget;
  environment?: Record<string, string>;
  targetVersion?: '3.5' | '3.6';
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
      targetVersion,
    } = given;
    const root = hostTree(t, {
      ...(given.files ?? { [`${server}/db/etcd/config`]: 'name: a', [`${server}/token`]: token }),
      [name]: backup,
    });
    const target = given.target?.(join(root, server)) ?? { allMembers: 'out' };
    return await prepareHost(
      join(root, name),
      { root, target, environment, ...(targetVersion && { targetVersion }) },
      plainContext(),
    ).then(
      () => 'restores',
      (error: unknown) => {
        assert.ok(error instanceof ToolError);
        assert.doesNotMatch(`${error.message} ${error.hint}`, /hunter/);
        const parts = {
          ' with reset': `${kind} server --cluster-reset --cluster-reset-restore-path=${name === 'b.db' ? join(root, name) : shellQuote(resolve(`unpacked-${name}.db`))} `,
          ', unpacking': `etcdkit recover ${root}/b.db.gz -o `,
          ', unzipping': `etcdkit recover ${root}/b.db.zip -o `,
          ', converting': 'etcdkit restore for-3.5.db',
          ', edit': 'remove the setting server',
          ', identity': ' --config=/c.yaml --node-ip=10.0.0.5',
          ', flag': `--token="$${variable}"`,
          ', prompt': `read -rs ${variable}`,
        };
        const shown = Object.entries(parts).filter(([, text]) => error.hint?.includes(text));
        return error.code + shown.map(([name]) => name).join('');
      },
    );
  }

  const CASES: ReadonlyArray<[title: string, Case, outcome: string]> = [
    ['the right token', {}, 'restore.handover with reset'],
    [
      'a gzipped backup',
      { name: 'b.db.gz', backup: gzipSync(backupWith(`/bootstrap/${HASH}`)) },
      'restore.handover with reset, unpacking',
    ],
    [
      'a zipped backup',
      {
        name: 'b.db.zip',
        backup: zipOf({ token: text(PASSWORD), 'b.db': backupWith(`/bootstrap/${HASH}`) }),
      },
      'restore.handover with reset, unzipping',
    ],
    [
      'a target in its directory',
      { target: (server) => ({ dataDir: join(server, 'db/etcd') }) },
      'restore.handover with reset',
    ],
    ['a target elsewhere', { target: () => ({ dataDir: 'copy.etcd' }) }, 'restores'],
    ['the version of the backup as target', { targetVersion: '3.6' }, 'restore.handover with reset'],
    ['an older target version', { targetVersion: '3.5' }, 'restore.handover, converting'],
    ['another token', { token: 'hunter3' }, 'restore.token'],
    ['no token', { token: '' }, 'restore.token'],
    [
      'the right token in a variable',
      { token: 'hunter3', environment: { [variable]: PASSWORD } },
      'restore.handover with reset, flag',
    ],
    [
      'a server that has joined another',
      { files: { ...unit(), [config]: `token: ${PASSWORD}\nserver: https://a:6443` } },
      'restore.handover with reset, edit',
    ],
    [
      'an address and a configuration in the unit',
      { files: { ...unit('-i 10.0.0.5 --config /c.yaml'), 'c.yaml': `token: ${PASSWORD}` } },
      'restore.handover with reset, identity',
    ],
    ['a new host without a token', { files: unit() }, 'restore.token'],
    ['the token in a flag', { files: unit(`-t ${PASSWORD}`) }, 'restore.handover with reset, flag, prompt'],
    [
      'the token in the environment file',
      { files: { ...unit(), env: `${variable}='${PASSWORD}'` } },
      'restore.handover with reset, flag, prompt',
    ],
    [
      'the token in a file that the configuration names',
      { files: { ...unit(), [config]: 'token-file: /secret', secret: PASSWORD } },
      'restore.handover with reset',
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

test('hands no backup over to an RKE2 whose etcd is too old for it', async (t) => {
  const buckets = { meta: metaRows({ storageVersion: text('3.7.0') }) };
  const root = hostTree(t, {
    'var/lib/rancher/rke2/server/db/etcd/config': 'name: a',
    'var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml': podManifest({
      args: [],
      image: 'etcd:v3.6.4-k3s1',
    }),
    'b.db': sealed(buildDatabase({ records: [put(2, `/bootstrap/${HASH}`)], buckets })),
  });
  const options = { root, target: { allMembers: 'out' }, environment: {} };
  await assert.rejects(prepareHost(join(root, 'b.db'), options, plainContext()), {
    message: /backup of etcd 3\.7, and this server has last run etcd 3\.6/,
  });
});

test('keeps the wanted state in the command that precedes a hand-over', async (t) => {
  const root = hostTree(t, {
    'var/lib/rancher/k3s/server/db/etcd/config': 'name: a',
    'b.db': backupWith('a key'),
  });
  const state = { until: { deletedKey: 'a key' }, keepsTail: true };
  const options = { root, target: { allMembers: 'out' }, environment: {}, ...state };
  await assert.rejects(prepareHost(join(root, 'b.db'), options, plainContext()), {
    hint: /recover \S+ --until 'before-delete:a key' --keep-tail -o rescued.db$/,
  });
});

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
  const options = { root, target: { allMembers: 'out' }, environment: {} };
  assert.deepEqual(await prepareHost('b.db', options, plainContext()), []);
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
    const options = { root, target: { allMembers: 'out' }, environment: {} };
    const [service] = await prepareHost('b.db', options, plainContext());
    assert.equal(service!.peerUrls!.includes('http://127.0.0.1:2390'), isMoved);
  });

test('restores in place only together with the WAL of the host', async (t) => {
  const root = hostTree(t, pod('--wal-dir=/var/lib/etcd/w'));
  const dataDir = join(root, 'var/lib/etcd');
  const prepare = (target: RestoreTarget): Promise<unknown> =>
    prepareHost('b.db', { root, target, environment: {} }, plainContext());
  await assert.rejects(prepare({ dataDir }), { code: 'restore.target-exists' });
  assert.ok(await prepare({ dataDir, walDir: join(dataDir, 'w') }));
  assert.ok(await prepare({ dataDir: join(root, 'new') }));
});

test('names the tool of another installation', async (t) => {
  const root = hostTree(t, { 'var/lib/k0s/x': '' });
  const notices: string[] = [];
  const context = plainContext({ notice: (line) => void notices.push(line) });
  await prepareHost('b.db', { root, target: { allMembers: 'out' }, environment: {} }, context);
  assert.match(notices.join(), /k0s restore/);
});
