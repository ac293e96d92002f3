/**
 * Starts and stops real etcd servers on 127.0.0.1. No server outlives this process: each is killed by pid when the
 * process exits or is signalled. A running server does not keep the process alive, so a test that forgets one still
 * finishes.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { get } from 'node:http';
import { get as getSecurely } from 'node:https';
import { createServer } from 'node:net';
import type { Server } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { HANG_MS } from '../support/tier.ts';
import { program, OracleError } from './cache.ts';
import type { Version } from './cache.ts';
import { toolEnvironment } from './tools.ts';

const LOG_SIZE_MAX = 4 << 20;

/** Options for starting one member. Without `ports`, free ports are chosen. */
export interface StartOptions {
  dataDir: string;
  walDir?: string;
  /** If the data directory already has a member, this must be its name. */
  name?: string;
  /** `name=peerUrl,…`. Defaults to this member alone. etcd ignores it if a WAL exists. */
  initialCluster?: string;
  /** For a restored member the peer port must be the one given to `restore`. */
  ports?: Ports;
  /** Extra flags. The log level must stay at info, because readiness is also read from the log. */
  args?: readonly string[];
  env?: Readonly<Record<string, string>>;
  /** Disables fsync. Use it only to generate data quickly. */
  unsafeNoFsync?: boolean;
  snapshotCount?: number;
  forceNewCluster?: boolean;
  /** Time limit for becoming healthy. Defaults to `HANG_MS`. */
  timeoutMs?: number;
  /**
   * Log message of a server that will never be healthy. After the timeout, waits up to another minute for it to appear.
   */
  lastWords?: RegExp;
  /** Serves clients under TLS. The health check presents this certificate and trusts any server. */
  secure?: { cert?: string; key?: string };
  /** Additional client URLs. */
  moreClientUrls?: readonly string[];
  /** URL for health checks, if it differs from the client URL. */
  healthUrl?: string;
}

/** A program that can be started as a member. */
export interface ServerProgram {
  /** Version of the matching etcdctl. */
  readonly version: Version;
  /** Name used in messages. */
  readonly label: string;
  readonly file: string;
  /** Arguments that precede etcd's flags. */
  readonly args: readonly string[];
  /** Log text that signals readiness. */
  readonly readyText: string;
}

/** The two ports of a member. */
export interface Ports {
  client: number;
  peer: number;
}

/** A server that has passed its health check. */
export interface EtcdServer {
  readonly version: Version;
  readonly label: string;
  readonly name: string;
  readonly dataDir: string;
  /** Client URL. */
  readonly endpoint: string;
  readonly peerUrl: string;
  /** URL and client certificate for health checks. */
  readonly health: { url: string; cert?: string; key?: string };
  readonly pid: number;
  /** Returns the last 4 MiB of stdout and stderr. */
  log(): string;
  /** Resolves when the process exits for any reason. */
  readonly exited: Promise<{ code: number | null; signal: NodeJS.Signals | null }>;
  /** Sends SIGTERM and waits for the process to exit. */
  stop(): Promise<void>;
  /** Sends SIGKILL and waits for the process to exit. */
  kill(): Promise<void>;
}

const live = new Set<number>();
let isReapedAtExit = false;

function killAll(): void {
  for (const pid of live) {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {
      // The process has already exited.
    }
  }
  live.clear();
}

function reapAtExit(): void {
  if (isReapedAtExit) return;
  isReapedAtExit = true;
  process.once('exit', killAll);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      killAll();
      // Without other listeners, restores the signal's default action.
      if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
    });
  }
}

/** Below Linux's ephemeral port range. */
const PORTS_FIRST = 10_000;
const PORT_BLOCKS = 220;
const PORT_BLOCK_SIZE = 100;

/** Unused ports of the blocks that this process has claimed. */
const ownPorts: number[] = [];

/** Listens on a port. Returns undefined if it is in use. */
function listenAt(port: number): Promise<Server | undefined> {
  const listener = createServer();
  return new Promise((fulfil) => {
    listener.once('error', () => fulfil(undefined)).listen(port, '127.0.0.1', () => fulfil(listener));
  });
}

/** Claims a block of ports by listening on its first port for the life of the process. */
async function claimPorts(): Promise<void> {
  for (let tried = 0; tried < PORT_BLOCKS; tried += 1) {
    const first = PORTS_FIRST + ((process.pid + tried) % PORT_BLOCKS) * PORT_BLOCK_SIZE;
    const claim = await listenAt(first);
    if (claim === undefined) continue;
    claim.unref();
    for (let port = first + 1; port < first + PORT_BLOCK_SIZE; port += 1) ownPorts.push(port);
    return;
  }
  throw new OracleError('no ports are left');
}

/**
 * Returns free ports on 127.0.0.1. No port is returned twice, even across processes, so a server can use one much later
 * or again after a restart.
 */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = ownPorts.shift();
    if (port === undefined) {
      await claimPorts();
      continue;
    }
    const listener = await listenAt(port);
    if (listener === undefined) continue;
    await new Promise((fulfil) => listener.close(fulfil));
    ports.push(port);
  }
  return ports;
}

