/** Runs the program as a process. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { unwrapped, unwrappedOutput } from '../support/text.ts';

/** Repository root, relative to `dist/test/cli`. */
export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
export const BIN = fileURLToPath(new URL('../../../bin/etcdkit.js', import.meta.url));

/** Each sentence is on one line, because the line breaks depend on the length of its paths. */
export interface Ran {
  stdout: string;
  stderr: string;
  exitCode: number | null;
}

export function runProgram(args: readonly string[], environment: Record<string, string> = {}): Ran {
  const { ETCDKIT_COMPAT: _, ...inherited } = process.env;
  const result = spawnSync(process.execPath, [BIN, ...args], {
    encoding: 'utf8',
    env: { ...inherited, ...environment },
    maxBuffer: 1 << 28,
  });
  return {
    stdout: unwrappedOutput(args, result.stdout),
    stderr: unwrapped(result.stderr),
    exitCode: result.status,
  };
}
