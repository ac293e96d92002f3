/**
 * Base class of unary and streaming server calls. Timers, abort signals and metadata are created lazily, since most
 * calls need none of them. A call ends when its status is set or its client disconnects. Later events are ignored.
 */
import { constants, type ServerHttp2Stream } from 'node:http2';
import type { Work } from '../../bytes/work/steps.ts';
import { ToolError } from '../../errors.ts';
import { MessageSizeError } from '../../rpc/framing.ts';
import { encodeGrpcMessage } from '../../rpc/grpc-message.ts';
import { CANCELLED, RpcError, type Status, STATUS } from '../../rpc/status.ts';
import { parseTimeout } from '../../rpc/timeout.ts';
import type { Call } from './handler-types.ts';
import type { Limits } from './limits.ts';
import type { Postponed } from './open-calls.ts';
import type { ServerStats } from './stats.ts';

/** Logger for warnings to the operator. */
export interface RpcLog {
  warn(fields: Record<string, unknown>, message: string): void;
}

/** The connection as seen by a call. */
export interface CallHost {
  readonly peer: string;
  readonly commonName: string | undefined;
  readonly limits: Limits;
  readonly stats: ServerStats;
  readonly log: RpcLog | undefined;
  /** Cached time, updated once per second. */
  readonly nowMs: number;
  /** Whether new requests must be delayed with `postpone`. */
  readonly isFull: boolean;
  postpone(call: Postponed): void;
  inTurns(call: ServerCall, work: Work<Uint8Array>): Uint8Array | Promise<Uint8Array>;
  /** Counts a reply that is being sent. */
  replied(sizeBytes: number): void;
  /** Called when the call's stream closes. `isReset` is true if the client reset it. */
  callClosed(isReset: boolean, call: ServerCall): void;
}

/** An incoming call. */
export interface Arrival {
  stream: ServerHttp2Stream;
  path: string;
  /** Alternating header names and values, including pseudo-headers. */
  rawHeaders: readonly string[];
  timeout: string | undefined;
  encoding: string | undefined;
  /** Whether the method may wait indefinitely. */
  isWaiting: boolean;
}

const CALL = Symbol('call');
interface Carrier extends ServerHttp2Stream {
  [CALL]: ServerCall;
}

export const RESPONSE_HEADERS = { ':status': 200, 'content-type': 'application/grpc' };
/** Response options. Node adds a Date header unless `sendDate` is false. */
export const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const WITHOUT_BODY = { endStream: true, sendDate: false };
const OK_TRAILERS = { 'grpc-status': '0' };
const TIMER_MS_MAX = 2 ** 31 - 1;

export abstract class ServerCall implements Call {
  readonly path: string;
  /** Start time, accurate to one second. */
  readonly beganMs: number;
  /** Size of the reply that was sent. */
  replyBytes = 0;
  protected readonly host: CallHost;
  protected readonly stream: ServerHttp2Stream;
  protected isOver = false;
  /** Whether the client has finished sending. */
  protected isHalfClosed = false;
  protected readonly isWaiting: boolean;
  readonly #rawHeaders: readonly string[];
  readonly #timeout: string | undefined;
  readonly #began: number;
  #metadata: ReadonlyMap<string, string> | undefined;
  #abort: AbortController | undefined;
  #abortReason: RpcError | undefined;
  #timer: NodeJS.Timeout | undefined;
  #trailers: Record<string, string> = OK_TRAILERS;
  #hasReset = false;
  #headerBytes = 0;

  constructor(host: CallHost, { stream, path, rawHeaders, timeout, isWaiting }: Arrival) {
    this.path = path;
    this.host = host;
    this.beganMs = host.nowMs;
    this.stream = stream;
    this.isWaiting = isWaiting;
    this.#rawHeaders = rawHeaders;
    this.#timeout = timeout;
    this.#began = timeout === undefined ? 0 : performance.now();
  }

  /** Attaches the stream's event listeners. */
  attach(): void {
    const { stream } = this;
    (stream as Carrier)[CALL] = this;
    // All calls share these listeners. Per-call closures would cost more than the rest of this class.
    stream.on('data', onData);
    stream.on('end', onEnd);
    stream.on('error', onError);
    stream.on('close', onClose);
    stream.on('wantTrailers', onWantTrailers);
  }

  get peer(): string {
    return this.host.peer;
  }

  get commonName(): string | undefined {
    return this.host.commonName;
  }

  get metadata(): ReadonlyMap<string, string> {
    this.#metadata ??= metadataOf(this.#rawHeaders);
    return this.#metadata;
  }

