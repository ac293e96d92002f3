/**
 * Work that can pause. It is written once, as a generator, and runs either at once or in slices between other work.
 * Cost is counted in bytes handled instead of time, so that the slices are the same on every machine.
 */
import { nextTurn } from './pacer.ts';

/** Cost of the first slice, which runs at once. It is small, because many jobs can start together. */
export const FIRST_SLICE_COST = 64 * 1024;
/** Cost of each further slice. It takes a few milliseconds at most. */
export const SLICE_COST = 512 * 1024;

/** Receives the cost of work, and tells the work when to pause. */
export interface Meter {
  /** Whether the slice is used up. The work should then yield before it does more. */
  readonly isSpent: boolean;
  spend(cost: number): void;
}

export type Steps<T> = Generator<void, T, void>;

/** Starts the work. Paused work may be discarded, so it must have no effect before its last step. */
export type Work<T> = (meter: Meter) => Steps<T>;

class Slice implements Meter {
  left: number;

  constructor(cost: number) {
    this.left = cost;
  }

  get isSpent(): boolean {
    return this.left <= 0;
  }

  spend(cost: number): void {
    this.left -= cost;
  }
}

/** Runs work without a pause. */
export function runAtOnce<T>(work: Work<T>): T {
  const steps = work(new Slice(Infinity));
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/**
 * Runs work in slices. Work that fits into the first slice finishes synchronously. Throws the reason of the owner's
 * signal, which is read only after a pause.
 */
export function runInSlices<T>(owner: { readonly signal: AbortSignal }, work: Work<T>): T | Promise<T> {
  const slice = new Slice(FIRST_SLICE_COST);
  const steps = work(slice);
  const step = steps.next();
  return step.done ? step.value : resume(steps, slice, owner.signal);
}

async function resume<T>(steps: Steps<T>, slice: Slice, signal: AbortSignal): Promise<T> {
  try {
    for (;;) {
      await nextTurn();
      signal.throwIfAborted();
      slice.left = SLICE_COST;
      const step = steps.next();
      if (step.done) return step.value;
    }
  } finally {
    steps.return(undefined as never);
  }
}
