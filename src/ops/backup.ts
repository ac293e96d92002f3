/**
 * `backup`: saves a backup from a healthy member to a directory or an S3 prefix, and then prunes older ones.
 *
 * Two jobs at once need no lock. A job lists the destination before it asks the cluster for anything, and compares with
 * and prunes only the files of that list. They are older than its own backup, which it has read back by then. So a job
 * never removes a newer backup, and two jobs cannot remove each other's.
 */
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { onDispose } from '../bytes/closing.ts';
import { ScratchFile } from '../bytes/disk/scratch-file.ts';
import { MORE_ROOM_HINT } from '../bytes/disk/temporary-directory.ts';
import { isTemporaryName } from '../bytes/disk/temporary-name.ts';
import { argument, option, sh } from '../bytes/text/shell.ts';
import { Pacer } from '../bytes/work/pacer.ts';
import { assertAccessible, countsAsDamage } from '../check/outcome.ts';
import { leavesUnchecked } from '../check/report.ts';
import { verify } from '../check/verify.ts';
import type { EndpointOptions } from '../client/with-client.ts';
import { CorruptError, type Finding, RefusedError, ToolError, UsageError } from '../errors.ts';
import { startEncryption } from '../format/archive/age.ts';
import { exceedsRatio } from '../format/archive/archive.ts';
import { formatId } from '../format/ids.ts';
import { CLOCK_SKEW_MS } from '../input/backup-list.ts';
import {
  type BackupName,
  doubtAboutNewest,
  FAILED_SUFFIX,
  findLastBreak,
  formatBackupName,
  type HistoryBreak,
  parseBackupName,
  parseNameWithin,
  timeForName,
} from '../input/backup-name.ts';
import type { Context } from '../input/context.ts';
import { childOf, type FolderEntry } from '../input/folder-entry.ts';
import { readFolder } from '../input/folder.ts';
import { isS3Url } from '../input/s3/url.ts';
import { ScratchDirectory } from '../input/scratch-directory.ts';
import { EMPTY_STORE_REVISION } from '../store/mvcc/newest-revision.ts';
import { createFile, outputTo } from '../store/new-file.ts';
import { type BackupDestination, openDestination } from './backup/destination.ts';
import { readHistoryMarks } from './backup/history.ts';
import {
  chooseMembers,
  failureOfMember,
  type HealthyMember,
  type MemberPosition,
  withMember,
} from './backup/member.ts';
import { packBackup } from './backup/packing.ts';
import { streamBackup } from './snapshot/fetch.ts';

/** No job runs this long, so an older temporary file belongs to a killed job. */
const LEFTOVER_AGE_MS = 24 * 3_600_000;
/** The compressed backup of an empty cluster is larger. */
const STORED_BYTES_MIN = 256;

export interface BackupOptions extends EndpointOptions {
  /** A directory, which is created if it is missing, or `s3://bucket/prefix`. */
  destination: string;
  /** Number of this cluster's backups to keep, including the new one. By default nothing is removed. */
  keep?: number | undefined;
  /** Public keys of age, `age1…`. Each of their secret keys can decrypt the backup. */
  recipients?: readonly string[] | undefined;
}

/** The result of `backup`. Sizes are in bytes, and times are in milliseconds. */
export interface BackupReport {
  /** Path or URL of the new backup. */
  path: string;
  endpoint: string;
  clusterId: bigint;
  revision: number;
  keyCount: number;
  /** Size of the stored file in bytes. */
  sizeBytes: number;
  /** Paths of the backups that were removed. */
  pruned: string[];
  /** Number of this cluster's backups that remain, including the new one. */
  keptCount: number;
  /** Members that were passed over, and alarms. */
  warnings: string[];
  /** Set if the backup is stored, but the job has failed after that: `backup.regressed`, `backup.unhealthy` or an error of pruning. */
  failure: ToolError | undefined;
  tookMs: number;
}

interface Fetched extends BackupName {
  path: string;
  endpoint: string;
  keyCount: number;
  sizeBytes: number;
  /** The first finding of the check, if it is not a note. */
  damage: Finding | undefined;
  /** Set if another member has other data, and may be the right one. */
  dispute?: ToolError | undefined;
}

