import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { MONOTONIC_CLOCK } from '../../src/server/clock.ts';
import { NEVER_MS } from '../support/fake-time.ts';

test('advances, runs a timer when it is due and skips a cancelled timer', async () => {
  const start = MONOTONIC_CLOCK.now();
  const cancel = MONOTONIC_CLOCK.after(1, () => assert.fail('it was cancelled'));
  cancel();
  // The clock's timers do not keep the process alive.
  const alive = setInterval(() => {}, 1000);
  await new Promise<void>((resolve) => {
    MONOTONIC_CLOCK.after(20, resolve);
  });
  clearInterval(alive);
  assert.ok(MONOTONIC_CLOCK.now() - start >= 19);
});

test('does not keep the process alive', () => {
  const url = new URL('../../src/server/clock.js', import.meta.url);
  const script = `(await import(${JSON.stringify(url.href)})).MONOTONIC_CLOCK.after(${NEVER_MS}, () => {})`;
  const { status } = spawnSync(process.execPath, ['--input-type=module', '-e', script]);
  assert.equal(status, 0);
});
