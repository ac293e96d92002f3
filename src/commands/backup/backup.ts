/**
 * `backup`: saves a backup from a healthy member to a directory or an S3 prefix, and then prunes older ones.
 *
 * Two jobs at once need no lock. A job lists the destination before it asks the cluster for anything, and compares with
 * and prunes only the files of that list. They are older than its own backup, which it has read back by then. So a job
 * never removes a newer backup, and two jobs cannot remove each other's.
 */
import { onDispose } from '../../base/closing.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { KubeNeeds } from '../../check/kube-needs.ts';
import { leavesUnchecked } from '../../check/report.ts';
import { CorruptError, type Finding, RefusedError, ToolError, UsageError } from '../../errors.ts';
import { startEncryption } from '../../format/archive/age.ts';
import { formatId } from '../../format/ids.ts';
import type { HostOptions } from '../../host/find.ts';
import { Root } from '../../host/root.ts';
import {
  type BackupMark,
  formatBackupName,
  isUsable,
  isValidSource,
  parseBackupName,
} from '../../input/backup-name.ts';
import { describeFall } from '../../input/backup-series.ts';
import type { Context } from '../../context.ts';
import { childPath } from '../../input/folder-entry.ts';
import { readFolder } from '../../input/folder.ts';
import { ScratchDirectory } from '../../input/scratch-directory.ts';
import { type BackupDestination, openDestination } from './destination.ts';
import { chooseMembers } from '../../client/member-choice.ts';
import { type LeftOutPath, listMissingPaths, readIncludedFiles } from './included.ts';
import { parseListing, planRetention, type RetentionRules } from './retention.ts';
import { deriveSource, warnOfNewSeries } from './source.ts';
import type { SseOptions } from './sse.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import { flagText } from '../../ui/flags.ts';
import { readConnectionOrHost, readHostOptions } from '../../host/options.ts';
import type { RunOptions } from '../../ui/options.ts';
import { step } from '../../base/text/step.ts';
import { isDirectory } from '../../base/fs/directory.ts';
import { andMore } from '../../base/text/humanize.ts';
import { fetchFromAny } from './fetching.ts';

/** No job runs this long, so an older temporary file belongs to a killed job. */
const LEFTOVER_AGE_MS = 24 * 3_600_000;
const LEFT_OUT_SHOWN_MAX = 10;
const VERBS =
  /^(?:ls|list|get|show|describe|status|check|verify|create|save|run|restore|prune|forget|delete|rm|help)$/;

/** The options of `backup`. Without `endpoints`, it uses the etcd of this host. */
export interface BackupOptions
  extends RunOptions, ConnectionOptions, HostOptions, RetentionRules, SseOptions {
  /** Name of this job, which prunes only its own backups. Defaults to a hash of the endpoints. */
  source?: string | undefined;
  /** Public keys of age, `age1…`. Each of their secret keys can decrypt the backup. */
  encryptTo?: readonly string[] | undefined;
  /** Files and folders to store with the backup, such as `/etc/kubernetes/pki`. It needs `encryptTo`. */
  include?: readonly string[] | undefined;
  /** Receives the error whose code is in `failure` of the result. */
  onFailure?: ((error: ToolError) => void) | undefined;
}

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
  /** Members that were passed over, alarms, and the backups that are kept for earlier falls. */
  warnings: string[];
  /** Code of an error after the backup was stored: `backup.regressed`, `backup.split`, `backup.included`, `kube.encrypted` or one of pruning. */
  failure: string | null;
  /** Duration of the job. */
  tookMs: number;
}

/**
 * Takes, verifies, stores and reads back a backup, and then prunes. Throws if no good backup was stored, and then has
 * removed no good one. A backup that fails its check is still stored, with the suffix `.damaged` or `.unchecked`.
 */
