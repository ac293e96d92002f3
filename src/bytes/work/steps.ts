/**
 * Work that can pause. It is written once, as a generator, and runs either at once or in slices between other work.
 * Cost is counted in bytes handled instead of time, so that the slices are the same on every machine.
 */

/** Receives the cost of work, and tells the work when to pause. */
export interface Meter {
  /** Whether the slice is used up. The work should then yield before it does more. */
  readonly isSpent: boolean;
  spend(cost: number): void;
  /** Counts memory that the work keeps until it ends. Call it before allocating. */
  hold(sizeBytes: number): void;
}

export type Steps<T> = Generator<void, T, void>;

/** Starts the work. Paused work may be discarded and started again, so it must have no effect before its last step. */
export type Work<T> = (meter: Meter) => Steps<T>;

const UNLIMITED: Meter = { isSpent: false, spend() {}, hold() {} };

/** Runs work without a pause. */
export function runAtOnce<T>(work: Work<T>): T {
  const steps = work(UNLIMITED);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
