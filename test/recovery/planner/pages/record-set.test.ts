import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FoundRecord } from '../../../../src/recovery/planner/pages/found-record.ts';
import { RecordList } from '../../../../src/recovery/planner/pages/record-list.ts';
import { type RecordCoverage, RecordSet } from '../../../../src/recovery/planner/pages/record-set.ts';
import type { TreeLeaves } from '../../../../src/recovery/planner/pages/tree-leaves.ts';
import type { StateTree } from '../../../../src/recovery/planner/pages/tree.ts';
import { put } from '../../../store/database-builder.ts';
import { coverage, fileOrigin, found, FROM_WAL, ranges } from './found-records.ts';

/** The copies of a record, from the most trusted. */
const COPIES = {
  sealed: { digest: 'good' },
  tree: {},
  scan: { by: 'page scan' },
  alteredTree: { digest: 'wrong' },
  alteredScan: { digest: 'wrong', by: 'page scan' },
  zeroed: { digest: 'good' },
} as const;
type Copy = keyof typeof COPIES;

function copyOf(name: Copy, value: string = name): RecordList {
  const over = name === 'zeroed' ? ({ doubt: 'zero-sector' } as const) : {};
  return found(fileOrigin(name, COPIES[name]), [put(2, 'a', { value })], over);
}

function merged(...copies: RecordList[]): FoundRecord {
  const set = new RecordSet();
  for (const copy of copies) set.add(copy);
  assert.equal(set.records.length, 1);
  return set.records.last!;
}

test('keeps the most trusted copy of a record, in any order', () => {
  const names = Object.keys(COPIES) as Copy[];
  for (const [i, better] of names.entries())
    for (const worse of names.slice(i + 1)) {
      assert.equal(merged(copyOf(better), copyOf(worse)).origin.path, better);
      assert.equal(merged(copyOf(worse), copyOf(better)).origin.path, better);
    }
  assert.equal(merged(copyOf('tree'), found(FROM_WAL, [put(2, 'a')])).origin, FROM_WAL);
});

test('doubts a record if a copy that is about as good differs', () => {
  const rows: Array<[Copy, Copy, boolean]> = [
    ['tree', 'tree', true],
    ['sealed', 'sealed', true],
    ['sealed', 'tree', true],
    ['scan', 'alteredTree', true],
    ['tree', 'scan', false],
    ['tree', 'alteredTree', false],
    ['scan', 'alteredScan', false],
  ];
  for (const [a, b, expected] of rows) {
    assert.equal(merged(copyOf(a, '1'), copyOf(b, '2')).doubt === 'conflict', expected, `${a} and ${b}`);
    assert.notEqual(merged(copyOf(a, '1'), copyOf(b, '1')).doubt, 'conflict');
  }
});

test('trusts a sector of zeros only if another file has the same one', () => {
  assert.equal(merged(copyOf('zeroed'), copyOf('zeroed')).doubt, undefined);
  assert.notEqual(merged(copyOf('zeroed', '1'), copyOf('zeroed', '2')).doubt, undefined);
  const origin = fileOrigin('one', { by: 'page scan' });
  const copy = (): RecordList => found(origin, [put(2, 'a')], { doubt: 'zero-sector' });
  assert.equal(merged(copy(), copy()).doubt, 'zero-sector');
});

test('knows the end of a revision if any copy shows it', () => {
  for (const [own, other, expected] of [
    [undefined, true, true],
    [false, true, true],
    [true, false, true],
    [undefined, false, false],
    [false, undefined, false],
  ]) {
    const copies = [own, other].map((isRevisionEnd) =>
      found(fileOrigin('f'), [put(2, 'a')], { isRevisionEnd }),
    );
    assert.equal(merged(...copies).isRevisionEnd, expected);
  }
});

/** Adds two sources whose records are equal at each `=` of the pattern, and differ at each `x`. */
function compared(pattern: string, second = fileOrigin('b')): RecordSet {
  const set = new RecordSet();
  const rowsOf = (values: string[]) => values.map((value, i) => put(i + 2, `k${i}`, { value }));
  set.addCovered(found(fileOrigin('a'), rowsOf(Array.from(pattern, () => '='))), coverage(''));
  set.addCovered(found(second, rowsOf(Array.from(pattern))), coverage(''));
  return set;
}

