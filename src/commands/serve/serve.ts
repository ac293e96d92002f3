/** Starts the server of `serve` for the library. It reads no variables, handles no signals and prints nothing. */
import type { PrivateSocket } from '../../base/fs/private-socket.ts';
import { render } from '../../base/text/render.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Log } from '../../context.ts';
import { SERVE_FLAGS, type ServeFlag } from '../../host/settings/flags.ts';
import type { ServerLog } from '../../server/log.ts';
import { startServer } from '../../server/server.ts';
import { readLibraryOptions } from '../../ui/call.ts';
import type { Flags } from '../../ui/flags.ts';
import { type CamelCase, listOptionNames, type RunOptions } from '../../ui/options.ts';
import { ACCESS_FLAGS } from '../../ui/shared-flags.ts';
import { buildConfig, makeDefaultSocket } from './config.ts';
import { defaultHost } from './default-host.ts';
import { withAdvice } from './run-server.ts';
import { collectSettings } from './settings.ts';

/** The options of `serve`. */
export interface ServeOptions extends Pick<RunOptions, 'onNotice' | 'timeout' | 'identity'> {
  /** Signal that cancels the start, or stops the running server. */
  signal?: AbortSignal | undefined;
  /** A logger such as pino's. Without `error`, errors go to `warn`. */
  log?: (Log & { error?: Log['warn'] }) | undefined;
  /** Data directory, which is created if it does not exist. Defaults to `NAME.etcd`. */
  dataDir?: string | undefined;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
  /** Name of the member. Defaults to `default`. */
  name?: string | undefined;
  /** Serves this backup, database or data directory without writing to it, instead of `dataDir`. */
  snapshot?: string | undefined;
  /** Serves this revision of `snapshot`. */
  rev?: number | undefined;
  /** Serves the state of `snapshot` at a revision, `index:N`, `before-delete:KEY` or a time. */
  until?: string | undefined;
  /** A backup, a folder or an `s3://` prefix. A compacted point is rebuilt from it, and from the WAL of the input. */
  backups?: string | undefined;
  /** Accepts writes to `snapshot`, and discards them at the end. */
  scratch?: boolean | undefined;
  /** Treats every client of `snapshot` as root, even if it has users. */
  insecureSkipAuth?: boolean | undefined;
  /**
   * URLs to listen on, separated by commas. Port 0 selects a free port. Defaults to a private socket for `snapshot`, and
   * otherwise to `http://localhost:2379`.
   */
  listenClientUrls?: string | undefined;
  /** URLs that the member list shows. As in etcd, a member with `listenClientUrls` needs them. */
  advertiseClientUrls?: string | undefined;
  /** Further URLs for `/metrics` and `/health`. */
  listenMetricsUrls?: string | undefined;
  /** PEM file with the certificate for `https` URLs. */
  certFile?: string | undefined;
  /** PEM file with its key. */
  keyFile?: string | undefined;
  /** Requires client certificates that are signed by a CA in this PEM file. */
  trustedCaFile?: string | undefined;
  /** Uses the common name of a client certificate as the user. */
  clientCertAuth?: boolean | undefined;
  /** Behaves like this version of etcd, such as `3.5`. Defaults to that of the data. */
  emulate?: string | undefined;
  /** Storage engine of a new data directory. */
  backend?: 'bolt' | 'level' | undefined;
  /** Raises the alarm NOSPACE at this size of the database. Defaults to 2 GiB. */
  quotaBackendBytes?: number | undefined;
  /** Size limit of a request. Defaults to 1.5 MiB. */
  maxRequestBytes?: number | undefined;
  /** Limit of the operations in a transaction. Defaults to 128. */
  maxTxnOps?: number | undefined;
  /** Cost of hashing new passwords. Defaults to 10; each step doubles the time. */
  bcryptCost?: number | undefined;
  /** Milliseconds between the progress notifications of a watch. Defaults to ten minutes. */
  watchProgressNotifyInterval?: number | undefined;
  /** Milliseconds that `stop` waits for running calls. Defaults to ten seconds. */
  shutdownTimeout?: number | undefined;
  /** Turns a member of a larger cluster into a cluster of its own. */
  forceNewCluster?: boolean | undefined;
  /** Continues if file locks are unavailable. */
  noLock?: boolean | undefined;
}

