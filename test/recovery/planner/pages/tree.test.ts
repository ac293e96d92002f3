import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byRecency, type StateTree } from '../../../../src/recovery/planner/pages/tree.ts';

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
