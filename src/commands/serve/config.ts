/** Derives the server configuration from settings, as etcd does. */
import { PrivateSocket } from '../../base/fs/private-socket.ts';
import { parseDuration } from '../../base/text/duration.ts';
import type { Context } from '../../context.ts';
import { UnsupportedError, UsageError } from '../../errors.ts';
import { addressOf, parseUrls } from '../../format/urls.ts';
import { DEFAULT_CLUSTER, DEFAULT_NAME } from '../../datadir/cluster-plan.ts';
import { assertOutputName, detectOutputForm } from '../../output/name.ts';
import { assertOutside } from '../../output/path.ts';
import {
  checkConfig,
  defaultConfig,
  type LogSettings,
  QUOTA_BYTES_ADVISED,
  type ServerConfig,
  type Target,
} from '../../server/config.ts';
import { SUPPORTED_VERSIONS } from '../../store/versions.ts';
import { flagText } from '../../ui/flags.ts';
import { assertPointFor, readUntil } from '../../ui/until.ts';
import { SERVE_FLAGS, type ServeFlag } from '../../host/settings/flags.ts';
import { limitsFromSettings } from './limits.ts';
import type { SettingNote, Settings } from './settings.ts';
import { tlsNotes, readTls } from './tls-settings.ts';

export interface HostDefaults {
  /** Address at which other hosts reach this host. */
  defaultHost: string | undefined;
  lockTimeoutMs: number;
  /** Receives the meaning of a time in `--until`. */
  notice?: Context['notice'];
  /** The socket from {@link makeDefaultSocket}. */
  socket?: Pick<PrivateSocket, 'url'> | undefined;
}

/** Returns a private socket for a snapshot without `--listen-client-urls`, because every user can connect to a port. */
export function makeDefaultSocket(settings: Settings): PrivateSocket | undefined {
  const isNeeded = settings.isGiven('snapshot') && !settings.isGiven('listen-client-urls');
  return isNeeded ? new PrivateSocket('serve', 'client') : undefined;
}

/** Returns a configuration that passes {@link checkConfig}. Appends log messages to `notes`. */
export function buildConfig(
  settings: Settings,
  { defaultHost, lockTimeoutMs, notice, socket }: HostDefaults,
  notes: SettingNote[],
): ServerConfig {
  const target = readTarget(settings, notes, notice);
  const urls = readUrls(settings, target, { defaultHost, socket, notes });
  const config: ServerConfig = {
    ...defaultConfig(),
    ...urls,
    ...readStorage(settings, notes),
    ...limitsFromSettings(settings),
    target,
    clientTls: readTls(settings),
    emulate: emulatedVersion(settings),
    name: settings.text('name')!,
    ...readBrowserAccess(settings, target, urls),
    isGatewayEnabled: settings.boolean('enable-grpc-gateway'),
    warningApplyMs: settings.duration('warning-apply-duration')!,
    warningUnaryMs: settings.duration('warning-unary-request-duration')!,
    isMetricsExtensive: readChoice(settings, 'metrics', ['basic', 'extensive']) === 'extensive',
    auth: readAuth(settings),
    isLeaseCheckpointed: readGates(settings, notes),
    log: logSettings(settings),
    lockTimeoutMs,
    ignoreClusterId: settings.boolean('ignore-cluster-id'),
    noLock: settings.boolean('no-lock'),
  };
  checkConfig(config);
  if (target.kind === 'mount')
    for (const output of config.log.outputs.filter((name) => name !== 'stderr' && name !== 'stdout'))
      assertOutside(output, target.path, target.walDir ?? target.path);
  notes.push(...tlsNotes(config));
  const isPrivate = socket !== undefined && config.listenClientHttpUrls.length === 0;
  if (target.kind === 'mount' && !isPrivate) notes.push(readersNote(config, target));
  if (config.name === DEFAULT_NAME && target.kind === 'member') {
    notes.push({
      level: 'warn',
      fields: { name: config.name },
      message:
        "it isn't recommended to use default name, please set a value for --name. Note that etcd might run into issue when multiple members have the same default name",
    });
  }
  return config;
}

