/** `backup prune`: applies rules to the backups of one source, whatever rules they were stored under. */
import { basename } from 'node:path';
import { catalog, nameSeries, type Series, type StoredBackup } from '../../backups/catalog.ts';
import {
  formatRules,
  listExpired,
  planRetention,
  type Retention,
  type RetentionRules,
} from '../../backups/retention.ts';
import { isFollowed } from '../../backups/streams.ts';
import { listSeriesWarnings } from '../../backups/warnings.ts';
import { plural } from '../../base/text/humanize.ts';
import type { Context } from '../../context.ts';
import { RefusedError, ToolError, UsageError } from '../../errors.ts';
import { listStreams } from '../../input/pieces.ts';
import { confirmPlan } from '../../ui/confirm.ts';
import { flagText } from '../../ui/flags.ts';
import type { RunOptions } from '../../ui/options.ts';
import { openDestination } from './destination.ts';
import { countExpiredPieces } from './listed-pieces.ts';
import { type ListedSeries, toListedSeries } from './listed-series.ts';
import { listDestination, toListedFiles } from './listing.ts';
import { prunePieces, removeBackups } from './removal.ts';

/** The options of `backupPrune`. It needs a rule or a name, and `yes`, `onConfirm` or `dryRun`. */
export interface BackupPruneOptions extends RunOptions, RetentionRules {
  /** The source whose backups are pruned. Defaults to that of `names`, or to the only one. */
  source?: string | undefined;
  /** Names or paths of backups to remove, whatever keeps them. */
  names?: readonly string[] | undefined;
  /** Returns the plan, and removes nothing. */
  dryRun?: boolean | undefined;
  /** Removes without a confirmation. */
  yes?: boolean | undefined;
  /** Receives the plan before the first removal. */
  onPlan?: ((plan: BackupPrunePlan) => void) | undefined;
  /** Confirms the plan by returning true. */
  onConfirm?: ((plan: BackupPrunePlan) => boolean | Promise<boolean>) | undefined;
}

/** The plan of `backupPrune`. */
export interface BackupPrunePlan {
  /** The directory or prefix. */
  destination: string;
  /** The series of the source. A backup without a reason in `keptFor` is to be removed. */
  series: ListedSeries[];
  /** Number of the pieces of `backup --follow` that no recent backup needs afterwards. They are removed too. */
  expiredPieceCount: number;
  /** Open falls, and a source that two clusters share. */
  warnings: string[];
}

/** The result of `backupPrune`. */
export interface BackupPruneResult extends BackupPrunePlan {
  /** Whether only the plan was asked for. */
  dryRun: boolean;
  /** Paths of the backups that were removed. */
  prunedPaths: string[];
  /** Whether the removed backups stay as old versions, because the bucket has versioning. */
  hasOldVersions: boolean;
}

type Planned = Array<[Series, Retention]>;

/** Plans, asks and removes. Throws `declined`, `backup.choice`, and `io.` and `s3.` errors. */
export async function backupPrune(
  folder: string,
  options: BackupPruneOptions,
  context: Context,
): Promise<BackupPruneResult> {
  const { names = [], dryRun = false } = options;
  if (formatRules(options) === '' && names.length === 0)
    throw new UsageError(
      'usage.arguments',
      `backup prune needs a ${flagText('keep')} flag, or the name of a backup`,
    );
  const planned = await planPruning(folder, options, context);
  const followed = planned.filter(([{ backups }]) => backups.some(isFollowed));
  const streams = followed.length > 0 ? await listStreams(folder, context) : [];
  // Without this rule, only the job knows which backups are recent.
  const rules = { ...options, scope: options.keep === undefined ? 'own' : 'all' } as const;
  const plan: BackupPrunePlan = {
    destination: folder,
    series: planned.map(([series, retention]) => toListedSeries(series, retention)),
    expiredPieceCount: countExpiredPieces(followed, streams, rules),
    warnings: listSeriesWarnings(planned.map(([series]) => series)),
  };
  const expired = listAllExpired(planned);
  if (dryRun || expired.length + plan.expiredPieceCount === 0)
    return { ...plan, dryRun, prunedPaths: [], hasOldVersions: false };
  options.onPlan?.(plan);
  if (!options.yes) {
    await confirmPlan(plan, options);
    assertStillExpired(expired, await planPruning(folder, options, context));
  }
  const destination = await openDestination(folder, {}, context);
  const removal = await removeBackups(destination, expired, context);
  const { removedPaths } = removal;
  let { failure } = removal;
  for (const [series] of followed) failure ??= await prunePieces(folder, { series, expired }, rules, context);
  if (failure) {
    const message = `${failure.message}; ${removedPaths.length} of ${plural(expired.length, 'backup')} are removed`;
    throw new ToolError(failure.code, message, { hint: 'run the command again', cause: failure });
  }
  return { ...plan, dryRun, prunedPaths: removedPaths, hasOldVersions: destination.hasOldVersions };
}

const listAllExpired = (planned: Planned): StoredBackup[] =>
  planned.flatMap(([, retention]) => listExpired(retention));

async function planPruning(folder: string, options: BackupPruneOptions, context: Context): Promise<Planned> {
  const all = catalog(toListedFiles(folder, await listDestination(folder, context)));
  const named = (options.names ?? []).map((name) => findNamed(all, name, folder));
  const source = options.source ?? chooseSource(all, named, folder);
  const own = all.filter((series) => nameSeries(series) === source);
  if (own.length === 0) throw new ToolError('io.not-found', `${folder} has no backup from source ${source}`);
  const stranger = named.find((backup) => !own.some(({ backups }) => backups.includes(backup)));
  if (stranger) throw new UsageError('usage', `${stranger.path} is not from source ${source}`);
  return own.map((series) => {
    const retention = planRetention(series, options, 'all');
    for (const backup of named) if (retention.has(backup)) retention.set(backup, []);
    return [series, retention];
  });
}

function findNamed(all: readonly Series[], name: string, folder: string): StoredBackup {
  const backup = all.flatMap(({ backups }) => backups).find(({ path }) => basename(path) === basename(name));
  if (backup) return backup;
  throw new ToolError('io.not-found', `${folder} has no backup that is named ${basename(name)}`);
}

/** Returns the source of the first named backup, or the only source. */
function chooseSource(all: readonly Series[], [first]: readonly StoredBackup[], folder: string): string {
  const candidates = all.filter(({ backups }) => first === undefined || backups.includes(first));
  const [source, ...others] = new Set(candidates.map(nameSeries));
  if (source === undefined)
    throw new ToolError('io.not-found', `${folder} has no backup that etcdkit backup has named`);
  if (others.length === 0) return source;
  throw new RefusedError(
    'backup.choice',
    `${folder} has backups of the sources ${[source, ...others].join(', ')}`,
    {
      hint: `select one with ${flagText('source')}`,
    },
  );
}

/** A job can have pruned the backups that the plan keeps, or stored a fall, while the operator read the plan. */
function assertStillExpired(expired: readonly StoredBackup[], current: Planned): void {
  const kept = current.flatMap(([, retention]) => [...retention].filter(([, reasons]) => reasons.length > 0));
  const needed = kept.find(([{ path }]) => expired.some((backup) => backup.path === path));
  if (needed)
    throw new RefusedError(
      'backup.choice',
      `nothing was removed: the folder has changed, and ${needed[0].path} now stays`,
      {
        hint: 'run the command again',
      },
    );
}
