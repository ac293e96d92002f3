/**
 * Shares the thread and the memory for replies among connections. A connection may do one slice of work per iteration
 * of the event loop. The rest waits for its turn: each iteration gives one turn, round robin, so that the sockets are
 * served between any two slices.
 */
import type { Meter, Steps, Work } from '../../bytes/work/steps.ts';
import { CANCELLED } from '../../rpc/status.ts';

/** Cost of one slice, in bytes handled. A slice takes a few milliseconds at most. */
export const SLICE_COST = 512 * 1024;

/** The turn order of all connections that share a memory limit. */
export class TurnOrder {
  /** Number of iterations of the event loop in which a turn was offered. */
  count = 0;
  /** Memory held by unfinished jobs. */
  heldBytes = 0;
  /** Jobs that have begun and paused, oldest first. */
  readonly begun = new Set<Job>();
  readonly #waiting = new Set<Lane>();
  #isScheduled = false;

  /** Puts a lane at the end of the order, unless it is already waiting. */
  request(lane: Lane): void {
    this.#waiting.add(lane);
    this.wake();
  }

  withdraw(lane: Lane): void {
    this.#waiting.delete(lane);
    this.wake();
  }

  /** Schedules a turn if a lane is waiting. Call it after freeing memory. */
  wake(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    setImmediate(() => this.#next());
  }

  /** Runs the turn of the first lane that can use it. Lanes that wait for memory keep their place. */
  #next(): void {
    this.#isScheduled = false;
    this.count++;
    for (const lane of this.#waiting) {
      if (!lane.isReady) continue;
      this.withdraw(lane);
      lane.takeTurn();
      return;
    }
  }
}

/** The call that a job answers. */
export interface JobOwner {
  /** Whether the call has ended or its client has left. */
  readonly isGone?: boolean;
}

/** Work of one call, with the memory that it holds. */
class Job implements Meter {
  heldBytes = 0;
  steps: Steps<Uint8Array> | undefined;
  settle: { resolve(reply: Uint8Array): void; reject(error: unknown): void } | undefined;
  readonly work: Work<Uint8Array>;
  readonly #lane: Lane;

  constructor(lane: Lane, work: Work<Uint8Array>) {
    this.#lane = lane;
    this.work = work;
  }

  get isSpent(): boolean {
    return this.#lane.isSpent;
  }

  spend(cost: number): void {
    this.#lane.spend(cost);
  }

  hold(sizeBytes: number): void {
    this.heldBytes += sizeBytes;
    this.#lane.turns.heldBytes += sizeBytes;
  }

  /** Runs one slice. Returns the reply, or undefined if the work has paused. */
  step(): Uint8Array | undefined {
    let isPaused = false;
    try {
      const step = (this.steps ??= this.work(this)).next();
      if (step.done) return step.value;
      isPaused = true;
      this.#lane.turns.begun.add(this);
      return undefined;
    } finally {
      if (!isPaused) this.reset();
    }
  }

  /** Discards the progress and frees the memory. */
  reset(): void {
    const { turns } = this.#lane;
    this.steps?.return(undefined as never);
    this.steps = undefined;
    this.hold(-this.heldBytes);
    if (turns.begun.delete(this)) turns.wake();
  }
}

/** The connection as seen by its lane. */
export interface LaneHost {
  /** Whether the client must read earlier replies before it gets more. */
  readonly isOwing: boolean;
  /** Whether there are postponed calls that could run. */
  readonly canResume: boolean;
  /** Runs postponed calls until the slice is used up. */
  resume(): void;
}

export interface LaneOptions {
  host: LaneHost;
  /** The server's turn order and memory use, which includes that of the jobs. */
  server: { readonly turns: TurnOrder; readonly heldBytes: number };
  heldBytesMax: number;
}

/** The work of one connection. Its jobs run one at a time, in the order of arrival. */
export class Lane {
  readonly turns: TurnOrder;
  readonly #options: LaneOptions;
  readonly #jobs = new Map<JobOwner, Job>();
  #spent = 0;
  /** Value of `turns.count` to which `#spent` belongs. */
  #spentAt = 0;

  constructor(options: LaneOptions) {
    this.turns = options.server.turns;
    this.#options = options;
  }

  get isSpent(): boolean {
    return this.#spent >= SLICE_COST && this.#spentAt === this.turns.count;
  }

  spend(cost: number): void {
    if (this.#spentAt !== this.turns.count) this.#spent = 0;
    this.#spentAt = this.turns.count;
    this.#spent += cost;
    if (this.#spent >= SLICE_COST) this.turns.request(this);
  }

  /** Runs the work of a call. Work that fits into the current slice finishes synchronously. */
  run(owner: JobOwner, work: Work<Uint8Array>): Uint8Array | Promise<Uint8Array> {
    if (owner.isGone) throw CANCELLED;
    const job = new Job(this, work);
    if (!this.isSpent && !this.#options.host.isOwing) {
      const reply = job.step();
      if (reply) return reply;
      // A job that cannot continue starts again later, so that it holds nothing while it waits.
      if (this.#jobs.size > 0 || !this.#hasRoom(job)) job.reset();
    }
    this.#jobs.set(owner, job);
    this.turns.request(this);
    return new Promise((resolve, reject) => {
      job.settle = { resolve, reject };
    });
  }

  /** Cancels the job of a call, if it has one. */
  drop(owner: JobOwner): void {
    const job = this.#jobs.get(owner);
    if (!job) return;
    this.#jobs.delete(owner);
    job.reset();
    job.settle!.reject(CANCELLED);
  }

  /** Cancels all jobs after the connection has closed. */
  end(): void {
    for (const owner of this.#jobs.keys()) this.drop(owner);
    this.turns.withdraw(this);
  }

  /** Whether a turn would have an effect. A lane without jobs needs one to leave the order. */
  get isReady(): boolean {
    const [job] = this.#jobs.values();
    return !job || this.#canRun(job) || this.#options.host.canResume;
  }

  /** Runs one slice of the first job and one of postponed calls, so that neither can starve the other. */
  takeTurn(): void {
    const { host } = this.#options;
    for (const [owner, job] of this.#jobs) {
      if (owner.isGone) this.drop(owner);
      else {
        if (this.#canRun(job)) this.#advance(owner, job);
        break;
      }
    }
    this.#spent = 0;
    host.resume();
    if (this.#jobs.size > 0) this.turns.request(this);
  }

  #advance(owner: JobOwner, job: Job): void {
    try {
      const reply = job.step();
      if (!reply) return;
      job.settle!.resolve(reply);
    } catch (error) {
      job.settle!.reject(error);
    }
    this.#jobs.delete(owner);
  }

  #canRun(job: Job): boolean {
    return (job.steps !== undefined || !this.#options.host.isOwing) && this.#hasRoom(job);
  }

  /**
   * Returns whether the server has memory for a slice of a job. All jobs share the first half of the limit. The second
   * half is reserved for the oldest job, so that partial replies cannot fill the memory and block each other. That job
   * exceeds the limit only if waiting for clients would not free enough.
   */
  #hasRoom(job: Job): boolean {
    const { server, heldBytesMax } = this.#options;
    const { heldBytes } = server;
    if (heldBytes < heldBytesMax / 2) return true;
    const [oldest = job] = this.turns.begun;
    if (oldest !== job) return false;
    return heldBytes <= heldBytesMax || heldBytes - this.turns.heldBytes < heldBytesMax / 2;
  }
}