const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];

const tcpHosts = (urls: readonly string[]): string[] =>
  urls.map(addressOf).flatMap((address) => (address.kind === 'tcp' ? address.host : []));

/** A member has the defaults of etcd, which admit every web page. A backup admits only its own addresses. */
function readBrowserAccess(
  settings: Settings,
  { kind }: Target,
  urls: Urls,
): Pick<ServerConfig, 'hostWhitelist' | 'corsOrigins'> {
  const listOr = (name: 'cors' | 'host-whitelist', own: readonly string[]): readonly string[] =>
    kind === 'member' || settings.isGiven(name) ? settings.list(name) : own;
  const ownUrls = [...urls.listenClientUrls, ...urls.listenClientHttpUrls, ...urls.advertiseClientUrls];
  return {
    hostWhitelist: listOr('host-whitelist', [...LOOPBACK_HOSTS, ...tcpHosts(ownUrls)]),
    corsOrigins: listOr('cors', urls.listenClientUrls),
  };
}

/** Returns the warning that the mode of the file no longer protects a backup that is served. */
function readersNote(config: ServerConfig, { isAuthSkipped }: { isAuthSkipped: boolean }): SettingNote {
  const hosts = tcpHosts([...config.listenClientUrls, ...config.listenClientHttpUrls]);
  const condition = isAuthSkipped
    ? 'unless a certificate is required'
    : 'unless a login or a certificate is required';
  if (hosts.length === 0)
    return {
      level: 'info',
      fields: {},
      message: `every user with access to the socket can read all keys, ${condition}`,
    };
  const isLocal = hosts.every((host) => LOOPBACK_HOSTS.includes(host));
  const readers = isLocal ? 'every user of this host' : 'every host that reaches this one';
  return {
    level: 'warn',
    fields: {
      hint: `for a private socket, omit ${flagText('listen-client-urls')} and ${flagText('listen-client-http-urls')}`,
    },
    message: `${readers} can read all keys, ${condition}`,
  };
}

function wrong(settings: Settings, name: ServeFlag, why: string): UsageError {
  return new UsageError('usage', `${settings.origin(name)}: ${why}`);
}

function readAuth(settings: Settings): ServerConfig['auth'] {
  return {
    token: settings.text('auth-token')!,
    tokenTtlMs: settings.integer('auth-token-ttl') * 1000,
    bcryptCost: settings.integer('bcrypt-cost'),
  };
}

/** Returns the value of `--emulate`. Throws `usage` for an unknown version. */
export function emulatedVersion(settings: Settings): ServerConfig['emulate'] {
  return readChoice(settings, 'emulate', SUPPORTED_VERSIONS);
}

function readChoice<const W extends string>(
  settings: Settings,
  name: ServeFlag,
  words: readonly W[],
): W | undefined {
  const text = settings.text(name);
  if (text === undefined) return undefined;
  const word = words.find((choice) => choice === text);
  if (word !== undefined) return word;
  throw new UsageError(
    'usage',
    `${settings.origin(name)} takes ${words.join(', ')}, not ${JSON.stringify(text)}`,
  );
}

