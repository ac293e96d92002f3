import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueChangesJson } from '../../src/ui/value-change-json.ts';

test('gives every difference the same fields, and keeps null apart from absence', () => {
  const blank = { change: 'changed', field: 'a', before: null, after: null, lines: [], binary: null };
  assert.deepEqual(
    valueChangesJson([
      { path: 'a', before: null, after: 2n ** 60n },
      { path: 'a', after: null },
      { path: 'a', before: [1] },
      { path: 'a', lines: ['-x'] },
      { beforeSize: 1, afterSize: 2, firstDifference: 0 },
    ]),
    [
      { ...blank, after: '1152921504606846976' },
      { ...blank, change: 'added' },
      { ...blank, change: 'removed', before: [1] },
      { ...blank, lines: ['-x'] },
      { ...blank, field: '', binary: { sizeBeforeBytes: 1, sizeBytes: 2, offset: 0 } },
    ],
  );
});
