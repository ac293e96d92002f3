import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pacer } from '../../../../src/base/work/pacer.ts';
import { RecordList } from '../../../../src/recovery/planner/pages/record-list.ts';
import { RecordSet } from '../../../../src/recovery/planner/pages/record-set.ts';
import {
  lostRevisions,
  partialRevisions,
  type Repaired,
  repairHistory,
  type RepairJob,
  unknownRevisions,
} from '../../../../src/recovery/planner/salvage/repair-history.ts';
import { deletion, type Pair, put } from '../../../store/database-builder.ts';
import { coverage, fileOrigin, found, FROM_WAL, ranges } from '../pages/found-records.ts';

/** Parses positions such as `2.0`. A suffix `+` marks a revision that continues, and `?` the end of a leaf. */
function positions(text: string): RecordList {
  return RecordList.of(
    Array.from(text.matchAll(/(\d+)\.(\d)([+?]?)/g), ([, main, sub, mark]) => {
      const isRevisionEnd = mark === '?' ? undefined : mark === '';
      return found(FROM_WAL, [put(Number(main), 'k', { sub: Number(sub) })], { isRevisionEnd }).last!;
    }),
  );
}

test('a revision is lost if any of its records is known to be missing', () => {
  for (const [records, after, upTo, expected] of [
    ['2.0 3.0+ 3.1 4.0', -1, 4, ''],
    ['3.0 6.0', -1, 8, '2 4-5 7-8'],
    ['2.0 5.0', 3, 5, '4'],
    ['3.1 4.0', 3, 4, ''],
    ['2.0 3.1 9.0', -1, 3, '3'],
    ['2.0+ 2.2 3.0', -1, 3, '2'],
    ['2.0+ 3.0', -1, 3, '2'],
    ['2.0? 3.0?', -1, 3, ''],
  ] as const)
    assert.deepEqual(lostRevisions(positions(records), after, upTo), ranges(expected), records);
});

test('a revision is partial if it may continue in a lost page', () => {
  for (const [records, continued, expected] of [
    ['2.0? 3.0', '', ''],
    ['2.0? 2.1 4.0', '2.1', ''],
    ['2.0? 4.0?', '', '2 4'],
    ['2.0? 3.1', '', '2'],
    ['2.0 3.0', '2.1', '2'],
    ['1.0? 5.0?', '', ''],
  ] as const) {
    const set = new RecordSet();
    set.addScan({ records: positions(records), continuations: [...positions(continued)] });
    assert.deepEqual(partialRevisions(set, 1, 4), ranges(expected), records);
  }
});

test('a compacted revision is unknown unless a source or the WAL covers it', () => {
  const set = new RecordSet();
  for (const covered of ['3-4', '6']) set.addCovered(new RecordList(), coverage(covered));
  assert.deepEqual(unknownRevisions(set, 9, ranges('8')), ranges('2 5 7 9'));
  assert.deepEqual(unknownRevisions(set, 2, []), ranges('2'));
  assert.deepEqual(unknownRevisions(set, -1, []), []);
});

type Source = [rows: Pair[], covered: string, compactRevision?: number];

function setOf(...sources: Source[]): RecordSet {
  const set = new RecordSet();
  for (const [rows, covered, compactRevision] of sources)
    set.addCovered(found(fileOrigin('db'), rows), coverage(covered, compactRevision));
  return set;
}

function repair(set: RecordSet, over: Partial<RepairJob> = {}): Promise<Repaired> {
  const compactRevision = Math.max(...set.coverages.map((each) => each.compactRevision));
  const revision = set.records.last!.main;
  return repairHistory({
    set,
    revision,
    compactRevision,
    confirmed: [],
    keepsGaps: false,
    pacer: new Pacer(),
    ...over,
  });
}

/** Returns the revisions of the kept records with their doubts, and the compaction. */
async function outcome(set: RecordSet, over: Partial<RepairJob> = {}): Promise<[string, number]> {
  const { records, compactRevision } = await repair(set, over);
  return [
    Array.from(records, ({ main, doubt }) => (doubt ? `${main}:${doubt}` : main)).join(' '),
    compactRevision,
  ];
}

const update = (main: number, key: string, createRevision: number, version: number): Pair =>
  put(main, key, { createRevision, version });

