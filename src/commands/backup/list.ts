/** `backup ls`: lists the series of a destination from the names and the sizes, so it needs no secret key. */
import { judgeAges } from '../../backups/age.ts';
import {
  catalog,
  describeSeries,
  findNewestOfAll,
  type ListedFile,
  nameSeries,
  type Series,
} from '../../backups/catalog.ts';
import type { Seal } from '../../backups/name.ts';
import { planRetention, type RetentionRules } from '../../backups/retention.ts';
import { describeAltered, listSeriesWarnings } from '../../backups/warnings.ts';
import { extentChunks } from '../../base/fs/chunks.ts';
import { openFile } from '../../base/fs/source.ts';
import { plural } from '../../base/text/humanize.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { isS3Url } from '../../input/s3/url.ts';
import type { RunOptions } from '../../ui/options.ts';
import { type ListedSeries, type ListedSeriesBackup, toListedSeries } from './listed-series.ts';
import { listDestination, toListedFiles } from './listing.ts';
import { computeSeal } from './seal.ts';

/** The options of `backupLs`. The rules of retention remove nothing here. */
export interface BackupLsOptions extends RunOptions, RetentionRules {
  /** List only the backups of this source. */
  source?: string | undefined;
  /** Greatest age of the newest usable backup of each cluster, in milliseconds. */
  maxAge?: number | undefined;
  /** Reads each backup, and compares it with the digest in its name. */
  check?: boolean | undefined;
}

/** The result of `backupLs`. */
export interface BackupLsResult {
  /** The directory or prefix. */
  destination: string;
  /** Time of the listing. */
  checkedAt: string;
  /** The series, in the order of their first backups. */
  series: ListedSeries[];
  /** The newest usable backup of all series. */
  newestBackup: ListedSeriesBackup | null;
  /** Number of entries that `backup` has not named. */
  otherCount: number;
  /** Paths of the backups whose size or digest contradicts their name. */
  alteredPaths: string[];
  /** Paths of the backups that the option `check` could not compare, such as those of an earlier release. */
  uncheckedPaths: string[];
  /** The option `maxAge`. */
  maxAgeMs: number | null;
  /** Whether there is no usable backup within that age, of one cluster or at all. */
  tooOld: boolean;
  /** Altered files, silent series, open falls, failed runs and times in the future. */
  warnings: string[];
}

/** Lists a destination. Throws `io.` and `s3.` errors. */
export async function backupLs(
  destination: string,
  options: BackupLsOptions,
  context: Context,
): Promise<BackupLsResult> {
  const { source, maxAge: maxAgeMs, check } = options;
  const entries = await listDestination(destination, context);
  const named = catalog(toListedFiles(destination, entries));
  const selected = named.filter((series) => source === undefined || nameSeries(series) === source);
  const all = check ? catalog(await readDigests(selected, context)) : selected;
  const nowMs = Date.now();
  const series = all.map((judged) => toListedSeries(judged, planRetention(judged, options, 'own')));
  const listed = series.flatMap(({ backups }) => backups);
  const altered = all.flatMap(({ backups }) => backups).filter(({ isAltered }) => isAltered);
  const newest = findNewestOfAll(all);
  const ages = judgeAges(all, { nowMs, maxAgeMs });
  return {
    destination,
    checkedAt: new Date(nowMs).toISOString(),
    series,
    newestBackup: listed.find(({ path }) => path === newest?.path) ?? null,
    otherCount: entries.length - named.flatMap(({ backups }) => backups).length,
    alteredPaths: altered.map(({ path }) => path),
    uncheckedPaths: check ? listed.flatMap(({ path, compared }) => (compared === 'digest' ? [] : path)) : [],
    maxAgeMs: maxAgeMs ?? null,
    tooOld: ages.isTooOld || (maxAgeMs !== undefined && !newest),
    warnings: [
      ...altered.map(describeAltered),
      ...listSeriesWarnings(all),
      ...all.flatMap(describeRuns),
      ...ages.warnings,
    ],
  };
}

/** Reads each backup that has a digest. One that a job has pruned meanwhile is left out. */
async function readDigests(all: readonly Series[], context: Context): Promise<ListedFile[]> {
  const backups = all.flatMap((series) => series.backups);
  context.expectPhases?.(backups.length);
  const files: ListedFile[] = [];
  for (const { path, sizeBytes, seal } of backups) {
    try {
      files.push(seal ? { path, ...(await readSeal(path, context)) } : { path, sizeBytes });
    } catch (error) {
      const isGone = error instanceof ToolError && error.code === 'io.not-found' && sizeBytes !== undefined;
      if (!isGone) throw error;
    }
  }
  return files;
}

async function readSeal(path: string, context: Context): Promise<Seal> {
  if (isS3Url(path))
    return await computeSeal((await import('../../input/s3/read.ts')).readObject(path, context));
  using file = openFile(path);
  return await computeSeal(
    extentChunks(file, { signal: context.signal, progress: context.progress?.('checking') }),
  );
}

/** Returns the warnings on a last run that has failed, and on wrong clocks. */
function describeRuns(series: Series): string[] {
  const { backups, past } = series;
  const last = past.at(-1);
  const warnings: string[] = [];
  if (last && last.mark !== 'good' && !last.isAltered)
    warnings.push(`the last backup of ${describeSeries(series)} is ${last.mark}`);
  if (past.length < backups.length) {
    const count = plural(backups.length - past.length, 'backup');
    warnings.push(`${describeSeries(series)} has ${count} with a time in the future: check the clocks`);
  }
  return warnings;
}
