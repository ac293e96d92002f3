import assert from 'node:assert/strict';
import test from 'node:test';
import { describeLostFlags, settingIn } from '../../../src/host/settings/known-flags.ts';

test('summarizes removed flags by family', () => {
  assert.equal(describeLostFlags('3.6', '3.7'), '--discovery, --discovery-proxy and every --experimental…');
  assert.match(describeLostFlags('3.6', '3.5')!, /^--feature-gates, .* more$/);
  assert.equal(describeLostFlags('3.7', '3.6'), undefined);
});

test('returns the equivalent setting of another version', () => {
  const cases = [
    ['3.7', 'experimental-corrupt-check-time', '1', 'corrupt-check-time'],
    ['3.7', 'experimental-compact-hash-check-enabled', 'true', 'feature-gates: CompactHashCheck=true'],
    ['3.5', 'corrupt-check-time', '1', 'experimental-corrupt-check-time'],
    ['3.5', 'feature-gates', 'CompactHashCheck=true', 'experimental-compact-hash-check-enabled: true'],
    ['3.5', 'max-learners', '2', undefined],
    ['3.6', 'enable-v2', 'true', undefined],
  ] as const;
  for (const [version, name, text, expected] of cases)
    assert.equal(settingIn(version, name, text), expected, name);
});
