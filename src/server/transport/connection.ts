/**
 * One HTTP/2 connection of the server. It dispatches calls and enforces the per-client limits. Node keeps the socket of
 * a failed session open until the peer closes it, so a periodic check destroys such sockets.
 */
import {
  constants,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import type { Work } from '../../bytes/work/steps.ts';
import { encodeGrpcMessage } from '../../rpc/grpc-message.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import { type CallHeaders as Headers, type CallRefusal, isGrpc, refusalOf } from './call-headers.ts';
import { answerHttp, type HttpHandler } from './http2-request.ts';
import type { Limits } from './limits.ts';
import type { MethodTable } from './methods.ts';
import { type OpenCall, OpenCalls, type Postponed } from './open-calls.ts';
import { PingPolicy } from './ping-policy.ts';
import { ResetBudget } from './reset-budget.ts';
import { type CallHost, RESPONSE_HEADERS, type RpcLog } from './server-call.ts';
import type { Refusal, ServerStats } from './stats.ts';
import { StreamCall } from './stream-call.ts';
import { UnaryCall } from './unary-call.ts';

const STREAM_WINDOW = 1024 * 1024;
const CONNECTION_WINDOW = 16 * 1024 * 1024;
/** Memory limit of a session in MB. Node refuses new calls above it. A few large replies exceed its default of 10. */
const SESSION_MEMORY_MB = 1024;
/** Number of recent cancellations above which the connection is probed with a ping. */
const SUSPICIOUS_RESETS = 50;
const SUSPICION_TIMEOUT_MAX_MS = 5000;
/** Size of a PING acknowledgement frame in bytes. */
const PING_ANSWER_SIZE = 17;
/** Time allowed for a closed session to flush its last frames. A probe ping must also be written within this time. */
const LINGER_MS = 1000;

/** Maximum number of open calls per connection while the server as a whole has more than `streamsMax` calls. */
const SHARE = 8;
/** Maximum number of calls that `#countHidden` counts at a time. A client can leave any gap in the stream ids. */
const HIDDEN_MAX = 1000;
/** Matches the errors that nghttp2 and Node raise for frame floods. */
const FLOODS = /flood|too many/i;

/** Arguments of the 'stream' event. Node's type definitions omit the last one. */
type StreamEvent = [stream: ServerHttp2Stream, headers: Headers, flags: number, rawHeaders: string[]];

interface ConnectionContext {
  methods: MethodTable;
  limits: Limits;
  stats: ServerStats;
  log: RpcLog | undefined;
  /** Called with the reason when the server disconnects a client for violating a limit. */
  onExpelled: (peer: string, reason: string) => void;
  /** Common name of the client's certificate, if it identifies a user. */
  commonName?: string | undefined;
  /** Handler for requests that are not gRPC. */
  http?: HttpHandler | undefined;
}

/** An unanswered ping. */
interface Probe {
  sinceMs: number;
  deadlineMs: number;
  /** The socket's `bytesWritten` before the ping. */
  bytesWritten: number;
}

export class Connection implements CallHost {
  readonly peer: string;
  readonly commonName: string | undefined;
  readonly limits: Limits;
  readonly stats: ServerStats;
  readonly log: RpcLog | undefined;
  readonly #methods: MethodTable;
  readonly #onExpelled: ConnectionContext['onExpelled'];
  readonly #http: HttpHandler | undefined;
  readonly #socket: Socket;
  readonly #session: ServerHttp2Session;
  readonly #pings: PingPolicy;
  readonly #resets: ResetBudget;
  readonly #beganMs = performance.now();
  #openCalls = 0;
  readonly #calls: OpenCalls;
  nowMs = performance.now();
  /** Number of calls dispatched. It excludes calls that Node's HTTP/2 layer refused without reporting them. */
  #begunCalls = 0;
  #numberedCalls = 0;
  #hiddenCalls = 0;
  #isLeaving = false;
  #isExpelled = false;
  /** The socket's `bytesWritten` when the last ping arrived. */
  #writtenAtPing = 0;
  #hasSettings = false;
  /** Time of the client's last activity. */
  #heardMs = performance.now();
  #probe: Probe | undefined;
  #endedMs: number | undefined;

  constructor(socket: Socket, context: ConnectionContext) {
    const { methods, limits, stats, log, commonName, onExpelled, http } = context;
    this.commonName = commonName;
    this.#http = http;
    this.limits = limits;
    this.stats = stats;
    this.log = log;
    this.#methods = methods;
    this.#onExpelled = onExpelled;
    this.#calls = new OpenCalls(limits, stats);
    this.#socket = socket;
    this.peer = socket.remoteAddress ? `${socket.remoteAddress}:${socket.remotePort}` : 'local';
    this.#pings = new PingPolicy(limits);
    this.#resets = new ResetBudget(limits);
    this.#session = performServerHandshake(socket, {
      maxSessionMemory: SESSION_MEMORY_MB,
      settings: {
        initialWindowSize: STREAM_WINDOW,
        maxConcurrentStreams: limits.streamsPerConnectionMax,
        maxHeaderListSize: limits.headerListSizeMax,
      },
    });
    this.#listen();
  }

  #listen(): void {
    const session = this.#session;
    session.on('connect', () => session.setLocalWindowSize(CONNECTION_WINDOW));
    session.on('stream', (...[stream, headers, , rawHeaders]: StreamEvent) => {
      this.#heardMs = performance.now();
      if (this.#isExpelled) stream.on('error', () => {});
      else this.#begin(stream, headers, rawHeaders);
    });
    session.on('ping', () => this.#pinged());
    session.once('remoteSettings', () => {
      this.#hasSettings = true;
    });
    // After an error, the session destroys itself and notifies its calls. Errors are routine here: a Go client that
    // disconnects sends a GOAWAY frame with a client stream id, which nghttp2 treats as a protocol error.
    session.on('error', (error: NodeJS.ErrnoException) => {
      if (FLOODS.test(error.message)) this.stats.refused.flood++;
    });
    this.#socket.on('close', () => this.#calls.end());
  }

  get isFull(): boolean {
    return this.#calls.isFull;
  }

  postpone(call: Postponed): void {
    this.#calls.postpone(call);
  }

  inTurns(call: OpenCall, work: Work<Uint8Array>): Uint8Array | Promise<Uint8Array> {
    return this.#calls.inTurns(call, work);
  }

  replied(sizeBytes: number): void {
    this.#calls.replied(sizeBytes);
  }

  /** Memory held by the connection's calls at the last check. */
  get held(): Pick<OpenCalls, 'requestBytes' | 'queuedBytes' | 'slowBytes' | 'stalledStreams'> {
    return this.#calls;
  }

  /** Closes the connection of a slow client because the server is over its memory limit. */
  relieve(): void {
    const { slowBytes, slowRequestBytes } = this.#calls;
    if (2 * slowRequestBytes > slowBytes) this.#expel('unfinished_requests', 'too_many_unfinished_requests');
    else this.#expel('unread_replies', 'too_many_unread_replies');
  }

  /** Refuses new calls and lets open calls finish. */
  drain(): void {
    if (!this.#session.closed) this.#session.close();
  }

  /** Like `drain`, but also ends calls that are waiting for an event or for their request. */
  leave(): void {
    this.#isLeaving = true;
    this.#calls.dismiss(stopped());
    this.drain();
  }

  /** Closes the connection and aborts all its calls. */
  destroy(): void {
    this.#session.destroy();
    this.#socket.destroy();
  }

  callClosed(isReset: boolean, call?: OpenCall): void {
    if (call) this.#calls.delete(call);
    this.#openCalls--;
    this.stats.streams--;
    if (!isReset || this.#isEnded) return;
    this.stats.resets++;
    this.#spendReset();
  }

  #spendReset(): void {
    const verdict = this.#resets.spend(performance.now());
    if (verdict === 'end') this.#expel('resets', 'too_many_resets');
    else if (verdict === 'move' && !this.#session.closed) {
      this.stats.refused.moved++;
      this.drain();
    }
  }

  #expel(reason: Refusal, debugData: string): void {
    if (this.#isEnded) return;
    this.#isExpelled = true;
    this.stats.refused[reason]++;
    this.#onExpelled(this.peer, debugData);
    const code = constants.NGHTTP2_ENHANCE_YOUR_CALM;
    this.#session.goaway(code, 0, Buffer.from(debugData));
    const end = (): void => this.#session.destroy(new RpcError(STATUS.unavailable, debugData), code);
    // Node drops the GOAWAY if the session is destroyed during a write. A TLS write lasts until the next immediate.
    if ('encrypted' in this.#socket) setImmediate(end);
    else end();
  }

  get #isEnded(): boolean {
    return this.#isExpelled || this.#session.destroyed;
  }

  #pinged(): void {
    const now = performance.now();
    this.#heardMs = now;
    // The ping policy must know whether the server sent frames since the last ping, but Node does not report that.
    // Assume that it did if the socket has written more bytes than one ping acknowledgement.
    const written = this.#socket.bytesWritten;
    if (written - this.#writtenAtPing > PING_ANSWER_SIZE) this.#pings.forgive();
    this.#writtenAtPing = written;
    if (this.#pings.isTooMany(now, this.#openCalls)) this.#expel('pings', 'too_many_pings');
  }

  /** Enforces timeouts and limits. Must be called about once per second. */
  watch(nowMs: number): void {
    this.nowMs = nowMs;
    this.#calls.look(nowMs);
    if (this.#session.destroyed || this.#session.socket === undefined) {
      this.#endedMs ??= nowMs;
      if (nowMs - this.#endedMs >= LINGER_MS) this.#socket.destroy();
      return;
    }
    if (!this.#hasSettings && nowMs - this.#beganMs > this.limits.handshakeTimeoutMs) {
      this.#expel('silence', 'handshake_timeout');
      return;
    }
    if (this.#calls.isFlooded) {
      this.#expel('unfinished_requests', 'too_many_unfinished_requests');
      return;
    }
    const hidden = this.#countHidden();
    if (this.#isEnded) return;
    const silentMs = nowMs - this.#heardMs;
    const { keepAliveIntervalMs, keepAliveTimeoutMs, muteProbeMs } = this.limits;
    if (this.#probe) this.#judgeProbe(this.#probe, nowMs);
    else if (silentMs >= Math.min(keepAliveIntervalMs, muteProbeMs)) this.#startProbe(nowMs);
    else if (hidden > 0 || this.#resets.levelAt(nowMs) > SUSPICIOUS_RESETS) {
      this.#startProbe(nowMs, nowMs + Math.min(keepAliveTimeoutMs, SUSPICION_TIMEOUT_MAX_MS));
    }
    if (this.#probe && silentMs >= keepAliveIntervalMs) {
      this.#probe.deadlineMs = Math.min(this.#probe.deadlineMs, nowMs + keepAliveTimeoutMs);
    }
  }

  /** Counts the calls that Node silently refused for oversized headers. They show as gaps in the stream ids. */
  #countHidden(): number {
    // A closing session refuses all new calls, so gaps in the stream ids no longer indicate oversized headers.
    if (this.#session.closed) return 0;
    const hidden = Math.min(this.#numberedCalls - this.#begunCalls - this.#hiddenCalls, HIDDEN_MAX);
    // The newest calls may not be dispatched yet, so they are counted at the next check.
    this.#numberedCalls = Math.floor(((this.#session.state.lastProcStreamID ?? 0) + 1) / 2);
    for (let count = 0; count < hidden && !this.#isEnded; count++) {
      this.#hiddenCalls++;
      this.stats.refused.headers++;
      this.#spendReset();
    }
    return hidden;
  }

  #startProbe(nowMs: number, deadlineMs = Number.POSITIVE_INFINITY): void {
    this.#probe = { sinceMs: nowMs, deadlineMs, bytesWritten: this.#socket.bytesWritten };
    this.#session.ping((error) => {
      if (error) return;
      this.#probe = undefined;
      this.#heardMs = performance.now();
    });
  }

  /**
   * Closes the connection if the probe ping was not answered in time or was never written to the socket. If the ping is
   * unwritten although the write queue is empty, nghttp2 has abandoned the session. An abandoned session neither reads
   * nor writes, and nghttp2 does not notify Node.
   */
  #judgeProbe({ sinceMs, deadlineMs, bytesWritten }: Probe, nowMs: number): void {
    const isMute =
      nowMs - sinceMs >= LINGER_MS && this.#socket.bytesWritten === bytesWritten && !this.#hasUnwritten();
    if (!isMute && nowMs <= deadlineMs) return;
    this.stats.refused.silence++;
    this.destroy();
  }

  /**
   * Reports whether the socket has queued bytes that are not yet written. The queue size is a Node internal. If it is
   * unavailable, the function returns true whenever the connection has open calls.
   */
  #hasUnwritten(): boolean {
    const { _handle: own } = this.#socket as { _handle?: SocketHandle };
    // With TLS, the write queue is on the underlying handle.
    const handle = 'encrypted' in this.#socket ? own?._parent : own;
    return handle?.writeQueueSize === undefined ? this.#openCalls > 0 : handle.writeQueueSize > 0;
  }

  #begin(stream: ServerHttp2Stream, headers: Headers, rawHeaders: readonly string[]): void {
    this.#openCalls++;
    this.#begunCalls++;
    this.stats.streams++;
    if (this.#isBeyondShare()) {
      this.stats.refused.streams++;
      return this.#refuse(stream, { error: tooMany() });
    }
    if (this.#http && !isGrpc(headers)) return this.#answer(this.#http, { stream, headers, rawHeaders });
    const path = String(headers[':path']);
    const method = this.#methods.get(path);
    const refusal = refusalOf(headers) ?? (method ? undefined : { error: this.#methods.refusal(path) });
    if (refusal || !method) return this.#refuse(stream, refusal!);
    const { isWaiting } = method;
    if (isWaiting && this.#isLeaving) return this.#refuse(stream, { error: stopped() });
    const encoding = headers['grpc-encoding'] as string | undefined;
    const timeout = headers['grpc-timeout'] as string | undefined;
    const arrival = { stream, path, rawHeaders, timeout, encoding, isWaiting };
    if (method.unary) {
      const call = new UnaryCall(this, arrival, method.unary);
      this.#calls.add(call);
      call.attach();
    } else {
      const call = new StreamCall(this, arrival);
      this.#calls.add(call);
      void call.run(method.stream);
    }
  }

  /** Reports whether the server has too many calls and this connection exceeds its share. */
  #isBeyondShare(): boolean {
    return this.stats.streams > this.limits.streamsMax && this.#openCalls > SHARE;
  }

  #answer(http: HttpHandler, { stream, headers, rawHeaders }: HttpRequest): void {
    const call = answerHttp(http, {
      stream,
      headers,
      rawHeaders,
      bodyTimeoutMs: this.limits.requestTimeoutMs,
      calls: this.#calls,
      stats: this.stats,
    });
    stream.on('close', () => this.callClosed(stream.rstCode !== constants.NGHTTP2_NO_ERROR, call));
  }

  #refuse(stream: ServerHttp2Stream, { error, httpStatus = 200 }: CallRefusal): void {
    stream.on('error', () => {});
    stream.on('close', () => this.callClosed(stream.rstCode !== constants.NGHTTP2_NO_ERROR));
    if (stream.closed || stream.destroyed) return;
    stream.resume();
    const fields = {
      ...RESPONSE_HEADERS,
      ':status': httpStatus,
      'grpc-status': String(error.status),
      'grpc-message': encodeGrpcMessage(error.message),
    };
    stream.respond(fields, { endStream: true });
    setImmediate(() => {
      if (!stream.readableEnded && !stream.closed) stream.close(constants.NGHTTP2_NO_ERROR);
    });
  }
}

const tooMany = (): RpcError => new RpcError(STATUS.resourceExhausted, 'etcdserver: too many requests');
const stopped = (): RpcError => new RpcError(STATUS.unavailable, 'etcdserver: server stopped');

interface HttpRequest {
  stream: ServerHttp2Stream;
  headers: Headers;
  rawHeaders: readonly string[];
}

/** The fields of Node's internal socket handle that this file reads. */
interface SocketHandle {
  writeQueueSize?: number;
  _parent?: SocketHandle;
}