/**
 * Takes, verifies, stores and reads back a backup, and then prunes. Throws if no good backup was stored, and then has
 * removed nothing. A backup that fails its check is still stored, with the suffix `.damaged` or `.unchecked`.
 * One that another member contradicts gets `.disputed`.
 */
export async function takeBackup(options: BackupOptions, context: Context): Promise<BackupReport> {
  const began = performance.now();
  context.expectPhases?.(isS3Url(options.destination) ? 4 : 3);
  const { destination: folder, recipients = [] } = options;
  if (options.keep !== undefined && !(Number.isInteger(options.keep) && options.keep >= 1))
    throw new UsageError('usage', 'the number of backups to keep must be at least 1');
  const encryption = recipients.length > 0 ? await startEncryption(recipients) : undefined;
  const destination = await openDestination(folder, context);
  const { entries, isMember } = await readFolder(folder, context);
  if (isMember)
    throw new RefusedError('restore.target-exists', `${folder} holds the files of a member`, {
      hint: 'keep the backups in a directory of their own, on another disk',
    });

  const scratch = new ScratchDirectory(folder);
  using _ = onDispose(() => scratch.remove());
  const warnings: string[] = [];
  const taken = await fetchFromAny(options, { directory: scratch.path, warnings }, context);
  const own = listOwnBackups(folder, entries, taken.clusterId);
  const fetched = { ...taken, timeMs: timeForName(taken, own) };
  if (fetched.timeMs - taken.timeMs > CLOCK_SKEW_MS)
    warnings.push(
      `the clock of this host is behind the last backup in ${folder}, so the new name has a later time`,
    );
  const { endpoint, clusterId, revision, keyCount, damage } = fetched;
  const packed = new ScratchFile(context.disk);
  using __ = onDispose(() => packed.discard());
  const checkOf = await packBackup(fetched.path, { packed, encryption }, context);
  const isUnchecked = damage !== undefined && leavesUnchecked(damage);
  const isDisputed = fetched.dispute instanceof CorruptError;
  const suffix = damage ? (isUnchecked ? '.unchecked' : '.damaged') : isDisputed ? '.disputed' : '';
  const name = formatBackupName(fetched, encryption !== undefined) + suffix;
  const path = childOf(folder, name);
  await destination.store(name, packed, checkOf(path));
  if (damage) {
    const message = `the backup of ${endpoint} fails its check: ${damage.message}; it is kept as ${path}`;
    throw new (isUnchecked ? ToolError : CorruptError)(damage.code, message, {
      hint: sh`etcdkit verify ${argument(path)}`,
    });
  }
  if (exceedsRatio({ unpackedBytes: fetched.sizeBytes, packedBytes: packed.size }))
    warnings.push('the backup exceeds the limit on the compression ratio: unpack it with gunzip to use it');

  // The stub of a file must not take the place of a backup.
  const isStub = ({ sizeBytes = Infinity }: FolderEntry): boolean => sizeBytes < STORED_BYTES_MIN;
  const earlier = own
    .filter((one) => !FAILED_SUFFIX.test(one.name))
    .sort((a, b) => Number(isStub(a)) - Number(isStub(b)));
  const added = { ...fetched, path };
  const ofGood = findBreakAround(added, earlier);
  // The records of a disputed backup may be those of a corrupt member, and say nothing about its cluster.
  const evidence = ofGood?.first === added && !isDisputed ? ofGood.evidence : undefined;
  const regression = regressionOf(fetched, own[0], evidence);
  // Any backup of an earlier history may be the only good one with its data.
  const ofAll = findBreakAround(added, listWitnesses(folder, entries, clusterId));
  const [broken] = [ofGood, ofAll]
    .flatMap((one) => (one && earlier.some(({ timeMs }) => timeMs < one.first.timeMs) ? one : []))
    .sort((a, b) => b.first.timeMs - a.first.timeMs);
  if (broken && !regression)
    warnings.push(
      `${broken.evidence} at ${broken.first.path}, so all older backups are kept until you move them; leave that file until then`,
    );
  const paths = entries.map((entry) => ({ path: childOf(folder, entry.name) }));
  const doubt = broken || regression ? undefined : doubtAboutNewest(path, paths);
  if (doubt) warnings.push(doubt);
  else if (own.length === 0 && entries.some((entry) => parseBackupName(entry.name)))
    warnings.push(
      `the other backups in ${folder} are not of cluster ${formatId(clusterId)}: it may be new or wiped`,
    );
  const prunable = earlier.filter(({ timeMs }) => !broken || timeMs > broken.first.timeMs);
  const pruning = { destination, fetched, earlier: prunable, keep: options.keep };
  const pruned: string[] = [];
  const failure = regression ?? fetched.dispute ?? (await prune({ ...pruning, pruned }, context));
  const keptCount = earlier.length - pruned.length + Number(!isDisputed);
  const stored = { path, endpoint, clusterId, revision, keyCount, sizeBytes: packed.size };
  return { ...stored, pruned, keptCount, warnings, failure, tookMs: performance.now() - began };
}

