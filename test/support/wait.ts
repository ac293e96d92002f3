/** Waits for a state that has no event. */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 5;

/** Resolves when `isReached` returns true. It has no deadline, because the runner ends a test that hangs. */
export async function until(isReached: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isReached())) await sleep(POLL_MS);
}
