import assert from 'node:assert/strict';
import test from 'node:test';
import { judgeOrder, pathBetween } from '../../../src/commands/upgrade-check/order.ts';
import type { Version } from '../../../src/store/versions.ts';
import { argument, sh, type ShellText } from '../../../src/base/text/shell.ts';

const ask = (next: Version): ShellText => sh`ask ${argument(next)}`;
const judge = (from: Version, to: Version, memberCount: number): string[] =>
  judgeOrder({ from, to, memberCount }, ask).map(
    ({ code, severity, hint }) => `${severity} ${code}${hint === undefined ? '' : ` (${hint})`}`,
  );

test('lists the versions of an upgrade or downgrade path', () => {
  assert.deepEqual(pathBetween('3.5', '3.7'), ['3.5', '3.6', '3.7']);
  assert.deepEqual(pathBetween('3.7', '3.5'), ['3.7', '3.6', '3.5']);
  assert.deepEqual(pathBetween('3.6', '3.6'), ['3.6']);
});

test('treats a skipped version as fatal for a cluster and as a note for one member', () => {
  assert.deepEqual(judge('3.5', '3.7', 3), ['fatal upgrade.order (ask 3.6)', 'note upgrade.patch']);
  assert.deepEqual(judge('3.5', '3.7', 1), ['note upgrade.order (ask 3.6)', 'note upgrade.patch']);
  assert.deepEqual(judge('3.4', '3.6', 3), ['fatal upgrade.order (ask 3.5)']);
});

test('treats a skipped version in a downgrade as a note', () => {
  assert.deepEqual(judge('3.7', '3.5', 3), ['note upgrade.order (ask 3.6)']);
  assert.deepEqual(judge('3.7', '3.6', 3), []);
  assert.deepEqual(judge('3.6', '3.6', 3), []);
});

test('warns of a patch release that is known to be old', () => {
  const describe = (release: string): string => {
    const { severity, hint } = judgeOrder({ from: '3.6', to: '3.7', memberCount: 3, release }, ask)[0]!;
    return `${severity}${hint ? ' with a hint' : ''}`;
  };
  assert.deepEqual(['3.6.5', '3.6.11', '3.7.0'].map(describe), ['note with a hint', 'note', 'note']);
});

test('names no upgrade path for a cluster that has not agreed on a version', () => {
  const findings = judgeOrder({ from: '3.5', to: '3.7', memberCount: 3, isAgreed: false }, ask);
  assert.deepEqual(
    findings.map(({ hint }) => hint),
    ['start all members, and check again'],
  );
});
