import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueChangeCell, valueChangeText } from '../../../src/ui/print/value-changes.ts';
import type { ValueChange } from '../../../src/inspect/value-diff/values.ts';

const textOf = (...changes: ValueChange[]): string => valueChangeText(changes, (_, text) => text, '');

test('prints one line per change, with strings quoted', () => {
  assert.equal(
    textOf(
      { path: 'replicas', before: 2, after: '2' },
      { path: 'gone', before: { a: [1n, null] } },
      { path: 'new', after: 'a\nb' },
      { path: '', before: 'on', after: 'off' },
    ),
    '~ replicas: 2 → "2"\n- gone: {"a": [1, null]}\n+ new: "a\\nb"\n~ "on" → "off"\n',
  );
});

test('truncates long values near their first difference', () => {
  const shared = 'x'.repeat(500);
  const [line] = textOf({ path: 'a', before: `${shared}1`, after: `${shared}2` }).split('\n');
  assert.equal(line, `~ a: …${'x'.repeat(20)}1" → …${'x'.repeat(20)}2"`);
  assert.equal(textOf({ path: 'a', after: shared }), `+ a: "${'x'.repeat(159)}… (342 more)\n`);
});

test('escapes terminal control characters', () => {
  const hostile = '\u001b]0;title\u0007\u009b31m\u202e';
  const changes: ValueChange[] = [
    { path: hostile, before: hostile, after: [hostile] },
    { path: 'text', lines: ['@@ -1,1 +1,1 @@', `-\t${hostile}`] },
  ];
  // oxlint-disable-next-line no-control-regex
  const active = /[\0-\x08\x0b-\x1f\x7f-\x9f\u202e]/;
  assert.doesNotMatch(textOf(...changes), active);
  assert.match(textOf(...changes), /-\t\\u001b\]0;title/);
  assert.doesNotMatch(valueChangeCell(changes), active);
});
