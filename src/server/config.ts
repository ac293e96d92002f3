/**
 * Server configuration: etcd's settings for one member. The CLI reads the values from flags, the environment and a
 * file. The checks follow etcd v3.6 server/embed/config.go `Validate`, in the same order and with the same messages.
 */
import type { Context } from '../context.ts';
import type { Disk } from '../base/fs/disk.ts';
import { UsageError } from '../errors.ts';
import { addressOf } from '../format/urls.ts';
import { DEFAULT_CLUSTER, DEFAULT_NAME, DEFAULT_PEER_URLS, DEFAULT_TOKEN } from '../datadir/cluster-plan.ts';
import type { Until } from '../recovery/evidence/until.ts';
import type { EngineName } from '../store/backend/engine-name.ts';
import type { SupportedVersion } from '../store/versions.ts';
import type { ServerLog } from './log.ts';
import { checkTlsInfo, NO_TLS, type TlsInfo } from './tls/tls-info.ts';
import { DEFAULT_LIMITS } from './transport/limits.ts';

/** The data to serve. */
export type Target =
  | {
      kind: 'member';
      dataDir: string;
      /** WAL directory. Defaults to the one inside the data directory. */
      walDir: string | undefined;
      /** Whether to turn the member into a single-member cluster (`--force-new-cluster`). */
      isForcedNew: boolean;
    }
  | {
      kind: 'mount';
      /** A backup, database or data directory. It is never modified. */
      path: string;
      walDir: string | undefined;
      /** Revision to serve. Defaults to the latest. */
      revision: number | undefined;
      /** Point to serve, instead of `revision`. */
      until?: Until | undefined;
      /** A backup or a folder of backups, from which a compacted point is rebuilt. */
      backups?: string | undefined;
      /** Secret keys of age, if the input is encrypted. */
      identities?: Context['identities'];
      /** Longest silence of an S3 server in milliseconds. */
      networkTimeoutMs?: Context['networkTimeoutMs'];
      /** Whether writes go to a temporary overlay. */
      isScratch: boolean;
      /** Whether every caller is treated as root. */
      isAuthSkipped: boolean;
    };

/** Bootstrap settings for a new data directory. Ignored if the directory already has a member. */
export interface FirstStart {
  /** `name=url,…` */
  initialCluster: string;
  token: string;
  state: 'new' | 'existing';
}

export interface LogSettings {
  level: 'debug' | 'info' | 'warn' | 'error' | 'fatal';
  format: 'json' | 'console';
  /** `stderr`, `stdout`, or paths of files to append to. */
  outputs: readonly string[];
}

export interface AuthSettings {
  /** `--auth-token`: `simple`, or `jwt,sign-method=…`. */
  token: string;
  /** Time after which an unused simple token expires. */
  tokenTtlMs: number;
  bcryptCost: number;
}

/**
 * Server configuration with all defaults filled in. Sizes are in bytes and times are in milliseconds. URLs are in the
 * form that `parseUrls` returns.
 */
export interface ServerConfig {
  /** Whether to accept a WAL whose cluster id differs from that of the database. */
  ignoreClusterId: boolean;
  target: Target;
  emulate: SupportedVersion | undefined;
  name: string;
  firstStart: FirstStart;
  listenClientUrls: readonly string[];
  /** URLs that serve only HTTP/1.1. If there are any, `listenClientUrls` serve only gRPC. */
  listenClientHttpUrls: readonly string[];
  listenMetricsUrls: readonly string[];
  advertiseClientUrls: readonly string[];
  /** TLS settings for the secure URLs. */
  clientTls: TlsInfo;
  /** The member's peer URLs. The server does not listen on them. */
  peerUrls: readonly string[];
  hostWhitelist: readonly string[];
  corsOrigins: readonly string[];
  /** Whether the JSON API is served under `/v3/`. */
  isGatewayEnabled: boolean;

  /** Storage engine. Defaults to the directory's engine, or bolt for a new directory. */
  engine: EngineName | undefined;
  snapshotCount: number;
  /** Numbers of raft snapshots and WAL segments to keep. Zero keeps all files. */
  snapshotsMax: number;
  walsMax: number;
  /** Maximum database size; negative for no limit. */
  quotaBytes: number;
  backendBatchIntervalMs: number;
  backendBatchLimit: number;
  autoCompaction:
    | { mode: 'periodic'; retentionMs: number }
    | { mode: 'revision'; retention: number }
    | undefined;
  requestBytesMax: number;
  txnOpsMax: number;
  streamsMax: number;
  /** Maximum number of queued password checks. */
  pendingLoginsMax: number;
  /** gRPC keepalive settings. Zero turns the pings off. */
  keepAlive: { intervalMs: number; timeoutMs: number };
  watchProgressIntervalMs: number;
  heartbeatMs: number;
  electionMs: number;
  isLeaseCheckpointed: boolean;
  warningApplyMs: number;
  warningUnaryMs: number;
  isMetricsExtensive: boolean;
  auth: AuthSettings;
  log: LogSettings;
  /** How long to wait for a lock held by another process; 0 waits indefinitely. */
  lockTimeoutMs: number;
  /** Whether to start even if the host does not support file locks. */
  noLock: boolean;
}

/** The server's external dependencies. */
export interface ServerContext {
  log: ServerLog;
  disk: Disk;
  /** Signal that cancels startup. */
  signal: AbortSignal;
}

