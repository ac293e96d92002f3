import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsonValue } from '../../../src/format/proto/json-ids.ts';
import { diffTrees, type TreeChange } from '../../../src/inspect/value-diff/trees.ts';
import * as fc from '../../support/fast-check.ts';

const diff = (before: JsonValue, after: JsonValue): TreeChange[] => diffTrees(before, after);

test('reports fields by path and brackets unusual names', () => {
  assert.deepEqual(
    diff(
      { spec: { replicas: 2, paused: true }, 'a.b': 1, gone: null },
      { spec: { replicas: 3n, paused: true, added: [] }, 'a.b': '1' },
    ),
    [
      { path: 'spec.replicas', before: 2, after: 3n },
      { path: 'spec.added', after: [] },
      { path: '["a.b"]', before: 1, after: '1' },
      { path: 'gone', before: null },
    ],
  );
});

test('matches list items by name', () => {
  const before = [
    { name: 'web', image: 'a' },
    { name: 'old', image: 'b' },
  ];
  const after = [
    { name: 'side', image: 'c' },
    { name: 'web', image: 'd' },
  ];
  assert.deepEqual(diff({ containers: before }, { containers: after }), [
    { path: 'containers[web].image', before: 'a', after: 'd' },
    { path: 'containers[old]', before: before[1] },
    { path: 'containers[side]', after: after[0] },
  ]);
  assert.deepEqual(diff([{ type: 'Ready', status: 'True' }], [{ type: 'Ready', status: 'False' }]), [
    { path: '[Ready].status', before: 'True', after: 'False' },
  ]);
});

test('reports a reordering of named items', () => {
  const items = ['a', 'b', 'c'].map((name) => ({ name }));
  assert.deepEqual(diff(items, [items[2]!, items[0]!, items[1]!]), [
    { path: '', before: ['a', 'b', 'c'], after: ['c', 'a', 'b'] },
  ]);
  assert.deepEqual(diff(items, [{ name: 'new' }, ...items]), [{ path: '[new]', after: { name: 'new' } }]);
});

test('matches unnamed items by index, ignoring a common prefix and suffix', () => {
  assert.deepEqual(diff(['a', 'b', 'c'], ['a', 'x', 'b', 'c']), [{ path: '[1]', after: 'x' }]);
  assert.deepEqual(diff(['a', 'b', 'c'], ['c']), [
    { path: '[0]', before: 'a' },
    { path: '[1]', before: 'b' },
  ]);
  const twins = [1, 2].map((at) => ({ name: 'a', at }));
  assert.deepEqual(diff(twins, [twins[0]!, { name: 'a', at: 3 }]), [{ path: '[1].at', before: 2, after: 3 }]);
});

test('compares multi-line texts by line', () => {
  assert.deepEqual(diff({ data: 'a\nb\nc' }, { data: 'a\nB\nc' }), [
    { path: 'data', lines: ['@@ -1,3 +1,3 @@', ' a', '-b', '+B', ' c'] },
  ]);
});

test('handles deep nesting and prototype property names', () => {
  let [a, b]: [JsonValue, JsonValue] = [1, 2];
  for (let depth = 0; depth < 900; depth++) [a, b] = [[a], [b]];
  assert.deepEqual(diff(a, b), [{ path: '[0]'.repeat(900), before: 1, after: 2 }]);
  assert.deepEqual(diff(JSON.parse('{"__proto__":1}') as JsonValue, {}), [{ path: '__proto__', before: 1 }]);
  assert.deepEqual(diff({}, { constructor: 1, toString: 2 }).length, 2);
});

test('finds differences exactly when the trees are unequal', async () => {
  const tree = fc.jsonValue({ maxDepth: 4 }) as fc.Arbitrary<JsonValue>;
  await fc.assert(
    fc.property(tree, tree, (one, other) => {
      assert.deepEqual(diff(one, structuredClone(one)), []);
      const isSame = JSON.stringify(sorted(one)) === JSON.stringify(sorted(other));
      assert.equal(diff(one, other).length === 0, isSame);
    }),
  );
});

/** Sorts object keys recursively, because their order is not significant. */
function sorted(value: JsonValue): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([name, item]) => [name, sorted(item!)] as const);
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

test('reports many changes below a long path as one, and a few by their own paths', () => {
  const name = 'n'.repeat(200);
  const [before, after] = [1, 2].map((digit) => Array<number>(1000).fill(digit)) as [number[], number[]];
  assert.deepEqual(diff({ [name]: before }, { [name]: after }), [{ path: name, before, after }]);
  assert.deepEqual(diff({ [name]: before }, { [name]: before.with(7, 2) }), [
    { path: `${name}[7]`, before: 1, after: 2 },
  ]);
  assert.equal(diff({ a: before }, { a: after }).length, 1000);
});

test('reads a value in lists within lists only a few times', () => {
  let readCount = 0;
  const nest = (digit: number): JsonValue => {
    const inner = {
      get a(): number {
        readCount++;
        return digit;
      },
    };
    return Array.from({ length: 100 }).reduce<JsonValue>((list) => [list], inner);
  };
  assert.equal(diff(nest(1), nest(2)).length, 1);
  assert.ok(readCount < 10, `${readCount} reads`);
});
