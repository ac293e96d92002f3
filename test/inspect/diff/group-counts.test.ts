import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupCounts } from '../../../src/inspect/diff/group-counts.ts';

test('lists the groups with the most changes and sums the rest', () => {
  const counts = new GroupCounts();
  for (const name of ['a', 'b', 'b', 'c', 'c', 'c']) counts.add(name, 'added');
  counts.add('a', 'removed');
  counts.add('', 'changed');
  const { rows, others } = counts.report(2);
  assert.deepEqual(rows, [
    { name: 'c', added: 3, removed: 0, changed: 0 },
    { name: 'a', added: 1, removed: 1, changed: 0 },
  ]);
  assert.deepEqual(others, { groupCount: 2, added: 2, removed: 0, changed: 1 });
});

test('keeps exact totals beyond the group limit', () => {
  const counts = new GroupCounts();
  for (let i = 0; i < 20_010; i++) for (let key = 0; key < 2; key++) counts.add(`${i}/`, 'changed');
  const { rows, others } = counts.report(3);
  assert.equal(rows.length, 3);
  assert.deepEqual(others, { groupCount: 20_007, added: 0, removed: 0, changed: 40_014 });
});
