import assert from 'node:assert/strict';
import test from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { MemoryTable } from '../../../src/format/level/memory-table.ts';
import * as fc from '../../support/fast-check.ts';
import { batchOf, logOf } from '../../support/level-spec.ts';

function read(batches: readonly Uint8Array[]): { keys: string[]; codes: string[]; sequence: number } {
  const codes: string[] = [];
  const table = new MemoryTable({ sequence: 0, isWhole: true });
  table.read(new MemorySource(logOf(batches)), ({ code }) => codes.push(code));
  const keys: string[] = [];
  const run = table.run();
  for (let more = run.seek(undefined); more; more = run.next()) {
    const { keyBytes, keyStart, keyEnd, sequence, isDeletion } = run.row;
    keys.push(
      `${isDeletion ? '-' : ''}${Buffer.from(keyBytes.subarray(keyStart, keyEnd)).toString()}@${sequence}`,
    );
  }
  return { keys, codes, sequence: table.sequence };
}

const FIRST = batchOf([
  { key: 'b', sequence: 1, value: '' },
  { key: 'a', sequence: 2, value: 'x'.repeat(40_000) },
]);
const SECOND = batchOf([
  { key: 'b', sequence: 3 },
  { key: '', sequence: 4, value: 'y' },
]);

test('sorts rows by key with the newest version first', () => {
  assert.deepEqual(read([FIRST, SECOND]), { keys: ['@4', 'a@2', '-b@3', 'b@1'], codes: [], sequence: 4 });
});

test('ignores all rows of a malformed batch with a valid checksum', async () => {
  const rest = ['a@2', 'b@1'];
  for (const size of [0, 11, 13, SECOND.length - 1]) {
    assert.deepEqual(read([FIRST, SECOND.subarray(0, size)]), {
      keys: rest,
      codes: ['level.log.batch'],
      sequence: 2,
    });
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 30 }), (nonsense) => {
      assert.ok(read([FIRST, nonsense]).codes.length > 0);
    }),
  );
});
