/** Waits for a state that has no event. */
import { setTimeout as sleep } from 'node:timers/promises';

/** Resolves when `isReached` returns true. It has no deadline, because the runner ends a test that hangs. */
export async function until(isReached: () => boolean | Promise<boolean>, intervalMs = 5): Promise<void> {
  while (!(await isReached())) await sleep(intervalMs);
}
