/** Restores from a stopped member or a damaged file, through a recovered backup next to the target. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { andMore } from '../../../bytes/text/humanize.ts';
import { listNames, nearestExisting } from '../../../bytes/disk/directory.ts';
import { temporaryPath } from '../../../bytes/disk/temporary-name.ts';
import { argument, sh } from '../../../bytes/text/shell.ts';
import { recoverCommand } from '../../../check/advice.ts';
import { CorruptError, RefusedError, ToolError, UsageError } from '../../../errors.ts';
import type { Context } from '../../../input/context.ts';
import type { OpenedInput } from '../../../input/input.ts';
import type { RecoveryOptions } from '../../../recovery/plan.ts';
import { assertOutside } from '../../output-path.ts';
import { describeLosses, lacksOnlyTail, type RecoverReport } from '../../recover-summary.ts';
import type { KnownLosses } from '../../recover.ts';
import { type MemberTarget, walDirOf } from './target.ts';

/** The options of a restore that affect the recovery of its input. */
export interface DirectoryOptions extends RecoveryOptions {
  /** WAL directory of the input, if it is outside its data directory. */
  sourceWalDir?: string | undefined;
  /** Restores what is left, even if data is lost or may be lost. */
  acceptsLoss?: boolean | undefined;
  /** Runs all checks without creating the target. */
  isDryRun?: boolean;
}

/** Throws `UsageError` if an option for directories is given with a file. */
export function assertOptionsApply({ path, isDirectory }: OpenedInput, options: DirectoryOptions): void {
  const flags = {
    '--ignore-cluster-id': options.isClusterIdIgnored,
    '--source-wal-dir': options.sourceWalDir !== undefined,
    '--keep-tail': options.keepsTail,
  };
  const [flag] = Object.entries(flags).find(([, isSet]) => isSet) ?? [];
  if (flag === undefined || isDirectory) return;
  throw new UsageError('usage.arguments', `${flag} requires a data directory, but ${path} is not one`);
}

/**
 * Recovers the input into a temporary backup next to the target. Disposing of the result removes the backup. Throws
 * `recover.loss` if data would be lost, unless `acceptsLoss` is set.
 */
export async function recoverTemporaryBackup(
  input: OpenedInput,
  options: DirectoryOptions & { target: MemberTarget },
): Promise<{ report: RecoverReport; output: string } & Disposable> {
  const { target, sourceWalDir: walDir, acceptsLoss } = options;
  const { name, context } = input;
  for (const output of [target.dataDir, walDirOf(target)]) assertOutside(output, name, walDir ?? name);
  const folder = options.isDryRun ? tmpdir() : nearestExisting(dirname(resolve(target.dataDir)));
  const output = temporaryPath(join(folder, basename(resolve(target.dataDir))));
  const remove = (): void => removeBackup(output, context);
  try {
    if (!acceptsLoss && input.isDirectory) input.assertSound();
    const { recoverOpened } = await import('../../recover.ts');
    const refusal = acceptsLoss ? undefined : (known: KnownLosses) => lossError(known, input, walDir);
    const report = await recoverOpened([input], { ...options, output, refusal }, context);
    return { report, output, [Symbol.dispose]: remove };
  } catch (error) {
    remove();
    throw error;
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

function lossError(plan: KnownLosses, input: OpenedInput, walDir: string | undefined): RefusedError {
  const [first, ...more] = describeLosses(lacksOnlyTail(plan) ? { ...plan, affected: [] } : plan);
  const rest = andMore(more.length, 'problem');
  const isWalMissing = input.isDirectory && listNames(input.walFiles.walDir).length === 0;
  const remedy = isWalMissing
    ? 'use --source-wal-dir if the WAL is elsewhere'
    : `to see all losses: ${recoverCommand(input.name, walDir)}`;
  return new RefusedError('recover.loss', `restoring ${input.name} can lose data: ${first}${rest}`, {
    hint: lacksOnlyTail(plan) ? 'pass --keep-tail' : `${remedy}\n--accept-loss restores what is left`,
  });
}

/** Removes the temporary backup. A failure is only logged, because the restore does not depend on it. */
function removeBackup(path: string, { disk, log }: Context): void {
  if (!existsSync(path)) return;
  try {
    disk.remove(path);
  } catch {
    log.warn({ path }, 'the temporary backup could not be removed; it is safe to delete');
  }
}