export async function backup(
  folder: string,
  options: BackupOptions & { fromCommand?: { isCompatible: boolean } },
  context: Context,
): Promise<BackupResult> {
  assertValid(folder, options);
  const server = await readConnectionOrHost(options, context);
  if (!server)
    throw new UsageError(
      'usage.arguments',
      `backup needs ${flagText('endpoints')}, because this host has no etcd`,
      {
        hint: 'pass the client URLs of the members, or set ETCDCTL_ENDPOINTS',
      },
    );
  const { encryptTo = [], include = [] } = options;
  const root = new Root(readHostOptions(options, context.environment).root);
  const { files: included, leftOut } = readIncludedFiles(include, root);
  const began = performance.now();
  context.expectPhases?.(5);
  const isEncrypted = encryptTo.length > 0;
  // An invalid key fails before any work.
  if (isEncrypted) await startEncryption(encryptTo);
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
  const form = { directory: scratch.path, warnings, encryptTo, included };
  const keepsBytes = options.fromCommand?.isCompatible;
  const fetched = await fetchFromAny(server, { ...choice, ...form, keepsBytes }, context);
  const { timeMs, revision, keyCount, damage } = fetched;
  const { endpoint, clusterId } = fetched.member;
  await using packing = fetched.packing;
  const createCheck = await packing.finish();
  const { packed } = packing;
  const failures = listShortfalls(choice.splits, leftOut, endpoint);
  if (fetched.keyFailure) failures.push(fetched.keyFailure);
  const mark = chooseMark(damage, failures);
  const source = options.source ?? deriveSource(server, fetched.member);
  const encrypted = included.size > 0 ? '.tar.gz.age' : '.db.gz.age';
  const extension = isEncrypted ? encrypted : '.db.gz';
  const named = { timeMs, clusterId, source, revision, keyCount, extension, mark } as const;
  const added = { ...named, name: formatBackupName(named), sizeBytes: packed.size };
  const path = childPath(folder, added.name);
  await destination.store(added.name, packed, createCheck(path));
  warnings.push(...destination.warnings);

  const others = parseListing(entries);
  const series = [
    ...others.filter((other) => other.clusterId === clusterId && other.source === source),
    added,
  ];
  series.sort((a, b) => a.timeMs - b.timeMs);
  const { reasons, falls } = planRetention(series, options, timeMs);
  const expired = series.filter((stored) => reasons.get(stored)!.length === 0).map(({ name }) => name);
  const pruning = await prune(destination, expired, context);
  if (!pruning.failure) await removeLeftovers(destination, clusterId, context);
  if (damage) {
    const message = `the backup of ${endpoint} fails its check: ${damage.message}; it is kept as ${path}`;
    throw new (mark === 'unchecked' ? ToolError : CorruptError)(damage.code, message, {
      hint: step('', sh`etcdkit verify ${argument(path)}`),
    });
  }
  warnings.push(...warnOfNewSeries(added, others));
  if (series.at(-1) !== added)
    warnings.push(`${series.at(-1)!.name} has a later time than the new backup: check the clock`);

  for (const fall of falls) {
    const paths = [fall.before, fall.after].map((side) => childPath(folder, side.name));
    const message = `${describeFall(fall)}, so ${paths.join(' and ')} are kept until you delete them`;
    const hint = 'if the cluster has lost data, restore the first of the two';
    if (fall.after === added) failures.unshift(new CorruptError('backup.regressed', message, { hint }));
    else warnings.push(message);
  }
  const [failure, ...further] = [...failures, ...(pruning.failure ? [pruning.failure] : [])];
  warnings.push(...further.map(({ message }) => message));
  if (failure) options.onFailure?.(failure);
  const removed = new Set(pruning.removed);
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
    prunedPaths: pruning.removed.map((name) => childPath(folder, name)),
    hasOldVersions: destination.hasOldVersions,
    keptCount: series.filter((stored) => isUsable(stored) && !removed.has(stored.name)).length,
    warnings,
    failure: failure?.code ?? null,
    tookMs: Math.round(performance.now() - began),
  };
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

function assertValid(folder: string, { encryptTo = [], include = [], source }: BackupOptions): void {
  // A guess at a subcommand must not write all secrets to a new folder.
  if (VERBS.test(folder) && !isDirectory(folder))
    throw new UsageError(
      'usage',
      `${folder} is not a command of backup; a new folder of that name is ./${folder}`,
      {
        hint: step('to list backups', sh`etcdkit backup ls DESTINATION`),
      },
    );
  if (source !== undefined && !isValidSource(source))
    throw new UsageError(
      'usage',
      `${flagText('source')} needs 1 to 63 letters, digits, dots, dashes or underscores`,
    );
  // An unset variable in the shell must not turn the encryption off.
  if (encryptTo.includes('')) throw new UsageError('usage', `${flagText('encrypt-to')} is empty`);
  if (include.length > 0 && encryptTo.length === 0)
    throw new UsageError(
      'usage',
      `${flagText('include')} needs ${flagText('encrypt-to')}, because such files are the master keys of the cluster`,
      { hint: 'create a key with age-keygen, and keep its secret part away from this host' },
    );
}

/** Removes files until one removal fails. */
async function prune(
  destination: BackupDestination,
  names: readonly string[],
  { signal }: Context,
): Promise<{ removed: string[]; failure?: ToolError }> {
  const removed: string[] = [];
  try {
    for (const name of names) {
      new Pacer({ signal }).check();
      await destination.remove(name);
      removed.push(name);
    }
    return { removed };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    const isInterrupted = error.code === 'interrupted';
    return {
      removed,
      failure: isInterrupted ? new ToolError('interrupted', 'interrupted while pruning') : error,
    };
  }
}

async function removeLeftovers(
  destination: BackupDestination,
  clusterId: bigint,
  context: Context,
): Promise<void> {
  try {
    for (const leftover of await destination.leftovers()) {
      const name = parseBackupName(leftover.name);
      if (name?.clusterId === clusterId && name.timeMs < Date.now() - LEFTOVER_AGE_MS)
        await leftover.remove();
    }
  } catch (error) {
    // The job needs no permission for this, and not every server lists its uploads.
    context.log.info({ error }, 'cannot remove the leftovers of killed jobs');
  }
}
