/** `backup ls`: lists the series of a destination from the names alone, so it needs no key and no download. */
import { isDirectory } from '../../base/fs/directory.ts';
import { plural } from '../../base/text/humanize.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { CLOCK_SKEW_MS } from '../../input/backup-list.ts';
import { type BackupMark, isUsable } from '../../input/backup-name.ts';
import {
  describeFall,
  describeSeries,
  describeSilentSeries,
  groupBySeries,
} from '../../input/backup-series.ts';
import { childPath } from '../../input/folder-entry.ts';
import { listFolder } from '../../input/folder.ts';
import { assertNoOtherCloud, isS3Url } from '../../input/s3/url.ts';
import type { RunOptions } from '../../ui/options.ts';
import { type KeepReason, parseListing, planRetention, type RetentionRules } from './retention.ts';

/** The options of `backupLs`. The rules of retention remove nothing here. */
export interface BackupLsOptions extends RunOptions, RetentionRules {
  /** List only the backups of this source. */
  source?: string | undefined;
  /** Greatest age of the newest usable backup, in milliseconds. */
  maxAge?: number | undefined;
}

/** A file that `backup` has stored. */
export interface ListedSeriesBackup {
  /** Path or URL. */
  path: string;
  /** Time in its name. */
  takenAt: string;
  /** Revision of the backup. */
  revision: number;
  /** Number of live keys. */
  keyCount: number;
  /** Size of the file. Null if it cannot be examined. */
  sizeBytes: number | null;
  /** How its run ended. Only `verify` finds later damage. */
  state: BackupMark;
  /** The reasons why it stays. If there is none, the rules would prune it. */
  keptFor: KeepReason[];
}

/** The backups of one cluster id from one source. */
export interface ListedSeries {
  /** Id of the cluster. */
  clusterId: string;
  /** The job that stored them. Null for the names of releases before 0.3.0. */
  source: string | null;
  /** The backups, the oldest first. */
  backups: ListedSeriesBackup[];
  /** The newest good or incomplete backup that is not dated in the future. */
  newestBackup: ListedSeriesBackup | null;
}

/** The result of `backupLs`. */
export interface BackupLsResult {
  /** The directory or prefix. */
  destination: string;
  /** Time of the listing. */
  checkedAt: string;
  /** The series, in the order of their first backups. */
  series: ListedSeries[];
  /** The newest such backup of all series. */
  newestBackup: ListedSeriesBackup | null;
  /** Number of entries that `backup` has not named. */
  otherCount: number;
  /** The option `maxAge`. */
  maxAgeMs: number | null;
  /** Whether `newestBackup` is absent or older than that. */
  tooOld: boolean;
  /** Silent series, falls, failed runs and times in the future. */
  warnings: string[];
}

/** Lists a destination. Throws `io.` and `s3.` errors. */
export async function backupLs(
  destination: string,
  options: BackupLsOptions,
  context: Context,
): Promise<BackupLsResult> {
  const { source, maxAge: maxAgeMs } = options;
  assertNoOtherCloud(destination);
  if (!isS3Url(destination) && !isDirectory(destination))
    throw new ToolError('io.not-found', `there is no directory ${destination}`, {
      hint: 'pass the destination of backup: a directory, or s3://BUCKET/PREFIX',
    });
  const entries = await listFolder(destination, context);
  const nowMs = Date.now();
  const latestMs = nowMs + CLOCK_SKEW_MS;
  const named = parseListing(entries);
  const selected = named.filter((backup) => source === undefined || backup.source === source);
  const warnings: string[] = [];
  const series = groupBySeries(selected).map((stored): ListedSeries => {
    const { reasons, falls } = planRetention(stored, options, latestMs);
    const backups = stored.map((backup) => ({
      path: childPath(destination, backup.name),
      takenAt: new Date(backup.timeMs).toISOString(),
      revision: backup.revision,
      keyCount: backup.keyCount,
      sizeBytes: backup.sizeBytes ?? null,
      state: backup.mark,
      keptFor: reasons.get(backup)!,
    }));
    const past = stored.filter(({ timeMs }) => timeMs <= latestMs);
    const [first, last] = [stored[0]!, past.at(-1)];
    warnings.push(...falls.map((fall) => `${describeFall(fall)} after ${fall.before.name}`));
    if (last && last.mark !== 'good')
      warnings.push(`the last backup of ${describeSeries(last)} is ${last.mark}`);
    if (past.length < stored.length) {
      const count = plural(stored.length - past.length, 'backup');
      warnings.push(`${describeSeries(first)} has ${count} with a time in the future: check the clocks`);
    }
    const newestBackup = backups[past.findLastIndex(isUsable)] ?? null;
    return { clusterId: formatId(first.clusterId), source: first.source ?? null, backups, newestBackup };
  });
  const [newest = null] = series
    .flatMap(({ newestBackup }) => newestBackup ?? [])
    .sort((a, b) => Date.parse(b.takenAt) - Date.parse(a.takenAt));
  if (maxAgeMs !== undefined) {
    const usable = selected.filter(isUsable).map(({ name }) => name);
    warnings.push(...describeSilentSeries(usable, { maxAgeMs, nowMs }));
  }
  return {
    destination,
    checkedAt: new Date(nowMs).toISOString(),
    series,
    newestBackup: newest,
    otherCount: entries.length - named.length,
    maxAgeMs: maxAgeMs ?? null,
    tooOld: maxAgeMs !== undefined && (!newest || nowMs - Date.parse(newest.takenAt) > maxAgeMs),
    warnings,
  };
}
