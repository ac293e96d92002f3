/** The recovery of a restore's input, if that is a stopped member or a damaged file. */
import { listNames } from '../../base/fs/directory.ts';
import { recoverCommand } from '../../check/advice.ts';
import { RefusedError, UsageError } from '../../errors.ts';
import type { OpenedInput } from '../../input/input.ts';
import { mayHavePieces } from '../../input/operand.ts';
import type { Context } from '../../context.ts';
import type { Followed } from '../../recovery/followed.ts';
import { assertOutside } from '../../output/path.ts';
import { describeFirstLoss, type KnownLosses, lacksOnlyTail } from '../../recovery/recover-summary.ts';
import type { Recovery } from '../../recovery/recover-opening.ts';
import type { RestoreRequest } from './request.ts';
import { pickFirstTarget, locateWalDir } from '../../output/member-target.ts';
import { argument, option, sh } from '../../base/text/shell.ts';
import { formatUntil } from '../../recovery/evidence/until-text.ts';
import { step } from '../../base/text/step.ts';

/** Throws `UsageError` if an option for directories is given with a file, or the reverse. */
export function assertOptionsApply({ path, isDirectory }: OpenedInput, options: RestoreRequest): void {
  if ((isDirectory || options.until || options.followed) && (options.layout ?? 'packed') !== 'packed')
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
export async function openInputRecovery(
  input: OpenedInput,
  options: RestoreRequest,
  base?: OpenedInput,
): Promise<Recovery> {
  const { sourceWalDir: walDir, acceptLoss } = options;
  const target = pickFirstTarget(options.target);
  const { name, context } = input;
  for (const output of [target.dataDir, locateWalDir(target)]) assertOutside(output, name, walDir ?? name);
  const { openRecovery } = await import('../../recovery/recover-opening.ts');
  const refusal = acceptLoss ? undefined : (known: KnownLosses) => lossError(known, input, options);
  return await openRecovery(base ? [input, base] : [input], { ...options, refusal }, context);
}

/** Like {@link openInputRecovery}. Returns undefined unless the path is a destination of `backup --follow` whose pieces count. */
export async function openDestinationRecovery(
  folder: string,
  options: RestoreRequest,
  context: Context,
): Promise<Followed | undefined> {
  if (options.isCompatible || !mayHavePieces(folder)) return undefined;
  const { findDestination } = await import('../../input/pieces.ts');
  const destination = options.destination ?? (await findDestination(folder, context));
  if (!destination) return undefined;
  const { openFollowed } = await import('../../recovery/followed.ts');
  const { until, targetVersion, acceptLoss, isTrial } = options;
  const refusal = acceptLoss
    ? undefined
    : (known: KnownLosses) => lossError(known, { name: folder }, options);
  const use = isTrial ? 'drill' : 'restore';
  const followed = await openFollowed({ folder, destination, use, until, targetVersion, refusal }, context);
  if (followed) options.onFollowed?.(followed);
  return followed;
}

function lossError(
  plan: KnownLosses,
  input: OpenedInput | { name: string },
  options: RestoreRequest,
): RefusedError {
  const { sourceWalDir, base, until } = options;
  const point = until
    ? sh` ${[...(base === undefined ? [] : [argument(base)]), option('until', formatUntil(until))]}`
    : '';
  const loss = describeFirstLoss(lacksOnlyTail(plan) ? { ...plan, affected: [] } : plan);
  const isWalMissing =
    'walFiles' in input && input.isDirectory && listNames(input.walFiles.walDir).length === 0;
  const remedy = isWalMissing
    ? 'use --source-wal-dir if the WAL is elsewhere'
    : step('to see all losses', sh`${recoverCommand(input.name, sourceWalDir)}${point}`);
  return new RefusedError('recover.loss', `restoring ${input.name} can lose data: ${loss}`, {
    hint: lacksOnlyTail(plan) ? 'pass --keep-tail' : [remedy, '--accept-loss restores what is left'],
  });
}
