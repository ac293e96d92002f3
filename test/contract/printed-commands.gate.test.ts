/** Tests that no value from the data runs when the operator pastes a printed command. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import {
  existsSync,
  lchownSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { buildDatabase, deletion, MEMBER, memberRow, put, sealed } from '../store/database-builder.ts';
import { startBackupSource } from '../support/backup-source.ts';
import { runCommand } from '../support/command.ts';
import { unit } from '../support/doctor-facts.ts';
import { hostTree } from '../support/host-trees.ts';
import { findOnPath, NEEDS_ROOT } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { serveAt } from '../support/served.ts';

const PAYLOADS = {
  'shell syntax': 'a$(mark)`mark`;mark;\'$(mark)\'"$(mark)"|mark #',
  'control characters': 'a\nmark\n  etcdkit $(mark)\r\x1b[2J\x07b',
  'an option': '--mark',
  'the form of a hint': 'a: etcdkit $(mark)',
};
const PROGRAMS =
  'etcdkit etcdctl etcd kubectl systemctl tar mv cp mkdir ls chown chgrp chmod setfacl install sed flock timeout date xz test k3s'.split(
    ' ',
  );
const COMMAND_LINE = new RegExp(`^ +(?:# )?((?:${PROGRAMS.join('|')}) .*)`, 'gm');
const STUB = `#!/bin/sh
for word; do case $word in --) break;; --mark*) mark;; esac; done
`;
const K3S_SERVER = 'k3s/var/lib/rancher/k3s/server';
const SERVE_URLS = ['--listen-client-urls=http://127.0.0.1:0', '--advertise-client-urls=http://127.0.0.1:0'];
const ETCD_UID = 54321;
const PASSWD = { 'etc/passwd': `etcd:x:${ETCD_UID}:${ETCD_UID}::/:` };

/** Returns a function that runs the commands in an output against stubs. It returns those that ran `mark`. */
function stubShell(t: TestContext): (output: string) => string[] {
  const cwd = scratch(t);
  for (const name of PROGRAMS) writeFileSync(join(cwd, name), STUB, { mode: 0o755 });
  writeFileSync(join(cwd, 'mark'), '#!/bin/sh\necho ran > marker', { mode: 0o755 });
  return (output) =>
    Array.from(output.matchAll(COMMAND_LINE), (match) => match[1]!).filter((command) => {
      writeFileSync(join(cwd, 'marker'), '');
      spawnSync(findOnPath('bash')!, ['--norc', '-c', command], { cwd, env: { PATH: cwd } });
      return readFileSync(join(cwd, 'marker')).length > 0;
    });
}

async function outputOf(argv: readonly string[], directory: string): Promise<string> {
  const { raw } = await runCommand(argv, { directory });
  return Buffer.concat([raw.stdout, raw.stderr]).toString();
}

function backupWith(name: string, url: string): Uint8Array {
  const object = (kind: string, rest = {}): { value: string } => ({
    value: JSON.stringify({ apiVersion: 'v1', kind, metadata: { name, namespace: name, uid: 'u' }, ...rest }),
  });
  const claim = `/registry/persistentvolumeclaims/${name}/${name}`;
  const spec = { persistentVolumeReclaimPolicy: 'Retain', claimRef: { name, namespace: name, uid: 'u' } };
  const custom = `/registry/${name}/${name}/${name}`;
  const records = [
    put(2, name),
    put(3, `/registry/persistentvolumes/${name}`, object('PersistentVolume', { spec })),
    put(4, claim, object('PersistentVolumeClaim', { spec: { volumeName: name } })),
    put(5, custom, object(name)),
    deletion(6, claim),
    deletion(7, custom),
    put(8, `/bootstrap/${hash('sha256', 'token').slice(0, 12)}`),
  ];
  const members = [memberRow({ ...MEMBER, name, peerUrls: [url], clientUrls: [`http://${name}:2379`] })];
  return sealed(buildDatabase({ records, buckets: { members } }));
}

test('the stubs notice a second command and an option', (t) => {
  assert.equal(stubShell(t)("  ls $(mark)\n  ls --mark\n  ls '$(mark)'").length, 2);
});

