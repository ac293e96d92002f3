import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { listMissingPaths } from '../../../src/commands/backup/included.ts';
import { plainContext } from '../../../src/context.ts';
import { Root } from '../../../src/host/root.ts';
import { openInput } from '../../../src/input/input.ts';
import { encodeManifest } from '../../../src/input/manifest.ts';
import { TAR_END, tarEntry } from '../../support/archives.ts';
import { startBackupSource } from '../../support/backup-source.ts';
import { runCommand } from '../../support/command.ts';
import { fixture, readFixture } from '../../support/fixtures.ts';
import { hostTree } from '../../support/host-trees.ts';
import { apiServerFiles, ENCRYPTION_FILE } from '../../support/kubeadm-files.ts';
import { IDENTITY, RECIPIENT, writeFiles } from '../../support/layouts.ts';
import { scratch } from '../../support/scratch.ts';

const BACKUP = Buffer.from(readFixture('snap/snap-3.6.db'));
const KEY_FLAGS = ['--identity', fixture('wrappers/test-key.txt')];
const CLUSTER = ['--initial-cluster', 'a=http://127.0.0.1:2380'];

/** Files that a reader of archives would otherwise take for an input, unpack, or parse. */
const FILES = {
  'pki/ca.key': Buffer.from('master key'),
  'pki/etcd/old.db': BACKUP,
  'pki/keys.gz': gzipSync('packed'),
  'pki/manifest.json': Buffer.from('{}'),
  'pki/empty': Buffer.alloc(0),
};

const listFiles = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();

async function setUp(t: TestContext) {
  const directory = writeFiles(scratch(t), FILES);
  const { endpoint } = await startBackupSource(t);
  const run = (...argv: string[]) => runCommand(argv, { directory });
  const backUp = (...flags: string[]) => run('backup', 'backups', '--endpoints', endpoint, ...flags);
  return { directory, run, backUp };
}

test('stores files in a bundle that reads as a backup, and that only restore unpacks', async (t) => {
  const { directory, run, backUp } = await setUp(t);
  for (let count = 0; count < 2; count++)
    assert.equal((await backUp('--include', 'pki', '--encrypt-to', RECIPIENT, '--keep', '1')).exitCode, 0);
  const [bundle = '', ...others] = listFiles(join(directory, 'backups'));
  assert.deepEqual([bundle.endsWith('.tar.gz.age'), others], [true, []]);
  for (const line of ['verify backups', 'kv get backups a', 'du backups', `status ${bundle}`])
    assert.equal((await run(...line.split(' '), ...KEY_FLAGS)).exitCode, 0, line);
  assert.match((await run('verify', bundle, ...KEY_FLAGS)).stdout, /, 5 included files$/m);
  {
    using input = await openInput(bundle, {}, plainContext({ identities: [IDENTITY] }));
    assert.deepEqual(listFiles(dirname(input.path)), [
      join(dirname(input.path), 'manifest.json'),
      input.path,
    ]);
  }

  const restore = () => run('restore', bundle, '--all-members', 'out', ...CLUSTER, ...KEY_FLAGS);
  assert.match((await restore()).stdout, /included +5 files in out\/included-files/);
  for (const [name, bytes] of Object.entries(FILES)) {
    const path = join(directory, 'out/included-files', directory, name);
    assert.deepEqual([readFileSync(path), statSync(path).mode & 0o777], [bytes, 0o600]);
  }
  assert.match((await restore()).stderr, /out\/included-files exists/);
  assert.match((await run('restore', bundle, '--data-dir', 'one', ...KEY_FLAGS)).stdout, /includes 5 files/);
  assert.deepEqual(readdirSync(join(directory, 'one')), ['member']);
});

test('stores nothing without encryption, or with an empty path', async (t) => {
  const { directory, backUp } = await setUp(t);
  assert.match((await backUp('--include', 'pki')).stderr, /--include needs --encrypt-to/);
  assert.equal((await backUp('--include', '', '--encrypt-to', RECIPIENT)).exitCode, 2);
  assert.ok(!readdirSync(directory).includes('backups'));
});

test('stores the database and the other files, and names each path that it cannot include', async (t) => {
  const { directory, run, backUp } = await setUp(t);
  const flags = ['--include', 'pki', '--encrypt-to', RECIPIENT, '--keep', '1', '--json'];
  const complete = JSON.parse((await backUp(...flags)).stdout).output;
  mkdirSync(join(directory, 'unmounted'));
  symlinkSync('.', join(directory, 'pki/self'));
  symlinkSync('removed.crt', join(directory, 'pki/old.crt'));
  writeFileSync(join(directory, 'pki/a-large'), Buffer.alloc((16 << 20) - 5));
  const more = ['absent', 'unmounted', '/dev/zero'].flatMap((path) => ['--include', path]);
  const { exitCode, stdout, stderr } = await backUp(...flags, ...more);
  const { output, leftOut, includedCount } = JSON.parse(stdout);
  assert.deepEqual(
    leftOut.map(({ path }: { path: string }) => basename(path)),
    ['old.crt', 'absent', 'unmounted', 'zero', 'a-large'],
  );
  assert.deepEqual([exitCode, includedCount], [1, 5]);
  assert.match(stderr.replaceAll(/\s+/g, ' '), /old\.crt \(no such file or directory\)/);
  assert.match(output, /-incomplete\.tar\.gz\.age$/);
  assert.equal((await run('verify', output, ...KEY_FLAGS)).exitCode, 0);

  for (let count = 0; count < 2; count++) assert.equal((await backUp('--keep', '1')).exitCode, 0);
  const names = readdirSync(join(directory, 'backups'));
  assert.deepEqual([names.length, names[0]], [2, basename(complete)]);
});