/** A server that accepts requests. Disposing of it stops it. */
export interface Server extends AsyncDisposable {
  /** The client URLs, with the ports that were bound. */
  urls: readonly string[];
  /** Resolves when the server has stopped. Rejects after a fatal error, such as a failed write or a damaged backup. */
  done: Promise<void>;
  /** Waits for running calls, and then closes the ports and the files. It may be called again. */
  stop(): Promise<void>;
}

/** The flag of each option. */
const FLAG_NAMES: {
  [Name in ServeFlag as Extract<CamelCase<Name>, keyof ServeOptions>]: Name;
} = {
  dataDir: 'data-dir',
  walDir: 'wal-dir',
  name: 'name',
  snapshot: 'snapshot',
  rev: 'rev',
  until: 'until',
  backups: 'backups',
  scratch: 'scratch',
  insecureSkipAuth: 'insecure-skip-auth',
  listenClientUrls: 'listen-client-urls',
  advertiseClientUrls: 'advertise-client-urls',
  listenMetricsUrls: 'listen-metrics-urls',
  certFile: 'cert-file',
  keyFile: 'key-file',
  trustedCaFile: 'trusted-ca-file',
  clientCertAuth: 'client-cert-auth',
  emulate: 'emulate',
  backend: 'backend',
  quotaBackendBytes: 'quota-backend-bytes',
  maxRequestBytes: 'max-request-bytes',
  maxTxnOps: 'max-txn-ops',
  bcryptCost: 'bcrypt-cost',
  watchProgressNotifyInterval: 'watch-progress-notify-interval',
  shutdownTimeout: 'shutdown-timeout',
  forceNewCluster: 'force-new-cluster',
  noLock: 'no-lock',
};

const FLAGS: Flags = {
  ...Object.fromEntries(Object.values(FLAG_NAMES).map((name) => [name, SERVE_FLAGS[name]])),
  ...ACCESS_FLAGS,
};

export async function startEmbedded(options: ServeOptions): Promise<Server> {
  let socket: PrivateSocket | undefined;
  try {
    const call = readLibraryOptions(FLAGS, options);
    const collected = collectSettings({ flags: call.given, environment: {} });
    socket = makeDefaultSocket(collected.settings);
    return await start(call, collected, socket);
  } catch (error) {
    socket?.remove();
    throw render(error, { optionNames: listOptionNames(FLAGS) });
  }
}

async function start(
  { options: values, context }: ReturnType<typeof readLibraryOptions>,
  { settings, notes }: ReturnType<typeof collectSettings>,
  socket: PrivateSocket | undefined,
): Promise<Server> {
  const { disk, notice, identities, networkTimeoutMs, signal = new AbortController().signal } = context;
  const surroundings = { defaultHost: defaultHost(), lockTimeoutMs: values['timeout'] as number, notice };
  const config = buildConfig(settings, { ...surroundings, socket }, notes);
  if (config.target.kind === 'mount') Object.assign(config.target, { identities, networkTimeoutMs });
  const log = toServerLog(context.log);
  for (const { level, fields, message } of notes) log[level](fields, message);

  const server = await withAdvice(config, startServer(config, { log, disk, signal }));
  const stop = (): Promise<void> =>
    server.stop(settings.duration('shutdown-timeout')!).finally(() => socket?.remove());
  if (signal.aborted) await stop();
  new Pacer({ signal }).check();
  // A failure to stop also rejects `done`.
  const stopOnAbort = (): void => void stop().catch(() => {});
  signal.addEventListener('abort', stopOnAbort);
  const done = withAdvice(config, server.done).finally(() => {
    signal.removeEventListener('abort', stopOnAbort);
    socket?.remove();
  });
  // Avoids an unhandled rejection if no caller awaits `done`.
  done.catch(() => {});
  return { urls: server.urls, done, stop, [Symbol.asyncDispose]: stop };
}

function toServerLog(log: NonNullable<ServeOptions['log']>): ServerLog {
  const at = (level: keyof ServerLog) => (fields: object, message: string) =>
    (log[level] ?? log.warn).call(log, fields, message);
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}
