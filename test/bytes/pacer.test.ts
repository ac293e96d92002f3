import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { Pacer } from '../../src/bytes/pacer.ts';

let nowMs = 0;
mock.method(performance, 'now', () => nowMs);

test('is due after a time slice, but not directly after yielding', async () => {
  const pacer = new Pacer();
  assert.equal(pacer.isDue(), false);
  nowMs += 30;
  assert.equal(pacer.isDue(), true);
  await pacer.yieldIfDue();
  assert.equal(pacer.isDue(), false);
});

test('yields to the event loop and reports progress', async () => {
  const seen: Array<[number, number]> = [];
  const pacer = new Pacer({ progress: (done, total) => seen.push([done, total]) });
  let hasRun = false;
  setImmediate(() => {
    hasRun = true;
  });
  nowMs += 30;
  await pacer.yieldIfDue(3, 10);
  assert.equal(hasRun, true);
  nowMs += 30;
  await pacer.yieldIfDue();
  assert.deepEqual(seen, [
    [3, 10],
    [0, 0],
  ]);
});

test('stops an aborted job at its next yield', async () => {
  const controller = new AbortController();
  const pacer = new Pacer({ signal: controller.signal });
  pacer.check();
  await pacer.yieldIfDue();
  nowMs += 30;
  const rest = pacer.yieldIfDue();
  controller.abort();
  await assert.rejects(rest, { code: 'interrupted' });
  assert.throws(() => pacer.check(), { code: 'interrupted' });
});
