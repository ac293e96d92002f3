import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import type { Until } from '../../src/recovery/evidence/until.ts';
import { placePoint } from '../../src/state/past-search.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { buildDatabase, deletion, put } from '../store/database-builder.ts';

test('a backup holds the points from its compaction to its revision', async () => {
  const rows = new BoltView(
    new MemorySource(buildDatabase({ records: [put(2, 'a'), put(5, 'b'), deletion(6, 'b'), put(7, 'c')] })),
  );
  const span = { rows, revision: 7, compactRevision: 5, takenAtMs: 0 };
  const cases: Array<[Until, number | string]> = [
    [{ revision: 4 }, 'later'],
    [{ revision: 5 }, 5],
    [{ revision: 7 }, 7],
    [{ revision: 8 }, 'earlier'],
    [{ index: 19 }, 'later'],
    [{ index: 20 }, 7],
    [{ index: 21 }, 'earlier'],
    [{ deletedKey: 'b' }, 5],
    [{ deletedKey: 'other' }, 'later'],
  ];
  for (const [until, expected] of cases) {
    const point = await placePoint(until, span, new Pacer());
    assert.equal(typeof point === 'string' ? point : point.revision, expected, JSON.stringify(until));
  }
});
