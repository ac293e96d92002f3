import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import { listSegments } from '../../src/format/wal/reader.ts';
import { SegmentWriter } from '../../src/format/wal/writer.ts';
import { EffectiveWal } from '../../src/datadir/effective-wal.ts';
import { SEGMENT_0 } from '../check/directories.ts';
import { scratch } from '../support/scratch.ts';
import { UNSYNCED_DISK } from '../support/simulated-member.ts';

/** Records are `INDEX@TERM` for an entry, with a prefix for others: `s` snapshot, `c` commit, `v` vote for itself. */
function scan(t: TestContext, records: string): Promise<EffectiveWal> {
  const walDir = scratch(t);
  const writer = SegmentWriter.create(UNSYNCED_DISK, join(walDir, SEGMENT_0), {
    zeros: 'write',
    preallocateBytes: 0,
  });
  writer.metadata({ nodeId: 1n, clusterId: 1n }).snapshot({ index: 0, term: 0 });
  for (const [, kind, at, of] of records.matchAll(/([scv]?)(\d+)@(\d+)/g)) {
    const [index, term] = [Number(at), Number(of)];
    if (kind === '') writer.entry({ index, term });
    else if (kind === 's') writer.snapshot({ index, term });
    else writer.state({ commit: index, term, vote: kind === 'v' ? 1n : 2n });
  }
  writer.close();
  return EffectiveWal.scan(listSegments(walDir).segments, { pacer: new Pacer() });
}

const CASES: Record<string, [records: string, effective: string]> = {
  'replaces conflicting entries': ['1@2 2@2 3@2 2@3', '1@2 2@3'],
  'keeps entries before its own snapshot': ['1@2 2@2 c2@2 s2@2 3@2', '1@2 2@2 3@2'],
  'drops entries before a received snapshot': ['1@2 2@2 s9@3 c9@3 10@3', '10@3'],
  'drops them even if no entry follows': ['1@2 2@2 s9@3 c9@3', ''],
  'drops uncommitted entries that reach beyond a received snapshot': [
    '1@2 c1@2 2@2 3@2 4@2 s3@3 c3@3 4@3',
    '4@3',
  ],
  'ignores a received snapshot that a crash left uncommitted': ['1@2 s3@2 2@2 3@2 c3@2', '1@2 2@2 3@2'],
};

for (const [name, [records, effective]] of Object.entries(CASES)) {
  test(name, async (t) => {
    const wal = await scan(t, records);
    const read = (direction: 'forward' | 'backward'): string[] =>
      Array.from(
        wal.entries({ after: 0, upTo: Infinity }, direction),
        ({ index, term }) => `${index}@${term}`,
      );
    assert.equal(read('forward').join(' '), effective);
    assert.equal(read('backward').reverse().join(' '), effective);
    assert.equal(wal.whyIncomplete === undefined, effective.startsWith('1@'));
  });
}

test('takes only a first snapshot of term 1 for a restore', async (t) => {
  assert.equal((await scan(t, 's1@1 c1@1 2@2')).isRestored, true);
  assert.equal((await scan(t, 's9@3 c9@3 10@3')).isRestored, false);
});

test('rejects a gap that no snapshot explains', async (t) => {
  await assert.rejects(scan(t, '1@2 s9@3 c9@3 11@3'), { code: 'wal.entry.gap' });
});

test('distinguishes --force-new-cluster from a conflict with another leader', async (t) => {
  assert.equal((await scan(t, '1@2 v1@2 2@2 3@2 2@3 v2@3')).lastForcedIndex, 3);
  assert.equal((await scan(t, '1@2 v1@2 2@2 3@2 2@3 c2@3')).lastForcedIndex, 0);
});

test('keeps only the committed entries from before a received snapshot, as a span of their own', async (t) => {
  const wal = await scan(t, '1@2 2@2 c2@2 3@2 s9@3 c9@3 10@3 11@3 c10@3');
  assert.deepEqual(
    wal.spans().map(({ firstIndex, lastIndex, commit }) => [firstIndex, lastIndex, commit]),
    [
      [1, 2, 2],
      [10, 11, 10],
    ],
  );
  assert.deepEqual(
    [1, 2, 3, 10].map((index) => wal.around(index).lastIndex),
    [2, 2, 11, 11],
  );
  assert.deepEqual(
    [2, 9, 10, 11, 12].map((index) => wal.termAt(index)),
    [undefined, undefined, 3, 3, undefined],
  );
});
