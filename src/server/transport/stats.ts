/** Connection and call counters of a server. */
import { HandshakeStats } from './secure.ts';
import { TurnOrder } from './turns.ts';

/** Reasons for refusing a request or closing a connection. */
export const REFUSALS = [
  /** Connection limit reached, handshake timed out, or invalid HTTP. */
  'connections',
  'handshake',
  'malformed',
  /** Oversized headers or messages. */
  'headers',
  'message_size',
  /** Requests that timed out, and replies that were not read. */
  'request_timeout',
  'unread_replies',
  /** Too many bytes of unfinished requests on one connection. */
  'unfinished_requests',
  /** Calls refused because both the server and their connection had too many open calls. */
  'streams',
  /** Connections closed for too many pings, cancellations or frames, or for not responding. */
  'pings',
  'resets',
  'flood',
  'silence',
  /** Connections that were drained after many cancellations. */
  'moved',
] as const;

export type Refusal = (typeof REFUSALS)[number];

export class ServerStats {
  /** Number of connections whose protocol is not yet known. */
  silent = 0;
  /** Current and total number of HTTP/2 connections. */
  connections = 0;
  connectionsTotal = 0;
  /** Current and total number of HTTP/1.1 connections. */
  http1 = 0;
  http1Total = 0;
  /** Number of open calls. */
  streams = 0;
  /** Number of calls cancelled by clients. */
  resets = 0;
  /** Unread bytes of unary replies. */
  replyBytes = 0;
  /**
   * Bytes queued on streams that clients have not read. `requestBytes` counts unfinished requests, including their
   * headers. Both are updated once per second.
   */
  queuedBytes = 0;
  requestBytes = 0;
  /** Bytes of incomplete HTTP bodies, and the number of paused bodies. */
  bodyBytes = 0;
  bodiesHeldUp = 0;
  /** Unread bytes of HTTP/1.1 responses. Updated once per second. */
  answerBytes = 0;
  /** Number of calls whose send queue is over its limit. Updated once per second. */
  stalledStreams = 0;
  /** Number of requests waiting for their connection's turn, or for their client to read earlier replies. */
  postponed = 0;
  readonly refused = Object.fromEntries(REFUSALS.map((reason) => [reason, 0])) as Record<Refusal, number>;

  /** TLS handshake counters. */
  readonly handshakes = new HandshakeStats();

  /** Turn order for costly work, and the memory of the replies that are being built. */
  readonly turns = new TurnOrder();

  /** Total bytes held for all clients. */
  get heldBytes(): number {
    const unread = this.replyBytes + this.queuedBytes + this.answerBytes;
    return unread + this.requestBytes + this.bodyBytes + this.turns.heldBytes;
  }

  /**
   * Returns how many bytes must be freed, or a negative number if the server is under its limit. If request bodies are
   * paused, an extra quarter of the limit must be freed.
   */
  excessBytes(heldBytesMax: number): number {
    const excess = this.heldBytes - heldBytesMax;
    return excess < 0 || this.bodiesHeldUp === 0 ? excess : excess + heldBytesMax / 4;
  }

  /** Number of client connections of all protocols. */
  get clientConnections(): number {
    return this.silent + this.connections + this.http1;
  }
}
