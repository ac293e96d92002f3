/**
 * Runs bcrypt in a worker thread, because one hash takes about as long as a thousand requests. The worker runs one
 * job at a time. Other jobs wait in a queue and leave it if their call is cancelled.
 * The queue is bounded in total and per user, and users are served round-robin. When it is full, the user with the
 * most jobs loses one. Password guessing therefore blocks other logins only if it uses as many user names as the
 * queue has slots.
 * The thread starts with the first job, does not keep the process alive, and is restarted if it dies.
 */
import type { Worker } from 'node:worker_threads';
import { spawnWorker } from '../../base/work/program.ts';
import { ToolError } from '../../errors.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { type Clock, MONOTONIC_CLOCK } from '../clock.ts';
import { etcdError } from '../rpc-errors.ts';
import { type BcryptHash, bcryptCostOf, hasDigest, parseHash, PASSWORD_BYTES_MAX } from './bcrypt.ts';
import type { PasswordAnswer, PasswordRequest } from './password-worker.ts';
import { Turns } from './turns.ts';

const DEFAULT_PENDING_MAX = 128;
/** Fraction of the queue that one user may occupy. */
const USER_SHARE = 1 / 8;
/**
 * Time that a cancelled job may keep running before its worker is replaced. Without this limit, one hash with a high
 * cost, such as 20, would block all other jobs.
 */
const ABANDONED_MS = 2000;

export interface PasswordsOptions {
  /** Maximum number of queued and running jobs. */
  pendingMax?: number;
  /** Maximum number of jobs per user. Defaults to an eighth of `pendingMax`. */
  pendingPerUserMax?: number;
  clock?: Clock;
  /** Counters to update. */
  stats?: PasswordStats;
  /** Function that starts the worker thread. Tests can replace it. */
  startWorker?: () => Worker;
}

/** The user a job belongs to, and a signal that cancels the job. */
export interface PasswordCall {
  username: string;
  signal?: AbortSignal;
}

/** Job counters. All except `pending` are totals since startup. */
export interface PasswordStats {
  /** Jobs that are queued or running. */
  pending: number;
  /** Jobs rejected because the queue was full. */
  refused: number;
  /** Jobs for which the worker died or returned an error. A wrong password does not count. */
  failed: number;
}

/** A queued or running job. Only the first call to `resolve` or `reject` has an effect. */
interface Job {
  request: PasswordRequest;
  username: string;
  resolve(hash: string): void;
  reject(error: unknown): void;
}

export class Passwords {
  readonly stats: PasswordStats;
  readonly #pendingMax: number;
  readonly #pendingPerUserMax: number;
  readonly #clock: Clock;
  readonly #startWorker: () => Worker;
  readonly #waiting = new Turns<Job>();
  readonly #pendingOf = new Map<string, number>();
  #running: Job | undefined;
  #worker: Worker | undefined;
  #isClosed = false;

