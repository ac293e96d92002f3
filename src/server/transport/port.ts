/** Serves HTTP/2 and HTTP/1.1 on one port, like etcd. The protocol is detected from a connection's first bytes. */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { RefusedError } from '../../errors.ts';
import type { SecureLayer } from './secure.ts';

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

/** The servers that take over a connection, after its TLS handshake. */
export interface Protocols {
  http1(socket: Socket): void;
  http2(socket: Socket): void;
}

export class Port {
  /** Open connections, before TLS. */
  readonly sockets = new Set<Socket>();
  readonly #server: Server;
  readonly #listen: Listen;
  readonly #protocols: Protocols;
  /** Connections whose protocol is not yet known. */
  readonly #silent = new WeakSet<Socket>();

  constructor(listen: Listen, protocols: Protocols, connectionsMax: number) {
    this.#listen = listen;
    this.#protocols = protocols;
    this.#server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
    this.#server.maxConnections = connectionsMax;
  }

  /** Starts listening. Returns the port number, or 0 for a Unix socket. Throws `server.listen`. */
  async open(): Promise<number> {
    const listen = this.#listen;
    try {
      await once(this.#server.listen(listen), 'listening');
    } catch (cause) {
      const what = 'path' in listen ? listen.path : `${listen.host}:${listen.port}`;
      throw new RefusedError('server.listen', `cannot listen on ${what}: ${(cause as Error).message}`, {
        cause,
      });
    }
    const address = this.#server.address();
    return typeof address === 'object' && address ? address.port : 0;
  }

  /** Stops listening and drops the connections whose protocol is not yet known. */
  close(): void {
    this.#server.close();
    for (const socket of this.sockets) if (this.#silent.has(socket)) socket.destroy();
  }

  #accept(raw: Socket): void {
    const { secure, isMixed } = this.#listen;
    // With TLS, Node leaves the socket open after an error.
    raw.on('error', () => raw.destroy());
    raw.on('close', () => this.sockets.delete(raw));
    this.sockets.add(raw);
    this.#silent.add(raw);
    if (!secure) return this.#dispatch(raw, raw);
    const openTls = (): void => secure.open(raw, (socket) => this.#dispatch(raw, socket));
    if (!isMixed) return openTls();
    peek(raw, (bytes) => (bytes[0] === TLS_RECORD ? openTls() : this.#dispatch(raw, raw)));
  }

  /** Passes on `socket`, which is `raw` itself or its TLS wrapper. */
  #dispatch(raw: Socket, socket: Socket): void {
    peek(socket, (bytes) => {
      this.#silent.delete(raw);
      if (bytes[0] === TLS_RECORD) socket.destroy();
      else if (startsLikePreface(bytes)) this.#protocols.http2(socket);
      else this.#protocols.http1(socket);
    });
  }
}

/** Calls `use` with the first bytes once they match the HTTP/2 preface or differ from it. They stay in the socket. */
function peek(socket: Socket, use: (bytes: Buffer) => void): void {
  let bytes: Buffer = Buffer.alloc(0);
  const read = (): void => {
    const more = socket.read() as Buffer | null;
    if (!more) return;
    bytes = Buffer.concat([bytes, more]);
    if (bytes.length < PREFACE.length && startsLikePreface(bytes)) return;
    socket.off('readable', read);
    socket.unshift(bytes);
    use(bytes);
  };
  socket.on('readable', read);
}

function startsLikePreface(bytes: Buffer): boolean {
  return PREFACE.subarray(0, bytes.length).equals(bytes.subarray(0, PREFACE.length));
}
