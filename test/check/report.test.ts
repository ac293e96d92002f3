import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Findings, LAYERS, type Layer, type Verdict } from '../../src/check/report.ts';
import type { Finding, Severity } from '../../src/errors.ts';

const finding = (severity: Severity, message = ''): Finding => ({
  code: 'bolt.key',
  severity,
  where: {},
  message,
});

const cases: Array<[severities: Severity[], verdict: Verdict, damageCount: number]> = [
  [[], 'GOOD', 0],
  [['note'], 'GOOD with notes', 0],
  [['note', 'lossy'], 'DAMAGED', 1],
  [['fatal'], 'DAMAGED', 1],
  [['fatal', 'lossy', 'note', 'lossy'], 'DAMAGED', 3],
];
for (const [severities, verdict, damageCount] of cases) {
  test(`${severities.join(', ') || 'nothing'}: ${verdict}`, () => {
    const findings = new Findings();
    for (const severity of severities) findings.layer('pages')(finding(severity));
    assert.equal(findings.verdict(), verdict);
    assert.equal(findings.damageCount, damageCount);
  });
}

test('marks a layer as checked when its sink is requested, and lists layers in order', () => {
  const findings = new Findings();
  findings.layer('history')(finding('lossy'));
  findings.layer('history')(finding('note'));
  findings.layer('SHA-256');
  assert.deepEqual(
    findings.layers().map(({ layer }) => layer),
    [...LAYERS],
  );
  const checked = findings.layers().filter(({ status }) => status === 'checked');
  assert.deepEqual(checked, [
    { layer: 'SHA-256', status: 'checked', fatal: 0, lossy: 0, notes: 0 },
    { layer: 'history', status: 'checked', fatal: 0, lossy: 1, notes: 1 },
  ]);
});

test('marks only a checked layer as incomplete', () => {
  const findings = new Findings();
  findings.layer('history');
  findings.noteIncomplete('history');
  findings.noteIncomplete('schema');
  const statuses = Object.fromEntries(findings.layers().map(({ layer, status }) => [layer, status]));
  assert.deepEqual([statuses['history'], statuses['schema']], ['incomplete', 'skipped']);
});

test('streams findings with their layer', () => {
  const streamed: Array<[Layer, string]> = [];
  const findings = new Findings(({ layer, message }) => streamed.push([layer, message]));
  findings.layer('pages')(finding('lossy', 'one'));
  findings.layer('WAL')(finding('note', 'two'));
  assert.deepEqual(streamed, [
    ['pages', 'one'],
    ['WAL', 'two'],
  ]);
});

test('stores the first thousand findings, but counts and streams all', () => {
  let streamed = 0;
  const findings = new Findings(() => streamed++);
  const sink = findings.layer('pages');
  for (let i = 0; i < 2500; i++) sink(finding('lossy', String(i)));
  assert.equal(findings.kept.length, 1000);
  assert.equal(findings.kept.at(-1)!.message, '999');
  assert.equal(findings.damageCount, 2500);
  assert.equal(streamed, 2500);
});
