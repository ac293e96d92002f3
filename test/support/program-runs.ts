/** Runs the CLI many times per second, and captures output, exit code and duration. */
import { type ChildProcess, fork } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Asked } from './program-child.ts';
import { unwrapped } from './text.ts';
import { HANG_MS } from './tier.ts';

const CHILD = fileURLToPath(new URL('program-child.js', import.meta.url));

export interface ProgramRun {
  exitCode: number;
  stdout: Buffer;
  /** With each message on one line, because the line breaks depend on the length of its paths. */
  stderr: string;
  wrappedStderr: string;
  tookMs: number;
}

export class ProgramRuns {
  readonly #child: ChildProcess;
  readonly #paths: readonly [stdout: string, stderr: string];

  private constructor(child: ChildProcess, paths: readonly [string, string]) {
    this.#child = child;
    this.#paths = paths;
  }

  /** Starts the child process. Output goes through files in `directory`, which must not exist. */
  static async start(directory: string): Promise<ProgramRuns> {
    mkdirSync(directory);
    const paths = [join(directory, 'stdout'), join(directory, 'stderr')] as const;
    const files = paths.map((path) => openSync(path, 'a'));
    const child = fork(CHILD, { stdio: ['ignore', ...files, 'ipc'] });
    for (const file of files) closeSync(file);
    const runs = new ProgramRuns(child, paths);
    await runs.#answer();
    return runs;
  }

  /** Runs one command. Kills the process and fails if it hangs. */
  async run(argv: readonly string[], where: Omit<Asked, 'argv'> = {}): Promise<ProgramRun> {
    for (const path of this.#paths) truncateSync(path);
    this.#child.send({ argv, ...where } satisfies Asked);
    const { exitCode, tookMs } = (await this.#answer()) as Pick<ProgramRun, 'exitCode' | 'tookMs'>;
    const [stdout, stderr] = this.#paths;
    const wrappedStderr = readFileSync(stderr, 'utf8');
    return {
      exitCode,
      tookMs,
      stdout: readFileSync(stdout),
      stderr: unwrapped(wrappedStderr),
      wrappedStderr,
    };
  }

  #answer(): Promise<unknown> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const fail = (why: string): void => {
        settle();
        child.kill('SIGKILL');
        reject(new Error(`${why}\n${readFileSync(this.#paths[1], 'utf8')}`));
      };
      const timer = setTimeout(() => fail(`no answer after ${HANG_MS} ms`), HANG_MS);
      const ended = (code: number | null): void => fail(`the program ended with ${code}`);
      const answered = (message: unknown): void => {
        settle();
        resolve(message);
      };
      const settle = (): void => {
        clearTimeout(timer);
        child.off('exit', ended).off('message', answered);
      };
      child.once('exit', ended).once('message', answered);
    });
  }

  stop(): void {
    this.#child.removeAllListeners('exit');
    this.#child.kill('SIGKILL');
  }
}
