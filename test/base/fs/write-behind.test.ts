import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { SYNC_INTERVAL_BYTES, WriteBehind } from '../../../src/base/fs/write-behind.ts';

const BYTES = new Uint8Array(SYNC_INTERVAL_BYTES);

/** Returns a writer whose syncs end only when the test calls them. */
function withHeldSyncs(): { behind: WriteBehind; syncs: Array<(error?: Error) => void> } {
  const syncs: Array<(error?: Error) => void> = [];
  const startDataSync = (): Promise<void> =>
    new Promise((resolve, reject) => void syncs.push((error) => (error ? reject(error) : resolve())));
  return { behind: new WriteBehind({ ...realDisk(), write() {}, startDataSync }, 0), syncs };
}

test('runs one sync at a time', async () => {
  const { behind, syncs } = withHeldSyncs();
  behind.write(BYTES.subarray(1), 0);
  assert.equal(syncs.length, 0);
  for (let i = 0; i < 3; i++) behind.write(BYTES, 0);
  assert.equal(syncs.length, 1);
  syncs[0]!();
  await nextTurn();
  behind.write(BYTES, 0);
  assert.equal(syncs.length, 2);
});

test('keeps the error of a sync until the end', async () => {
  const { behind, syncs } = withHeldSyncs();
  behind.write(BYTES, 0);
  syncs[0]!(new Error('lost'));
  await nextTurn();
  behind.write(BYTES, 0);
  await assert.rejects(behind.end(), /lost/);
});

test('is disposed of only after its sync has ended', async () => {
  const { behind, syncs } = withHeldSyncs();
  behind.write(BYTES, 0);
  const disposed = behind[Symbol.asyncDispose]().then(() => 'disposed');
  assert.equal(await Promise.race([disposed, nextTurn('waiting')]), 'waiting');
  syncs[0]!(new Error('ignored'));
  assert.equal(await disposed, 'disposed');
});
