import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../src/bytes/disk/source.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { hasWriteAfter } from '../../../src/store/mvcc/newest-revision.ts';
import { buildDatabase, bump, deletion, put } from '../database-builder.ts';

test('counts a deletion as a write, but not a bump', () => {
  const records = [put(2, 'a'), deletion(3, 'a'), bump(1000)];
  const rows = new BoltView(new MemorySource(buildDatabase({ records })));
  assert.deepEqual(
    [1, 2, 3].map((revision) => hasWriteAfter(rows, revision)),
    [true, true, false],
  );
});
