import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NameMap } from '../../../src/base/text/name-map.ts';

test('counts a short name once, and a long one by its bytes', () => {
  const names = new NameMap<string>();
  for (const name of ['', 'a', 'b'.repeat(2560)]) names.add(name, (stored) => stored);
  assert.deepEqual([names.weight, names.get('a'), names.values().length], [12, 'a', 3]);
  names.clear();
  assert.deepEqual([names.weight, names.get('a')], [0, undefined]);
});
