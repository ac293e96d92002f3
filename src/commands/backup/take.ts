/**
 * Saves one backup from a healthy member to a directory or an S3 prefix, and then prunes older ones.
 *
 * Two jobs at once need no lock. A job lists the destination before it asks the cluster for anything, and compares with
 * and prunes only the files of that list. They are older than its own backup, which it has read back by then. So a job
 * never removes a newer backup, and two jobs cannot remove each other's.
 */
import { onDispose } from '../../base/closing.ts';
import { argument, sh } from '../../base/text/shell.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { leavesUnchecked } from '../../check/report.ts';
import { CorruptError, type Finding, RefusedError, ToolError } from '../../errors.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import { formatId } from '../../format/ids.ts';
import type { HostOptions } from '../../host/find.ts';
import { Root } from '../../host/root.ts';
import { catalog, type Series } from '../../backups/catalog.ts';
import { describeFall } from '../../backups/falls.ts';
import { type BackupMark, isUsable } from '../../backups/name.ts';
import { listSeriesWarnings } from '../../backups/warnings.ts';
import type { Context } from '../../context.ts';
import { readFolder } from '../../input/folder.ts';
import { ScratchDirectory } from '../../input/scratch-directory.ts';
import { openDestination } from './destination.ts';
import { toListedFiles } from './listing.ts';
import { prunePieces, removeAbandoned, removeBackups } from './removal.ts';
import { storeBackup } from './storing.ts';
import { chooseMembers } from '../../client/member-choice.ts';
import { type LeftOutPath, listMissingPaths, readIncludedFiles } from './included.ts';
import {
  formatRules,
  listExpired,
  planRetention,
  type RetentionRules,
  type RunRules,
} from '../../backups/retention.ts';
import { chooseDefaultSource, warnOfNewSeries } from './source.ts';
import type { SseOptions } from './sse.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { readHostOptions } from '../../host/options.ts';
import type { RunOptions } from '../../ui/options.ts';
import { step } from '../../base/text/step.ts';
import { andMore } from '../../base/text/humanize.ts';
import { fetchFromAny } from './fetching.ts';

const LEFT_OUT_SHOWN_MAX = 10;

/** The options of `backup` that apply to each backup. */
export interface SingleBackupOptions
  extends RunOptions, ConnectionOptions, HostOptions, RetentionRules, SseOptions {
  /** Name of the series of this job. Defaults to a hash of the endpoints. */
  source?: string | undefined;
  /** Defaults to `gzip`. `zstd` is faster, and its files are smaller. */
  compress?: 'gzip' | 'zstd' | undefined;
  /** Public keys of age, `age1…`. Each of their secret keys can decrypt the backup. */
  encryptTo?: readonly string[] | undefined;
  /** Files and folders to store with the backup, such as `/etc/kubernetes/pki`. It needs `encryptTo`. */
  include?: readonly string[] | undefined;
  /** Receives the error whose code is in `failure` of the result. */
  onFailure?: ((error: ToolError) => void) | undefined;
}

/** @internal */
export type BackupJob = SingleBackupOptions & RunRules & { fromCommand?: { isCompatible: boolean } };

/** The result of `backup`. */
export interface BackupResult {
  /** Path or URL of the new backup. */
  output: string;
  /** The member that has sent it. */
  endpoint: string;
  /** Id of the cluster. */
  clusterId: string;
  /** The source in the name of the backup. */
  source: string;
  /** Revision of the backup. */
  revision: number;
  /** Number of live keys. */
  keyCount: number;
  /** Size of the stored file. */
  sizeBytes: number;
  /** The keys and the CA that Kubernetes needs in order to use the backup. Null for other data. */
  kubernetes: KubeNeeds | null;
  /** Number of files that are stored with it. */
  includedCount: number;
  /** The files to include that are not stored, each with its reason. */
  leftOut: LeftOutPath[];
  /** Paths on this host that a new host would need, and that are not stored with it. */
  missingPaths: string[];
  /** Paths of the backups that were removed. */
  prunedPaths: string[];
  /** Whether the removed backups stay as old versions, because the bucket has versioning. */
  hasOldVersions: boolean;
  /** Number of usable backups of this series that remain, including the new one. */
  keptCount: number;
  /** Number of backups of this series that have other rules or none, so that only `backupPrune` removes them. */
  otherRulesCount: number;
  /** Members that were passed over, alarms, and an open fall. */
  warnings: string[];
  /** Code of an error after the backup was stored: `backup.regressed`, `backup.split`, `backup.included`, `backup.unencrypted`, `kube.encrypted` or one of pruning. */
  failure: string | null;
  /** Duration of the job. */
  tookMs: number;
}

/**
 * Takes, verifies, stores and reads back a backup, and then prunes. Throws if no good backup was stored, and then has
 * removed no good one. A backup that fails its check is still stored, with the suffix `.damaged` or `.unchecked`.
 * @internal
 */
