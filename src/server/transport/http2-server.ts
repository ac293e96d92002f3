/**
 * A gRPC server that serves HTTP/2 and HTTP/1.1 on each of its ports. It manages listeners, connections and shutdown.
 * All memory held for clients is bounded by its {@link Limits}.
 */
import type { Socket } from 'node:net';
import { Connection } from './connection.ts';
import type { Methods } from './handler-types.ts';
import { Http1Server } from './http1.ts';
import type { HttpHandler } from './http2-request.ts';
import { DEFAULT_LIMITS, type Limits } from './limits.ts';
import { MethodTable } from './methods.ts';
import { HARMLESS_BYTES } from './open-calls.ts';
import { type Listen, Port } from './port.ts';
import type { RpcLog } from './server-call.ts';
import { ServerStats } from './stats.ts';

const WATCH_INTERVAL_MS = 1000;
/**
 * Maximum number of forced disconnects that are logged per second, so that an attacker cannot fill the disk. The
 * statistics still count every disconnect.
 */
const TOLD_A_SECOND = 10;
/** Interval at which a draining server checks for remaining connections. */
const DRAIN_POLL_MS = 20;

export interface ServerOptions {
  /** One or more addresses. Port 0 selects a free port. */
  listen: Listen | readonly Listen[];
  methods: readonly Methods[];
  /**
   * Paths of methods that may wait indefinitely. On shutdown their calls fail at once with UNAVAILABLE, so that clients
   * switch to another server. Other calls are allowed to finish.
   */
  waiting?: readonly string[];
  /** Handler for HTTP/1.1 requests. */
  http1: HttpHandler;
  /**
   * Handler for HTTP/2 requests that are not gRPC. HTTP clients send these over TLS, where they negotiate HTTP/2
   * automatically. The requests are refused if the handler is omitted or the connection does not use TLS.
   */
  http2?: HttpHandler | undefined;
  limits?: Partial<Limits>;
  /** Counters to update. Servers that share them also share the connection limit. */
  stats?: ServerStats;
  log?: RpcLog;
}

export interface RpcServer {
  /** Port of each listener in the order of `listen`, or 0 for a Unix socket. */
  readonly ports: readonly number[];
  readonly stats: ServerStats;
  /** Serves a connection that was accepted elsewhere. The caller must have terminated any TLS. */
  accept(socket: Socket): void;
  /**
   * Refuses new connections and calls, ends waiting calls, and lets the others finish. Calls still open after `graceMs`
   * are aborted. A later call can shorten the grace period; 0 stops the server at once.
   */
  close(options: { graceMs: number }): Promise<void>;
}

/** Starts a server. If any address fails, closes all listeners and throws. */
export async function startRpcServer(options: ServerOptions): Promise<RpcServer> {
  const server = new Http2Server(options);
  try {
    await server.listen('length' in options.listen ? options.listen : [options.listen]);
  } catch (error) {
    await server.close({ graceMs: 0 });
    throw error;
  }
  return server;
}

type Held = Pick<ServerStats, 'requestBytes' | 'queuedBytes' | 'stalledStreams'>;

class Http2Server implements RpcServer {
  readonly ports: number[] = [];
  readonly stats: ServerStats;
  readonly #methods: MethodTable;
  readonly #limits: Limits;
  readonly #log: RpcLog | undefined;
  readonly #http1: Http1Server;
  readonly #http2: HttpHandler | undefined;
  readonly #listeners: Port[] = [];
  readonly #connections = new Set<Connection>();
  readonly #watch: NodeJS.Timeout;
  #told = 0;
  /** Memory held at the last check. */
  #held: Held = { requestBytes: 0, queuedBytes: 0, stalledStreams: 0 };
  #closeAtMs = Number.POSITIVE_INFINITY;
  #closed: Promise<void> | undefined;

  constructor({ methods, waiting, http1, http2, limits, stats = new ServerStats(), log }: ServerOptions) {
    this.#http2 = http2;
    this.#methods = new MethodTable(methods, waiting);
    this.#limits = { ...DEFAULT_LIMITS, ...limits };
    this.stats = stats;
    this.#log = log;
    this.#http1 = new Http1Server({ limits: this.#limits, stats, handler: http1 });
    // This server never listens itself, but Node enforces request timeouts only after the 'listening' event.
    this.#http1.server.emit('listening');
    this.#watch = setInterval(() => this.#watchAll(), WATCH_INTERVAL_MS).unref();
  }