/** Returns free ports for one member. */
export async function freeMemberPorts(): Promise<Ports> {
  const [client, peer] = await freePorts(2);
  return { client: client!, peer: peer! };
}

/** Returns the peer URL of a member with these ports. `restore` needs the same URL. */
export function peerUrlOf(ports: Ports): string {
  return `http://127.0.0.1:${ports.peer}`;
}

/**
 * Starts one member and waits until it is healthy. If it exits early or stays unhealthy, kills it and rejects with an
 * OracleError that includes the end of its log. Retries with other ports if it chose them and another process took one.
 */
export function startEtcd(version: Version, options: StartOptions): Promise<EtcdServer> {
  return startServer(etcdProgram(version), options);
}

/** Flags that let a single member elect itself within a fraction of a second. */
export const QUICK = ['--heartbeat-interval=20', '--election-timeout=200'];

/** Starts the only member of a cluster, with a fast election. */
export function startAlone(version: Version, options: StartOptions): Promise<EtcdServer> {
  return startEtcd(version, { ...options, args: [...QUICK, ...(options.args ?? [])] });
}

/** Like `startEtcd`, for any program that takes etcd's flags. */
export async function startServer(program: ServerProgram, options: StartOptions): Promise<EtcdServer> {
  for (let attempt = 1; ; attempt += 1) {
    const server = launch(program, options, options.ports ?? (await freeMemberPorts()));
    try {
      await untilStarted(server, program.readyText, options);
      return server;
    } catch (error) {
      await server.kill();
      const canMove = options.ports === undefined && options.initialCluster === undefined;
      if (attempt === 3 || !canMove || !server.log().includes('address already in use')) throw error;
    }
  }
}

/**
 * Flags that keep the leader in place if a busy machine stalls it for two seconds. An election would fail requests in
 * flight.
 */
export const STEADY = ['--heartbeat-interval=100', '--election-timeout=3000'];

/**
 * Starts several members at once, as a new cluster or from prepared data directories, and waits until all are healthy.
 * If one fails, kills them all. Retries with other ports if it chose them and another process took one.
 */
export async function startCluster(
  version: Version,
  members: readonly (StartOptions & { name: string })[],
  attempt = 1,
): Promise<EtcdServer[]> {
  const placed: (StartOptions & { name: string; ports: Ports })[] = [];
  for (const member of members) {
    placed.push({ ...member, ports: member.ports ?? (await freeMemberPorts()) });
  }
  const initialCluster = placed.map((member) => `${member.name}=${peerUrlOf(member.ports)}`).join(',');
  const directories = members.flatMap(({ dataDir, walDir = dataDir }) => [dataDir, walDir]);
  const isNew = !directories.some((path) => existsSync(path));
  const etcd = etcdProgram(version);
  const servers = placed.map((member) =>
    launch(etcd, { initialCluster, ...member, args: [...STEADY, ...(member.args ?? [])] }, member.ports),
  );
  try {
    await Promise.all(servers.map((server, index) => untilStarted(server, etcd.readyText, members[index]!)));
  } catch (error) {
    await Promise.all(servers.map((server) => server.kill()));
    const canMove = members.every(({ ports, initialCluster }) => !ports && initialCluster === undefined);
    const isPortTaken = servers.some((server) => server.log().includes('address already in use'));
    // A member that has started has stored the old ports, so only directories of this call may be reset.
    if (attempt === 3 || !canMove || !isPortTaken || !isNew) throw error;
    for (const path of directories) rmSync(path, { recursive: true, force: true });
    return await startCluster(version, members, attempt + 1);
  }
  return servers;
}

/** Returns the program for a version of real etcd. */
export function etcdProgram(version: Version): ServerProgram {
  const { file, args } = program(version, 'etcd');
  return { version, label: `etcd ${version}`, file, args, readyText: 'serving client traffic' };
}

function clientUrlOf({ secure }: StartOptions, ports: Ports): string {
  return `${secure ? 'https' : 'http'}://127.0.0.1:${ports.client}`;
}

function serverArguments(version: Version, options: StartOptions, ports: Ports): string[] {
  const name = options.name ?? 'default';
  const clientUrl = clientUrlOf(options, ports);
  const peerUrl = peerUrlOf(ports);
  const args = [
    `--name=${name}`,
    `--data-dir=${options.dataDir}`,
    `--listen-client-urls=${[clientUrl, ...(options.moreClientUrls ?? [])].join(',')}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=${options.initialCluster ?? `${name}=${peerUrl}`}`,
  ];
  if (version === '3.4') args.push('--logger=zap');
  if (options.walDir !== undefined) args.push(`--wal-dir=${options.walDir}`);
  if (options.unsafeNoFsync === true) args.push('--unsafe-no-fsync');
  if (options.snapshotCount !== undefined) args.push(`--snapshot-count=${options.snapshotCount}`);
  if (options.forceNewCluster === true) args.push('--force-new-cluster');
  return [...args, ...(options.args ?? [])];
}

