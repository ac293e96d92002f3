/** Finds the reason why the input of a restore has failed, and the ways to restore it anyway. */
import { argument, sh } from '../../base/text/shell.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import type { RequiredDigest } from './source.ts';

interface Explained {
  digest: RequiredDigest;
  signal: AbortSignal | undefined;
}

/** Replaces an error by its likely cause: a file that has changed, or for a wrong membership a wrong SHA-256. */
export async function findLikelyCause(error: unknown, { digest, signal }: Explained): Promise<unknown> {
  const isAboutMembers = error instanceof ToolError && error.code === 'restore.membership';
  if (!(error instanceof CorruptError) && !isAboutMembers) return error;
  try {
    digest.assertUnchanged();
    await digest.assertGood(signal);
    return error;
  } catch (cause) {
    if (!(cause instanceof ToolError)) return error;
    if (!(error instanceof CorruptError && cause instanceof CorruptError)) return cause;
    // Other commands name the damaged page too. etcdutl checks the SHA-256 first.
    const { code, message, where = {} } = error;
    return new CorruptError(code, message, { where, upstream: cause.upstream!, cause });
  }
}

/** Returns whether a restore failed because of its input file, so that a recovery may succeed. */
export function isInputDamage(error: unknown, path: string): error is ToolError {
  if (!(error instanceof ToolError) || error.where?.file !== path || error.code === 'backup.changing')
    return false;
  return (
    error instanceof CorruptError || error.code === 'backup.digest-missing' || error.code === 'io.failed'
  );
}

/** Adds the ways to restore a damaged file to the hint. */
export function withRecoveryHint(error: ToolError, name: string): ToolError {
  if (!(error instanceof CorruptError)) return error;
  const next = `to see the damage: ${sh`etcdkit verify ${argument(name)}`}\nto restore the keys that are left, add --accept-loss`;
  const { code, message, where = {}, hint, upstream = message } = error;
  return new CorruptError(code, message, {
    where,
    upstream,
    hint: hint
      ? `${hint}
${next}`
      : next,
    cause: error,
  });
}

/** Returns the error for a damaged file that was not recovered. The damage explains more than the failed recovery. */
export function afterFailedRecovery(damage: unknown, failure: unknown): unknown {
  if (!(failure instanceof ToolError) || !(damage instanceof ToolError)) return failure;
  if (failure.code === 'recover.nothing') return damage;
  if (failure.code !== 'recover.loss' || !(damage instanceof CorruptError)) return failure;
  const { code, message, where = {}, upstream = message } = damage;
  return new CorruptError(code, message, { where, upstream, hint: failure.hint!, cause: damage });
}
