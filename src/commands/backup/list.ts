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
import { listLostPieces } from '../../backups/lost-pieces.ts';
import type { Seal } from '../../backups/name.ts';
import {
  formatRules,
  planRetention,
  readPeriodSeconds,
  type Retention,
  type RetentionRules,
} from '../../backups/retention.ts';
import { isFollowed, type PieceStream } from '../../backups/streams.ts';
import { describeAltered, listSeriesWarnings } from '../../backups/warnings.ts';
import { listSpans } from '../../backups/windows.ts';
import { extentChunks } from '../../base/fs/chunks.ts';
import { openFile } from '../../base/fs/source.ts';
import { plural } from '../../base/text/humanize.ts';
import { Pacer } from '../../base/work/pacer.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { holdsPieces, LISTINGS_AT_ONCE } from '../../input/backup-list.ts';
import { listStreams } from '../../input/pieces.ts';
import { isS3Url } from '../../input/s3/url.ts';
import type { RunOptions } from '../../ui/options.ts';
import { countExpiredPieces, type ListedPieces, toListedPieces } from './listed-pieces.ts';
import { type ListedSeries, type ListedSeriesBackup, toListedSeries } from './listed-series.ts';
import { listDestination, toListedFiles } from './listing.ts';
import { computeSeal } from './seal.ts';

/** The options of `backupLs`. The rules of retention remove nothing here. */
export interface BackupLsOptions extends RunOptions, RetentionRules {
  /** List only the backups of this source. */
  source?: string | undefined;
  /** Greatest age of the newest usable backup of each cluster, in milliseconds. */
  maxAge?: number | undefined;
  /** Reads each backup and each piece, and compares it with the digest in its name. */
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
  /** The pieces, and the moments that they can restore. Null unless `backup --follow` has stored a backup. */
  pieces: ListedPieces | null;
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
  /** Altered files, missing pieces, silent series, open falls, failed runs and times in the future. */
  warnings: string[];
}

type Planned = [Series, Retention];

/** Number of losses that get a warning each. */
const LOSSES_SHOWN = 5;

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
  const planned = all.map((judged): Planned => [judged, planNextRun(judged, options)]);
  const series = planned.map(([judged, retention]) => toListedSeries(judged, retention));
  const others = named.filter((other) => !selected.includes(other));
  const followed = await listPieces(destination, { planned, others }, options, context);
  const listed = series.flatMap(({ backups }) => backups);
  const altered = all.flatMap(({ backups }) => backups).filter(({ isAltered }) => isAltered);
  const newest = findNewestOfAll(all);
  const ages = judgeAges(all, { nowMs, maxAgeMs });
  return {
    destination,
    checkedAt: new Date(nowMs).toISOString(),
    series,
    newestBackup: listed.find(({ path }) => path === newest?.path) ?? null,
    pieces: followed?.pieces ?? null,
    otherCount:
      entries.filter(({ name }) => !holdsPieces(name, { entries })).length -
      named.flatMap(({ backups }) => backups).length,
    alteredPaths: altered.map(({ path }) => path),
    uncheckedPaths: check ? listed.flatMap(({ path, compared }) => (compared === 'digest' ? [] : path)) : [],
    maxAgeMs: maxAgeMs ?? null,
    tooOld: ages.isTooOld || (maxAgeMs !== undefined && !newest),
    warnings: [
      ...altered.map(describeAltered),
      ...(followed?.warnings ?? []),
      ...listSeriesWarnings(all),
      ...all.flatMap(describeRuns),
      ...ages.warnings,
    ],
  };
}

/** The rules of a job with `--follow` include its period, which the name of its last backup has. */
function planNextRun(series: Series, rules: RetentionRules): Retention {
  const last = formatRules(rules) === '' ? undefined : series.past.at(-1);
  return planRetention(series, { ...rules, periodSeconds: last && readPeriodSeconds(last) }, 'own');
}

/** Returns undefined unless a listed backup is of `backup --follow`. `others` are the series that are not listed. */
async function listPieces(
  folder: string,
  { planned, others }: { planned: Planned[]; others: Series[] },
  options: BackupLsOptions,
  context: Context,
): Promise<{ pieces: ListedPieces; warnings: string[] } | undefined> {
  const listed = planned.map(([series]) => series);
  if (!listed.some(({ backups }) => backups.some(isFollowed))) return undefined;
  const isListed = ({ source }: { source: string }): boolean => source === (options.source ?? source);
  const digests = options.check ? await readPieceDigests(folder, isListed, context) : undefined;
  // The job prunes meanwhile, so only a later listing shows which pieces are missing.
  const streams = (await listStreams(folder, context))
    .map((stream) => stream.filter(({ sizeBytes }) => sizeBytes !== undefined))
    .map((stream): PieceStream => stream.map((piece) => ({ ...piece, digest: digests?.get(piece.path) })))
    .filter(({ length }) => length > 0);
  const destination = { series: [...listed, ...others], streams };
  const losses = listLostPieces(destination).filter(({ piece }) => isListed(piece));
  const hasRules = formatRules(options) !== '';
  const expiredCount = hasRules ? countExpiredPieces(planned, streams, { ...options, scope: 'own' }) : 0;
  const own = streams.filter(([first]) => isListed(first!));
  return {
    pieces: toListedPieces(own, { spans: listSpans(destination), losses, expiredCount }),
    warnings: losses.slice(0, LOSSES_SHOWN).map(({ message }) => message),
  };
}

/** Returns the digests by path. */
async function readPieceDigests(
  folder: string,
  isListed: (piece: { source: string }) => boolean,
  { progress, ...context }: Context,
): Promise<Map<string, string>> {
  const pieces = (await listStreams(folder, context)).flat().filter(isListed);
  const totalBytes = pieces.reduce((sum, { seal }) => sum + seal.sizeBytes, 0);
  const sink = progress?.('checking the pieces', { isPreparation: true });
  const pacer = new Pacer({ signal: context.signal, progress: sink });
  const digests = new Map<string, string>();
  let doneBytes = 0;
  while (pieces.length > 0) {
    const reads = pieces.splice(0, LISTINGS_AT_ONCE).map(async ({ path, seal }) => {
      const stored = await readSeal(path, context).catch(ignoreRemoval);
      if (stored) digests.set(path, stored.digest);
      doneBytes += seal.sizeBytes;
    });
    await Promise.all(reads);
    await pacer.yieldIfDue(doneBytes, totalBytes);
  }
  return digests;
}

function ignoreRemoval(error: unknown): undefined {
  if (error instanceof ToolError && error.code === 'io.not-found') return undefined;
  throw error;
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
      if (sizeBytes === undefined) throw error;
      ignoreRemoval(error);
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
