import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import { Progress } from '../../src/ui/progress.ts';

const WIPE = '\r\u001b[K';

interface Recorder {
  progress: Progress;
  written: string[];
  time: { ms: number; bytesRead: number };
  /** Lets time pass, with its timers. */
  wait: (durationMs: number) => void;
  /** Returns the last line without its bar. */
  last: () => string;
}

function recorder(t: TestContext, width = 200): Recorder {
  const written: string[] = [];
  const time = { ms: 0, bytesRead: 0 };
  t.mock.timers.enable({ apis: ['setInterval'] });
  t.mock.method(performance, 'now', () => time.ms);
  const progress = new Progress({
    write: (text) => written.push(text),
    now: () => time.ms,
    width: () => width,
    bytesRead: () => time.bytesRead,
  });
  const wait = (durationMs: number): void => {
    for (let passed = 0; passed < durationMs; passed += 50) {
      time.ms += 50;
      t.mock.timers.tick(50);
    }
  };
  return { progress, written, time, wait, last: () => written.at(-1)!.replace(/.*\] +/s, '') };
}

test('draws nothing in the first second, then at most ten times per second', (t) => {
  const { progress, written, time } = recorder(t);
  const report = progress.start('reading');
  for (time.ms = 0; time.ms < 1000; time.ms += 20) report(time.ms, 4000);
  assert.equal(written.length, 0);
  for (; time.ms < 2000; time.ms += 20) report(time.ms, 4000);
  assert.equal(written.length, 10);
  assert.ok(written[0]!.startsWith(WIPE));
  assert.equal(written[0]!.slice(WIPE.length), '[===       ] 25%  reading  1.0 kB of 4.0 kB, 1.0 kB/s  1s');
});

test('clears the line only once', (t) => {
  const { progress, written, time } = recorder(t);
  progress.wipe();
  assert.equal(written.length, 0);
  const report = progress.start('reading');
  time.ms = 1500;
  report(1, 2);
  progress.wipe();
  progress.wipe();
  assert.deepEqual(written.slice(1), [WIPE]);
});

test('never wraps the line', (t) => {
  const { progress, written, time } = recorder(t, 20);
  const report = progress.start('a long label for a narrow terminal');
  time.ms = 1500;
  report(1, 2);
  assert.equal(written[0]!.length, WIPE.length + 19);
});

test('gives each phase a share of one bar, which never moves back', (t) => {
  const { progress, written, time } = recorder(t);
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
    written.filter((line) => line !== WIPE).map((line) => line.replace(/.*\] +/s, '')),
    [
      `${WIPE}downloading  4.0 kB  1s`,
      '50%  reading  20 B  2s',
      '50%  unpacking  1 B of 4 B  3s',
      '75%  writing  1 B of 2 B  4s',
      '75%  unexpected  1 B of 10 B  5s',
    ],
  );
});

test('moves while the command waits, and shows a stall in the rate', (t) => {
  const { progress, wait, last } = recorder(t);
  const report = progress.start('fetching');
  wait(1000);
  assert.equal(last(), '0%  fetching  1s');
  report(5_000_000, 10_000_000);
  wait(4000);
  assert.equal(last(), '50%  fetching  5.0 MB of 10 MB, 0 B/s  5s');
  wait(3_600_000);
  assert.match(last(), / 1h0m5s$/);
});

test('leaves a prompt alone until the next report', (t) => {
  const { progress, written, wait } = recorder(t);
  const report = progress.start('verifying');
  wait(2000);
  progress.wipe();
  wait(10_000);
  assert.equal(written.at(-1), WIPE);
  report(1, 2);
  wait(1000);
  assert.match(written.at(-1)!, /verifying .* 13s$/);
});

test('leaves the prompt of another program alone', (t) => {
  const { progress, written, wait } = recorder(t);
  progress.start('unpacking -', { isPreparation: true });
  wait(5000);
  assert.deepEqual(written, []);
  const report = progress.start('bundling');
  progress.shareTerminal();
  report(1, 2);
  wait(5000);
  assert.equal(written.length, 1);
});

test('shows the steps of a pacer with their units, and moves the bar with each', async (t) => {
  const { progress, time, last } = recorder(t);
  const pacer = new Pacer({ progress: progress.start('reading') });
  const run = async (done: number): Promise<string> => {
    time.ms += 1000;
    await pacer.yieldIfDue(done, 4000, 'entries');
    return last();
  };
  pacer.step('applying the WAL');
  await run(1000);
  assert.equal(await run(4000), '25%  reading: applying the WAL  4,000 of 4,000 entries, 3,000/s  2s');
  {
    using _ = pacer.step('comparing');
    assert.equal(await run(2000), '34%  reading: comparing  2,000 of 4,000 entries  3s');
  }
  assert.match(await run(1), /^43% {2}reading: applying the WAL {2}1 of/);
});

test('shows the bytes read once the work counts nothing itself', (t) => {
  const { progress, time, wait, last } = recorder(t);
  const report = progress.start('reading');
  report(10, 10);
  for (let turn = 0; turn < 80; turn++) {
    time.bytesRead += 5_000_000;
    wait(50);
    report(0, 0);
  }
  assert.match(last(), /^99% {2}reading {2}\d+ MB read, 100 MB\/s {2}\ds$/);
});

test('keeps the step, the amount and the rate on a terminal of 80 columns', (t) => {
  const { progress, time, last } = recorder(t, 80);
  const report = progress.start('verifying /var/lib/etcd');
  for (const done of [100e6, 300e6]) {
    time.ms += 1000;
    report(done, 900e6, { unit: 'bytes', step: 'scanning the WAL' });
  }
  assert.equal(last(), '8%  scanning the WAL  300 MB of 900 MB, 200 MB/s  2s');
});
