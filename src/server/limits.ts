/** Derives the limits on clients from the configuration and the host's limits. */
import type { ServerConfig } from './config.ts';
import { REQUEST_OVERHEAD } from './services.ts';
import { DEFAULT_LIMITS, type Limits } from './transport/limits.ts';

/** etcd's value for "no limit". gRPC also takes 0 for that. */
const UNLIMITED = 2 ** 32 - 1;
/** File descriptors reserved for the WAL, the database and other internal use. etcd v3.6 server/embed/etcd.go. */
const RESERVED_FILES = 150;
/** Separate connection limit for metrics ports, so that monitoring works when client ports are full. */
export const METRICS_CONNECTIONS_MAX = 50;

/** Returns the limits. `openFilesMax` is 0 if the host's limit is unknown. */
export function clientLimits(
  { requestBytesMax, streamsMax, keepAlive }: ServerConfig,
  openFilesMax: number,
): Limits {
  return {
    messageSizeMax: requestBytesMax + REQUEST_OVERHEAD,
    // Differs from etcd: Node stalls for seconds if one connection opens very many streams.
    streamsMax: streamsMax === UNLIMITED || streamsMax === 0 ? DEFAULT_LIMITS.streamsMax : streamsMax,
    connectionsMax: openFilesMax > 0 ? Math.max(1, openFilesMax - RESERVED_FILES) : Infinity,
    keepAlive,
  };
}
