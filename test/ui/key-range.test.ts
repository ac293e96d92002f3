import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selectRange } from '../../src/ui/key-range.ts';
import { UsageError } from '../../src/errors.ts';

const NONE = { prefix: false, fromKey: false };
const PREFIX = { prefix: true, fromKey: false };
const FROM = { prefix: false, fromKey: true };

test('builds ranges as etcdctl does', () => {
  const known: Array<[key: string, end: string | undefined, flags: typeof NONE, range: string]> = [
    ['a', undefined, NONE, 'a..'],
    ['a', 'c', NONE, 'a..c'],
    ['a', '', NONE, 'a..'],
    ['a', undefined, PREFIX, 'a..b'],
    ['', undefined, PREFIX, '\0..\0'],
    ['a', undefined, FROM, 'a..\0'],
    ['', undefined, FROM, '\0..\0'],
  ];
  for (const [key, end, flags, range] of known) {
    const found = selectRange(key, { ...flags, rangeEnd: end });
    assert.equal([found.key, found.rangeEnd].map((bound) => Buffer.from(bound).toString()).join('..'), range);
  }
});

test('rejects conflicting arguments', () => {
  for (const [words, flags] of [
    [{ key: '', end: undefined }, NONE],
    [{ key: '', end: 'a' }, NONE],
    [{ key: 'a', end: 'b' }, PREFIX],
    [{ key: 'a', end: 'b' }, FROM],
    [
      { key: 'a', end: undefined },
      { prefix: true, fromKey: true },
    ],
  ] as const)
    assert.throws(() => selectRange(words.key, { ...flags, rangeEnd: words.end }), UsageError);
});
