import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasReached, parseUpgradeTarget } from '../../../src/commands/upgrade-check/target.ts';

test('takes a version with a v, a patch or the suffix of an image', () => {
  const releases = ['3.7', 'v3.7', '3.7.1', 'v3.7.1', '3.7.1-0'].map(
    (text) => parseUpgradeTarget(text).release,
  );
  assert.deepEqual(releases, [undefined, undefined, '3.7.1', '3.7.1', '3.7.1']);
  for (const text of ['3.4', '3.8', '3', '3.7.x', ''])
    assert.throws(() => parseUpgradeTarget(text), { code: 'usage' });
});

test('counts a later patch release as the target, and no other minor version', () => {
  const reached = ['3.6.9', '3.6.11', '3.6.18', '3.7.0', undefined].map((one) =>
    hasReached(one, parseUpgradeTarget('3.6.11')),
  );
  assert.deepEqual(reached, [false, true, true, false, false]);
});
