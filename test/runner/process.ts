/** Runs one command in a process group of its own, measures its CPU time, and kills it if it hangs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';

/** Node cannot measure the CPU time of a child, so a shell runs the command and prints it. */
const TIMED = '"$@" 3>&-; status=$?; times >&3; exit $status';

export interface ProcessOptions {
  env: NodeJS.ProcessEnv;
  /** Longest time without a line of output. */
  silenceMsMax: number;
  signal: AbortSignal;
  /** Receives each line of standard output and standard error. */
  onLine: (line: string) => void;
}

export interface ProcessResult {
  /** Description of an exit with a code other than 0. */
  failure: string | undefined;
  /** User and system time of the command, and of the descendants that it waited for. */
  cpuSeconds: number;
}

/** Returns the sum of the times in the output of the shell's `times`. */
export function parseCpuSeconds(times: string): number {
  let sum = 0;
  for (const [, minutes, seconds] of times.matchAll(/(\d+)m([\d.,]+)s/g))
    sum += 60 * Number(minutes) + Number(seconds!.replace(',', '.'));
  return sum;
}

/** Runs the command to its end, then kills the processes that it left in its group. */
export async function runProcess(
  command: readonly string[],
  { env, silenceMsMax, signal, onLine }: ProcessOptions,
): Promise<ProcessResult> {
  const child = spawn('sh', ['-c', TIMED, 'sh', ...command], {
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
  });
  await once(child, 'spawn');
  const outputs = [child.stdout!, child.stderr!];
  let failure: string | undefined;

  const killGroup = (): void => {
    try {
      process.kill(-child.pid!, 'SIGKILL');
    } catch {
      // The group is empty.
    }
  };
  const stop = (reason: string): void => {
    failure ??= reason;
    killGroup();
    // A descendant in another group may keep the pipes open.
    for (const output of outputs) output.destroy();
  };
  const interrupt = (): void => stop('was interrupted');
  const timer = setTimeout(() => stop(`hangs: no output for ${silenceMsMax / 1000} s`), silenceMsMax);
  signal.addEventListener('abort', interrupt);
  if (signal.aborted) interrupt();
  child.once('exit', killGroup);
  for (const input of outputs)
    createInterface({ input }).on('line', (line) => {
      timer.refresh();
      onLine(line);
    });

  const [times] = await Promise.all([text(child.stdio[3] as Readable), once(child, 'close')]);
  clearTimeout(timer);
  signal.removeEventListener('abort', interrupt);
  if (child.exitCode !== 0) failure ??= `exited with ${child.exitCode ?? child.signalCode}`;
  return { failure, cpuSeconds: parseCpuSeconds(times) };
}