export async function takeBackup(
  folder: string,
  server: EndpointOptions,
  options: BackupJob,
  context: Context,
): Promise<BackupResult> {
  const { encryptTo = [], include = [] } = options;
  const root = new Root(readHostOptions(options, context.environment).root);
  const { files: included, leftOut } = readIncludedFiles(include, root);
  const began = performance.now();
  context.expectPhases?.(5);
  const isEncrypted = encryptTo.length > 0;
  const destination = await openDestination(folder, options, context);
  const { entries, isMember } = await readFolder(folder, context);
  if (isMember)
    throw new RefusedError('restore.target-exists', `${folder} holds the files of a member`, {
      hint: 'keep the backups in a directory of their own, on another disk',
    });

  const scratch = new ScratchDirectory(folder);
  using _ = onDispose(() => scratch.remove());
  const warnings: string[] = [];
  const choice = await chooseMembers(server, context);
  const compression = options.compress === 'zstd' ? 'zst' : 'gz';
  const form = { directory: scratch.path, warnings, compression, encryptTo, included } as const;
  const keepsBytes = options.fromCommand?.isCompatible;
  const fetched = await fetchFromAny(server, { ...choice, ...form, keepsBytes }, context);
  const { timeMs, revision, keyCount, damage } = fetched;
  const { endpoint, clusterId } = fetched.member;
  await using packing = fetched.packing;
  const createCheck = await packing.finish();
  const { packed } = packing;
  const failures = listShortfalls(choice.splits, leftOut, endpoint);
  if (fetched.keyFailure) failures.push(fetched.keyFailure);
  const listed = toListedFiles(folder, entries);
  const source = options.source ?? chooseDefaultSource(server, fetched.member, catalog(listed));
  const content = included.size > 0 ? 'tar' : 'db';
  const extension = isEncrypted
    ? (`.${content}.${compression}.age` as const)
    : (`.db.${compression}` as const);
  const mark = chooseMark(damage, failures);
  const index = options.periodSeconds === undefined ? undefined : fetched.index;
  const name = { timeMs, clusterId, source, revision, keyCount, index, extension, mark } as const;
  const { path, shortfall } = await storeBackup(
    { folder, destination, name, rules: options, packed, createCheck },
    context,
  );
  if (shortfall) failures.push(shortfall);

  // A later time is in the future, so that this run removes no newer backup.
  const all = catalog([...listed, { path, sizeBytes: packed.size }], timeMs);
  const series = all.find(({ backups }) => backups.some((stored) => stored.path === path))!;
  const expired = listExpired(planRetention(series, options, 'own'));
  const pruning = await removeBackups(destination, expired, context);
  if (!pruning.failure && index !== undefined)
    pruning.failure = await prunePieces(folder, { series, expired }, { ...options, scope: 'own' }, context);
  if (!pruning.failure) await removeAbandoned(destination, name, context);
  if (damage) {
    const message = `the backup of ${endpoint} fails its check: ${damage.message}; it is kept as ${path}`;
    throw new (mark === 'unchecked' ? ToolError : CorruptError)(damage.code, message, {
      hint: step('', sh`etcdkit verify ${argument(path)}`),
    });
  }
  warnings.push(...warnOfNewSeries(series, all));
  if (series.past.length < series.backups.length)
    warnings.push(`${series.backups.at(-1)!.path} has a later time than the new backup: check the clock`);
  const regression = findRegression(series, path);
  if (regression) failures.unshift(regression);
  warnings.push(...listSeriesWarnings([regression ? { ...series, openFall: undefined } : series]));
  const [failure, ...further] = [...failures, ...(pruning.failure ? [pruning.failure] : [])];
  warnings.push(...further.map(({ message }) => message));
  if (failure) options.onFailure?.(failure);
  const removed = new Set(pruning.removedPaths);
  const rules = formatRules(options);
  return {
    output: path,
    endpoint,
    clusterId: formatId(clusterId),
    source,
    revision,
    keyCount,
    sizeBytes: packed.size,
    kubernetes: fetched.kubernetes ?? null,
    includedCount: included.size,
    leftOut,
    missingPaths: listMissingPaths(root, fetched.kubernetes, included),
    prunedPaths: pruning.removedPaths,
    hasOldVersions: destination.hasOldVersions,
    keptCount: series.backups.filter((stored) => isUsable(stored) && !removed.has(stored.path)).length,
    otherRulesCount: rules === '' ? 0 : series.past.filter((stored) => stored.rules !== rules).length,
    warnings,
    failure: failure?.code ?? null,
    tookMs: Math.round(performance.now() - began),
  };
}

/** Returns the error for a fall to the new backup at `path`. */
function findRegression({ falls, openFall }: Series, path: string): ToolError | undefined {
  const fall = falls.find(({ after }) => after.path === path);
  if (!fall) return undefined;
  return new CorruptError(
    'backup.regressed',
    `${describeFall(fall)} between ${fall.before.path} and ${path}`,
    {
      hint: `if the cluster has lost data, restore ${openFall!.before.path}`,
    },
  );
}

/** Returns the errors of a run that stores a good database, but not all that was asked for. */
function listShortfalls(
  splits: readonly string[],
  leftOut: readonly LeftOutPath[],
  endpoint: string,
): ToolError[] {
  const errors: ToolError[] = [];
  if (splits.length > 0)
    errors.push(
      new CorruptError('backup.split', `${splits.join('; ')}, so only the history of ${endpoint} is stored`, {
        hint: 'back up each other endpoint by itself; if they should be one cluster, run etcdkit doctor on their hosts',
      }),
    );
  if (leftOut.length > 0) {
    const shown = leftOut.slice(0, LEFT_OUT_SHOWN_MAX).map(({ path, reason }) => `${path} (${reason})`);
    const more = andMore(leftOut.length - shown.length, 'path');
    errors.push(
      new ToolError('backup.included', `the backup is stored, but without ${shown.join(', ')}${more}`, {
        hint: `repair or remove what is left out, or pass other paths to ${flagText('include')}`,
      }),
    );
  }
  return errors;
}

function chooseMark(damage: Finding | undefined, shortfalls: readonly ToolError[]): BackupMark {
  if (damage) return leavesUnchecked(damage) ? 'unchecked' : 'damaged';
  return shortfalls.length > 0 ? 'incomplete' : 'good';
}
