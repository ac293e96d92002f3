/** Finds the reason why the input of a restore has failed, and the ways to restore it anyway. */
import { Pacer } from '../../base/work/pacer.ts';
import { verifyCommand } from '../../check/advice.ts';
import { type Adviser, blameInput } from '../../check/input-error.ts';
import { CorruptError, ToolError } from '../../errors.ts';
import { findFileCause } from '../../input/file-cause.ts';
import type { OpenedInput } from '../../input/input.ts';
import { hintSteps, step } from '../../base/text/step.ts';
import type { RequiredDigest } from './write/source.ts';

/** Replaces an error by its likely cause: a file that has changed, or for a wrong membership a wrong SHA-256. */
export async function findLikelyCause(error: unknown, digest: RequiredDigest): Promise<unknown> {
  const isAboutMembers = error instanceof ToolError && error.code === 'restore.membership';
  if (!(error instanceof CorruptError) && !isAboutMembers) return error;
  try {
    digest.assertUnchanged();
    await digest.assertGood();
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

/** Returns the final error of a damaged file, with the ways to restore it. */
export function explainDamage(damage: ToolError, input: OpenedInput): Promise<unknown> {
  return explainFile(damage, input, (hints) => [
    ...hints,
    step('to see the damage', verifyCommand(input.name, undefined)),
    'to restore the keys that are left, add --accept-loss',
  ]);
}

/** Returns the error for a damaged file that was not recovered. The damage explains more than the failed recovery. */
export async function afterFailedRecovery(
  damage: ToolError,
  input: OpenedInput,
  failure: unknown,
): Promise<unknown> {
  if (!(failure instanceof ToolError)) return failure;
  if (failure.code === 'recover.nothing') return await explainFile(damage, input);
  const isRefused = failure.code === 'recover.loss' && damage instanceof CorruptError;
  return isRefused ? await explainFile(damage, input, () => hintSteps(failure)) : failure;
}

async function explainFile(damage: ToolError, input: OpenedInput, advise?: Adviser): Promise<unknown> {
  const { name, context } = input;
  const cause = await findFileCause(input, new Pacer({ signal: context.signal }));
  return await blameInput(damage, [{ path: name, cause }], context, advise);
}