for (const [title, name] of Object.entries(PAYLOADS)) {
  test(`printed commands run nothing from names, URLs and keys with ${title}`, async (t) => {
    const backup = backupWith(name, 'http://cp1:2380');
    const path = (suffix: string): string => `./${name}${suffix}`;
    const file = path('.db');
    // A sentence with the absolute path can wrap before any word, and that line must not pass for a command.
    const dataDir = path('.etcd').replace('etcdkit ', '');
    const root = hostTree(t, {
      ...PASSWD,
      ...unit('DAEMON_ARGS=--config-file=/etcd.yaml'),
      'etcd.yaml': `name: a\ndata-dir: ${JSON.stringify(join('/', dataDir))}\n`,
      'empty/etc/passwd': '',
      [`${K3S_SERVER}/db/etcd/config`]: 'name: a',
      [`${K3S_SERVER}/token`]: 'token',
      [file]: backup,
      [path('.gz')]: gzipSync(backup),
      // The comma makes restore propose a list of members.
      [path('.url')]: backupWith(`${name},`, `http://${name}:2380`),
      [path('.bad')]: Buffer.from(backup).fill(0, 8192, 12_288),
      [join(path('.all'), file)]: backup,
    });
    const { server, endpoint } = await serveAt(join(root, 'served'));
    const damaged = await startBackupSource(t, { isDamaged: true });
    const lines = [
      ['restore', file, '--root=empty', '--data-dir', dataDir],
      ['restore', file, '--root=empty', '--all-members', path('.1')],
      ['restore', path('.url'), '--root=empty', '--all-members', path('.2')],
      [
        'restore',
        file,
        '--root=.',
        '--all-members',
        path('.3'),
        '--initial-cluster=a=http://a:2380,b=http://b:2380',
      ],
      ['doctor', '--root=.'],
      ...['.db', '.gz', '.bad'].map((suffix) => ['verify', path(suffix)]),
      ...['.bad', '.all'].map((suffix) => ['snapshot', 'status', path(suffix)]),
      ['restore', file, '--root=k3s', '--all-members', path('.9')],
      ['restore', path('.bad'), '--root=empty', '--dry-run'],
      ['backup', path('.backups'), `--endpoints=${damaged.endpoint}`],
      ['save', path('.saved'), `--endpoints=${damaged.endpoint}`],
      ['serve', '--data-dir', dataDir, '--backend=level', '--log-level=error', ...SERVE_URLS],
      ['migrate', '--data-dir', join(path('.3'), 'a.etcd'), '--to=3.7', '--fix-cluster-version'],
      ['drill', path('.bad')],
      ['hashkv', path('.bad')],
      ['du', path('.bad')],
      ['diff', file, path('.bad')],
      ['compare', file, path('.bad')],
      ['kv', 'ls', path('.bad')],
      ['db', 'pages', path('.bad')],
      ['defrag', path('.bad'), '-o', path('.4')],
      ['recover', file],
      ['recover', file, '-o', path('.5')],
      ['edit', file, '--compact', '-o', path('.6')],
      ['convert', dataDir, '--to=bolt', '-o', path('.7')],
      ['upgrade', 'check', file, '--to=3.5'],
      ['bundle', 'create', path('.bad'), '-o', path('.tar.gz')],
      ['k8s', 'deleted', file, '--verbose'],
      ['k8s', 'get', file, 'absent'],
      ['k8s', 'extract', file, `--namespace=${name}`, '--rev=5', '--apply-ready', '-o', path('.8')],
      ['kv', 'restore', file, '--dry-run', `--endpoints=${endpoint}`, '--', name],
    ];
    const paste = stubShell(t);
    const faults: string[] = [];
    try {
      for (const line of lines) {
        const output = await outputOf(line, root);
        // A key with a control character is not a Kubernetes object. `compare` prints only paths.
        const mayBeSilent = line[0] === 'compare' || (line[0] === 'k8s' && name.includes('\n'));
        if (!mayBeSilent && !output.match(COMMAND_LINE)) faults.push(`no command from ${line[0]}: ${output}`);
        if (/(?![\n\t])\p{Cc}/u.test(output)) faults.push(`control character: ${output}`);
        faults.push(...paste(output).map((command) => `${line[0]} printed: ${command}`));
      }
    } finally {
      await server.stop(1000);
    }
    assert.deepEqual(faults, []);
  });
}

test('restore refuses a peer URL from the backup whose host is a command or an option', async (t) => {
  const paste = stubShell(t);
  for (const url of ['http://cp1$(mark):2380', 'http://cp1;mark:2380', 'http://--mark:2380']) {
    const root = hostTree(t, { 'b.db': backupWith('a', url) });
    const line = ['restore', 'b.db', '--root=.', '--all-members=out'];
    const refusal = await outputOf(line, root);
    assert.match(refusal, /member a has a peer URL whose host/);
    assert.ok(!existsSync(join(root, 'out')));
    const steps = await outputOf([...line, `--initial-cluster=a=${url}`], root);
    assert.match(steps, /^ +etcd --name a /m);
    assert.deepEqual(paste(refusal + steps), []);
  }
});

test('restore gives the data directory of a unit to its user', NEEDS_ROOT, async (t) => {
  const root = hostTree(t, { ...PASSWD, ...unit('ETCD_DATA_DIR=/data'), 'b.db': sealed(buildDatabase()) });
  await outputOf(['restore', 'b.db', '--root=.', '--data-dir=data'], root);
  assert.equal(statSync(join(root, 'data/member/snap/db')).uid, ETCD_UID);
});

for (const part of ['member', 'member/wal', 'member/snap', 'member/snap/db']) {
  test(`doctor changes the files behind a link at ${part} only if root owns it`, NEEDS_ROOT, async (t) => {
    const root = hostTree(t, { ...PASSWD, ...unit('ETCD_DATA_DIR=/data'), 'b.db': sealed(buildDatabase()) });
    await outputOf(['restore', 'b.db', '--root=.', '--data-dir=data', '--owner=0:0'], root);
    const [link, target] = [join(root, 'data', part), join(root, 'private')];
    renameSync(link, target);
    symlinkSync(relative(dirname(link), target), link);
    assert.match(await outputOf(['doctor', '--root=.'], root), /chown -R/);
    lchownSync(link, ETCD_UID, ETCD_UID);
    const { stdout } = await runCommand(['doctor', '--root', root]);
    assert.match(stdout.replaceAll(/\s+/g, ' '), new RegExp(`${part} is a link to [./]+private`));
    assert.doesNotMatch(stdout, /chown|chmod|chgrp|setfacl/);
  });
}

test('doctor --root does not hand over the files behind a link in wal-dir', NEEDS_ROOT, async (t) => {
  const settings = unit('ETCD_DATA_DIR=/data\nETCD_WAL_DIR=/data/link');
  const root = hostTree(t, { ...PASSWD, ...settings, 'private/file': '', 'data/file': '' });
  const link = join(root, 'data/link');
  const handover = /(?:chown|chmod|chgrp) .*private/;
  symlinkSync('/private', link);
  lchownSync(dirname(link), ETCD_UID, ETCD_UID);
  assert.match(await outputOf(['doctor', '--root=.'], root), handover);
  lchownSync(link, ETCD_UID, ETCD_UID);
  assert.doesNotMatch(await outputOf(['doctor', '--root=.'], root), handover);
});