  async listen(all: readonly Listen[]): Promise<void> {
    for (const listen of all) {
      const port = this.#addPort();
      this.ports.push(await port.listen(listen));
    }
  }

  #addPort(): Port {
    const port = new Port({
      http2: (socket, commonName) => this.#connect(socket, commonName),
      http1: this.#http1.server,
      isFull: () => this.#isFull(),
      stats: this.stats,
      handshakeTimeoutMs: this.#limits.handshakeTimeoutMs,
    });
    this.#listeners.push(port);
    return port;
  }

  #isFull(): boolean {
    return this.#closed !== undefined || this.stats.clientConnections >= this.#limits.connectionsMax;
  }

  accept(socket: Socket): void {
    const port = this.#listeners.find(({ isSecure }) => !isSecure) ?? this.#addPort();
    port.accept(socket);
  }

  #connect(socket: Socket, commonName: string | undefined): void {
    const { stats } = this;
    const connection = new Connection(socket, {
      methods: this.#methods,
      limits: this.#limits,
      stats,
      log: this.#log,
      onExpelled: (peer, reason) => {
        if (this.#told++ >= TOLD_A_SECOND) return;
        this.#log?.warn({ peer, reason }, 'a connection was ended');
      },
      commonName,
      http: 'encrypted' in socket ? this.#http2 : undefined,
    });
    this.#connections.add(connection);
    stats.connections++;
    stats.connectionsTotal++;
    socket.on('close', () => {
      this.#connections.delete(connection);
      stats.connections--;
    });
  }

  #watchAll(): void {
    const now = performance.now();
    for (const port of this.#listeners) port.watch(now);
    this.#told = 0;
    const found = { requestBytes: 0, queuedBytes: 0, stalledStreams: 0 };
    for (const connection of this.#connections) {
      connection.watch(now);
      found.requestBytes += connection.held.requestBytes;
      found.queuedBytes += connection.held.queuedBytes;
      found.stalledStreams += connection.held.stalledStreams;
    }
    this.#note(found);
    this.#relieve(this.stats.excessBytes(this.#limits.heldBytesMax));
  }

  /** Records the memory that this server holds in `stats`, which other servers may update too. */
  #note(found: Held): void {
    this.stats.requestBytes += found.requestBytes - this.#held.requestBytes;
    this.stats.queuedBytes += found.queuedBytes - this.#held.queuedBytes;
    this.stats.stalledStreams += found.stalledStreams - this.#held.stalledStreams;
    this.#held = found;
  }

  /** Closes slow connections, largest memory use first, until `excessBytes` are freed. */
  #relieve(excessBytes: number): void {
    if (excessBytes <= 0) return;
    const slow = [...this.#connections].filter(({ held }) => held.slowBytes >= HARMLESS_BYTES);
    slow.sort((a, b) => b.held.slowBytes - a.held.slowBytes);
    let left = excessBytes;
    for (const connection of slow) {
      if (left <= 0) return;
      left -= connection.held.slowBytes;
      connection.relieve();
    }
  }

  close({ graceMs }: { graceMs: number }): Promise<void> {
    this.#closeAtMs = Math.min(this.#closeAtMs, performance.now() + graceMs);
    this.#closed ??= this.#drain();
    return this.#closed;
  }

  async #drain(): Promise<void> {
    for (const port of this.#listeners) port.close();
    // Stop Node's timeout checks. This does not wait for open connections, because the server never listened.
    this.#http1.server.close();
    for (const connection of this.#connections) connection.leave();
    const isDone = (): boolean => this.#connections.size === 0 && this.stats.http1 === 0;
    while (!isDone() && performance.now() < this.#closeAtMs) {
      this.#http1.server.closeIdleConnections();
      await new Promise((resolve) => {
        setTimeout(resolve, DRAIN_POLL_MS);
      });
    }
    this.#http1.server.closeAllConnections();
    this.#http1.end();
    for (const connection of this.#connections) connection.destroy();
    clearInterval(this.#watch);
    this.#note({ requestBytes: 0, queuedBytes: 0, stalledStreams: 0 });
  }
}
