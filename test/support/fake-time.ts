/** Time settings that keep the result of a test independent of the machine's load. */
import type { TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** A timeout that no test reaches. Code that wrongly waits for it hangs until the runner ends the test. */
export const NEVER_MS = 24 * 3_600_000;

/** Interval of the periodic checks of the RPC and HTTP servers. */
const CHECK_INTERVAL_MS = 1000;
const QUIET_TURNS = 50;

/**
 * Stops `performance.now` and the periodic checks of servers that start afterwards. Returns a function that advances
 * the time, runs the checks once and lets the servers write.
 */
export function freezeTime(t: TestContext): (elapsedMs?: number) => Promise<void> {
  let nowMs = Math.ceil(performance.now());
  t.mock.method(performance, 'now', () => nowMs);
  t.mock.timers.enable({ apis: ['setInterval'] });
  return async (elapsedMs = CHECK_INTERVAL_MS) => {
    nowMs += elapsedMs;
    t.mock.timers.tick(CHECK_INTERVAL_MS);
    await nextTurn();
    await nextTurn();
  };
}

/** Resolves when `count` has not changed for many turns of the event loop. Both peers must be in this process. */
export async function untilSteady(count: () => number): Promise<void> {
  for (let quiet = 0; quiet < QUIET_TURNS; quiet++) {
    const before = count();
    await nextTurn();
    if (count() !== before) quiet = 0;
  }
}