const KEY_NAME = 'included-files/ca.key';
const KEY = Buffer.from('key');

/** Returns a bundle whose manifest lists one included file, with these entries in the place of that file. */
function bundleWith(...entries: Buffer[]): Buffer {
  const parts = Object.entries({ 'snapshot.db': BACKUP, [KEY_NAME]: KEY }).map(([name, bytes]) => ({
    name,
    sizeBytes: bytes.length,
    sha256: createHash('sha256').update(bytes).digest('hex'),
  }));
  const facts = { takenAt: new Date(0).toISOString(), madeWith: 'etcdkit 0', damage: [], parts };
  return Buffer.concat([
    tarEntry({ name: 'manifest.json', content: encodeManifest({ kind: 'backup', ...facts }) }),
    tarEntry({ name: 'snapshot.db', content: BACKUP }),
    ...entries,
    TAR_END,
  ]);
}

const file = (name: string, content = KEY): Buffer => tarEntry({ name, content });
const link = (name: string, target: string, type = '2'): Buffer => tarEntry({ name, type, link: target });

const HOSTILE: Record<string, (outside: string) => Buffer[]> = {
  'a name that leads out': () => [file('included-files/../../outside/key')],
  'an absolute name': (outside) => [file(`${outside}/included-files/key`)],
  'a link in the place of the file': (outside) => [link(KEY_NAME, `${outside}/key`)],
  'a hard link in the place of the file': (outside) => [link(KEY_NAME, `${outside}/key`, '1')],
  'a file below a link': (outside) => [link('included-files/etc', outside), file('included-files/etc/key')],
  'a changed file': () => [file(KEY_NAME, Buffer.from('new'))],
  'a file that the manifest lacks': () => [file('included-files/other')],
  'a file beyond the limit': () => [file(KEY_NAME, Buffer.alloc(17 << 20))],
};

for (const [title, listEntries] of Object.entries(HOSTILE))
  test(`unpacks nothing of a bundle with ${title}`, async (t) => {
    const directory = scratch(t);
    const outside = writeFiles(join(directory, 'outside'), { key: Buffer.from('own') });
    writeFileSync(join(directory, 'bundle.tar'), bundleWith(...listEntries(outside)));
    const restore = ['restore', 'bundle.tar', '--all-members', 'out'];
    assert.notEqual((await runCommand(['verify', 'bundle.tar'], { directory })).exitCode, 0);
    assert.notEqual((await runCommand(restore, { directory })).exitCode, 0);
    await runCommand([...restore, '--accept-loss'], { directory });
    const written = listFiles(directory).filter((path) => !path.includes('.etcd/member/'));
    assert.deepEqual(written, [join(directory, 'bundle.tar'), join(outside, 'key')]);
    assert.equal(readFileSync(join(outside, 'key'), 'utf8'), 'own');
  });

test('accepts that bundle with its own file, and rejects an unsafe name in a manifest', async (t) => {
  const directory = scratch(t);
  writeFileSync(join(directory, 'bundle.tar'), bundleWith(file(KEY_NAME)));
  assert.equal(
    (await runCommand(['restore', 'bundle.tar', '--all-members', 'out'], { directory })).exitCode,
    0,
  );
  assert.deepEqual(readFileSync(join(directory, 'out', KEY_NAME)), KEY);
  const parts = [{ name: 'included-files/../key', sizeBytes: 0, sha256: '0'.repeat(64) }];
  const takenAt = new Date(0).toISOString();
  assert.throws(
    () => encodeManifest({ kind: 'backup', takenAt, madeWith: 'a', damage: [], parts }),
    /part name/,
  );
});

test('names the paths of a kubeadm host that a backup of its cluster lacks', (t) => {
  const root = new Root(hostTree(t, { ...apiServerFiles('{}'), 'etc/kubernetes/pki/ca.key': 'key' }));
  const needs = {
    lastWriteAt: null,
    caFingerprints: [],
    encryptionKeys: [],
    nodeVersions: [],
    tokenHashes: [],
  };
  const paths = ['/etc/kubernetes/pki', ENCRYPTION_FILE].map((path) => root.resolve(path));
  assert.deepEqual(listMissingPaths(root, needs, new Map()), paths);
  const withPki = new Map([['included-files/etc/kubernetes/pki/ca.key', KEY]]);
  assert.deepEqual(listMissingPaths(root, needs, withPki), paths.slice(1));
  assert.deepEqual(listMissingPaths(root, undefined, new Map()), []);

  const token = 'var/lib/rancher/k3s/server/token';
  const k3s = new Root(hostTree(t, { [token]: 'token' }));
  const withToken = { ...needs, tokenHashes: ['0123456789ab'] };
  assert.deepEqual(listMissingPaths(k3s, withToken, new Map()), [k3s.resolve(`/${token}`)]);
  assert.deepEqual(listMissingPaths(k3s, withToken, new Map([[`included-files/${token}`, KEY]])), []);
});
