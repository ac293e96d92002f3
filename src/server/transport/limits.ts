/** Per-client and server-wide resource limits. Every limit is deliberately finite. */

export interface Limits {
  /** Maximum request size; longer ones fail with RESOURCE_EXHAUSTED. etcd allows 1.5 MiB plus 512 KiB of overhead. */
  messageSizeMax: number;
  /** Maximum number of open calls per connection. Clients queue further calls. */
  streamsPerConnectionMax: number;
  /** Maximum number of open calls on the server. Beyond this limit, only connections with few calls may open more. */
  streamsMax: number;
  /** Maximum number of connections. Further ones are closed immediately. */
  connectionsMax: number;
  /**
   * Maximum total size of incomplete requests and unread replies across all clients. A single connection may use a
   * quarter of this limit. Once its unread replies reach that share, its further requests have to wait.
   */
  heldBytesMax: number;
  /** Number of queued bytes per stream above which `send` returns false. */
  queuedBytesMax: number;
  /** Number of unread request bytes per stream at which reading pauses. */
  unreadBytesMax: number;
  /** Maximum total size of a request's header names and values. */
  headerListSizeMax: number;
  /** Time limit for a new connection to send its protocol preface or its HTTP/1.1 headers. */
  handshakeTimeoutMs: number;
  /** Time limit for receiving a request, and for a client to read an HTTP/1.1 response. */
  requestTimeoutMs: number;
  /** Minimum interval between a client's pings (`--grpc-keepalive-min-time`). */
  pingIntervalMinMs: number;
  /** Whether a client without open calls may ping as often as `pingIntervalMinMs` allows. */
  canPingWithoutStream: boolean;
  /** Idle time after which the server sends a keepalive ping (`--grpc-keepalive-interval`). */
  keepAliveIntervalMs: number;
  /** Time after which an unanswered keepalive ping closes the connection (`--grpc-keepalive-timeout`). */
  keepAliveTimeoutMs: number;
  /** Idle time after which a ping checks whether nghttp2 has silently abandoned the connection. */
  muteProbeMs: number;
  /** Number of cancelled calls above which the client is asked to reconnect. The count decays by 33 per second. */
  resetsSoftMax: number;
  /** Number of cancelled calls above which the connection is closed. Node's HTTP/2 stops responding at 1000. */
  resetsHardMax: number;
}

export const DEFAULT_LIMITS: Limits = {
  messageSizeMax: 1.5 * 1024 * 1024 + 512 * 1024,
  streamsPerConnectionMax: 4096,
  streamsMax: 32_768,
  connectionsMax: 16_384,
  heldBytesMax: 512 * 1024 * 1024,
  queuedBytesMax: 64 * 1024,
  unreadBytesMax: 64 * 1024,
  headerListSizeMax: 64 * 1024,
  handshakeTimeoutMs: 10_000,
  requestTimeoutMs: 60_000,
  pingIntervalMinMs: 5000,
  canPingWithoutStream: false,
  keepAliveIntervalMs: 2 * 3600 * 1000,
  keepAliveTimeoutMs: 20_000,
  muteProbeMs: 30_000,
  resetsSoftMax: 500,
  resetsHardMax: 900,
};