/** A server that is accepting requests. */
export interface RunningServer {
  /** Client URLs with the ports that were actually bound. */
  urls: readonly string[];
  /** Resolves when the server has stopped. Rejects after a fatal error, such as a failed fsync or listener. */
  done: Promise<void>;
  /**
   * Waits up to `graceMs` for calls to finish, then commits and closes the database. Calling `stop` again waits for
   * the same shutdown.
   */
  stop(graceMs: number): Promise<void>;
}

/** Starts a server and resolves once it accepts requests. Throws a `ToolError` if the directory is unusable. */
export type StartServer = (config: ServerConfig, context: ServerContext) => Promise<RunningServer>;

const QUOTA_BYTES = 2 * 1024 ** 3;
/** etcd warns about quotas above this size. */
export const QUOTA_BYTES_ADVISED = 8 * 1024 ** 3;
const ELECTION_MS_MAX = 50_000;
const DEFAULT_URL = 'http://localhost:2379';

/** Returns the default configuration. */
export function defaultConfig(): ServerConfig {
  return {
    target: { kind: 'member', dataDir: `${DEFAULT_NAME}.etcd`, walDir: undefined, isForcedNew: false },
    ignoreClusterId: false,
    emulate: undefined,
    name: DEFAULT_NAME,
    firstStart: { initialCluster: DEFAULT_CLUSTER, token: DEFAULT_TOKEN, state: 'new' },
    listenClientUrls: [DEFAULT_URL],
    listenClientHttpUrls: [],
    listenMetricsUrls: [],
    advertiseClientUrls: [DEFAULT_URL],
    clientTls: NO_TLS,
    peerUrls: [DEFAULT_PEER_URLS],
    hostWhitelist: ['*'],
    corsOrigins: ['*'],
    isGatewayEnabled: true,
    engine: undefined,
    snapshotCount: 10_000,
    snapshotsMax: 5,
    walsMax: 5,
    quotaBytes: QUOTA_BYTES,
    backendBatchIntervalMs: 100,
    backendBatchLimit: 10_000,
    autoCompaction: undefined,
    requestBytesMax: 1.5 * 1024 * 1024,
    txnOpsMax: 128,
    streamsMax: 2 ** 32 - 1,
    pendingLoginsMax: 128,
    keepAlive: DEFAULT_LIMITS.keepAlive,
    watchProgressIntervalMs: 600_000,
    heartbeatMs: 100,
    electionMs: 1000,
    isLeaseCheckpointed: false,
    warningApplyMs: 100,
    warningUnaryMs: 300,
    isMetricsExtensive: false,
    auth: { token: 'simple', tokenTtlMs: 300_000, bcryptCost: 10 },
    log: { level: 'info', format: 'json', outputs: ['stderr'] },
    lockTimeoutMs: 10_000,
    noLock: false,
  };
}

const configError = (message: string): UsageError => new UsageError('server.config', message);

/** Throws `server.config` if the settings are contradictory or unsupported. */
export function checkConfig(config: ServerConfig): void {
  for (const urls of [config.listenClientUrls, config.listenClientHttpUrls, config.listenMetricsUrls])
    urls.forEach(checkBindUrl);
  checkHostUrls('--initial-advertise-peer-urls', config.peerUrls);
  checkHostUrls('--advertise-client-urls', config.advertiseClientUrls);
  if (config.listenClientUrls.length === 0) throw configError('there is no URL to listen on for clients');
  checkTimes(config);
  checkTlsInfo(config.clientTls, config);
  const taken = config.listenClientUrls.map(placeOf);
  for (const url of config.listenClientHttpUrls) {
    if (!taken.includes(placeOf(url))) continue;
    throw configError(
      `cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${url}`,
    );
  }
}

/** Returns a URL without its scheme, so that addresses with and without TLS compare equal. */
function placeOf(url: string): string {
  return url.replace(/^[a-z]+:/, '');
}

function checkBindUrl(url: string): void {
  const address = addressOf(url);
  if (address.kind === 'unix' || address.host === 'localhost') return;
  if (!/^(?:\d+\.){3}\d+$|:/.test(address.host)) throw configError(`expected IP in URL for binding (${url})`);
}

function checkHostUrls(flag: string, urls: readonly string[]): void {
  for (const url of urls) {
    const address = addressOf(url);
    if (address.kind === 'tcp' && address.host === '') {
      const list = JSON.stringify(urls.join(','));
      throw configError(`${flag} ${list} must be "host:port" (unexpected empty host (${url}))`);
    }
  }
}

function checkTimes({ heartbeatMs, electionMs }: ServerConfig): void {
  if (heartbeatMs === 0) throw configError('--heartbeat-interval must be >0 (set to 0ms)');
  if (electionMs === 0) throw configError('--election-timeout must be >0 (set to 0ms)');
  if (5 * heartbeatMs > electionMs) {
    throw configError(
      `--election-timeout[${electionMs}ms] should be at least as 5 times as --heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionMs > ELECTION_MS_MAX) {
    throw configError(
      `--election-timeout[${electionMs}ms] is too long, and should be set less than ${ELECTION_MS_MAX}ms`,
    );
  }
}

/** Returns how long a request may wait to be committed. etcd v3.6 server/config/config.go `ReqTimeout`. */
export function requestTimeoutMs({ heartbeatMs, electionMs }: ServerConfig): number {
  return 5000 + 2 * Math.floor(electionMs / heartbeatMs) * heartbeatMs;
}
