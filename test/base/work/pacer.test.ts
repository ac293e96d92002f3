import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';

/** Stops the clock for one test. Returns a function that advances it by milliseconds. */
function fakeClock(t: TestContext): (durationMs: number) => void {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  return (durationMs) => void (nowMs += durationMs);
}

test('is due after a time slice, but not directly after yielding', async (t) => {
  const advance = fakeClock(t);
  const pacer = new Pacer();
  assert.equal(pacer.isDue(), false);
  advance(30);
  assert.equal(pacer.isDue(), true);
  await pacer.yieldIfDue();
  assert.equal(pacer.isDue(), false);
});

test('yields to the event loop and reports progress', async (t) => {
  const advance = fakeClock(t);
  const seen: Array<[number, number]> = [];
  const pacer = new Pacer({ progress: (done, total) => seen.push([done, total]) });
  let hasRun = false;
  setImmediate(() => {
    hasRun = true;
  });
  advance(30);
  await pacer.yieldIfDue(3, 10);
  assert.equal(hasRun, true);
  advance(30);
  await pacer.yieldIfDue();
  assert.deepEqual(seen, [
    [3, 10],
    [0, 0],
  ]);
});

test('stops an aborted job at its next yield', async (t) => {
  const advance = fakeClock(t);
  const controller = new AbortController();
  const pacer = new Pacer({ signal: controller.signal });
  pacer.check();
  await pacer.yieldIfDue();
  advance(30);
  const rest = pacer.yieldIfDue();
  controller.abort();
  await assert.rejects(rest, { code: 'interrupted' });
  assert.throws(() => pacer.check(), { code: 'interrupted' });
});
