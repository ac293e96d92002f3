/**
 * Cooperative scheduling for long synchronous jobs. A pacer yields to the event loop about every 20 ms, so that Ctrl-C,
 * progress and timeouts work. It also stops the job when its signal is aborted.
 */
import { setImmediate } from 'node:timers/promises';
import { ToolError } from '../../errors.ts';

const TURN_MS = 20;

/** The end of the queue of paused jobs. All jobs of the thread share it. */
let lastTurn: Promise<void> = Promise.resolve();

/**
 * Yields to the event loop. Every long job pauses here. They take turns, one in each iteration, so that sockets and
 * signals are served between any two of them.
 */
export function nextTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => setImmediate());
  return lastTurn;
}

/** Receives the progress of a job. `total` is 0 if unknown. */
export type ProgressSink = (done: number, total: number) => void;

export class Pacer {
  readonly #signal: AbortSignal | undefined;
  readonly #progress: ProgressSink | undefined;
  #pause: () => Promise<void> = nextTurn;
  #turnEndsAt = performance.now() + TURN_MS;

  constructor(options: { signal?: AbortSignal | undefined; progress?: ProgressSink | undefined } = {}) {
    this.#signal = options.signal;
    this.#progress = options.progress;
  }

  /** Returns a pacer with the same signal, for a job that runs beside the one that reports the progress. */
  withoutProgress(): Pacer {
    return new Pacer({ signal: this.#signal });
  }

  /** Returns a pacer that also awaits `pause` whenever it yields. */
  awaiting(pause: () => Promise<void>): Pacer {
    const pacer = new Pacer({ signal: this.#signal, progress: this.#progress });
    pacer.#pause = async () => {
      await pause();
      await this.#pause();
    };
    return pacer;
  }

  /** Returns whether the time slice is used up. Hot loops call it before `yieldIfDue` to avoid a needless `await`. */
  isDue(): boolean {
    return performance.now() >= this.#turnEndsAt;
  }

  /** Reports progress and yields to the event loop if the time slice is used up. Throws `interrupted`. */
  async yieldIfDue(done = 0, total = 0): Promise<void> {
    if (!this.isDue()) return;
    this.#progress?.(done, total);
    await this.#pause();
    this.check();
    this.#turnEndsAt = performance.now() + TURN_MS;
  }

  /** Throws `interrupted` if the signal is aborted. */
  check(): void {
    if (this.#signal?.aborted) throw new ToolError('interrupted', 'interrupted; nothing was changed');
  }
}
