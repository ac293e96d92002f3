/**
 * Serves HTTP/2 and HTTP/1.1 on one port, like etcd. The protocol is detected from a connection's first bytes. A
 * connection that does not send them in time is closed.
 */
import type { Server as HttpServer } from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { RefusedError } from '../../errors.ts';
import type { SecureLayer } from './secure.ts';
import type { ServerStats } from './stats.ts';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
/** First byte of a TLS handshake record. */
const TLS_RECORD = 0x16;

/** A listen address: host and port, or the path of a Unix socket. */
export type Listen = ({ host: string; port: number } | { path: string }) & {
  /** TLS layer. If omitted, the port serves plaintext. */
  secure?: SecureLayer | undefined;
  /** Whether the port accepts both TLS and plaintext, detected from the first byte. */
  isMixed?: boolean;
};

interface PortHandlers {
  /** Serves an HTTP/2 connection. `commonName` is set if the client's certificate identifies a user. */
  http2(socket: Socket, commonName?: string): void;
  http1: HttpServer;
  /** Reports whether the connection limit is reached. */
  isFull(): boolean;
  stats: ServerStats;
  handshakeTimeoutMs: number;
}

export class Port {
  readonly #server: Server;
  readonly #handlers: PortHandlers;
  /** Connections whose protocol is not yet known, each with the time at which it was accepted. */
  readonly #silent = new Map<Socket, number>();
  #secure: SecureLayer | undefined;
  #isMixed = false;

  constructor(handlers: PortHandlers) {
    this.#handlers = handlers;
    this.#server = createServer({ noDelay: true }, (socket) => this.accept(socket));
  }

  /** Starts listening. Returns the port number, or 0 for a Unix socket. */
  async listen({ secure, isMixed = false, ...listen }: Listen): Promise<number> {
    this.#secure = secure;
    this.#isMixed = isMixed;
    await new Promise<void>((resolve, reject) => {
      const fail = (cause: Error): void => {
        const what = 'path' in listen ? listen.path : `${listen.host}:${listen.port}`;
        reject(new RefusedError('server.listen', `cannot listen on ${what}: ${cause.message}`, { cause }));
      };
      this.#server.once('error', fail);
      this.#server.listen(listen, () => {
        this.#server.off('error', fail);
        resolve();
      });
    });
    const address = this.#server.address();
    return typeof address === 'object' && address ? address.port : 0;
  }

  /** Serves a connection accepted by this or another listener. */
  accept(socket: Socket): void {
    const { stats } = this.#handlers;
    if (this.#handlers.isFull()) {
      stats.refused.connections++;
      socket.destroy();
      return;
    }
    // With TLS, Node leaves the socket open after an error.
    socket.on('error', () => socket.destroy());
    this.#silent.set(socket, performance.now());
    stats.silent++;
    socket.on('close', () => this.#heard(socket));
    if (!this.#secure) this.#sniff(socket, socket);
    else if (this.#isMixed) this.#sniffRecord(socket, this.#secure);
    else this.#openSecure(socket, this.#secure);
  }

  /** Starts the TLS handshake, which counts towards the handshake timeout. */
  #openSecure(raw: Socket, secure: SecureLayer): void {
    secure.open(raw, (socket, commonName) => this.#sniff(raw, socket, commonName));
  }

  #sniffRecord(raw: Socket, secure: SecureLayer): void {
    raw.once('readable', () => {
      const bytes = raw.read() as Buffer | null;
      if (!bytes) return;
      raw.unshift(bytes);
      if (bytes[0] === TLS_RECORD) this.#openSecure(raw, secure);
      else this.#sniff(raw, raw);
    });
  }

  /** Detects the protocol on `socket`, which is `raw` itself or its TLS wrapper. */
  #sniff(raw: Socket, socket: Socket, commonName?: string): void {
    // Bytes are buffered only until they match the HTTP/2 preface or differ from it.
    let bytes: Buffer = Buffer.alloc(0);
    const sniff = (): void => {
      const more = socket.read() as Buffer | null;
      if (!more) return;
      bytes = Buffer.concat([bytes, more]);
      const isPreface = PREFACE.subarray(0, bytes.length).equals(bytes.subarray(0, PREFACE.length));
      if (isPreface && bytes.length < PREFACE.length) return;
      socket.off('readable', sniff);
      if (bytes[0] === TLS_RECORD) {
        this.#handlers.stats.refused.malformed++;
        socket.destroy();
        return;
      }
      socket.unshift(bytes);
      this.#heard(raw);
      if (isPreface) this.#handlers.http2(socket, commonName);
      else this.#handlers.http1.emit('connection', socket);
    };
    socket.on('readable', sniff);
  }

  #heard(socket: Socket): void {
    if (this.#silent.delete(socket)) this.#handlers.stats.silent--;
  }

  /** Closes connections that have exceeded the handshake timeout. */
  watch(nowMs: number): void {
    for (const [socket, sinceMs] of this.#silent) {
      if (nowMs - sinceMs <= this.#handlers.handshakeTimeoutMs) return;
      if (this.#secure?.isHandshaking(socket)) continue;
      this.#handlers.stats.refused.handshake++;
      socket.destroy();
    }
  }

  /** Whether the port expects TLS. */
  get isSecure(): boolean {
    return this.#secure !== undefined;
  }

  /** Stops listening and drops the connections whose protocol is not yet known. */
  close(): void {
    this.#server.close();
    for (const socket of this.#silent.keys()) socket.destroy();
  }
}