function readTarget(settings: Settings, notes: SettingNote[], notice: Context['notice']): Target {
  const path = settings.text('snapshot');
  const walDir = settings.text('wal-dir') || undefined;
  const revision = settings.integer('rev');
  const isScratch = settings.boolean('scratch');
  const isAuthSkipped = settings.boolean('insecure-skip-auth');
  if (path === undefined) {
    for (const name of ['rev', 'until', 'backups', 'scratch', 'insecure-skip-auth'] as const)
      if (settings.isGiven(name)) throw wrong(settings, name, `needs ${flagText('snapshot')}`);
    for (const name of ['data-dir', 'wal-dir'] as const)
      assertOutputName(settings.text(name) ?? '', 'plain', settings.origin(name));
    const given = settings.text('data-dir');
    const dataDir = given || `${settings.text('name')}.etcd`;
    if (!given)
      notes.push({
        level: 'warn',
        fields: { 'data-dir': dataDir },
        message: "'data-dir' was empty; using default",
      });
    return { kind: 'member', dataDir, walDir, isForcedNew: settings.boolean('force-new-cluster') };
  }
  for (const name of ['data-dir', 'force-new-cluster', 'no-lock'] as const)
    if (settings.isGiven(name) && (name === 'data-dir' || settings.boolean(name)))
      throw wrong(
        settings,
        name,
        `cannot be combined with ${flagText('snapshot')}, which selects the data to serve`,
      );
  const backups = settings.text('backups');
  assertPointFor({ backups, until: settings.text('until'), rev: revision });
  return {
    kind: 'mount',
    path,
    backups,
    walDir,
    revision: revision === 0 ? undefined : revision,
    until: readUntil({ until: settings.text('until'), rev: revision }, notice),
    isScratch,
    isAuthSkipped,
  };
}

type Urls = Pick<
  ServerConfig,
  | 'listenClientUrls'
  | 'listenClientHttpUrls'
  | 'listenMetricsUrls'
  | 'advertiseClientUrls'
  | 'peerUrls'
  | 'firstStart'
>;

function urlList(settings: Settings, name: ServeFlag): string[] {
  const text = settings.text(name);
  if (text === undefined || text === '') return [];
  return [...new Set(parseUrls(text.split(','), (message) => wrong(settings, name, message)))];
}

function readUrls(
  settings: Settings,
  target: Target,
  { defaultHost, socket, notes }: Pick<HostDefaults, 'defaultHost' | 'socket'> & { notes: SettingNote[] },
): Urls {
  const listenClientUrls = socket ? [socket.url] : urlList(settings, 'listen-client-urls');
  const listensElsewhere = socket !== undefined || settings.isGiven('listen-client-urls');
  const hasNoAdvertised = listensElsewhere && !settings.isGiven('advertise-client-urls');
  // etcd does not require --advertise-client-urls when the settings come from a configuration file.
  if (hasNoAdvertised && target.kind === 'member' && !settings.isFromFile) {
    throw new UsageError(
      'server.config',
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    );
  }
  const reach = (advertise: ServeFlag, listened: readonly string[]): readonly string[] =>
    reachable(urlList(settings, advertise), listened, {
      byDefault: SERVE_FLAGS[advertise].default!,
      defaultHost,
      notes,
    });
  const advertiseClientUrls = reach('advertise-client-urls', listenClientUrls);
  const peerUrls = reach('initial-advertise-peer-urls', urlList(settings, 'listen-peer-urls'));
  return {
    listenClientUrls,
    listenClientHttpUrls: urlList(settings, 'listen-client-http-urls'),
    listenMetricsUrls: urlList(settings, 'listen-metrics-urls'),
    advertiseClientUrls: target.kind === 'mount' && hasNoAdvertised ? listenClientUrls : advertiseClientUrls,
    peerUrls,
    firstStart: {
      initialCluster: readInitialCluster(settings, peerUrls),
      token: settings.text('initial-cluster-token')!,
      state: readChoice(settings, 'initial-cluster-state', ['new', 'existing'])!,
    },
  };
}

/**
 * Returns the value of `--initial-cluster`. If that flag has its default but the member has a custom name, returns a
 * cluster that consists of this member alone.
 */
function readInitialCluster(settings: Settings, peerUrls: readonly string[]): string {
  const text = settings.text('initial-cluster')!;
  const name = settings.text('name')!;
  if (name === DEFAULT_NAME || text !== DEFAULT_CLUSTER) return text;
  return peerUrls.map((url) => `${name}=${url}`).join(',');
}

/**
 * Replaces the default localhost URL with this host's address if the server listens on all interfaces, as etcd's
 * `UpdateDefaultClusterFromName` does.
 */
