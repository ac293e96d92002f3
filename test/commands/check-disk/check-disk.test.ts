import assert from 'node:assert/strict';
import { closeSync, mkdirSync, openSync, readdirSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { TMPFS_MAGIC } from '../../../src/base/fs/lock.ts';
import { checkDisk } from '../../../src/commands/check-disk/check-disk.ts';
import { diskText } from '../../../src/commands/check-disk/print.ts';
import { type Context, plainContext } from '../../../src/context.ts';
import { scratch } from '../../support/scratch.ts';

const skip = statfsSync(tmpdir()).type === TMPFS_MAGIC && 'the temporary directory is in memory';
/** Other tests run members on this file system. */
const OPTIONS = { allowRunning: true, duration: 1000 };

/** Returns a context whose clock advances only in a sync, by the milliseconds that `timeOf` returns for it. */
function withSyncTimes(t: TestContext, timeOf: (index: number) => number): Context {
  const context = plainContext();
  let [now, count] = [0, 0];
  t.mock.method(performance, 'now', () => now);
  return { ...context, disk: { ...context.disk, dataSync: () => void (now += timeOf(count++)) } };
}

test('passes a disk with one slow sync in a hundred, and leaves nothing behind', { skip }, async (t) => {
  const folder = scratch(t);
  const context = withSyncTimes(t, (index) => (index % 100 === 0 ? 101 : 1));
  assert.deepEqual(await checkDisk(folder, OPTIONS, context), {
    path: folder,
    verdict: 'fast-enough',
    limitMs: 10,
    p50Ms: 1,
    p90Ms: 1,
    p99Ms: 1,
    maxMs: 101,
    writeCount: 500,
    writtenBytes: 500 * 2300,
    elapsedMs: 1000,
  });
  assert.deepEqual(readdirSync(folder), []);
});

test('fails a disk with two slow syncs in a hundred', { skip }, async (t) => {
  const context = withSyncTimes(t, (index) => (index % 50 === 0 ? 11 : 1));
  const result = await checkDisk(scratch(t), OPTIONS, context);
  assert.match(diskText(result), /: TOO SLOW for etcd\n.* took up to 11\.00 ms, and the limit is 10 ms\n/);
});

test('makes enough writes for a verdict, however short the duration is', { skip }, async (t) => {
  for (const [syncMs, writeCount] of [
    [1, 100],
    [2000, 10],
  ] as const) {
    const context = withSyncTimes(t, () => syncMs);
    assert.equal((await checkDisk(scratch(t), { ...OPTIONS, duration: 1 }, context)).writeCount, writeCount);
  }
});

test('removes its file after an interruption', { skip }, async (t) => {
  const folder = scratch(t);
  const controller = new AbortController();
  const context = withSyncTimes(t, (index) => {
    if (index === 3) controller.abort();
    return 100;
  });
  await assert.rejects(checkDisk(folder, OPTIONS, { ...context, signal: controller.signal }), {
    code: 'interrupted',
  });
  assert.deepEqual(readdirSync(folder), []);
});

test(
  'refuses the file system of a running member',
  { skip: skip || process.platform !== 'linux' },
  async (t) => {
    const [member, other] = [scratch(t), scratch(t)];
    mkdirSync(join(member, 'snap'));
    const fd = openSync(join(member, 'snap/db'), 'w');
    t.after(() => closeSync(fd));
    await assert.rejects(checkDisk(other, {}, plainContext()), { code: 'disk.in-use' });
    assert.deepEqual(readdirSync(other), []);
  },
);

test('refuses a file system in memory', { skip: process.platform !== 'linux' }, async () => {
  await assert.rejects(checkDisk('/dev/shm', OPTIONS, plainContext()), { code: 'disk.in-memory' });
});
