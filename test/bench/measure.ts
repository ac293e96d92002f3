/** Runs one command as a process and measures its wall time, CPU time and peak memory. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Path of GNU time, which is needed to measure peak memory. */
const GNU_TIME = '/usr/bin/time';

/** Exit code of `verify` for a damaged file, and of `recover` after a loss. */
export const DAMAGED = 3;

export interface Measurement {
  wallSeconds: number;
  cpuSeconds: number;
  /** Undefined if GNU time is not installed. */
  peakBytes: number | undefined;
}

export interface BenchCommand {
  label: string;
  file: string;
  args: readonly string[];
  env?: Record<string, string>;
  /** Expected exit code. Defaults to 0. */
  exitCode?: number;
  /** File to load into or evict from the page cache, if any. */
  reads?: string;
  /** Prepares the files for the command. Not measured. */
  prepare?(): void;
}

/** Throws when the command fails. */
export function measure(command: BenchCommand): Measurement {
  command.prepare?.();
  const scratch = mkdtempSync(join(tmpdir(), 'etcdkit-bench-'));
  const report = join(scratch, 'time');
  const hasTime = existsSync(GNU_TIME);
  const [file, args] = hasTime
    ? [GNU_TIME, ['-q', '-f', '%U %S %M', '-o', report, command.file, ...command.args]]
    : [command.file, [...command.args]];
  const began = performance.now();
  const { status, stderr } = spawnSync(file, args, {
    env: { ...process.env, ...command.env },
    stdio: ['ignore', 'ignore', 'pipe'],
    maxBuffer: 1 << 26,
  });
  const wallSeconds = (performance.now() - began) / 1000;
  try {
    if (status !== (command.exitCode ?? 0))
      throw new TypeError(`${command.label} ended with ${status}: ${String(stderr).slice(-500)}`);
    const [user = '0', system = '0', kilobytes] = hasTime
      ? readFileSync(report, 'utf8').trim().split(' ')
      : [];
    return {
      wallSeconds,
      cpuSeconds: Number(user) + Number(system),
      peakBytes: kilobytes === undefined ? undefined : Number(kilobytes) * 1024,
    };
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

function filesIn(path: string): string[] {
  return statSync(path).isDirectory()
    ? readdirSync(path).flatMap((name) => filesIn(join(path, name)))
    : [path];
}

/** Evicts a file or directory from the page cache. */
export function makeCold(path: string): void {
  execFileSync('sync');
  for (const file of filesIn(path))
    execFileSync('dd', [`if=${file}`, 'iflag=nocache', 'count=0'], { stdio: 'ignore' });
}

/** Loads a file or directory into the page cache, and lets the disk finish all earlier writes. */
export function makeWarm(path: string): void {
  execFileSync('sync');
  for (const file of filesIn(path))
    execFileSync('dd', [`if=${file}`, 'of=/dev/null', 'bs=4M'], { stdio: 'ignore' });
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}
