import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { isLockedByOther, lockExclusive, lockHolderIn } from '../../../src/base/fs/lock.ts';
import { RefusedError } from '../../../src/errors.ts';
import { NEVER_MS } from '../../support/fake-time.ts';
import { needsLinux } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

const { skip } = needsLinux('flock');

function newFile(t: Parameters<typeof scratch>[0]): string {
  const path = join(scratch(t), 'db');
  writeFileSync(path, '');
  return path;
}

interface Scope {
  after(run: () => void): void;
}

/** Starts a process that holds the lock until `release` is called. */
async function holder(t: Scope, path: string): Promise<{ pid: number; release(): Promise<void> }> {
  const child = spawn('flock', ['-x', '--no-fork', path, 'sh', '-c', 'echo held; read line'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.after(() => child.kill());
  await once(child.stdout, 'data');
  return {
    pid: child.pid!,
    async release() {
      const gone = once(child, 'exit');
      child.stdin.end('\n');
      await gone;
    },
  };
}

/** Makes `performance.now` advance by `stepMs` at each call. */
function stepTime(t: TestContext, stepMs: number): void {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => (nowMs += stepMs));
}

test('excludes other processes until the lock is released', { skip }, async (t) => {
  const path = newFile(t);
  const attempt = (): number | null => spawnSync('flock', ['-n', '-x', path, 'true']).status;
  const lock = await lockExclusive(path, { timeoutMs: 1000 });
  assert.equal(attempt(), 1);
  lock.release();
  assert.equal(attempt(), 0);
});

test('fails after the timeout and names the lock holder', { skip }, async (t) => {
  const path = newFile(t);
  const { pid } = await holder(t, path);
  stepTime(t, 40);
  const began = performance.now();
  await assert.rejects(lockExclusive(path, { timeoutMs: 120 }), (error) => {
    assert.ok(error instanceof RefusedError);
    assert.equal(error.code, 'lock.held');
    assert.ok(error.message.includes(`locked by process ${pid}`), error.message);
    assert.match(error.hint!, /etcdkit ctl defrag/);
    return true;
  });
  const tookMs = performance.now() - began;
  assert.ok(tookMs >= 120 && tookMs <= 240, `${tookMs} ms`);
  assert.equal(isLockedByOther(path), true);
});

test('rejects a lock held by this process without naming an exited process', { skip }, async (t) => {
  const path = newFile(t);
  const lock = await lockExclusive(path, { timeoutMs: 1000 });
  await assert.rejects(lockExclusive(path, { timeoutMs: 1 }), {
    code: 'lock.held',
    message: /locked by another process/,
  });
  lock.release();
});

test('waits until the holder releases the lock', { skip }, async (t) => {
  const path = newFile(t);
  const held = await holder(t, path);
  const waiting = lockExclusive(path, { timeoutMs: NEVER_MS });
  await held.release();
  (await waiting).release();
  assert.equal(isLockedByOther(path), false);
});

test('calls onWait once, after a second', { skip }, async (t) => {
  const path = newFile(t);
  const held = await holder(t, path);
  stepTime(t, 100);
  let told = 0;
  const began = performance.now();
  let toldAfterMs = 0;
  const onWait = (): void => {
    told++;
    toldAfterMs = performance.now() - began;
  };
  await assert.rejects(lockExclusive(path, { timeoutMs: 300, onWait }), { code: 'lock.held' });
  assert.equal(told, 0);
  await assert.rejects(lockExclusive(path, { timeoutMs: 1400, onWait }), { code: 'lock.held' });
  assert.equal(told, 1);
  assert.ok(toldAfterMs >= 1300, `${toldAfterMs} ms`);
  await held.release();
});

test('interrupts a wait that has no timeout', { skip }, async (t) => {
  const path = newFile(t);
  await holder(t, path);
  const controller = new AbortController();
  const waiting = lockExclusive(path, { timeoutMs: 0, signal: controller.signal });
  setTimeout(() => controller.abort(), 120);
  await assert.rejects(waiting, { code: 'interrupted' });
});

test('fails without flock(1) unless noLock is set', needsLinux(), async (t) => {
  const path = newFile(t);
  const { PATH } = process.env;
  process.env['PATH'] = scratch(t);
  try {
    await assert.rejects(lockExclusive(path, { timeoutMs: 100 }), { code: 'lock.unavailable' });
    (await lockExclusive(path, { timeoutMs: 100, noLock: true })).release();
  } finally {
    process.env['PATH'] = PATH;
  }
});

test('respects a lock in /proc/locks even without flock(1)', { skip }, async (t) => {
  const path = newFile(t);
  await holder(t, path);
  const { PATH } = process.env;
  process.env['PATH'] = scratch(t);
  try {
    await assert.rejects(lockExclusive(path, { timeoutMs: 100, noLock: true }), { code: 'lock.held' });
  } finally {
    process.env['PATH'] = PATH;
  }
});

test('matches a lock to a file by inode and device', () => {
  const table = [
    '1: POSIX  ADVISORY  WRITE 11 fe:00:77 0 EOF',
    '2: FLOCK  ADVISORY  WRITE 12 fe:00:78 0 EOF',
    '2: -> FLOCK  ADVISORY  WRITE 13 fe:00:78 0 EOF',
    '3: OFDLCK ADVISORY  WRITE -1 00:2d:79 0 EOF',
    '',
  ].join('\n');
  const device = (major: bigint, minor: bigint): bigint => (major << 8n) | minor;
  const cases: Array<[dev: bigint, ino: bigint, pid: string | undefined]> = [
    [device(0xfen, 0n), 77n, '11'],
    [device(0xfen, 0n), 78n, '12'],
    [device(0x08n, 1n), 78n, undefined],
    [device(0xfen, 1n), 78n, undefined],
    [device(0n, 0x30n), 78n, '12'],
    [device(0xfen, 0n), 79n, '-1'],
    [device(0xfen, 0n), 80n, undefined],
  ];
  for (const [dev, ino, pid] of cases) assert.equal(lockHolderIn(table, { dev, ino }), pid, `${dev} ${ino}`);
  const onTmpfs = [0x2dn, 0x2en].map((dev) => lockHolderIn(table, { dev, ino: 79n }, { isOnTmpfs: true }));
  assert.deepEqual(onTmpfs, ['-1', undefined]);
});

test('reports a missing file', async (t) => {
  const path = join(scratch(t), 'absent');
  await assert.rejects(lockExclusive(path, { timeoutMs: 100 }), { code: 'io.not-found' });
  assert.equal(isLockedByOther(path), false);
});