function reachable(
  advertised: readonly string[],
  listened: readonly string[],
  {
    byDefault,
    defaultHost,
    notes,
  }: { byDefault: string; defaultHost: string | undefined; notes: SettingNote[] },
): readonly string[] {
  const first = listened[0] === undefined ? undefined : addressOf(listened[0]);
  if (advertised.length !== 1 || advertised[0] !== byDefault) return advertised;
  if (defaultHost === undefined || first?.kind !== 'tcp' || first.host !== '0.0.0.0') return advertised;
  notes.push({
    level: 'info',
    fields: { host: defaultHost },
    message: 'detected default host for advertise',
  });
  return [`http://${defaultHost}:${first.port}`];
}

type Storage = Pick<
  ServerConfig,
  | 'engine'
  | 'snapshotCount'
  | 'snapshotsMax'
  | 'walsMax'
  | 'quotaBytes'
  | 'backendBatchIntervalMs'
  | 'backendBatchLimit'
  | 'autoCompaction'
>;

function readStorage(settings: Settings, notes: SettingNote[]): Storage {
  const defaults = defaultConfig();
  const quota = settings.integer('quota-backend-bytes');
  if (quota > QUOTA_BYTES_ADVISED) {
    notes.push({
      level: 'warn',
      fields: { 'quota-size-bytes': quota, 'quota-maximum-size-bytes': QUOTA_BYTES_ADVISED },
      message: 'quota exceeds the maximum value',
    });
  }
  return {
    engine: settings.text('backend') as ServerConfig['engine'],
    snapshotCount: settings.integer('snapshot-count') || defaults.snapshotCount,
    snapshotsMax: settings.integer('max-snapshots'),
    walsMax: settings.integer('max-wals'),
    quotaBytes: quota === 0 ? defaults.quotaBytes : quota,
    backendBatchIntervalMs: settings.duration('backend-batch-interval') || defaults.backendBatchIntervalMs,
    backendBatchLimit: settings.integer('backend-batch-limit') || defaults.backendBatchLimit,
    autoCompaction: readAutoCompaction(settings),
  };
}

/**
 * Parses the auto-compaction settings. Depending on the mode, a retention without a unit is a number of hours or of
 * revisions (etcd v3.6 server/embed/etcd.go `parseCompactionRetention`).
 */
function readAutoCompaction(settings: Settings): ServerConfig['autoCompaction'] {
  const mode = settings.text('auto-compaction-mode')!;
  if (mode === '') throw new UsageError('server.config', 'undefined auto-compaction-mode');
  if (mode !== 'periodic' && mode !== 'revision')
    throw new UsageError('server.config', `unknown auto-compaction-mode ${JSON.stringify(mode)}`);
  const text = settings.text('auto-compaction-retention') || '0';
  const isNumber = /^\+?\d+$/.test(text);
  if (isNumber && Number(text) === 0) return undefined;
  if (mode === 'revision') {
    if (isNumber) return { mode, retention: Number(text) };
    // A duration is rejected in revision mode. etcd accepts it and uses its nanoseconds as the number of revisions.
    throw wrong(
      settings,
      'auto-compaction-retention',
      `${JSON.stringify(text)} is not a number of revisions`,
    );
  }
  const retentionMs = isNumber ? Number(text) * 3_600_000 : parseDuration(text);
  if (typeof retentionMs !== 'number') {
    throw new UsageError('server.config', `error parsing CompactionRetention: ${retentionMs.problem}`);
  }
  return retentionMs > 0 ? { mode, retentionMs } : undefined;
}

/** Feature gates of etcd 3.6 and 3.7 that have no effect here, with the reason. */
const IDLE_GATES: Readonly<Record<string, string>> = {
  InitialCorruptCheck:
    'there is no other member to compare hashes with; a damaged directory is refused anyway',
  CompactHashCheck: 'there is no other member to compare hashes with',
  TxnModeWriteWithSharedBuffer: 'it affects only how etcd buffers reads within a transaction',
  SetMemberLocalAddr: 'one member talks to no peers',
  FastLeaseKeepAlive: 'the only member keeps its own leases',
  PriorityRequest: 'requests are applied in the order they come',
};

