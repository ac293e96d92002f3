/** Reads the settings that limit the resources of clients. */
import { UsageError } from '../../errors.ts';
import type { ServerConfig } from '../../server/config.ts';
import type { Settings } from './settings.ts';

type Limits = Pick<
  ServerConfig,
  | 'requestBytesMax'
  | 'txnOpsMax'
  | 'streamsMax'
  | 'pendingLoginsMax'
  | 'keepAlive'
  | 'watchProgressIntervalMs'
  | 'heartbeatMs'
  | 'electionMs'
>;

const STREAMS_MAX = 2 ** 32 - 1;

export function limitsFromSettings(settings: Settings): Limits {
  const streamsMax = settings.integer('max-concurrent-streams');
  if (streamsMax > STREAMS_MAX)
    throw new UsageError('usage', `${settings.origin('max-concurrent-streams')}: does not fit into 32 bits`);
  return {
    requestBytesMax: settings.integer('max-request-bytes'),
    txnOpsMax: settings.integer('max-txn-ops'),
    streamsMax,
    pendingLoginsMax: settings.integer('max-pending-logins'),
    keepAlive: {
      intervalMs: settings.duration('grpc-keepalive-interval')!,
      timeoutMs: settings.duration('grpc-keepalive-timeout')!,
    },
    watchProgressIntervalMs: settings.duration('watch-progress-notify-interval')!,
    heartbeatMs: settings.integer('heartbeat-interval'),
    electionMs: settings.integer('election-timeout'),
  };
}
