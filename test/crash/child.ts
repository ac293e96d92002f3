/** Starts victim processes and monitors them. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { BIN } from '../cli/program.ts';
import type { Job } from './victim.ts';

/** `victim.ts`, as `scripts/bundle.mjs` bundles it. */
const VICTIM = fileURLToPath(new URL('../victim/main.js', import.meta.url));

export interface ExitStatus {
  code: number | null;
  signal: NodeJS.Signals | null;
  stderr: string;
  /** Lines that the victim reported. */
  trace: string[];
  /** Duration measured by the victim, or undefined if it did not finish. */
  tookMs: number | undefined;
}

export interface Victim {
  child: ChildProcess;
  /** Resolves when all modules are loaded and the operation starts. */
  hasBegun: Promise<void>;
  ending: Promise<ExitStatus>;
}

export function startVictim(job: Job): Victim {
  const child = spawn(process.execPath, [VICTIM, JSON.stringify(job)], {
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
  });
  let said = '';
  let stderr = '';
  let begin = (): void => {};
  const hasBegun = new Promise<void>((resolve) => {
    begin = resolve;
  });
  child.stderr!.on('data', (text: Buffer) => (stderr += text.toString()));
  (child.stdio[3] as Readable).on('data', (text: Buffer) => {
    said += text.toString();
    if (said.includes('go\n')) begin();
  });
  const ending = once(child, 'close').then((end) => {
    begin();
    const [code, signal] = end as [number | null, NodeJS.Signals | null];
    const trace = said.split('\n').slice(0, -1);
    const [done, ms] = trace.at(-1)?.split(' ') ?? [];
    return { code, signal, stderr, trace, tookMs: done === 'done' ? Number(ms) : undefined };
  });
  return { child, hasBegun, ending };
}

/** Starts the program. */
export function startProgram(
  args: readonly string[],
  environment: Record<string, string> = {},
): { child: ChildProcess; ending: Promise<Omit<ExitStatus, 'trace'> & { tookMs: number }> } {
  const { ETCDKIT_COMPAT: _, ...inherited } = process.env;
  const env = { ...inherited, ...environment };
  const began = performance.now();
  // Uses a separate process group as a terminal does, so that Ctrl-C reaches every process in it.
  const child = spawn(process.execPath, [BIN, ...args], {
    stdio: ['ignore', 'ignore', 'pipe'],
    env,
    detached: true,
  });
  let stderr = '';
  child.stderr!.on('data', (text: Buffer) => (stderr += text.toString()));
  const ending = once(child, 'close').then((end) => {
    const [code, signal] = end as [number | null, NodeJS.Signals | null];
    return { code, signal, stderr, tookMs: performance.now() - began };
  });
  return { child, ending };
}

/** Runs all jobs, a few at a time. */
export async function inParallel<T>(
  items: readonly T[],
  run: (item: T, index: number) => Promise<void>,
  width = 2,
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < items.length) {
      const index = next++;
      await run(items[index]!, index);
    }
  };
  await Promise.all(Array.from({ length: width }, work));
}