test('refuses two sources if more than three records differ, and fewer are equal', () => {
  for (const second of [fileOrigin('b'), FROM_WAL]) {
    for (const pattern of ['xxx', '=====xxxxx']) compared(pattern, second);
    for (const pattern of ['xxxx', '=====xxxxxx'])
      assert.throws(() => compared(pattern, second), { code: 'agreement.cluster' });
  }
});

test('takes two sources for one history only if their last common record is equal', () => {
  assert.deepEqual(
    ['', '=', 'x=', '==x'].map((pattern) => compared(pattern).isSameHistory),
    [false, true, true, false],
  );
});

test('drops a record only if a source has compacted its revision, is intact there, and lacks it', () => {
  const stale = { ...coverage('1-9', 5), mayBeStale: true };
  const rows: Array<[string, own: RecordCoverage, other: RecordCoverage, string]> = [
    ['at the compaction', coverage('1-5'), coverage('1-9', 5), 'compacted'],
    ['above the compaction', coverage('1-5'), coverage('1-9', 4), 'kept'],
    ['in a hole', coverage('1-5'), coverage('1-4 6-9', 7), 'kept'],
    ['in its own compaction', coverage('1-9', 7), coverage(''), 'kept'],
    ['a survivor beside an intact source', coverage('1-9', 5), coverage('1-9', 5), 'compacted'],
    ['a survivor beside a stale source', coverage('1-9', 5), stale, 'disputed'],
    ['no survivor beside a stale source', coverage('1-9', 4), stale, 'compacted'],
  ];
  for (const [what, own, other, expected] of rows) {
    const set = new RecordSet();
    set.addCovered(found(fileOrigin('a'), [put(5, 'a')]), own);
    set.addCovered(new RecordList(), other);
    const record = set.records.last!;
    assert.deepEqual(
      [set.isCompacted(record), set.isDisputed(record)],
      [expected === 'compacted', expected === 'disputed'],
      what,
    );
  }
});

test('a tree covers the revisions outside of its holes, and an unfinished compaction in a hole proves nothing', () => {
  const coverageOf = (holes: string, over: Partial<StateTree> = {}): RecordCoverage => {
    const set = new RecordSet();
    const tree = { index: 20, revision: 12, compactRevision: 8, finishedRevision: 4, ...over } as StateTree;
    const leaves: Partial<TreeLeaves> = {
      records: new RecordList(),
      holes: ranges(holes),
      continuations: [],
    };
    set.addTree(tree, leaves as TreeLeaves, false);
    return set.coverages[0]!;
  };
  assert.deepEqual(coverageOf('3-4').ranges, ranges('1-2 5-12'));
  assert.deepEqual(coverageOf('', { index: undefined }).ranges, []);
  assert.deepEqual(
    ['3-4', '3-5', '8-9', '9-10'].map((holes) => coverageOf(holes).survivedRevision),
    [8, 4, 4, 8],
  );
});

test('a scan ignores only the records below a compaction that one source covers as a whole', () => {
  for (const [covered, obsolete, settledRevision] of [
    ['1-6', [2, 4, 5], 6],
    ['1-5 7-9', [], 0],
    ['2-9', [], 0],
  ] as const) {
    const [set, origin] = [new RecordSet(), fileOrigin('a')];
    set.addCovered(found(origin, [put(3, 'a')]), coverage(covered, 6));
    const filter = set.scanFilter(origin.source!);
    const isObsolete = (main: number): boolean => filter.isObsolete(found(origin, [put(main, 'a')]).last!);
    assert.deepEqual(
      [[2, 3, 4, 5, 6, 7].filter(isObsolete), filter.settledRevision],
      [obsolete, settledRevision],
    );
    assert.equal(set.scanFilter(fileOrigin('b').source!).settledRevision, Math.min(3, settledRevision));
  }
});
