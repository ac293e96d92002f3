import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  comparePositions,
  type FoundRecord,
  type RecordOrigin,
} from '../../../../src/recovery/planner/pages/found-record.ts';
import { RecordList } from '../../../../src/recovery/planner/pages/record-list.ts';
import { Random } from '../../../support/mutate.ts';
import { SEED } from '../../../support/tier.ts';

const ORIGINS: RecordOrigin[] = [
  { path: 'a', by: 'tree' },
  { path: 'b', by: 'page scan' },
];
/** A revision from the clock, and an offset in a large file. Both cross a multiple of 2^32. */
const [MAIN_MIN, OFFSET_MIN] = [400_000 * 2 ** 32 - 5000, 2 ** 33 - 5000];

function recordAt(main: number, random: Random): FoundRecord {
  return {
    main: MAIN_MIN + main,
    sub: random.below(2),
    isTombstone: random.chance(0.1),
    origin: ORIGINS[random.below(2)]!,
    offset: OFFSET_MIN + random.below(10_000),
    size: random.below(5000),
    bytes: random.chance(0.1) ? Uint8Array.of(main) : undefined,
    holders: 2 ** random.below(30),
    isRevisionEnd: [true, false, undefined][random.below(3)],
    doubt: random.chance(0.1) ? 'conflict' : undefined,
  };
}

const ascending = (count: number, random: Random): FoundRecord[] =>
  Array.from({ length: count }, (_, main) => recordAt(main, random));

test('stores, replaces, finds and filters records like an array', () => {
  const random = new Random(SEED);
  const records = ascending(10_000, random);
  const list = RecordList.of(records);
  for (let i = 0; i < 500; i++) {
    const at = random.below(records.length);
    list.set(at, (records[at] = recordAt(at, random)));
    assert.equal(list.indexOf(records[at]), at);
  }
  assert.deepEqual([...list], records);
  assert.deepEqual(
    [list.get(-1), list.get(records.length), list.last],
    [undefined, undefined, records.at(-1)],
  );
  assert.equal(list.indexOf({ main: MAIN_MIN + 1, sub: 7 }), -1);
  const isKept = (record: FoundRecord, at: number): boolean => at > 3000 || record.isTombstone;
  const kept = list.filter(isKept);
  assert.deepEqual(
    Array.from({ length: kept.length }, (_, at) => kept.get(at)),
    records.filter(isKept),
  );
});

test('merges records in any order, and passes the copies of a position in the order in which they were found', () => {
  const random = new Random(SEED);
  for (const [ownCount, addedCount, spread] of [
    [10_000, 300, 2000],
    [10_000, 9000, 12_000],
    [0, 500, 100],
    [5, 0, 1],
  ] as const) {
    const own = ascending(ownCount, random);
    const added = Array.from({ length: addedCount }, () => recordAt(5000 + random.below(spread), random));
    const all = [...own, ...added].sort(comparePositions);
    const lasts = all.filter(
      (record, at) => at === all.length - 1 || comparePositions(record, all[at + 1]!) < 0,
    );
    const merged = RecordList.of(own).mergedWith(RecordList.of(added), (copies) => copies.at(-1)!);
    assert.deepEqual([merged.length, ...merged], [lasts.length, ...lasts]);
  }
});
