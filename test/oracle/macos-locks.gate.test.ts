/** Runs the locks of macOS beside real etcd. macOS is simulated: `open` takes the flock that its flags ask for. */
// @needs etcd
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { lockExclusive } from '../../src/base/fs/lock.ts';
import { runCommand, withVariables } from '../support/command.ts';
import { copyFixture } from '../support/member-copy.ts';
import { findOnPath, needsLinux } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath } from '../support/simulated-member.ts';
import { freeMemberPorts, hashKv, skipReason, startAlone } from './etcd.ts';

const skip = needsLinux('flock', 'lsof').skip || skipReason('3.6');
const FLOCK = findOnPath('flock')!;
const O_SHLOCK = 0x10;
const O_EXLOCK = 0x20;

/** Sets the platform and the `open` of macOS for this process, and hides `/proc` and flock(1). */
function simulateMac(t: TestContext): void {
  const { openSync, readFileSync, readdirSync } = fs;
  t.mock.method(fs, 'openSync', (path: string, flags: string | number, mode?: number) => {
    const fd = openSync(path, flags, mode);
    if (typeof flags !== 'number' || (flags & (O_SHLOCK | O_EXLOCK)) === 0) return fd;
    assert.ok(flags & fs.constants.O_NONBLOCK, 'open would wait for the lock');
    const kind = flags & O_EXLOCK ? '-x' : '-s';
    if (spawnSync(FLOCK, ['-n', kind, '0'], { stdio: [fd] }).status === 0) return fd;
    fs.closeSync(fd);
    throw Object.assign(new Error('the file is locked'), { code: 'EAGAIN' });
  });
  const hidden = (path: string): string => (/^\/proc\b/.test(path) ? `/absent${path}` : path);
  t.mock.method(fs, 'readFileSync', (path: string, options: BufferEncoding) =>
    readFileSync(hidden(path), options),
  );
  t.mock.method(fs, 'readdirSync', (path: string, options?: BufferEncoding) =>
    readdirSync(hidden(path), options),
  );
  syncBuiltinESMExports();
  const bin = scratch(t);
  fs.symlinkSync(findOnPath('lsof')!, join(bin, 'lsof'));
  const variables = withVariables({ PATH: bin });
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  t.after(() => {
    Object.defineProperty(process, 'platform', { value: 'linux' });
    variables[Symbol.dispose]();
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

test('rewrites a database only after etcd has stopped, even with --no-lock', { skip }, async (t) => {
  const start = { dataDir: join(scratch(t), 'data'), name: 'a', ports: await freeMemberPorts() };
  let etcd = await startAlone('3.6', start);
  t.after(() => etcd.kill());
  const { hash } = await hashKv(etcd);
  const { ino } = fs.statSync(databasePath(start.dataDir));
  simulateMac(t);
  const flags = ['--data-dir', start.dataDir, '--timeout=1ms'];
  for (const command of ['defrag', 'defrag --no-lock', 'migrate --to 3.7', 'migrate --to 3.7 --dry-run']) {
    const { exitCode, stderr } = await runCommand([...command.split(' '), ...flags]);
    assert.match(stderr, /is locked by another process/, command);
    assert.equal(exitCode, 4);
  }
  assert.equal(fs.statSync(databasePath(start.dataDir)).ino, ino);
  await etcd.stop();
  assert.equal((await runCommand(['defrag', ...flags])).exitCode, 0);
  // The builds of etcd are looked up by platform.
  Object.defineProperty(process, 'platform', { value: 'linux' });
  etcd = await startAlone('3.6', start);
  assert.equal((await hashKv(etcd)).hash, hash);
});

test('excludes other processes until the lock is released', { skip }, async (t) => {
  const path = databasePath(copyFixture(scratch(t), '3.6'));
  simulateMac(t);
  const attempt = (): number | null => spawnSync(FLOCK, ['-n', '-s', path, '/bin/true']).status;
  const lock = await lockExclusive(path, { timeoutMs: 1 });
  assert.equal(attempt(), 1);
  lock.release();
  assert.equal(attempt(), 0);
});

for (const [access, redirection, expectedCode] of [
  ['writing', '<>', 4],
  ['reading', '<', 0],
] as const) {
  test(
    `defrag exits with ${expectedCode} if a process has the database open for ${access}`,
    { skip },
    async (t) => {
      const dataDir = copyFixture(scratch(t), '3.6');
      const other = spawn('sh', ['-c', `exec 3${redirection}"$0"; echo; read line`, databasePath(dataDir)]);
      t.after(() => other.kill());
      await once(other.stdout, 'data');
      simulateMac(t);
      const { exitCode, stderr } = await runCommand(['defrag', '--data-dir', dataDir]);
      assert.equal(exitCode, expectedCode, stderr);
      assert.equal(stderr.includes(`process ${other.pid} has`), expectedCode !== 0);
    },
  );
}
