/** Runs the server of a drill as a child process in a private directory: real etcd, or this program's `serve`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { resolve as resolvePath } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PrivateSocket } from '../../base/fs/private-socket.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { Client } from '../../client/client.ts';
import { ToolError } from '../../errors.ts';

const POLL_MS = 50;
const ANSWER_TIMEOUT_MS = 2000;
const STOP_TIMEOUT_MS = 30_000;
const LOG_SIZE_MAX = 64 << 10;
const LOG_LINE_MAX = 400;
/** Lines with which etcd and `serve` give up. */
const FATAL_LINE = /"level":"(?:fatal|panic)"|^(?:panic|Error|fatal error):| [CE] \| /;
const TOO_OLD_LINE = /version .* is not supported|downgrade/;

/**
 * The sockets are relative to the server's working directory, and have the form `host:port`. With an absolute path for
 * the peer, etcd 3.5 and 3.6 fail, and 3.7 opens an abstract socket, which every user can reach.
 */
const CLIENT_SOCKET = 'client:0';
export const CLIENT_URL = `unix://${CLIENT_SOCKET}`;
export const PEER_URL = 'unix://peer:0';

/** Creates the working directory of the server. Throws like {@link PrivateSocket}. */
export const makeDrillSocket = (): PrivateSocket => new PrivateSocket('drill', CLIENT_SOCKET);

interface ServerOptions {
  /** The program, and its arguments. */
  command: readonly string[];
  /** Name of the server in messages. */
  label: string;
  socket: PrivateSocket;
  timeoutMs: number;
  signal: AbortSignal | undefined;
}

export interface DrillServer extends AsyncDisposable {
  /** The version that the server reports. */
  version: string;
  /** Returns the error to report for a failure, with the reason from the server's log. */
  explain(problem: string): ToolError;
}

/** Starts the server, and returns once it serves a linearizable read. Throws `drill.failed`. */
export async function startDrillServer(options: ServerOptions): Promise<DrillServer> {
  const [program, ...args] = options.command as [string, ...string[]];
  // The variables of this host's etcd could point the server at its WAL, its peers or its certificates.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^ETCD(?:KIT)?_/.test(name)),
  );
  const file = program.includes('/') ? resolvePath(program) : program;
  const cwd = options.socket.path;
  // The program can be a script that starts etcd, so signals go to a process group.
  const child = spawn(file, args, { cwd, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  let log = '';
  let ending: string | undefined;
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (log = (log + chunk.toString()).slice(-LOG_SIZE_MAX)));
  child.on('error', (error: NodeJS.ErrnoException) => (ending ??= `cannot be run (${error.code})`));
  child.on('close', (code, signal) => (ending ??= `exited with ${code ?? signal}`));
  const ended = new Promise((resolve) => child.once('exit', resolve).once('error', resolve));
  const kill = (): void => signalGroup(child, 'SIGKILL');
  // A second Ctrl-C ends this process without running `finally` blocks.
  process.on('exit', kill);
  const watchdog = child.pid === undefined ? undefined : startWatchdog(child.pid);
  const stop = async (): Promise<void> => {
    const timer = setTimeout(kill, STOP_TIMEOUT_MS);
    signalGroup(child, 'SIGTERM');
    await ended;
    kill();
    clearTimeout(timer);
    process.off('exit', kill);
    watchdog?.kill('SIGKILL');
    for (const stream of [child.stdout, child.stderr]) stream.destroy();
  };
  const explain = (problem: string): ToolError => {
    const lines = log.split('\n').filter((line) => line.trim() !== '');
    const fatal = lines.find((text) => FATAL_LINE.test(text));
    const line = fatal ?? lines.at(-1);
    const reason = line === undefined ? '' : `${fatal ? '' : '; its last output'}: ${summarize(line)}`;
    const hint = TOO_OLD_LINE.test(fatal ?? '') && `add --to with the version of ${options.label}`;
    return new ToolError('drill.failed', `${options.label} ${problem}${reason}`, hint ? { hint } : {});
  };
  try {
    const version = await untilReady(options, () => ending, explain);
    return { version, explain, [Symbol.asyncDispose]: stop };
  } catch (error) {
    kill();
    await stop();
    throw error;
  }
}

/** Kills a process group if this process is killed, which closes the pipe. Does nothing on a host without a shell. */
function startWatchdog(group: number): ChildProcess {
  const script = `read -r line; kill -s KILL -- -${group}`;
  return spawn('/bin/sh', ['-c', script], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] }).on(
    'error',
    () => {},
  );
}

function signalGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, signal);
  } catch {
    // The group has ended, or the system has no groups.
    child.kill(signal);
  }
}

async function untilReady(
  { socket, timeoutMs, signal }: ServerOptions,
  endingOf: () => string | undefined,
  explain: DrillServer['explain'],
): Promise<string> {
  const deadline = performance.now() + (timeoutMs || Infinity);
  for (;;) {
    new Pacer({ signal }).check();
    const ending = endingOf();
    if (ending !== undefined) throw explain(`did not come up: it ${ending}`);
    if (performance.now() > deadline) throw explain('did not answer within --start-timeout');
    const client = new Client({ endpoints: [socket.url], failsFast: true, callTimeoutMs: ANSWER_TIMEOUT_MS });
    try {
      await client.call('Range', { key: Uint8Array.of(0), countOnly: true });
      return (await client.call('Status', {})).version;
    } catch (error) {
      if (!(error instanceof ToolError) || error.code !== 'rpc.status') throw error;
    } finally {
      await client.close();
    }
    await sleep(POLL_MS);
  }
}

/** Returns the message and the error of a JSON log line, or the start of any other line. */
function summarize(line: string): string {
  try {
    const { msg, error } = JSON.parse(line) as { msg?: string; error?: string };
    return [msg, error].filter(Boolean).join(': ').slice(0, LOG_LINE_MAX);
  } catch {
    return line.slice(0, LOG_LINE_MAX);
  }
}
