/** Runs the server of a drill as a child process on loopback: real etcd, or this program's `serve`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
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

/** Returns two URLs on loopback whose ports were free a moment ago. */
export async function freeUrls(): Promise<{ clientUrl: string; peerUrl: string }> {
  const listeners = [createServer(), createServer()].map((listener) => listener.listen(0, '127.0.0.1'));
  await Promise.all(listeners.map((listener) => once(listener, 'listening')));
  const [clientUrl, peerUrl] = listeners.map(
    (listener) => `http://127.0.0.1:${(listener.address() as AddressInfo).port}`,
  );
  await Promise.all(listeners.map((listener) => once(listener.close(), 'close')));
  return { clientUrl: clientUrl!, peerUrl: peerUrl! };
}

interface ServerOptions {
  /** The program, and its arguments. */
  command: readonly string[];
  /** Name of the server in messages. */
  label: string;
  clientUrl: string;
  /** The cluster that must answer. Another process can have taken the port. */
  clusterId: bigint;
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
  // The program can be a script that starts etcd, so signals go to a process group.
  const child = spawn(program, args, { env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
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
  { clientUrl, clusterId, timeoutMs, signal }: ServerOptions,
  endingOf: () => string | undefined,
  explain: DrillServer['explain'],
): Promise<string> {
  const deadline = performance.now() + (timeoutMs || Infinity);
  let silence = 'did not answer within --start-timeout';
  for (;;) {
    new Pacer({ signal }).check();
    const ending = endingOf();
    if (ending !== undefined) throw explain(`did not come up: it ${ending}`);
    if (performance.now() > deadline) throw explain(silence);
    const client = new Client({ endpoints: [clientUrl], failsFast: true, callTimeoutMs: ANSWER_TIMEOUT_MS });
    try {
      const { header } = await client.call('Range', { key: Uint8Array.of(0), countOnly: true });
      if (header?.clusterId === clusterId) return (await client.call('Status', {})).version;
      // Another process may have taken the port, and then the server still exits with its own error.
      silence = 'did not serve the restored data: another cluster answers on its port';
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