/** Returns the stored backups of a cluster, the highest revision first. */
function listOwnBackups(
  folder: string,
  entries: readonly FolderEntry[],
  clusterId: bigint,
): Array<StoredBackup & FolderEntry> {
  const own = entries.flatMap((entry) => {
    const parsed = entry.isDirectory ? undefined : parseBackupName(entry.name.replace(FAILED_SUFFIX, ''));
    return parsed?.clusterId === clusterId ? { ...entry, ...parsed, path: childOf(folder, entry.name) } : [];
  });
  return own.sort((a, b) => b.revision - a.revision || b.timeMs - a.timeMs);
}

/** Returns every file with the name of a backup of the cluster, even if it has failed its check or was renamed. */
function listWitnesses(folder: string, entries: readonly FolderEntry[], clusterId: bigint): StoredBackup[] {
  return entries.flatMap(({ name }) => {
    const parsed = isTemporaryName(name) ? undefined : parseNameWithin(name);
    return parsed?.clusterId === clusterId ? { ...parsed, path: childOf(folder, name) } : [];
  });
}

/** Returns the last break of the history. Names after that of the new backup have their order only among themselves. */
function findBreakAround(
  added: StoredBackup,
  stored: readonly StoredBackup[],
): HistoryBreak<StoredBackup> | undefined {
  const future = stored.filter(({ timeMs }) => timeMs > added.timeMs);
  return findLastBreak(future) ?? findLastBreak([...stored.filter((one) => !future.includes(one)), added]);
}

/** Tries the healthy members in order. Returns a damaged backup only if none has a good one. */
async function fetchFromAny(
  options: EndpointOptions,
  { directory, warnings }: { directory: string; warnings: string[] },
  context: Context,
): Promise<Fetched> {
  const { members, errors, unhealthy, dispute } = await chooseMembers(options, context);
  let damaged: Fetched | undefined;
  for (const [index, member] of members.entries()) {
    const { endpoint, alarms } = member;
    const path = join(directory, `backup ${index}`);
    const fetched = await fetchFrom(options, { member, path }, context).catch(failureOfMember);
    if (fetched instanceof ToolError) errors.push(fetched);
    else if (fetched.damage) {
      damaged ??= fetched;
      warnings.push(`the backup of ${endpoint} fails its check: ${fetched.damage.message}`);
    } else {
      warnings.push(...errors.map(({ message }) => `a member was passed over: ${message}`));
      warnings.push(...alarms.map((alarm) => `${endpoint} reports ${alarm}`));
      return { ...fetched, dispute: disputeByRevision(fetched, unhealthy) ?? dispute };
    }
    if (damaged?.path !== path) rmSync(path, { force: true });
  }
  if (damaged) return damaged;
  const [{ code, hint }] = errors as [ToolError];
  const message = `cannot take a backup: ${errors.map((error) => error.message).join('; ')}`;
  throw new ToolError(code, message, { ...(hint && { hint }), cause: errors[0] });
}

