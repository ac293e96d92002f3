import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyArena } from '../../../src/store/mvcc/key-arena.ts';
import { sortKeys } from '../../../src/store/mvcc/key-order.ts';
import * as fc from '../../support/fast-check.ts';
import { text } from '../database-builder.ts';

function sorted(names: readonly string[]): string[] {
  const arena = new KeyArena();
  const addresses = names.map((name) => arena.add(text(name), 0, name.length));
  const ids = Uint32Array.from(names, (_, i) => i);
  sortKeys(ids, {
    partOf: (id, depth) => arena.partOf(addresses[id]!, names[id]!.length, depth),
    compareIds: (a, b) => arena.compare(addresses[a]!, names[a]!.length, text(names[b]!)),
  });
  return [...ids].map((id) => names[id]!);
}

test('sorts random keys in byte order', async () => {
  const part = fc.constantFrom('', 'a', 'registry/', 'pods/', '\0', '\xff', 'b');
  const name = fc.array(part, { maxLength: 6 }).map((parts) => parts.join(''));
  await fc.assert(
    fc.property(fc.uniqueArray(name, { maxLength: 200 }), (names) =>
      assert.deepEqual(sorted(names), names.toSorted()),
    ),
    { numRuns: 300 },
  );
});

test('sorts many keys with a long common prefix, in any initial order', () => {
  const names = Array.from(
    { length: 5000 },
    (_, i) => `/registry/pods/default/pod-${String(i).padStart(9, '0')}`,
  );
  const shuffled = names.map((_, i) => names[(i * 7919) % names.length]!);
  for (const order of [names, names.toReversed(), shuffled]) assert.deepEqual(sorted(order), names);
});