  get signal(): AbortSignal {
    if (!this.#abort) {
      this.#abort = new AbortController();
      if (this.#abortReason) this.#abort.abort(this.#abortReason);
      else this.watchDeadline();
    }
    return this.#abort.signal;
  }

  /** Number of request bytes held, including headers. */
  get requestBytes(): number {
    // Computed lazily, because most calls end before the first periodic check.
    this.#headerBytes ||= this.#rawHeaders.reduce((sum, text) => sum + text.length, 0);
    return this.#headerBytes + this.unfinishedBytes;
  }

  /** Number of message bytes that the client has not read. */
  abstract get queuedBytes(): number;
  protected abstract get unfinishedBytes(): number;
  /** Reports whether an incomplete message has timed out. */
  abstract isLate(nowMs: number, timeoutMs: number): boolean;
  /** Handles a chunk of request data. */
  protected abstract received(chunk: Uint8Array): void;
  /** Handles the end of the request data. */
  protected abstract halfClosed(): void;
  /** Called if the call ends before its handler returns. `reason` is thrown to the handler. */
  protected abstract abandoned(reason: RpcError): void;
  /** Reports whether there are replies that the client has not read. */
  protected abstract hasQueued(): boolean;

  /** Starts the deadline timer. A call that completes without waiting does not need the timer. */
  protected watchDeadline(): void {
    if (this.#timeout === undefined || this.#timer || this.isOver) return;
    try {
      const left = parseTimeout(this.#timeout) - (performance.now() - this.#began);
      if (left > TIMER_MS_MAX) return;
      this.#timer = setTimeout(expire, Math.max(0, Math.ceil(left)), this);
    } catch (error) {
      this.fail(error);
    }
  }

  /** Marks the call as ended. Returns false if it had already ended. */
  protected conclude(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    if (this.#timer) clearTimeout(this.#timer);
    return true;
  }

  get isStreamGone(): boolean {
    return this.stream.destroyed || this.stream.closed;
  }

  get isGone(): boolean {
    return this.isOver || this.isStreamGone;
  }

  inTurns(work: Work<Uint8Array>): Uint8Array | Promise<Uint8Array> {
    return this.host.inTurns(this, work);
  }

  /** Ends the call with the error that its handler threw. */
  fail(error: unknown): void {
    if (this.isOver) return;
    if (error instanceof MessageSizeError) this.host.stats.refused.message_size++;
    if (error instanceof RpcError) return this.end(error.status, error.message);
    const text = error instanceof Error ? error.message : String(error);
    if (!(error instanceof ToolError && error.code !== 'unexpected')) {
      const stack = error instanceof Error ? error.stack : undefined;
      this.host.log?.warn({ method: this.path, error: text, stack }, 'a call failed with an internal error');
    }
    this.end(STATUS.internal, text);
  }

  /** Ends the call with a status, which is sent after any earlier messages. */
  protected end(status: Status, text: string): void {
    if (!this.conclude() || this.isStreamGone) return;
    if (!this.stream.headersSent) {
      const fields = { ...RESPONSE_HEADERS, ...trailersOf(status, text) };
      this.stream.respond(fields, WITHOUT_BODY);
      setImmediate(closeHalf, this);
      return;
    }
    this.#trailers = trailersOf(status, text);
    this.stream.end();
  }

  /** Resets the stream if the client is still sending. The code is NO_ERROR, because the response is complete. */
  closeHalf(): void {
    if (this.isHalfClosed || this.isStreamGone) return;
    this.#hasReset = true;
    this.stream.close(constants.NGHTTP2_NO_ERROR);
  }

  /** Ends the call because its deadline or request timeout has passed. */
  expire(reason = new RpcError(STATUS.deadlineExceeded, 'context deadline exceeded')): void {
    this.#cutOff(reason, constants.NGHTTP2_CANCEL);
  }

  /** Ends the call on shutdown if it could otherwise block the server indefinitely. */
  dismiss(reason: RpcError): void {
    // Reset with INTERNAL_ERROR, which makes Go clients retry. They would treat CANCEL as their own cancellation.
    if (this.canDismiss()) this.#cutOff(reason, constants.NGHTTP2_INTERNAL_ERROR);
  }

  protected canDismiss(): boolean {
    return this.isWaiting;
  }

  /** Aborts the handler and sends the status. If the client has unread replies, resets the stream instead. */
  #cutOff(reason: RpcError, resetCode: number): void {
    if (this.isOver) return;
    if (this.hasQueued()) {
      this.conclude();
      this.#hasReset = true;
      if (!this.isStreamGone) this.stream.close(resetCode);
    } else this.end(reason.status, reason.message);
    this.#abandon(reason);
  }

  #abandon(reason: RpcError): void {
    this.#abortReason = reason;
    this.#abort?.abort(reason);
    this.abandoned(reason);
  }

  takeData(chunk: Uint8Array): void {
    if (!this.isOver) this.received(chunk);
  }

  takeEnd(): void {
    this.isHalfClosed = true;
    if (!this.isOver) this.halfClosed();
  }

  takeClose(): void {
    const isReset = !this.#hasReset && this.stream.rstCode !== constants.NGHTTP2_NO_ERROR;
    this.host.callClosed(isReset, this);
    if (this.conclude()) this.#abandon(CANCELLED);
  }

  sendTrailers(): void {
    this.stream.sendTrailers(this.#trailers);
    // Node sends the trailers in a `setImmediate` callback. Ours runs later, so the reset follows the trailers.
    if (!this.isHalfClosed) setImmediate(closeHalf, this);
  }
}

function trailersOf(status: Status, text: string): Record<string, string> {
  if (status === STATUS.ok) return OK_TRAILERS;
  return { 'grpc-status': String(status), 'grpc-message': encodeGrpcMessage(text) };
}

function metadataOf(rawHeaders: readonly string[]): Map<string, string> {
  const metadata = new Map<string, string>();
  for (let at = 0; at + 1 < rawHeaders.length; at += 2) {
    const name = rawHeaders[at]!;
    if (!name.startsWith(':') && !metadata.has(name)) metadata.set(name, rawHeaders[at + 1]!);
  }
  return metadata;
}

function onData(this: ServerHttp2Stream, chunk: Uint8Array): void {
  (this as Carrier)[CALL].takeData(chunk);
}

function onEnd(this: ServerHttp2Stream): void {
  (this as Carrier)[CALL].takeEnd();
}

/** Ignores stream errors, which are handled on 'close'. */
function onError(): void {}

function onClose(this: ServerHttp2Stream): void {
  (this as Carrier)[CALL].takeClose();
}

function onWantTrailers(this: ServerHttp2Stream): void {
  (this as Carrier)[CALL].sendTrailers();
}

function expire(call: ServerCall): void {
  call.expire();
}

function closeHalf(call: ServerCall): void {
  call.closeHalf();
}
