import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test, type TestContext } from 'node:test';
import { ScratchFile } from '../../../src/base/fs/scratch-file.ts';
import { CorruptError, ToolError } from '../../../src/errors.ts';
import { Overlay } from '../../../src/store/backend/overlay.ts';
import { HELD_BYTES_MAX, readHeld, SpilledValues } from '../../../src/store/backend/spilled-values.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';

const SIZES = [1, 3000, 0, 13_383, 16_384, 1, 200_000, 200_000, 10_000, 10_000, 7];
const VALUES = SIZES.map((size, i) => Uint8Array.from({ length: size }, (_, at) => i + at * 7));

function setFreeBytes(t: TestContext, bavail: number): void {
  const statfs = t.mock.method(fs, 'statfsSync', () => ({ bavail, bsize: 1 }));
  syncBuiltinESMExports();
  t.after(() => {
    statfs.mock.restore();
    syncBuiltinESMExports();
  });
}

/** Returns a store whose next value is spilled. */
function filledStore(): SpilledValues {
  const store = new SpilledValues();
  store.add(new Uint8Array(HELD_BYTES_MAX));
  return store;
}

function assertKeepsValues(): void {
  const store = filledStore();
  const early: unknown[] = [];
  const held = VALUES.map((value) => {
    const added = store.add(value);
    early.push(readHeld(added));
    return added;
  });
  assert.deepEqual(early, VALUES);
  assert.deepEqual(held.toReversed().map(readHeld), VALUES.toReversed());
}

test('writes all values but the first and the last to a file, and returns bytes that stay valid', (t) => {
  setFreeBytes(t, 2 ** 40);
  const append = t.mock.method(ScratchFile.prototype, 'append');
  filledStore();
  assert.equal(append.mock.callCount(), 0);
  assertKeepsValues();
  const writtenBytes = (append.mock.calls[0]!.this as ScratchFile).size;
  assert.equal(
    writtenBytes,
    SIZES.slice(0, -2).reduce((sum, size) => sum + size),
  );
});

test('leaves the last free space alone', (t) => {
  setFreeBytes(t, 500e6);
  const append = t.mock.method(ScratchFile.prototype, 'append');
  assertKeepsValues();
  assert.equal(append.mock.callCount(), 0);
});

test('keeps the values in memory after a failed write', (t) => {
  setFreeBytes(t, 2 ** 40);
  const append = t.mock.method(ScratchFile.prototype, 'append');
  append.mock.mockImplementationOnce(() => {
    throw new ToolError('io.no-space', 'the disk is full');
  }, 2);
  assertKeepsValues();
  assert.equal(append.mock.callCount(), 3);
});

test('rejects a block that has changed, and not as damage of the input', (t) => {
  setFreeBytes(t, 2 ** 40);
  const store = filledStore();
  const held = VALUES.map((value) => store.add(value));
  t.mock.method(ScratchFile.prototype, 'readInto', (_: number, into: Uint8Array) => into.fill(0));
  assert.throws(
    () => readHeld(held[1]),
    (error) => error instanceof ToolError && !(error instanceof CorruptError) && error.code === 'io.failed',
  );
});

test('an overlay spills its records, and reads them by key and in a scan', (t) => {
  setFreeBytes(t, 2 ** 40);
  const append = t.mock.method(ScratchFile.prototype, 'append');
  const overlay = new Overlay({ get: () => undefined, scan: () => [] });
  overlay.put('key', encodeRevision(1, 0), new Uint8Array(HELD_BYTES_MAX));
  for (const [sub, value] of VALUES.entries()) overlay.put('key', encodeRevision(2, sub), value);
  overlay.delete('key', encodeRevision(1, 0));
  assert.notEqual(append.mock.callCount(), 0);
  assert.deepEqual(
    Array.from(overlay.scan('key'), ({ value }) => value),
    VALUES,
  );
  assert.deepEqual(overlay.get('key', encodeRevision(2, 1)), VALUES[1]);
});