/** Starts the process and returns without waiting for it to become healthy. */
function launch(program: ServerProgram, options: StartOptions, ports: Ports): EtcdServer {
  const { version, label, file, args: leading } = program;
  const unsupported: Record<string, string> =
    process.arch === 'x64' ? {} : { ETCD_UNSUPPORTED_ARCH: process.arch };
  const child = spawn(file, [...leading, ...serverArguments(version, options, ports)], {
    env: toolEnvironment({ ETCD_VERIFY: 'all', ...unsupported, ...options.env }),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const { pid } = child;
  if (pid !== undefined) {
    reapAtExit();
    live.add(pid);
  }
  const log = keepLog(child);
  const exited = new Promise<{ code: number | null; signal: NodeJS.Signals | null }>((fulfil) => {
    const gone = (code: number | null, signal: NodeJS.Signals | null): void => {
      if (pid !== undefined) live.delete(pid);
      fulfil({ code, signal });
    };
    child.once('close', gone);
    child.once('error', () => gone(null, null));
  });
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    child.ref();
    child.kill(signal);
    const wait = new AbortController();
    const isGone = await Promise.race([
      exited.then(() => true),
      delay(HANG_MS, false, { signal: wait.signal }),
    ]);
    wait.abort();
    if (isGone) return;
    child.kill('SIGKILL');
    await exited;
    throw new OracleError(`${label} did not stop within ${HANG_MS} ms of ${signal}`);
  };
  return {
    version,
    label,
    name: options.name ?? 'default',
    dataDir: options.dataDir,
    endpoint: clientUrlOf(options, ports),
    peerUrl: peerUrlOf(ports),
    health: { ...options.secure, url: options.healthUrl ?? clientUrlOf(options, ports) },
    pid: pid ?? -1,
    log,
    exited,
    stop: () => end('SIGTERM'),
    kill: () => end('SIGKILL'),
  };
}

/** Collects a child's output without letting the child keep this process alive. */
function keepLog(child: ChildProcess): () => string {
  let chunks: Buffer[] = [];
  let size = 0;
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      size += chunk.length;
      if (size <= 2 * LOG_SIZE_MAX) return;
      chunks = [Buffer.concat(chunks).subarray(-LOG_SIZE_MAX)];
      size = LOG_SIZE_MAX;
    });
    (stream as { unref?: () => void } | null)?.unref?.();
  }
  child.on('error', (error) => chunks.push(Buffer.from(`${error.message}\n`)));
  child.unref();
  return () => Buffer.concat(chunks).toString();
}

/**
 * Waits until a started server is healthy, as after a change of leader. Throws an OracleError with the tail of
 * its log if it exits or is not healthy in time.
 */
export function untilHealthy(server: EtcdServer, timeoutMs = HANG_MS): Promise<void> {
  return until(server, timeoutMs, () => isHealthy(server.health));
}

/** Also checks the log, because another process's server may respond on a port that ours failed to bind. */
function untilStarted(
  server: EtcdServer,
  readyText: string,
  { timeoutMs = HANG_MS, lastWords }: StartOptions,
): Promise<void> {
  const isServing = (): boolean => server.log().includes(readyText);
  const isMet = async (): Promise<boolean> => isServing() && (await isHealthy(server.health));
  return until(server, timeoutMs, isMet, lastWords);
}

async function until(
  server: EtcdServer,
  timeoutMs: number,
  isMet: () => Promise<boolean>,
  lastWords = /^/,
): Promise<void> {
  let hasExited = false;
  void server.exited.then(() => {
    hasExited = true;
  });
  const deadline = Date.now() + timeoutMs;
  const isLate = (): boolean =>
    Date.now() > deadline && (lastWords.test(server.log()) || Date.now() > deadline + 60_000);
  while (!(await isMet())) {
    if (hasExited || isLate()) {
      const what = hasExited ? 'exited before it was healthy' : `was not healthy after ${timeoutMs} ms`;
      throw new OracleError(`${server.label} ${what}; its log ends:\n${server.log().slice(-4000)}`);
    }
    await delay(50);
  }
}

/** Reports whether the server responds and its cluster has a leader. Alarms are ignored. */
function isHealthy({ url: base, ...identity }: EtcdServer['health']): Promise<boolean> {
  return new Promise((fulfil) => {
    const url = `${base}/health?exclude=NOSPACE&exclude=CORRUPT`;
    const ask = base.startsWith('https:') ? getSecurely : get;
    const options = { agent: false as const, timeout: 5000, rejectUnauthorized: false, ...identity };
    const request = ask(url, options, (response) => {
      response.resume();
      response.once('close', () => fulfil(response.statusCode === 200));
    });
    request.once('timeout', () => request.destroy());
    request.once('error', () => fulfil(false));
  });
}
