/** Runs the server of `serve`: builds its configuration, starts it, logs readiness and stops it on a signal. */
import { realDisk } from '../../base/fs/disk.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { advised } from '../../check/advice.ts';
import { UsageError } from '../../errors.ts';
import { addressOf } from '../../format/urls.ts';
import { VERSION } from '../../version.ts';
import type { RunningServer, ServerConfig, StartServer } from '../../server/config.ts';
import type { ServerLog } from '../../server/log.ts';
import { type CommandCall } from '../../ui/command.ts';
import { endNow, EXIT_CODES } from '../../ui/exit.ts';
import { flagText } from '../../ui/flags.ts';
import { readInputAccess } from '../../ui/input-access.ts';
import { writeNotice, writeOut } from '../../ui/output.ts';
import { stepLines } from '../../ui/print/text.ts';
import { buildConfig, logSettings, makeDefaultSocket } from './config.ts';
import { defaultHost } from './default-host.ts';
import { serverLog } from './log.ts';
import { type NotifyState, notifySupervisor } from './notify.ts';
import { collectSettings } from './settings.ts';

/** Runs a server until a signal stops it. Throws if the server fails to start or fails later. */
export async function serveWith(start: StartServer, call: CommandCall): Promise<void> {
  // The log is JSON by default, so --json changes nothing.
  if (call.given.has('write-out') && !call.flags.json)
    throw new UsageError('usage', `serve prints no report and does not accept ${flagText('write-out')}`);
  const { settings, notes } = collectSettings({ flags: call.given, environment: call.environment });
  const log = serverLog(logSettings(settings));
  // From here on, a signal lets this function return, which removes the socket.
  const stop = stopSignal();
  using socket = makeDefaultSocket(settings);
  const surroundings = { defaultHost: defaultHost(), lockTimeoutMs: call.flags.timeout, notice: writeNotice };
  const config = buildConfig(settings, { ...surroundings, socket }, notes);
  if (config.target.kind === 'mount') Object.assign(config.target, readInputAccess(call));
  for (const { level, fields, message } of notes) log[level](fields, message);

  log.info(startFields(config), 'starting an etcd server');
  const server = await withAdvice(config, start(config, { log, disk: realDisk(), signal: stop.signal }));
  announce(server, config, log);
  const isStdoutForJson = call.flags.json || config.log.outputs.includes('stdout');
  if (socket && !isStdoutForJson) writeOut(describeEndpoint(socket.url));
  const notice = (state: NotifyState): Promise<void> => tellSupervisor(state, call.environment, log);
  await notice('READY=1');
  const graceMs = settings.duration('shutdown-timeout')!;
  await withAdvice(config, untilStopped(server, { stop, graceMs, log, notice }));
  const closed = { name: config.name, 'advertise-client-urls': config.advertiseClientUrls };
  log.info(closed, 'closed etcd server');
}

/** Adds the next command for the served data to a failure of `work`. */
export function withAdvice<T>({ target }: ServerConfig, work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw advised(error, target.kind === 'member' ? target.dataDir : target.path, target.walDir);
  });
}

/** Returns the fields of the first log line, with etcd's names where they exist. */
function startFields(config: ServerConfig): Record<string, unknown> {
  const { target, firstStart } = config;
  return {
    'etcdkit-version': VERSION,
    'node-version': process.version,
    name: config.name,
    ...(target.kind === 'member'
      ? { 'data-dir': target.dataDir, 'force-new-cluster': target.isForcedNew }
      : { snapshot: target.path, rev: target.revision, scratch: target.isScratch }),
    'wal-dir': target.walDir ?? '',
    'heartbeat-interval': `${config.heartbeatMs}ms`,
    'election-timeout': `${config.electionMs}ms`,
    'snapshot-count': config.snapshotCount,
    'max-wals': config.walsMax,
    'max-snapshots': config.snapshotsMax,
    'initial-advertise-peer-urls': config.peerUrls,
    'advertise-client-urls': config.advertiseClientUrls,
    'listen-client-urls': config.listenClientUrls,
    'listen-metrics-urls': config.listenMetricsUrls,
    'initial-cluster': firstStart.initialCluster,
    'initial-cluster-state': firstStart.state,
    'initial-cluster-token': firstStart.token,
    'quota-backend-bytes': config.quotaBytes,
    'max-request-bytes': config.requestBytesMax,
    'max-concurrent-streams': config.streamsMax,
  };
}

/** Logs the readiness lines that scripts wait for. */
function announce(server: RunningServer, config: ServerConfig, log: ServerLog): void {
  log.info({}, 'ready to serve client requests');
  const traffic = config.listenClientHttpUrls.length > 0 ? 'grpc' : 'grpc+http';
  for (const url of server.urls) {
    const address = addressOf(url);
    const shown = address.kind === 'unix' ? address.path : `${bracketed(address.host)}:${address.port}`;
    log.info(
      { traffic, address: shown },
      address.isSecure
        ? 'serving client traffic securely'
        : 'serving client traffic insecurely; this is strongly discouraged!',
    );
  }
}

function describeEndpoint(url: string): string {
  const command = sh`etcdkit ctl --endpoints ${argument(url)} get '' --prefix --keys-only`;
  return stepLines('Only this user can connect. To list the keys', command);
}

function bracketed(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

/** Go's names for signals. */
const GO_NAMES: Partial<Record<NodeJS.Signals, string>> = {
  SIGTERM: 'terminated',
  SIGINT: 'interrupt',
  SIGHUP: 'hangup',
};

interface Stopping {
  stop: StopSignal;
  graceMs: number;
  log: ServerLog;
  notice: (state: NotifyState) => Promise<void>;
}

async function untilStopped(server: RunningServer, { stop, graceMs, log, notice }: Stopping): Promise<void> {
  const signal = await Promise.race([server.done, stop.arrived]);
  if (signal === undefined) return;
  log.info({ signal: GO_NAMES[signal] ?? signal }, 'received signal; shutting down');
  const told = notice('STOPPING=1');
  await server.stop(graceMs);
  await told;
}

async function tellSupervisor(
  state: NotifyState,
  environment: CommandCall['environment'],
  log: ServerLog,
): Promise<void> {
  try {
    if (!(await notifySupervisor(state, environment))) return;
    log.info({ state }, 'successfully notified init daemon');
  } catch (error) {
    log.error({ error, state }, 'failed to notify systemd for readiness');
  }
}

export interface StopSignal {
  /** Aborted by the first signal. */
  signal: AbortSignal;
  /** Resolves to the name of the first signal. */
  arrived: Promise<NodeJS.Signals>;
}

export function stopSignal(): StopSignal {
  const controller = new AbortController();
  const arrived = new Promise<NodeJS.Signals>((resolve) => {
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      process.on(name, () => {
        if (controller.signal.aborted) endNow(EXIT_CODES.interrupted);
        controller.abort();
        resolve(name);
      });
    }
  });
  return { signal: controller.signal, arrived };
}
