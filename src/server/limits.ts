/** Derives client resource limits from the configuration and the host's limits. */
import type { ServerConfig } from './config.ts';
import type { ServerLog } from './log.ts';
import { REQUEST_OVERHEAD } from './services.ts';
import { DEFAULT_LIMITS, type Limits } from './transport/limits.ts';

/** etcd's value for "no limit". */
const UNLIMITED = 2 ** 32 - 1;
/** File descriptors reserved for the WAL, the database and other internal use. etcd v3.6 server/embed/etcd.go. */
const RESERVED_FILES = 150;
/** Separate connection limit for metrics ports, so that monitoring works when client ports are full. */
export const METRICS_CONNECTIONS_MAX = 50;

/** Returns the transport limits. Logs a warning if the host allows fewer connections than configured. */
export function limitsOf(
  { requestBytesMax, streamsMax, clients, keepAlive }: ServerConfig,
  { openFilesMax, log }: { openFilesMax: number; log: ServerLog },
): Limits {
  // An unknown open file limit does not restrict connections.
  const filesMax = openFilesMax > 0 ? openFilesMax : Number.POSITIVE_INFINITY;
  const connectionsMax = Math.max(1, Math.min(clients.connectionsMax, filesMax - RESERVED_FILES));
  if (connectionsMax < clients.connectionsMax) {
    const fields = { 'max-connections': connectionsMax, 'open-files-max': openFilesMax };
    log.warn(fields, 'connection limit lowered to fit the open file limit');
  }
  return {
    ...DEFAULT_LIMITS,
    messageSizeMax: requestBytesMax + REQUEST_OVERHEAD,
    // Apply a default limit even though etcd has none, because one connection could otherwise starve all others.
    streamsPerConnectionMax: streamsMax === UNLIMITED ? DEFAULT_LIMITS.streamsPerConnectionMax : streamsMax,
    streamsMax: clients.streamsMax,
    connectionsMax,
    heldBytesMax: clients.queuedBytesMax,
    headerListSizeMax: clients.headerBytesMax,
    handshakeTimeoutMs: clients.handshakeTimeoutMs,
    requestTimeoutMs: clients.requestTimeoutMs,
    pingIntervalMinMs: keepAlive.minTimeMs,
    keepAliveIntervalMs: keepAlive.intervalMs,
    keepAliveTimeoutMs: keepAlive.timeoutMs,
  };
}
