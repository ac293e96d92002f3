import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { sampleOverlap } from '../../src/state/overlap.ts';
import type { Span } from '../../src/state/past-search.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { buildDatabase, deletion, type Pair, put } from '../store/database-builder.ts';

function spanOf(records: Pair[], revision: number, compactRevision = 2): Span {
  const rows = new BoltView(new MemorySource(buildDatabase({ records })));
  return { rows, revision, compactRevision, takenAtMs: 0 };
}

test('a backup is contradicted by another record, or by the lack of one that it cannot have dropped', () => {
  const [first, gone, last] = [put(2, 'a'), deletion(3, 'b'), put(4, 'c')];
  const own = spanOf([first, gone, last, put(5, 'later')], 5);
  const rows: Array<[string, Span, boolean]> = [
    ['equal records', spanOf([first, gone, last], 4), false],
    ['a dropped tombstone', spanOf([first, last], 4), false],
    ['a record below a later compaction', spanOf([last], 4, 3), false],
    ['a missing record', spanOf([last], 4), true],
    ['another last record', spanOf([first, gone, put(4, 'other')], 4, 3), true],
  ];
  for (const [what, backup, expected] of rows) {
    const { isContradicted, hasCommonRecord } = sampleOverlap(own, backup, new Pacer());
    assert.deepEqual([isContradicted, hasCommonRecord], [expected, true], what);
  }
});
