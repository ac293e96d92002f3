import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headLine, hintLines, splitCommand, wrapped } from '../../../src/ui/print/text.ts';
import { paintVerdicts } from '../../../src/ui/print/verdict-colours.ts';

test('wraps at 100 columns, but not inside quoted data', () => {
  const start = 'x'.repeat(90);
  assert.equal(wrapped('> ', `${start} fits "a  key" next`), `> ${start} fits\n  "a  key" next\n`);
});

test('keeps a verdict on the line of a long path', () => {
  const path = 'x'.repeat(98);
  assert.equal(headLine(path, 'GOOD, but read-only'), `${path}: GOOD, but read-only\n`);
});

test('puts a final command on its own line, and leaves prose alone', () => {
  assert.equal(
    hintLines(String.raw`see: etcdkit verify 'a, b'\''s: c'`),
    String.raw`  hint: see:${'\n'}    etcdkit verify 'a, b'\''s: c'${'\n'}`,
  );
  assert.deepEqual(splitCommand('etcdkit doctor'), { words: '', command: 'etcdkit doctor' });
  assert.equal(splitCommand('first: etcdkit doctor, then wait').command, undefined);
});

test('colours a verdict, but not the same word in a name or a detail', () => {
  const paint = (colour: string, text: string): string => `<${colour} ${text}>`;
  assert.equal(
    paintVerdicts('a: GOOD, but full\n  note: DAMAGED\nNOT READY\nGOODS: GOOD\nGOOD.db: DAMAGED\n', {
      paint,
    }),
    'a: <yellow GOOD>, but full\n  note: DAMAGED\n<red NOT READY>\nGOODS: <green GOOD>\nGOOD.db: <red DAMAGED>\n',
  );
});

test('does not lay out shell syntax from the data as a command', () => {
  assert.equal(splitCommand('the key a: etcdkit $(mark)').command, undefined);
  assert.doesNotMatch(hintLines('remove a\n  mark'), /^ *mark/m);
  const command = "etcdkit verify 'a: etcdkit '\\''b'";
  assert.deepEqual(splitCommand(command), { words: '', command });
});
