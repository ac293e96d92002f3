import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  compareVersions,
  knownVersion,
  nearestVersion,
  parseVersion,
  VERSIONS,
} from '../../src/store/versions.ts';

test('recognises a version by its minor number, with any patch', () => {
  const cases: Array<[text: string, version: string | undefined]> = [
    ['3.4', '3.4'],
    ['3.6.0', '3.6'],
    ['3.7.3', '3.7'],
    ['3.6.0-rc.1', '3.6'],
    ['3.5.0+git', '3.5'],
    ['3.8.0', undefined],
    ['3.60.0', undefined],
    ['13.6.0', undefined],
    ['4.6.0', undefined],
    ['3', undefined],
    ['3.6.', undefined],
    ['3.6.x', undefined],
    ['v3.6.0', undefined],
    [' 3.6.0', undefined],
    ['', undefined],
  ];
  for (const [text, version] of cases) assert.equal(knownVersion(text), version, JSON.stringify(text));
});

test('orders versions from old to new', () => {
  for (const [i, older] of VERSIONS.entries()) {
    assert.equal(compareVersions(older, older), 0);
    for (const newer of VERSIONS.slice(i + 1)) {
      assert.ok(compareVersions(older, newer) < 0);
      assert.ok(compareVersions(newer, older) > 0);
    }
  }
});

test('lists the versions oldest first, without gaps', () => {
  assert.deepEqual(
    VERSIONS,
    VERSIONS.map((_, at) => `3.${4 + at}`),
  );
});

test('maps an unknown version to the oldest or the newest', () => {
  const nearest = (text: string): string => nearestVersion(parseVersion(text)!);
  assert.deepEqual(VERSIONS.map(nearest), VERSIONS);
  assert.deepEqual(['2.9', '3.3'].map(nearest), [VERSIONS[0], VERSIONS[0]]);
  assert.deepEqual(['3.99', '4.0'].map(nearest), [VERSIONS.at(-1), VERSIONS.at(-1)]);
});