/** Validates the feature gates and returns whether lease checkpoints are enabled. No other gate has an effect. */
function readGates({ gates }: Settings, notes: SettingNote[]): boolean {
  for (const [name, isOn] of gates) {
    if (name === 'LeaseCheckpoint' || name === 'LeaseCheckpointPersist') continue;
    if (name === 'StopGRPCServiceOnDefrag') {
      if (!isOn) continue;
      throw new UnsupportedError(
        'server.config',
        `feature gate ${name}: this server keeps serving while it defragments`,
      );
    }
    const reason = Object.hasOwn(IDLE_GATES, name) ? IDLE_GATES[name] : undefined;
    if (reason === undefined) throw new UsageError('usage', `unrecognized feature gate: ${name}`);
    notes.push({
      level: 'info',
      fields: { setting: `${flagText('feature-gates')} ${name}`, value: String(isOn), reason },
      message: 'setting has no effect',
    });
  }
  const isOn = gates.get('LeaseCheckpoint') ?? false;
  const isPersisted = gates.get('LeaseCheckpointPersist') ?? false;
  if (isPersisted && !isOn) {
    throw new UsageError(
      'server.config',
      'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
    );
  }
  if (isOn && !isPersisted) {
    notes.push({
      level: 'warn',
      fields: {},
      message:
        'Detected that checkpointing is enabled without persistence. Consider enabling feature gate LeaseCheckpointPersist',
    });
  }
  return isOn;
}

const LEVELS: Readonly<Record<string, LogSettings['level']>> = {
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  error: 'error',
  dpanic: 'fatal',
  panic: 'fatal',
  fatal: 'fatal',
};

/**
 * Returns the log outputs, level and format. These are read before the other settings, so that messages about those
 * settings can be logged.
 */
export function logSettings(settings: Settings): LogSettings {
  const logger = settings.text('logger')!;
  if (logger === 'capnslog') throw new UsageError('server.config', '--logger=capnslog is removed in v3.5');
  if (logger !== 'zap')
    throw new UsageError('server.config', `unknown logger option ${JSON.stringify(logger)}`);
  const format = settings.text('log-format') || 'json';
  if (format !== 'json' && format !== 'console') {
    throw new UsageError('server.config', `unknown log format: ${format}, supported values json, console`);
  }
  const text = settings.text('log-level')!;
  const level = Object.hasOwn(LEVELS, text) ? LEVELS[text] : undefined;
  if (level === undefined)
    throw wrong(
      settings,
      'log-level',
      `takes ${Object.keys(LEVELS).join(', ')}, not ${JSON.stringify(text)}`,
    );
  return { level, format, outputs: readOutputs(settings) };
}

function readOutputs(settings: Settings): string[] {
  const given = settings.list('log-outputs');
  if (given.length > 1 && given.includes('default'))
    throw new UsageError('server.config', 'multi logoutput for "default" is not supported yet');
  if (given.includes('systemd/journal')) {
    const where = `${settings.origin('log-outputs')}: this server cannot write to the socket of the journal`;
    throw new UnsupportedError('server.config', where, {
      hint: 'log to stderr, which systemd keeps in the journal',
    });
  }
  if (given.includes('/dev/null')) return [];
  const outputs = given.length === 0 ? ['default'] : given;
  // Unlike other outputs, a log may go to a device or a pipe.
  for (const output of outputs.filter((name) => !['plain', 'stdout'].includes(detectOutputForm(name))))
    assertOutputName(output, 'plain', settings.origin('log-outputs'));
  return [
    ...new Set(outputs.map((name) => (name === 'default' ? 'stderr' : name === '-' ? 'stdout' : name))),
  ];
}
