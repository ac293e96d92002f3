import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { MemorySource, type Source } from '../../../src/base/fs/source.ts';
import { crc32c } from '../../../src/base/hash/crc32c.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { findDivergence, type Divergence } from '../../../src/commands/compare/divergence.ts';
import type { RecordChange, RecordRange } from '../../../src/commands/compare/records.ts';
import { hashKv } from '../../../src/store/mvcc/hash.ts';
import { buildDatabase, compactedAt, deletion, type Pair, put } from '../../store/database-builder.ts';
import { histories, type HistoryRecord, play, type Played } from '../../store/mvcc/histories.ts';
import * as fc from '../../support/fast-check.ts';

const pacer = new Pacer();

function sourceOf(records: readonly Pair[], { scheduled, finished }: Partial<Played> = {}): Source {
  const marks = { ...(scheduled ? { scheduled } : {}), ...(finished ? { finished } : {}) };
  return new MemorySource(buildDatabase({ records, buckets: { meta: compactedAt(marks) } }));
}

const fileOf = (played: Played): Source =>
  sourceOf(
    played.records.map(({ pair }) => pair),
    played,
  );

const divergenceOf = (ours: Source, theirs: Source, range: RecordRange): Promise<Divergence | undefined> =>
  findDivergence({ ours, theirs }, range, pacer);

/** Two members with the same history. One has an additional compaction. */
const twins = fc
  .record({
    before: histories({ isStrict: true }),
    after: histories({ isStrict: true }),
    back: fc.integer({ min: 0, max: 6 }),
    isOld: fc.boolean(),
  })
  .map(({ before, after, back, isOld }) => {
    const compaction = { kind: 'compaction' as const, back, isOld };
    const ours = play({ steps: [...before.steps, ...after.steps] });
    const theirs = play({ steps: [...before.steps, compaction, ...after.steps] });
    const compactRevision = Math.max(ours.finished ?? -1, theirs.finished ?? -1);
    return { ours, theirs, compactRevision, revision: ours.revision };
  });

describe('members that were compacted to different revisions', () => {
  test('agree at every common revision', async () => {
    await fc.assert(
      fc.property(twins, async ({ ours, theirs, compactRevision, revision: last }) => {
        const [a, b] = [fileOf(ours), fileOf(theirs)];
        for (let revision = Math.max(1, compactRevision); revision <= last; revision++) {
          const options = { revision, compactRevision, pacer };
          assert.deepEqual(await hashKv(new BoltFile(a), options), await hashKv(new BoltFile(b), options));
          assert.equal(await divergenceOf(a, b, { revision, compactRevision }), undefined);
        }
      }),
      { numRuns: 150 },
    );
  });

  test('diverge at a changed or missing record', async () => {
    const cases = fc.record({ twin: twins, at: fc.nat(), isMissing: fc.boolean() });
    await fc.assert(
      fc.property(cases, async ({ twin, at, isMissing }) => {
        const { ours, theirs, compactRevision, revision } = twin;
        const held = theirs.records.filter(({ main }) => main > compactRevision);
        fc.pre(held.length > 0);
        const changed = held[at % held.length]!;
        const other = otherThan(changed, isMissing);
        const records = theirs.records.flatMap((record) => (record === changed ? other : [record.pair]));
        const [a, b] = [fileOf(ours), sourceOf(records, theirs)];
        const divergence = await divergenceOf(a, b, { revision, compactRevision });
        assert.equal(divergence?.revision, changed.main);
        assert.deepEqual(
          divergence.keys.map(({ key }) => key),
          [changed.key],
        );
        assert.deepEqual([divergence.recordCount, divergence.isCompacted], [1, false]);
        assert.equal(divergence.keys[0]!.theirs === undefined, other.length === 0);
      }),
      { numRuns: 150 },
    );
  });
});

function otherThan({ main, sub, key, isTombstone }: HistoryRecord, isMissing: boolean): Pair[] {
  if (isMissing) return [];
  return [isTombstone ? put(main, key, { sub, value: 'back' }) : put(main, key, { sub, value: 'other' })];
}

test('finds the first revision at which the sides have different writes', async () => {
  const common = [put(2, 'a'), put(3, 'b')];
  const ours = sourceOf([...common, put(4, 'x'), put(5, 'y')]);
  const theirs = sourceOf([...common, put(4, 'z', { value: 'long' }), deletion(5, 'a')]);
  const divergence = await divergenceOf(ours, theirs, { revision: 5, compactRevision: -1 });
  const change = (value: string): RecordChange => ({
    isDeletion: false,
    version: 1,
    valueSize: value.length,
    digest: crc32c(Buffer.from(value)),
  });
  assert.deepEqual(divergence, {
    revision: 4,
    isCompacted: false,
    keys: [
      { key: 'x', ours: change('v'), theirs: undefined },
      { key: 'z', ours: undefined, theirs: change('long') },
    ],
    hasMoreKeys: false,
    recordCount: 2,
  });
});

test('finds the revision of a lost write below the compaction', async () => {
  const marks = { scheduled: 9, finished: 9 };
  const ours = sourceOf([put(4, 'b'), put(8, 'a', { createRevision: 2, version: 3 })], marks);
  // This member missed the last write of `a`, so its compaction kept the previous one.
  const theirs = sourceOf([put(4, 'b'), put(6, 'a', { createRevision: 2, version: 2 })], marks);
  for (const [one, other] of [
    [ours, theirs],
    [theirs, ours],
  ] as const) {
    const divergence = await divergenceOf(one, other, { revision: 9, compactRevision: 9 });
    assert.deepEqual([divergence?.revision, divergence?.isCompacted], [8, true]);
    assert.deepEqual(
      divergence?.keys.map(({ key }) => key),
      ['a'],
    );
  }
});

test('lists at most 100 divergent keys', async () => {
  const deleted = Array.from({ length: 300 }, (_, i) => `k${i}`);
  const puts = deleted.map((key, sub) => put(2, key, { sub }));
  const ours = sourceOf([...puts, ...deleted.map((key, sub) => deletion(3, key, sub))]);
  const divergence = await divergenceOf(ours, sourceOf(puts), { revision: 3, compactRevision: -1 });
  assert.deepEqual(
    [divergence?.keys.length, divergence?.hasMoreKeys, divergence?.recordCount],
    [100, true, 300],
  );
});
