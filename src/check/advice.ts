/** Commands that hints and reports suggest: to report all damage, to show what is left, and to restore. */
import { pathArgument } from '../bytes/text/shell.ts';
import { CorruptError } from '../errors.ts';

/** Returns a copy of the error with a hint that suggests running `snapshot verify` on `path`. */
export function withVerify(error: CorruptError, path: string, cause: unknown, walDir?: string): CorruptError {
  return new CorruptError(error.code, error.message, {
    ...(error.where ? { where: error.where } : {}),
    ...(error.upstream ? { upstream: error.upstream } : {}),
    hint: `etcdkit snapshot verify ${pathArgument(path)}${walDir === undefined ? '' : ` --wal-dir ${pathArgument(walDir)}`}`,
    ...(cause === error ? {} : { cause }),
  });
}

/** Adds the verify hint to a `CorruptError` that has no hint. Returns other errors unchanged. */
export function advised(error: unknown, path: string, walDir?: string): unknown {
  return error instanceof CorruptError && !error.hint ? withVerify(error, path, error.cause, walDir) : error;
}

/** Returns the hint for a backup whose SHA-256 does not match. */
export function digestHint(path: string): string {
  return `if there is no intact copy, see what is still readable: etcdkit recover ${pathArgument(path)}`;
}

/** Returns the command that restores a whole cluster. Its revision will be above that of each `old` input. */
export function restoreCommand(path: string, old: readonly string[] = []): string {
  const flags = old.map((one) => ` --old-data-dir ${pathArgument(one)}`).join('');
  return `etcdkit restore ${pathArgument(path)} --all-members out${flags}`;
}
