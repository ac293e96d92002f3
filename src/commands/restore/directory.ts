/** The recovery of a restore's input, if that is a stopped member or a damaged file. */
import { listNames } from '../../base/fs/directory.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { recoverCommand } from '../../check/advice.ts';
import { CorruptError, RefusedError, ToolError, UsageError } from '../../errors.ts';
import type { OpenedInput } from '../../input/input.ts';
import { assertOutside } from '../../output/path.ts';
import { describeFirstLoss, type KnownLosses, lacksOnlyTail } from '../../recovery/recover-summary.ts';
import type { Recovery } from '../../recovery/recover.ts';
import type { RestoreRequest } from './request.ts';
import { pickFirstTarget, locateWalDir } from '../../output/member-target.ts';

/** Throws `UsageError` if an option for directories is given with a file, or the reverse. */
export function assertOptionsApply({ path, isDirectory }: OpenedInput, options: RestoreRequest): void {
  if ((isDirectory || options.until) && (options.layout ?? 'packed') !== 'packed')
    throw new UsageError(
      'usage.arguments',
      `--preserve-layout copies the pages of a file, but ${path} has to be recovered first`,
    );
  const flags = {
    '--ignore-cluster-id': options.ignoreClusterId,
    '--source-wal-dir': options.sourceWalDir !== undefined,
    '--keep-tail': options.keepTail,
  };
  const [flag] = Object.entries(flags).find(([, isSet]) => isSet) ?? [];
  if (flag === undefined || isDirectory) return;
  throw new UsageError('usage.arguments', `${flag} requires a data directory, but ${path} is not one`);
}

/** Recovers the input; the caller disposes of the result. Throws `recover.loss` for a loss, unless `acceptLoss` is set. */
export async function openInputRecovery(input: OpenedInput, options: RestoreRequest): Promise<Recovery> {
  const { sourceWalDir: walDir, acceptLoss } = options;
  const target = pickFirstTarget(options.target);
  const { name, context } = input;
  for (const output of [target.dataDir, locateWalDir(target)]) assertOutside(output, name, walDir ?? name);
  const { openRecovery } = await import('../../recovery/recover.ts');
  const refusal = acceptLoss ? undefined : (known: KnownLosses) => lossError(known, input, walDir);
  return await openRecovery([input], { ...options, refusal }, context);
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

function lossError(plan: KnownLosses, input: OpenedInput, walDir: string | undefined): RefusedError {
  const loss = describeFirstLoss(lacksOnlyTail(plan) ? { ...plan, affected: [] } : plan);
  const isWalMissing = input.isDirectory && listNames(input.walFiles.walDir).length === 0;
  const remedy = isWalMissing
    ? 'use --source-wal-dir if the WAL is elsewhere'
    : `to see all losses: ${recoverCommand(input.name, walDir)}`;
  return new RefusedError('recover.loss', `restoring ${input.name} can lose data: ${loss}`, {
    hint: lacksOnlyTail(plan) ? 'pass --keep-tail' : `${remedy}\n--accept-loss restores what is left`,
  });
}
