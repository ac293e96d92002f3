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

export type ProgressUnit = 'bytes' | 'entries' | 'records' | 'keys' | 'objects' | 'pages' | 'files';

export interface ProgressDetail {
  unit: ProgressUnit;
  /** Name of the current step of the phase. */
  step?: string | undefined;
}

/** Receives the progress of a job. `total` is 0 if unknown. Without `detail`, the amounts are bytes. */
export type ProgressSink = (done: number, total: number, detail?: ProgressDetail) => void;

export class Pacer {
  readonly signal: AbortSignal | undefined;
  readonly #progress: ProgressSink | undefined;
  #step: string | undefined;
  #pause: () => Promise<void> = nextTurn;
  #turnEndsAt = performance.now() + TURN_MS;

  constructor(options: { signal?: AbortSignal | undefined; progress?: ProgressSink | undefined } = {}) {
    this.signal = options.signal;
    this.#progress = options.progress;
  }

  /** Returns a pacer with the same signal, for a job that runs beside the one that reports the progress. */
  withoutProgress(): Pacer {
    return new Pacer({ signal: this.signal });
  }

  /** Returns a pacer that also awaits `pause` whenever it yields. */
  awaiting(pause: () => Promise<void>): Pacer {
    const pacer = new Pacer({ signal: this.signal, progress: this.#progress });
    pacer.#step = this.#step;
    pacer.#pause = async () => {
      await pause();
      await this.#pause();
    };
    return pacer;
  }

  /**
   * Names the work that follows, such as `scanning the WAL`, until the next step. Disposing of the result goes back to
   * the step before, so a function that runs within other steps declares it with `using`.
   */
  step(name: string): Disposable {
    const outer = this.#step;
    this.#step = name;
    if (name !== outer) this.#progress?.(0, 0, { unit: 'bytes', step: name });
    return { [Symbol.dispose]: () => void (this.#step = outer) };
  }

  /** Returns whether the time slice is used up. Hot loops call it before `yieldIfDue` to avoid a needless `await`. */
  isDue(): boolean {
    return performance.now() >= this.#turnEndsAt;
  }

  /** Reports progress and yields to the event loop if the time slice is used up. Throws `interrupted`. */
  async yieldIfDue(done = 0, total = 0, unit: ProgressUnit = 'bytes'): Promise<void> {
    if (!this.isDue()) return;
    this.#progress?.(done, total, { unit, step: this.#step });
    await this.#pause();
    this.check();
    this.#turnEndsAt = performance.now() + TURN_MS;
  }

  /** Throws `interrupted` if the signal is aborted. */
  check(): void {
    if (this.signal?.aborted) throw new ToolError('interrupted', 'interrupted; nothing was changed');
  }
}
