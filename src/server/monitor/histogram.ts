/** A histogram that records values without allocating. */
import type { Steps } from '../../base/work/steps.ts';

/** A histogram that counts each bucket separately. The counts are made cumulative when the metrics are exported. */
export class Histogram {
  /** Inclusive upper bounds in ascending order. */
  readonly bounds: readonly number[];
  /** Number of values in each bucket. The last bucket holds values above all bounds. */
  readonly counts: Float64Array;
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    let at = 0;
    while (at < this.bounds.length && value > this.bounds[at]!) at++;
    this.counts[at]!++;
    this.sum += value;
  }

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count, 0);
  }
}

/** Durations in seconds, kept separately for successes and failures. */
export class Durations {
  readonly succeeded: Histogram;
  readonly failed: Histogram;

  constructor(bounds: readonly number[]) {
    this.succeeded = new Histogram(bounds);
    this.failed = new Histogram(bounds);
  }

  /** Calls `run` and records the time until it returns or throws, or until its promise settles. */
  time<T>(run: () => T): T {
    const began = performance.now();
    let result: T;
    try {
      result = run();
    } catch (error) {
      this.failed.observe(secondsSince(began));
      throw error;
    }
    if (result instanceof Promise) {
      result.then(
        () => this.succeeded.observe(secondsSince(began)),
        () => this.failed.observe(secondsSince(began)),
      );
    } else this.succeeded.observe(secondsSince(began));
    return result;
  }

  /** Like `time`, for work that pauses. Work that is discarded is not recorded. */
  *timeSteps<T>(steps: Steps<T>): Steps<T> {
    const began = performance.now();
    try {
      const result = yield* steps;
      this.succeeded.observe(secondsSince(began));
      return result;
    } catch (error) {
      this.failed.observe(secondsSince(began));
      throw error;
    }
  }
}

const secondsSince = (began: number): number => (performance.now() - began) / 1000;

/** Returns `count` bounds that double from `start`, like etcd's buckets. */
export function doublingBounds(start: number, count: number): number[] {
  return Array.from({ length: count }, (_, index) => start * 2 ** index);
}
