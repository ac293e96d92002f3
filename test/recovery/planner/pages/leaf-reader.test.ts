import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FoundRecord, RecordOrigin } from '../../../../src/recovery/planner/pages/found-record.ts';
import { LeafReader } from '../../../../src/recovery/planner/pages/leaf-reader.ts';
import { encodeRevision } from '../../../../src/store/mvcc/record.ts';
import { buildDatabase, bump, deletion, openBytes, type Pair, put } from '../../../store/database-builder.ts';

/** Returns the records that are taken from a leaf, after a large one that keeps it from being inline. */
function read(rows: Pair[], digest: RecordOrigin['digest'] = 'absent'): FoundRecord[] {
  const bolt = openBytes(buildDatabase({ records: [put(2, 'first', { value: 'v'.repeat(1100) }), ...rows] }));
  const leaf = bolt.leaves(bolt.bucket('key')!).next()!;
  const { records, isIntact } = new LeafReader({ path: 'db', by: 'tree', digest }).read(leaf, leaf.count);
  assert.equal(isIntact, records.length === rows.length + 1);
  return records.slice(1);
}

test('takes only the records that etcd can have written', () => {
  const rows: Array<[string, Pair, boolean]> = [
    ['a creation', put(5, 'k'), true],
    ['an update in each revision', put(5, 'k', { createRevision: 3, version: 3 }), true],
    ['a deletion', deletion(5, 'k'), true],
    ['a bump', bump(5), true],
    ['more versions than revisions', put(5, 'k', { createRevision: 3, version: 4 }), false],
    ['a first version of an earlier creation', put(5, 'k', { createRevision: 4 }), false],
    ['an update without a creation', put(5, 'k', { createRevision: 0, version: 2 }), false],
    ['no version', put(5, 'k', { version: 0 }), false],
    ['another mod revision', put(5, 'k', { modRevision: 6 }), false],
    ['no key', put(5, ''), false],
    ['a deletion with a value', [encodeRevision(5, 0, true), put(5, 'k')[1]], false],
    ['an empty record inside a transaction', [encodeRevision(5, 1), new Uint8Array()], false],
  ];
  for (const [what, row, expected] of rows) assert.equal(read([row]).length, Number(expected), what);
});

test('ends a revision only before the first record of a later one', () => {
  const rows = [put(3, 'a'), put(3, 'b', { sub: 1 }), put(4, 'c'), put(5, 'd', { sub: 1 })];
  assert.deepEqual(
    read(rows).map(({ isRevisionEnd }) => isRevisionEnd),
    [false, true, false, undefined],
  );
});

test('doubts a value with a sector of zeros, unless the SHA-256 confirms it', () => {
  const doubtOf = (size: number, digest: RecordOrigin['digest']): FoundRecord['doubt'] =>
    read([put(3, 'k', { value: `a${'\0'.repeat(size)}b` })], digest)[0]!.doubt;
  assert.deepEqual(
    [doubtOf(1024, 'absent'), doubtOf(1024, 'wrong'), doubtOf(1024, 'good'), doubtOf(511, 'absent')],
    ['zero-sector', 'zero-sector', undefined, undefined],
  );
});
