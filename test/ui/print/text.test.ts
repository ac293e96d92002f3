import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headLine, hintLines, labeledLine, labeledLines, wrapped } from '../../../src/ui/print/text.ts';
import { paintVerdicts, type ReportText } from '../../../src/ui/print/verdict-colours.ts';
import { argument, sh } from '../../../src/base/text/shell.ts';
import { step } from '../../../src/base/text/step.ts';

test('wraps at 100 columns, but not inside quoted data', () => {
  const start = 'x'.repeat(90);
  assert.equal(wrapped('> ', `${start} fits "a  key" next`), `> ${start} fits\n  "a  key" next\n`);
});

test('keeps a verdict on the line of a long path', () => {
  const path = 'x'.repeat(98);
  assert.equal(headLine(path, 'GOOD, but read-only'), `${path}: GOOD, but read-only\n`);
});

test('puts each command of a step on its own line', () => {
  assert.equal(
    hintLines([step('see', sh`etcdkit verify ${argument('a: b')}`), step('', sh`ls`, sh`etcdkit doctor`)]),
    "  hint: see:\n    etcdkit verify 'a: b'\n  hint: run:\n    ls\n    etcdkit doctor\n",
  );
});

test('colours a verdict, but not the same word in a name or a detail', () => {
  const path = 'a\n: GOOD b';
  const report: ReportText = [
    { text: headLine(path, 'DAMAGED'), path, verdict: 'damaged' },
    'GOOD: DAMAGED\n',
    { text: 'COMES UP, but full\n', verdict: 'comes-up', isLimited: true },
  ];
  assert.equal(
    paintVerdicts(report, (colour, text) => `<${colour} ${text}>`),
    'a\\u000a: GOOD b: <red DAMAGED>\nGOOD: DAMAGED\n<yellow COMES UP>, but full\n',
  );
});

test('does not lay out text from the data as a command', () => {
  for (const key of ['a: etcdkit member stop', 'a\n  etcdkit member stop']) {
    const texts = [hintLines(`remove ${key}`), labeledLine('note', key), labeledLines('note', [key])];
    for (const text of texts) assert.match(text, /^ +(?:hint|note)[^\n]*\n$/);
  }
});
