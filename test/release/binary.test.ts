/** Runs the binary from its archive as another user, without Node on PATH. Needs root. */
// @needs etcd
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn, spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, before, test, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { traceSkip } from '../crash/traced-disk.ts';
import { debianPackages } from '../oracle/debian.ts';
import { ask, freeMemberPorts, hashKv, peerUrlOf, startAlone } from '../oracle/etcd.ts';
import { assertIgnoresSurroundings, assertRunsInRemovedDirectory } from '../package/surroundings.ts';
import { buildDatabase, put, sealed } from '../store/database-builder.ts';
import { zipOf } from '../support/archives.ts';
import { startBackupSource } from '../support/backup-source.ts';
import { fixture, readFixture } from '../support/fixtures.ts';
import { IDENTITY, RECIPIENT } from '../support/layouts.ts';
import { findDeadLinks } from '../support/links.ts';
import { S3Stub } from '../support/s3-stub.ts';
import { scratch } from '../support/scratch.ts';
import { flagsAt } from '../support/served.ts';
import { RELEASE_NAME, releaseFile, runInRoot } from './image.ts';

const USER = 54321;
/** Result of `etcdutl hashkv` for snap-3.6.db. */
const BACKUP_HASH = { revision: 13, hash: 2104891059 };
const home = scratch({ after });
const installed = join(home, RELEASE_NAME);
const BINARY = join(installed, 'etcdkit');

before(() => {
  chmodSync(home, 0o755);
  execFileSync('tar', ['-xzf', releaseFile(`${RELEASE_NAME}.tar.gz`), '-C', home]);
  // The only program on PATH.
  symlinkSync('/usr/bin/flock', join(home, 'flock'));
});

/** Returns a directory of the user that holds backup.db. */
function workspace(t: TestContext): string {
  const folder = scratch(t);
  cpSync(fixture('snap/snap-3.6.db'), join(folder, 'backup.db'));
  chmodSync(join(folder, 'backup.db'), 0o644);
  chownSync(folder, USER, USER);
  return folder;
}

function optionsIn(
  cwd: string,
  variables = {},
): { cwd: string; uid: number; gid: number; env: NodeJS.ProcessEnv } {
  return { cwd, uid: USER, gid: USER, env: { PATH: home, TMPDIR: cwd, ...variables } };
}

function etcdkit(cwd: string, args: readonly string[], variables = {}): SpawnSyncReturns<string> {
  return spawnSync(BINARY, args, { ...optionsIn(cwd, variables), encoding: 'utf8' });
}

function succeed(cwd: string, ...args: string[]): string {
  const { status, stdout, stderr } = etcdkit(cwd, args);
  assert.equal(status, 0, stderr);
  return stdout;
}

test('the archive has the man page, completions and licenses, and matches SHA256SUMS', () => {
  assert.match(readFileSync(join(installed, 'etcdkit.1'), 'utf8'), /^\.TH "?ETCDKIT/im);
  assert.deepEqual(readdirSync(join(installed, 'completions')), ['_etcdkit', 'etcdkit.bash', 'etcdkit.fish']);
  assert.equal(
    readFileSync(join(installed, 'completions/etcdkit.bash'), 'utf8'),
    succeed(home, 'completion', 'bash'),
  );
  assert.match(
    readFileSync(join(installed, 'THIRD-PARTY.txt'), 'utf8'),
    /^==== yauzl [^]*^==== Node\.js 26/m,
  );
  const checked = execFileSync('sha256sum', ['-c', 'SHA256SUMS'], { cwd: releaseFile(''), encoding: 'utf8' });
  for (const name of [`${RELEASE_NAME}.tar.gz`, 'etcdkit.cjs'])
    assert.ok(checked.includes(`${name}: OK`), checked);
});

test('the pages in the archive have no dead link', () => {
  assert.deepEqual(findDeadLinks(installed), []);
});

test('stores an encrypted backup in a bucket, and drills it and a zstd file', async (t) => {
  const cwd = workspace(t);
  const stub = await S3Stub.start(t);
  const { endpoint } = await startBackupSource(t);
  writeFileSync(join(cwd, 'key.txt'), IDENTITY);
  stub.objects.set('talos.age', readFixture('wrappers/snap.zst.age'));
  const run = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(BINARY, [...args, '--timeout=0'], optionsIn(cwd, stub.variables))).stdout;
  assert.match(
    await run('backup', 's3://bucket/a/', '--endpoints', endpoint, '--encrypt-to', RECIPIENT),
    /^stored/,
  );
  assert.match(await run('verify', 's3://bucket/a/', '--identity=key.txt', '--exclude=*.old'), /1 good/);
  assert.match(await run('drill', 's3://bucket/talos.age', '--identity=key.txt'), /COMES UP/);
});

