import assert from 'node:assert/strict';
import fs, { closeSync, mkdirSync, openSync, readdirSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { TMPFS_MAGIC } from '../../../src/base/fs/lock.ts';
import { checkDisk } from '../../../src/commands/check-disk/check-disk.ts';
import { diskText } from '../../../src/commands/check-disk/print.ts';
import { type Context, plainContext } from '../../../src/context.ts';
import { needsLinux } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

const EXT4_MAGIC = 0xef53;
/** Other tests run members on this file system. */
const OPTIONS = { allowRunning: true, duration: 1000 };

/** Returns a new directory whose file system has this type and this many free blocks. */
function folderOn(t: TestContext, type = EXT4_MAGIC, bavail = 1e6): string {
  const { mock } = t.mock.method(fs, 'statfsSync', () => ({ type, bavail, bsize: 4096 }));
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  return scratch(t);
}

/** Returns a context whose clock advances only in a sync, by the milliseconds that `timeOf` returns for it. */
function withSyncTimes(t: TestContext, timeOf: (index: number) => number): Context {
  const context = plainContext();
  let [now, count] = [0, 0];
  t.mock.method(performance, 'now', () => now);
  return { ...context, disk: { ...context.disk, dataSync: () => void (now += timeOf(count++)) } };
}

test('passes a disk with one slow sync in a hundred, and leaves nothing behind', async (t) => {
  const folder = folderOn(t);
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
    warnings: [],
  });
  assert.deepEqual(readdirSync(folder), []);
});

test('fails a disk with two slow syncs in a hundred', async (t) => {
  const context = withSyncTimes(t, (index) => (index % 50 === 0 ? 11 : 1));
  const result = await checkDisk(folderOn(t), OPTIONS, context);
  assert.match(diskText(result), /: TOO SLOW for etcd\n.* took up to 11\.00 ms, and the limit is 10 ms\n/);
});

test('makes enough writes for a verdict, however short the duration is', async (t) => {
  const folder = folderOn(t);
  let syncMs = 1;
  const context = withSyncTimes(t, () => syncMs);
  const options = { ...OPTIONS, duration: 1 };
  assert.equal((await checkDisk(folder, options, context)).writeCount, 100);
  syncMs = 2000;
  assert.equal((await checkDisk(folder, options, context)).writeCount, 10);
});

test('removes the file of a killed run', async (t) => {
  const folder = folderOn(t);
  closeSync(openSync(join(folder, `.check-disk.etcdkit-${process.pid}-00000000`), 'w'));
  await checkDisk(
    folder,
    OPTIONS,
    withSyncTimes(t, () => 5),
  );
  assert.deepEqual(readdirSync(folder), []);
});

test('removes its file after an interruption', async (t) => {
  const folder = folderOn(t);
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

test('refuses the file system of a running member', needsLinux(), async (t) => {
  const [member, other] = [scratch(t), folderOn(t)];
  mkdirSync(join(member, 'snap'));
  const fd = openSync(join(member, 'snap/db'), 'w');
  t.after(() => closeSync(fd));
  await assert.rejects(checkDisk(other, {}, plainContext()), { code: 'disk.in-use' });
  assert.deepEqual(readdirSync(other), []);
});

test('refuses a file system in memory', async (t) => {
  await assert.rejects(checkDisk(folderOn(t, TMPFS_MAGIC), OPTIONS, plainContext()), {
    code: 'disk.in-memory',
  });
});

test('gives no verdict on syncs that return faster than any disk', async (t) => {
  const folder = folderOn(t);
  const context = withSyncTimes(t, (index) => (index % 10 === 0 ? 5 : 0.002));
  await assert.rejects(checkDisk(folder, OPTIONS, context), {
    code: 'disk.in-memory',
    message: /reach no disk/,
  });
  assert.deepEqual(readdirSync(folder), []);
});

test('refuses a nearly full file system', async (t) => {
  await assert.rejects(checkDisk(folderOn(t, EXT4_MAGIC, 100), OPTIONS, plainContext()), {
    code: 'io.no-space',
  });
});