test('keeps a whole history as it is, up to the revision of the result', async () => {
  const rows = [put(2, 'a'), update(3, 'a', 2, 2), deletion(4, 'a'), put(5, 'a')];
  assert.deepEqual(await outcome(setOf([rows, '1-5'])), ['2 3 4 5', -1]);
  assert.deepEqual(await outcome(setOf([rows, '1-5']), { revision: 4 }), ['2 3 4', -1]);
});

test('compacts at the last lost revision, and keeps the value that each key had there', async () => {
  const early = [put(2, 'a'), update(3, 'a', 2, 2), put(5, 'b'), deletion(6, 'b')];
  const source: Source = [[...early, update(8, 'a', 2, 3), put(9, 'c')], '1-3 5-6 8-9'];
  assert.deepEqual(await outcome(setOf(source)), ['3 8 9', 7]);
  assert.deepEqual(await outcome(setOf(source), { confirmed: ranges('7') }), ['3 5 6 8 9', 4]);
  assert.deepEqual(await outcome(setOf(source), { keepsGaps: true }), ['2 3 5 6 8 9', -1]);
});

test('compacts at a record that does not follow its key, and doubts it unless a loss explains that', async () => {
  for (const last of [update(4, 'a', 2, 3), update(4, 'a', 3, 2), put(4, 'a')]) {
    const source: Source = [[put(2, 'a'), put(3, 'b'), last], '1-4'];
    assert.deepEqual(await outcome(setOf(source)), ['3 4:history', 4]);
    assert.deepEqual(await outcome(setOf(source), { keepsGaps: true }), ['2 3 4:history', -1]);
    assert.equal((await repair(setOf(source))).contradictedRevision, 4);
  }
  assert.deepEqual(await outcome(setOf([[put(2, 'a'), update(4, 'a', 2, 3)], '1-2 4'])), ['4', 4]);
  assert.deepEqual(await outcome(setOf([[put(2, 'a'), update(4, 'b', 3, 2)], '1-2 4'])), ['2 4', 4]);
  assert.deepEqual(await outcome(setOf([[put(2, 'a'), deletion(4, 'b')], '1-2 4'])), ['2 4', 4]);
});

test('does not bring back a key that a later compaction has removed', async () => {
  const older: Source = [[put(2, 'gone'), update(3, 'gone', 2, 2), put(4, 'kept')], '1-4'];
  const later = [put(4, 'kept'), put(6, 'last')];
  assert.deepEqual(await outcome(setOf(older, [later, '1-6', 6])), ['4 6', 6]);
  assert.deepEqual(await outcome(setOf(older, [later, '1 3-6', 6])), ['4 6', 6]);
});

test('doubts a record of an older source unless a later one shows what happened to its key', async () => {
  const older: Source = [[put(2, 'a')], '1-2'];
  const newer: Source = [[put(4, 'b')], '3-4', 4];
  assert.deepEqual(await outcome(setOf(older, newer)), ['2:may-be-deleted 4', 4]);
  assert.deepEqual(await outcome(setOf(older, newer), { confirmed: ranges('3-4') }), ['2 4', 4]);
});

test('only the WAL overrides a record that has survived the compaction', async () => {
  for (const [origin, over, expected] of [
    [fileOrigin('db', { by: 'page scan' }), {}, 2],
    [FROM_WAL, { doubt: 'replayed' }, 2],
    [FROM_WAL, {}, 3],
  ] as const) {
    const set = setOf([[put(2, 'a'), put(4, 'b')], '1-2 4', 4]);
    set.add(found(origin, [update(3, 'a', 2, 2)], over));
    const { records, newest } = await repair(set);
    assert.deepEqual(
      [Array.from(records, ({ main }) => main), newest.get(0)!.main],
      [[expected, 4], expected],
    );
  }
});

test('a record at the revision of the compaction needs no predecessor, and the next one does', async () => {
  const rows = [put(2, 'a'), update(4, 'b', 3, 2)];
  assert.deepEqual(await outcome(setOf([rows, '1-4', 4])), ['2 4', 4]);
  assert.deepEqual(await outcome(setOf([rows, '1-4', 3])), ['2 4:history', 4]);
});