/** Returns the error for a backup that lacks revisions which another member had before. A wipe can have changed the cluster id. */
function disputeByRevision(fetched: Fetched, others: readonly MemberPosition[]): ToolError | undefined {
  const ahead = others.find((one) => one.revision > fetched.revision);
  if (!ahead) return undefined;
  const fact = `${ahead.endpoint} has revision ${ahead.revision}, but the backup of ${fetched.endpoint} only ${fetched.revision}`;
  return new CorruptError('backup.regressed', `${fact}: it may have lost its data, so nothing was pruned`, {
    hint: `save the other member: ${sh`etcdkit snapshot save rescued.db ${option('endpoints', ahead.endpoint)}`}`,
  });
}

async function fetchFrom(
  server: EndpointOptions,
  { member, path }: { member: HealthyMember; path: string },
  { disk, signal, progress }: Context,
): Promise<Fetched> {
  const { endpoint, clusterId } = member;
  let timeMs = 0;
  const pacer = new Pacer({ signal, progress: progress?.('fetching') });
  const { sizeBytes } = await createFile(disk, path, (file) =>
    withMember(server, member, signal, (client) => {
      // The names of overlapping jobs keep the order of their revisions only if the time is that of this request.
      timeMs = Date.now();
      return streamBackup(client, outputTo(file), pacer);
    }),
  ).catch((error: unknown) => {
    if (!(error instanceof ToolError) || error.code !== 'io.no-space') throw error;
    throw new ToolError(error.code, `no space is left in ${tmpdir()} for the backup`, {
      hint: MORE_ROOM_HINT,
    });
  });
  const report = await verify(path, { isAlarmDamage: true, signal, progress: progress?.('verifying') });
  assertAccessible(report);
  const damage = report.findings.find(countsAsDamage);
  const { revision = member.revision, keys: keyCount = 0 } = report.facts;
  // A gRPC proxy can send each request of one connection to another member.
  if (!damage && revision < member.revision && member.revision > EMPTY_STORE_REVISION) {
    const message = `${endpoint} sent revision ${revision}, but its cluster has reached ${member.revision}`;
    throw new ToolError('backup.unhealthy', message);
  }
  const marks = damage ? {} : await readHistoryMarks(path, signal);
  return { path, endpoint, timeMs, clusterId, revision, ...marks, keyCount, sizeBytes, damage };
}

type StoredBackup = BackupName & { path: string };

/**
 * Returns the error for a cluster that has lost its history. `highest` is the stored backup with the highest revision,
 * even if it has failed its check. `evidence` is any other sign of the loss.
 */
function regressionOf(
  { clusterId, revision }: Fetched,
  highest: StoredBackup | undefined,
  evidence: string | undefined,
): ToolError | undefined {
  const fact =
    highest && highest.revision > revision
      ? `is at revision ${revision}, but ${highest.path} has ${highest.revision}`
      : evidence && `does not continue its last backup, because ${evidence}`;
  if (!fact) return undefined;
  const message = `cluster ${formatId(clusterId)} ${fact}: it may have lost its data, so nothing was pruned`;
  return new CorruptError('backup.regressed', message, {
    hint: 'move the older backups elsewhere; until then, only the new file keeps later jobs from pruning them',
  });
}

interface Pruning {
  destination: BackupDestination;
  fetched: Fetched;
  /** The backups of the cluster from before this job, with the most valuable first. */
  earlier: readonly StoredBackup[];
  keep: number | undefined;
  /** Receives the paths that were removed. */
  pruned: string[];
}

/** Removes the oldest backups first, and stops at the first failure, which it returns. */
async function prune(
  { destination, fetched, earlier, keep = Infinity, pruned }: Pruning,
  context: Context,
): Promise<ToolError | undefined> {
  const { clusterId } = fetched;
  try {
    for (const { path } of earlier.slice(keep - 1).reverse()) {
      new Pacer({ signal: context.signal }).check();
      await destination.remove(basename(path));
      pruned.push(path);
    }
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    return error.code === 'interrupted' ? new ToolError('interrupted', 'interrupted while pruning') : error;
  }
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
  return undefined;
}
