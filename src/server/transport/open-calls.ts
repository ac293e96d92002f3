/**
 * Tracks the open calls of one connection and their memory: incomplete requests and unread replies. If a client has too
 * many unread replies, its further requests are postponed, because requests use less memory than replies. They
 * are also postponed when the connection has used up its slice of work.
 */
import type { Work } from '../../bytes/work/steps.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import type { Limits } from './limits.ts';
import type { ServerStats } from './stats.ts';
import { type JobOwner, Lane, type LaneHost } from './turns.ts';

/** One connection may use the server's memory limit divided by this number. */
const SHARES = 4;
/** A call is considered slow if it still holds memory after this many milliseconds. */
export const SLOW_MS = 10_000;

/** A client that holds fewer bytes than this is never paused or disconnected to free memory. */
export const HARMLESS_BYTES = 64 * 1024;

/** The accounting view of a gRPC or HTTP call. */
export interface OpenCall extends JobOwner {
  readonly beganMs: number;
  /**
   * Number of request bytes held in memory, including headers. `queuedBytes` is the equivalent for an unfinished reply.
   * The periodic check reads both.
   */
  readonly requestBytes: number;
  readonly queuedBytes: number;
  /** Size of a complete reply that is being sent. */
  readonly replyBytes: number;
  /** Number of bytes held in memory for a partly read HTTP body. Only {@link OpenCalls.holdBody} changes it. */
  bodyBytes?: number;
  /** Reports whether receiving the request has timed out. */
  isLate(nowMs: number, timeoutMs: number): boolean;
  expire(reason: RpcError): void;
  dismiss(reason: RpcError): void;
  /** Resumes a paused body. */
  proceed?(): void;
  /** Called when the call is removed from the accounting. */
  left?(): void;
}

/** A call whose request has arrived but whose handler has not started. */
export interface Postponed {
  resume(): void;
}

export class OpenCalls implements LaneHost {
  readonly #limits: Limits;
  readonly #stats: ServerStats;
  readonly #calls = new Set<OpenCall>();
  readonly #lane: Lane;
  #postponed: Postponed[] = [];
  /** Unread bytes of unary replies. */
  #replyBytes = 0;
  /** Number of bytes held in memory for HTTP request bodies. */
  #bodyBytes = 0;
  /** Totals from the last call of `look`. */
  requestBytes = 0;
  queuedBytes = 0;
  /** Bytes held by calls older than {@link SLOW_MS}. `slowRequestBytes` counts only their requests. */
  slowBytes = 0;
  slowRequestBytes = 0;
  stalledStreams = 0;

  constructor(limits: Limits, stats: ServerStats) {
    this.#limits = limits;
    this.#stats = stats;
    this.#lane = new Lane({ host: this, server: stats, heldBytesMax: limits.heldBytesMax });
  }

  add(call: OpenCall): void {
    this.#calls.add(call);
  }

  delete(call: OpenCall): void {
    if (!this.#calls.has(call)) return;
    call.left?.();
    this.holdBody(call, 0);
    this.#calls.delete(call);
    this.#replyBytes -= call.replyBytes;
    this.#stats.replyBytes -= call.replyBytes;
    this.#lane.drop(call);
    this.#wake();
  }

  /** Runs the work of a call in the turns of this connection. */
  inTurns(call: OpenCall, work: Work<Uint8Array>): Uint8Array | Promise<Uint8Array> {
    return this.#lane.run(this.#calls.has(call) ? call : { isGone: true }, work);
  }

  /** Adds a reply to the memory in use until its call closes. Returns false and adds nothing if `call` is closed. */
  replied(sizeBytes: number, call?: OpenCall): boolean {
    if (call && !this.#calls.has(call)) return false;
    this.#replyBytes += sizeBytes;
    this.#stats.replyBytes += sizeBytes;
    this.#lane.spend(sizeBytes);
    return true;
  }

  /** Sets the number of body bytes that an open call holds. */
  holdBody(call: OpenCall, sizeBytes: number): void {
    if (!this.#calls.has(call)) return;
    const more = sizeBytes - (call.bodyBytes ?? 0);
    if (more === 0) return;
    call.bodyBytes = sizeBytes;
    this.#bodyBytes += more;
    this.#stats.bodyBytes += more;
  }

  /** Adjusts the count of paused bodies. */
  heldUp(change: 1 | -1): void {
    this.#stats.bodiesHeldUp += change;
  }

  noteTooLong(): void {
    this.#stats.refused.message_size++;
  }

  /** Whether the server has reached its memory limit. */
  get isServerFull(): boolean {
    return this.#stats.heldBytes >= this.#limits.heldBytesMax;
  }

  /** Whether new requests must be postponed. */
  get isFull(): boolean {
    return this.#lane.isSpent || this.isOwing;
  }

  /**
   * Whether new requests must wait until the client has read earlier replies. A client without unread replies never has
   * to wait.
   */
  get isOwing(): boolean {
    if (this.#replyBytes >= this.#limits.heldBytesMax / SHARES) return true;
    return this.#replyBytes > 0 && this.isServerFull;
  }

  /** Whether the client's incomplete requests exceed its share of memory. */
  get isFlooded(): boolean {
    return this.requestBytes + this.#bodyBytes > this.#limits.heldBytesMax / SHARES;
  }

  postpone(call: Postponed): void {
    this.#postponed.push(call);
    this.#stats.postponed++;
  }

  get canResume(): boolean {
    return this.#postponed.length > 0 && !this.isOwing;
  }

  /** Lets work continue that has waited for memory. It runs in a later turn, when pending resets have been seen. */
  #wake(): void {
    if (this.canResume) this.#stats.turns.request(this.#lane);
    else this.#stats.turns.wake();
  }

  resume(): void {
    while (this.#postponed.length > 0 && !this.isFull) {
      this.#stats.postponed--;
      this.#postponed.shift()!.resume();
    }
  }

  /** Drops the postponed calls and the jobs after the connection has closed. */
  end(): void {
    this.#stats.postponed -= this.#postponed.length;
    this.#postponed = [];
    this.#lane.end();
  }

  dismiss(reason: RpcError): void {
    for (const call of this.#calls) call.dismiss(reason);
  }

  /** Recomputes the totals and expires calls whose request has timed out. Must be called about once per second. */
  look(nowMs: number): void {
    const { requestTimeoutMs, queuedBytesMax } = this.#limits;
    this.requestBytes = 0;
    this.queuedBytes = 0;
    this.slowBytes = 0;
    this.slowRequestBytes = 0;
    this.stalledStreams = 0;
    for (const call of this.#calls) {
      if (!this.isServerFull) call.proceed?.();
      const { requestBytes, queuedBytes, bodyBytes = 0 } = call;
      this.requestBytes += requestBytes;
      this.queuedBytes += queuedBytes;
      if (queuedBytes > queuedBytesMax) this.stalledStreams++;
      if (nowMs - call.beganMs > SLOW_MS) {
        this.slowRequestBytes += requestBytes + bodyBytes;
        this.slowBytes += requestBytes + bodyBytes + queuedBytes + call.replyBytes;
      }
      if (!call.isLate(nowMs, requestTimeoutMs)) continue;
      this.#stats.refused.request_timeout++;
      const text = `the request did not arrive within ${requestTimeoutMs / 1000} s`;
      call.expire(new RpcError(STATUS.deadlineExceeded, text));
    }
    this.#wake();
  }
}
