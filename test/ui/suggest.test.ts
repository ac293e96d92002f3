import assert from 'node:assert/strict';
import { test } from 'node:test';
import { similarNames } from '../../src/ui/suggest.ts';

const NAMES = ['recover', 'restore', 'defrag', 'diff', 'du', 'db'];

test('suggests every name that the word abbreviates', () => {
  assert.deepEqual(similarNames('re', NAMES), ['recover', 'restore']);
});

test('suggests the name for a missing, extra, wrong, swapped or capital letter', () => {
  for (const word of ['dff', 'difff', 'tiff', 'idff', 'dfif', 'DIFF'])
    assert.deepEqual(similarNames(word, NAMES), ['diff'], word);
});

test('allows two typos only in a long word, and prefers the nearest name', () => {
  assert.deepEqual(similarNames('rsetor', NAMES), ['restore']);
  assert.deepEqual(similarNames('tuff', NAMES), []);
  assert.deepEqual(similarNames('restor3', ['restart', 'restore']), ['restore']);
});

test('suggests nothing for an empty or unrelated word', () => {
  for (const word of ['', 'foo', 'x'.repeat(100_000)]) assert.deepEqual(similarNames(word, NAMES), []);
});