  constructor(options: PasswordsOptions = {}) {
    this.#pendingMax = options.pendingMax ?? DEFAULT_PENDING_MAX;
    this.#pendingPerUserMax =
      options.pendingPerUserMax ?? Math.max(1, Math.floor(this.#pendingMax * USER_SHARE));
    this.stats = options.stats ?? { pending: 0, refused: 0, failed: 0 };
    this.#clock = options.clock ?? MONOTONIC_CLOCK;
    this.#startWorker = options.startWorker ?? startWorker;
  }

  /** Returns the 60-character bcrypt hash. Rejects a password longer than 72 bytes with Go's message. */
  async hash(password: string, cost: number, call: PasswordCall): Promise<string> {
    if (isTooLong(password))
      throw new ToolError('server.password', 'bcrypt: password length exceeds 72 bytes');
    return this.#run({ password, cost: bcryptCostOf(cost) }, call);
  }

  /**
   * Returns whether the password matches a stored hash. Returns false if the hash is malformed.
   * Differs from Go's `CompareHashAndPassword`, which compares only the first 72 bytes: a longer password never
   * matches here. A longer password set before 2022, when Go still truncated it for hashing, must be reset.
   */
  async matches(password: string, hash: Uint8Array | string, call: PasswordCall): Promise<boolean> {
    const stored = parseHash(typeof hash === 'string' ? hash : Buffer.from(hash).toString('latin1'));
    if (!stored || isTooLong(password)) return false;
    return this.#compare(password, stored, call);
  }

  /** Terminates the thread. Queued, running and future jobs fail. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (let job = this.#waiting.take(); job; job = this.#waiting.take()) this.#leave(job, stopped());
    const worker = this.#worker;
    this.#worker = undefined;
    this.#finish((job) => job.reject(stopped()));
    await worker?.terminate();
  }

  async #compare(password: string, stored: BcryptHash, call: PasswordCall): Promise<boolean> {
    return hasDigest(await this.#run({ password, salt: stored.salt }, call), stored);
  }

  async #run(request: PasswordRequest, { username, signal }: PasswordCall): Promise<string> {
    if (this.#isClosed) throw stopped();
    if (signal?.aborted) throw canceled(signal);
    this.#admit(username);
    let giveUp: (() => void) | undefined;
    try {
      return await new Promise<string>((resolve, reject) => {
        const job: Job = { request, username, resolve, reject };
        giveUp = () => this.#giveUp(job, canceled(signal!));
        signal?.addEventListener('abort', giveUp);
        this.#waiting.add(username, job);
        this.#next();
      });
    } finally {
      if (giveUp) signal?.removeEventListener('abort', giveUp);
    }
  }

  #admit(username: string): void {
    const ofUser = this.#pendingOf.get(username) ?? 0;
    const isFull = ofUser >= this.#pendingPerUserMax || !this.#hasRoom(ofUser);
    if (isFull) throw this.#tooMany();
    this.stats.pending++;
    this.#pendingOf.set(username, ofUser + 1);
  }

  /**
   * Returns whether the queue has room for a job of a user who already has `ofUser` jobs. If the queue is full, tries
   * to make room by evicting a job of a user who has more jobs.
   */
  #hasRoom(ofUser: number): boolean {
    if (this.stats.pending < this.#pendingMax) return true;
    const greedy = this.#waiting.takeLastOfMost(ofUser + 1);
    if (greedy) this.#leave(greedy, this.#tooMany());
    return greedy !== undefined;
  }

  #tooMany(): RpcError {
    this.stats.refused++;
    return etcdError('etcdserver: too many requests');
  }

  #release(username: string): void {
    this.stats.pending--;
    const left = this.#pendingOf.get(username)! - 1;
    if (left > 0) this.#pendingOf.set(username, left);
    else this.#pendingOf.delete(username);
  }

  /**
   * Cancels a job. A job that is already running still counts as pending until the worker finishes it, so that clients
   * cannot bypass the queue limits by cancelling calls.
   */
  #giveUp(job: Job, error: unknown): void {
    if (this.#waiting.delete(job.username, job)) return this.#leave(job, error);
    job.reject(error);
    this.#clock.after(ABANDONED_MS, () => {
      if (job === this.#running) this.#replaceWorker();
    });
  }

  #leave(job: Job, error: unknown): void {
    this.#release(job.username);
    job.reject(error);
  }

  #next(): void {
    if (this.#running || this.#isClosed) return;
    const job = this.#waiting.take();
    if (!job) return;
    this.#running = job;
    try {
      this.#worker ??= this.#start();
      this.#worker.postMessage(job.request);
    } catch (error) {
      this.#fail('the worker thread failed to start', error);
    }
  }

  #finish(settle: (job: Job) => void): void {
    const job = this.#running;
    this.#running = undefined;
    if (job) {
      this.#release(job.username);
      settle(job);
    }
    this.#next();
  }

  #fail(problem: string, cause?: unknown): void {
    this.stats.failed++;
    const text = `etcdkit: cannot check the password: ${problem}`;
    this.#finish((job) => job.reject(new RpcError(STATUS.unavailable, text, cause)));
  }

  #start(): Worker {
    const worker = this.#startWorker();
    let cause: unknown;
    worker.on('message', (answer: PasswordAnswer) => {
      if (worker !== this.#worker) return;
      if ('hash' in answer) this.#finish((job) => job.resolve(answer.hash));
      else this.#fail(answer.problem);
    });
    worker.on('error', (error) => {
      cause = error;
    });
    worker.on('exit', (code) => {
      if (worker !== this.#worker) return;
      this.#worker = undefined;
      if (this.#running) this.#fail(`the worker thread exited with code ${code}`, cause);
    });
    // Call `unref` last, because adding a message listener makes the worker keep the process alive again.
    worker.unref();
    return worker;
  }

  /** Discards the worker and its running job, which has already been rejected. */
  #replaceWorker(): void {
    const worker = this.#worker;
    this.#worker = undefined;
    worker?.terminate().catch(() => {});
    this.#finish(() => {});
  }
}

function startWorker(): Worker {
  return spawnWorker('password');
}

function isTooLong(password: string): boolean {
  return Buffer.byteLength(password) > PASSWORD_BYTES_MAX;
}

function stopped(): ToolError {
  return new ToolError('server.stopped', 'the server has been stopped');
}

function canceled(signal: AbortSignal): RpcError {
  return etcdError('etcdserver: request canceled', signal.reason);
}
