import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  byRecency,
  readStateTree,
  type StateTree,
  withStaleMark,
} from '../../../../src/recovery/planner/pages/tree.ts';
import { MemorySource } from '../../../../src/base/fs/source.ts';
import { Pacer } from '../../../../src/base/work/pacer.ts';
import { buildDatabase, compactedAt, put } from '../../../store/database-builder.ts';

const tree = (index: number, revision: number, isOpenEnded: boolean): StateTree =>
  ({ index, revision, isOpenEnded }) as StateTree;

function assertNewer(newer: StateTree, older: StateTree): void {
  assert.ok(byRecency(newer, older) < 0 && byRecency(older, newer) > 0);
}

test('ranks a tree whose end is lost by its index', () => {
  assertNewer(tree(200, 50, true), tree(100, 70, false));
});

test('ranks a damaged restored member above the backup from before its restore', () => {
  assertNewer(tree(533, 87, true), tree(1367, 72, false));
});

test('ranks whole trees by their revision, and then by their index', () => {
  assertNewer(tree(100, 70, false), tree(200, 50, false));
  assertNewer(tree(101, 70, false), tree(100, 70, false));
  assertNewer(tree(100, 70, true), tree(200, 50, false));
});

/** Returns the tree of a database with the revisions 2 to 5. */
async function treeWith(marks: Parameters<typeof compactedAt>[0]): Promise<StateTree> {
  const records = [2, 3, 4, 5].map((main) => put(main, `k${main}`));
  const source = new MemorySource(buildDatabase({ records, buckets: { meta: compactedAt(marks) } }));
  return (await readStateTree(source, new Pacer()))!;
}

test('ignores a compaction that is scheduled above the newest record', async () => {
  for (const [scheduled, expected] of [
    [4, 4],
    [5, 5],
    [6, 3],
  ] as const) {
    const { index, revision, compactRevision, finishedRevision } = await treeWith({ scheduled, finished: 3 });
    assert.deepEqual([index, revision, compactRevision, finishedRevision], [20, 5, expected, 3]);
  }
});

test('takes the live tree for stale only if the older one is ahead of it', async () => {
  const live = await treeWith({ scheduled: 3, finished: 3 });
  for (const [olderRevision, lacksWrites, expected] of [
    [5, false, [undefined, false, 5]],
    [5, true, [undefined, true, 5]],
    [6, false, [true, true, 3]],
  ] as const) {
    const marked = withStaleMark(live, tree(19, olderRevision, false), { lacksWrites, hasWrongKeys: false });
    assert.deepEqual([marked.isStale, marked.isOpenEnded, marked.revision], expected);
  }
});
