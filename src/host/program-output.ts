/** Runs a program of this host that only reports something, such as `journalctl`. */
import { execFile, type ExecFileOptions } from 'node:child_process';

/** A host that is too busy for etcd also needs seconds to start a program. */
const TIMEOUT_MS = 10_000;

/** Returns the standard output, also of a program that fails or is killed for its delay. It is empty for a missing one. */
export function readProgramOutput(
  program: string,
  args: readonly string[],
  options: Pick<ExecFileOptions, 'env' | 'maxBuffer'> = {},
): Promise<string> {
  const limits = { ...options, timeout: TIMEOUT_MS, killSignal: 'SIGKILL' } as const;
  return new Promise((resolve) => execFile(program, args, limits, (_, stdout) => resolve(stdout)));
}
