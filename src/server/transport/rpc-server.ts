/** A server that passes gRPC to grpc-js, and HTTP/1.1 to node:http, on each of its ports. It owns the shutdown. */
import { createServer, type RequestListener, type Server as HttpServer } from 'node:http';
import type { Http2Server } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { TIMER_MS_MAX } from '../../base/text/duration.ts';
import {
  asBuffer,
  logVerbosity,
  type sendUnaryData,
  Server,
  ServerCredentials,
  setLogVerbosity,
} from '../../rpc/grpc.ts';
import { STOPPED } from '../../rpc/status.ts';
import type { ServerLog } from '../log.ts';
import { type GrpcCall, type GrpcDuplex, type GrpcUnary, StreamCall, UnaryCall } from './grpc-call.ts';
import { DEFAULT_LIMITS, type Limits } from './limits.ts';
import type { Method, MethodTable } from './methods.ts';
import { type Listen, Port, type Protocols } from './port.ts';

/** Interval at which a draining server checks for remaining connections. */
const DRAIN_POLL_MS = 20;
/** The units of `grpc-timeout` in which its eight digits can exceed a timer. */
const LARGE_UNITS_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000 };

export interface ServerOptions {
  /** The addresses. Port 0 selects a free port. */
  listen: readonly Listen[];
  methods: MethodTable;
  /** Handler for HTTP/1.1 requests. It must not throw. */
  http: RequestListener;
  limits?: Partial<Limits>;
  log?: Pick<ServerLog, 'warn'>;
}

export class RpcServer {
  /** Port of each listener in the order of `listen`, or 0 for a Unix socket. */
  readonly ports: number[] = [];
  readonly #log: ServerOptions['log'];
  readonly #grpc: Server;
  readonly #http: HttpServer;
  readonly #listeners: Port[];
  /** Open calls of the methods that may wait indefinitely. */
  readonly #waiting = new Set<GrpcCall>();
  #closeAtMs = Number.POSITIVE_INFINITY;
  #closed: Promise<void> | undefined;

  /** Starts a server. If any address fails, closes all listeners and throws `server.listen`. */
  static async start(options: ServerOptions): Promise<RpcServer> {
    const server = new RpcServer(options);
    try {
      for (const listener of server.#listeners) server.ports.push(await listener.open());
    } catch (error) {
      await server.close(0);
      throw error;
    }
    return server;
  }

  private constructor({ listen, methods, http, log, ...options }: ServerOptions) {
    const limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.#log = log;
    this.#grpc = createGrpcServer(limits);
    for (const [path, method] of methods) this.#register(path, method);
    // A body may be a long stream of messages.
    this.#http = createServer({ requestTimeout: 0 }, http);
    // This server never listens itself, but Node tracks idle connections only after this event.
    this.#http.emit('listening');
    // The port terminates TLS.
    const injector = this.#grpc.createConnectionInjector(ServerCredentials.createInsecure());
    guardStreams(this.#grpc);
    const protocols: Protocols = {
      http1: (socket) => this.#http.emit('connection', socket),
      http2: (socket) => injector.injectConnection(socket),
    };
    this.#listeners = listen.map((address) => new Port(address, protocols, limits.connectionsMax));
  }

  #register(path: string, { unary, stream, isWaiting }: Method): void {
    const track = (call: GrpcCall, run: () => Promise<void>): void => {
      if (!isWaiting) return void run();
      this.#waiting.add(call);
      if (this.#closed) call.abort(STOPPED);
      void run().finally(() => this.#waiting.delete(call));
    };
    const handleUnary = (inner: GrpcUnary, reply: sendUnaryData<Uint8Array>): void => {
      const call = new UnaryCall(inner, this.#log);
      track(call, () => call.run(unary!, reply));
    };
    const handleStream = (inner: GrpcDuplex): void => {
      const call = new StreamCall(inner, this.#log);
      track(call, () => call.run(stream!));
    };
    if (unary) this.#grpc.register(path, handleUnary, asBuffer, ownBytes, 'unary');
    else this.#grpc.register(path, handleStream, asBuffer, ownBytes, 'bidi');
  }

  /** Number of open connections. */
  get connectionCount(): number {
    return this.#listeners.reduce((sum, { sockets }) => sum + sockets.size, 0);
  }

  /**
   * Refuses new connections and calls. Waiting calls fail with UNAVAILABLE, so that their clients switch to another
   * server. Other calls may finish within `graceMs`. A later call can shorten that time; 0 stops the server at once.
   */
  close(graceMs: number): Promise<void> {
    this.#closeAtMs = Math.min(this.#closeAtMs, performance.now() + graceMs);
    this.#closed ??= this.#drain();
    return this.#closed;
  }

  async #drain(): Promise<void> {
    for (const listener of this.#listeners) listener.close();
    this.#http.close();
    for (const call of this.#waiting) call.abort(STOPPED);
    this.#grpc.tryShutdown(() => {});
    while (this.connectionCount > 0 && performance.now() < this.#closeAtMs) {
      this.#http.closeIdleConnections();
      await sleep(DRAIN_POLL_MS);
    }
    for (const { sockets } of this.#listeners) for (const socket of sockets) socket.destroy();
  }
}

function createGrpcServer({ messageSizeMax, streamsMax, keepAlive }: Limits): Server {
  // grpc-js would print a client's invalid headers, which may hold a token, between the lines of our log.
  setLogVerbosity(logVerbosity.NONE);
  return new Server({
    'grpc.max_receive_message_length': messageSizeMax,
    'grpc.max_concurrent_streams': streamsMax,
    // As in etcd, either zero turns the pings off.
    'grpc.keepalive_time_ms': keepAlive.timeoutMs > 0 ? keepAlive.intervalMs : 0,
    'grpc.keepalive_timeout_ms': keepAlive.timeoutMs,
    'grpc.enable_channelz': 0,
  });
}

/**
 * Works around two faults of grpc-js 1.14, for which it has no public remedy. It throws outside of any handler if it
 * refuses a call that the client has already reset. And a deadline beyond 32 bits expires at once while the handler
 * runs, so that Go clients repeat a write.
 */
function guardStreams(grpc: Server): void {
  for (const http2 of (grpc['http2Servers'] as Map<Http2Server, unknown>).keys()) {
    const [handle] = http2.listeners('stream');
    http2.removeAllListeners('stream').on('stream', (stream, headers, ...rest) => {
      if (overflowsTimer(String(headers['grpc-timeout']))) delete headers['grpc-timeout'];
      try {
        handle!(stream, headers, ...rest);
      } catch {
        stream.destroy();
      }
    });
  }
}

function overflowsTimer(timeout: string): boolean {
  const unitMs = LARGE_UNITS_MS[timeout.at(-1)!] ?? 0;
  return Number.parseInt(timeout, 10) * unitMs > TIMER_MS_MAX;
}

/** Copies a small request out of Node's shared pool, which a stored value would otherwise keep alive. */
function ownBytes(request: Buffer): Uint8Array {
  return request.length < Buffer.poolSize ? new Uint8Array(request) : request;
}
