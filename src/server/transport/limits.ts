/** The limits that etcd puts on its clients. */

export interface Limits {
  /** Maximum request size; longer ones fail with RESOURCE_EXHAUSTED. etcd allows 1.5 MiB plus 512 KiB of overhead. */
  messageSizeMax: number;
  /** Maximum number of open calls per connection. Clients queue further calls. */
  streamsMax: number;
  /** Maximum number of connections per port. Further ones are closed immediately. */
  connectionsMax: number;
  /** Interval of the server's pings, and the time after which an unanswered one closes the connection. */
  keepAlive: { intervalMs: number; timeoutMs: number };
}

export const DEFAULT_LIMITS: Limits = {
  messageSizeMax: 1.5 * 1024 * 1024 + 512 * 1024,
  streamsMax: 4096,
  connectionsMax: Number.POSITIVE_INFINITY,
  keepAlive: { intervalMs: 2 * 3600 * 1000, timeoutMs: 20_000 },
};
