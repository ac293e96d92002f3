import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Progress } from '../../src/ui/progress.ts';

const WIPE = '\r\u001b[K';

function recorder(width = 200): { progress: Progress; written: string[]; time: { ms: number } } {
  const written: string[] = [];
  const time = { ms: 0 };
  const progress = new Progress({
    write: (text) => written.push(text),
    now: () => time.ms,
    width: () => width,
  });
  return { progress, written, time };
}

test('draws nothing in the first second, then at most ten times per second', () => {
  const { progress, written, time } = recorder();
  const report = progress.start('reading');
  for (time.ms = 0; time.ms < 1000; time.ms += 20) report(time.ms, 4000);
  assert.equal(written.length, 0);
  for (; time.ms < 2000; time.ms += 20) report(time.ms, 4000);
  assert.equal(written.length, 10);
  assert.ok(written[0]!.startsWith(WIPE));
  assert.match(written[0]!.slice(WIPE.length), /^\[==== +\] {2}25% {2}reading {2}1s$/);
});

test('clears the line only once', () => {
  const { progress, written, time } = recorder();
  progress.wipe();
  assert.equal(written.length, 0);
  const report = progress.start('reading');
  time.ms = 1500;
  report(1, 2);
  progress.wipe();
  progress.wipe();
  assert.deepEqual(written.slice(1), [WIPE]);
});

test('never wraps the line', () => {
  const { progress, written, time } = recorder(20);
  const report = progress.start('a long label for a narrow terminal');
  time.ms = 1500;
  report(1, 2);
  assert.equal(written[0]!.length, WIPE.length + 19);
});

test('gives each phase a share of one bar, which never moves back', () => {
  const { progress, written, time } = recorder();
  progress.expect(2);
  progress.expect(5);
  const advance = (label: string, done: number, total: number, isPreparation = false): void => {
    time.ms += 1000;
    progress.start(label, { isPreparation })(done, total);
  };
  advance('downloading', 4000, 0, true);
  advance('reading', 20, 10);
  advance('unpacking', 1, 4, true);
  advance('writing', 1, 2);
  advance('unexpected', 1, 10);
  assert.deepEqual(
    written.map((line) => line.replace(/.*\] +/s, '')),
    [
      '0%  downloading 4.0 kB  1s',
      '50%  reading  2s',
      '50%  unpacking 1 B of 4 B  3s',
      '75%  writing  4s',
      '75%  unexpected  5s',
    ],
  );
});