test('restores a zipped backup, and serves it with authentication', async (t) => {
  const cwd = workspace(t);
  writeFileSync(join(cwd, 'backup.zip'), zipOf({ 'backup.db': readFixture('snap/snap-3.6.db') }));
  succeed(cwd, 'snapshot', 'restore', 'backup.zip', '--data-dir=data', '--bump-revision=0');
  const child = spawn(BINARY, ['serve', ...flagsAt('data', '--bcrypt-cost=4')], optionsIn(cwd));
  t.after(() => void child.kill('SIGKILL'));
  const closed = once(child, 'close');
  let log = '';
  const address = await new Promise<string>((resolve, reject) => {
    child.once('close', () => reject(new Error(log)));
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      log += text;
      const found = /"address":"(127\.0\.0\.1:\d+)"/.exec(log)?.[1];
      if (found !== undefined) resolve(found);
    });
  });
  const server = { version: '3.6', endpoint: `http://${address}` } as const;
  assert.equal((await hashKv(server, BACKUP_HASH.revision)).hash, BACKUP_HASH.hash);
  // Passwords are hashed and checked in a worker.
  await ask(server, ['user', 'add', 'alice:secret']);
  await ask(server, ['user', 'grant-role', 'alice', 'root']);
  await ask(server, ['auth', 'enable']);
  await ask({ ...server, user: 'alice:secret' }, ['put', 'key', 'value']);
  await assert.rejects(ask({ ...server, user: 'alice:wrong' }, ['get', 'key']), /authentication failed/);
  child.kill('SIGTERM');
  await closed;
  assert.match(succeed(cwd, 'snapshot', 'verify', 'data'), /GOOD/);
});

test('hashes a large backup in a worker', (t) => {
  const cwd = workspace(t);
  const backup = sealed(Buffer.concat([buildDatabase({ records: [put(2, 'a')] }), Buffer.alloc(31 << 20)]));
  writeFileSync(join(cwd, 'good.db'), backup);
  writeFileSync(join(cwd, 'bad.db'), backup.fill(0, -4));
  succeed(cwd, 'snapshot', 'status', 'good.db');
  assert.match(etcdkit(cwd, ['snapshot', 'status', 'bad.db']).stderr, /SHA-256/);
});

test('rejects the level engine with a hint', (t) => {
  const cwd = workspace(t);
  const { status, stderr } = etcdkit(cwd, ['serve', ...flagsAt('data', '--backend=level')]);
  assert.equal(status, 5, stderr);
  assert.match(stderr, /binary does not contain[^]*hint: use the npm package/);
  assert.ok(!existsSync(join(cwd, 'data/member/snap/db')));
});

test('behaves as etcdutl under that name', (t) => {
  const cwd = workspace(t);
  symlinkSync(BINARY, join(cwd, 'etcdutl'));
  assert.match(
    execFileSync(join(cwd, 'etcdutl'), ['version'], optionsIn(cwd)).toString(),
    /^etcdutl version: 3\.6/,
  );
});

test('runs in a directory that has been removed', (t) => {
  assertRunsInRemovedDirectory(t, [BINARY]);
});

test('reads no file of the working directory, and none around the binary', { skip: traceSkip }, (t) => {
  assertIgnoresSurroundings(t, [BINARY]);
});

test('prints no warning if NODE_OPTIONS invalidates the code cache', () => {
  const { status, stderr } = etcdkit(home, ['version'], { NODE_OPTIONS: '--max-old-space-size=4096' });
  assert.deepEqual([status, stderr], [0, '']);
});

test('with only libc6, libstdc++6 and libgcc-s1, restores a directory from which etcd starts', async (t) => {
  const [cwd, root] = [workspace(t), join(scratch(t), 'root')];
  execFileSync('cp', ['-a', debianPackages('libraries', ['libc6', 'libstdc++6', 'libgcc-s1']), root]);
  mkdirSync(join(root, 'opt'));
  assert.deepEqual(globSync('**/libatomic*', { cwd: root }), []);
  const user = { User: `${USER}:${USER}`, Env: [], Entrypoint: ['/opt/etcdkit'] };
  const program = { source: installed, target: '/opt', isReadOnly: true };
  assert.match((await runInRoot(root, user, ['version'], [program])).stdout, /^Node\.js version: 26\./m);
  const ports = await freeMemberPorts();
  const peer = peerUrlOf(ports);
  const { code, stderr } = await runInRoot(
    root,
    user,
    [
      'snapshot',
      'restore',
      '/work/backup.db',
      '--data-dir=/work/data',
      '--bump-revision=0',
      '--name=a',
      `--initial-cluster=a=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
    ],
    [program, { source: cwd, target: '/work' }],
  );
  assert.equal(code, 0, stderr);
  const etcd = await startAlone('3.6', { dataDir: join(cwd, 'data'), name: 'a', ports });
  try {
    assert.equal((await hashKv(etcd, BACKUP_HASH.revision)).hash, BACKUP_HASH.hash);
  } finally {
    await etcd.kill();
  }
});
