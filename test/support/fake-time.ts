/** Time settings that keep the result of a test independent of the machine's load. */
import { setImmediate as nextTurn } from 'node:timers/promises';

/** A timeout that no test reaches. Code that wrongly waits for it hangs until the runner ends the test. */
export const NEVER_MS = 24 * 3_600_000;

const QUIET_TURNS = 50;

/** Resolves when `count` has not changed for many turns of the event loop. Both peers must be in this process. */
export async function untilSteady(count: () => number): Promise<void> {
  for (let quiet = 0; quiet < QUIET_TURNS; quiet++) {
    const before = count();
    await nextTurn();
    if (count() !== before) quiet = 0;
  }
}
