/** Judges `--max-age`. A copy or an upload gives a file a new time, so its name and its data count too. */
import { basename } from 'node:path';
import { CLOCK_SKEW_MS, describeSeries, type Series } from './catalog.ts';
import { isNamedAsBackup, parseGardenerName, timeInName, zoneUncertaintyMs } from './layouts.ts';
import { parseBackupName } from './name.ts';
import type { DatedFile } from './order.ts';

export interface AgeLimit {
  nowMs: number;
  /** Without it, nothing is too old. */
  maxAgeMs: number | undefined;
}

/** Returns the time of the file, or the latest time that the name from a known writer allows if that is earlier. */
export function findBackupTimeMs({ path, modifiedMs }: DatedFile, nowMs: number): number | undefined {
  const own = parseBackupName(basename(path));
  if (own && own.timeMs > nowMs + CLOCK_SKEW_MS) return own.timeMs;
  const parsed = own ?? parseGardenerName(basename(path));
  const namedMs = isNamedAsBackup(path) ? timeInName(path, Infinity) + zoneUncertaintyMs(path) : Infinity;
  return modifiedMs && Math.min(Math.floor(modifiedMs), parsed?.timeMs ?? (namedMs || Infinity));
}

/** Returns the time of a backup, or that of the last write of Kubernetes in it if that is earlier. */
export function findDataTimeMs(
  backupTimeMs: number,
  kubernetes: { lastWriteAt: string | null } | null | undefined,
): number {
  const lastWriteAt = kubernetes?.lastWriteAt;
  return lastWriteAt ? Math.min(backupTimeMs, Date.parse(lastWriteAt)) : backupTimeMs;
}

/** Returns whether a time exceeds the limit. An unknown one, and one in the future, exceed every limit. */
export function isTooOld(timeMs: number | undefined, { nowMs, maxAgeMs }: AgeLimit): boolean {
  if (maxAgeMs === undefined) return false;
  return timeMs === undefined || timeMs > nowMs + CLOCK_SKEW_MS || nowMs - timeMs > maxAgeMs;
}

export interface SeriesAges {
  /** Whether a series has no recent usable backup, and no other series has one of its cluster. */
  isTooOld: boolean;
  /** A sentence for each series without a recent usable backup, if there are several series. */
  warnings: string[];
}

/** Judges each series by its newest usable backup. A cluster that another job still backs up has only a silent series. */
export function judgeAges(all: readonly Series[], limit: AgeLimit): SeriesAges {
  const silent = all.filter(({ newest }) => isTooOld(newest?.timeMs, limit));
  const recent = all.filter((series) => !silent.includes(series));
  const isCovered = ({ clusterId }: Series): boolean =>
    recent.some(({ past }) => past.some((backup) => backup.clusterId === clusterId));
  // The job that wrote names without a source goes on with one.
  const reported =
    all.length > 1 ? silent.filter((series) => series.source !== undefined || !isCovered(series)) : [];
  return { isTooOld: !silent.every(isCovered), warnings: reported.map(describeSilence) };
}

function describeSilence(series: Series): string {
  const day = series.newest && new Date(series.newest.timeMs).toISOString().slice(0, 10);
  const problem = day === undefined ? 'has no usable backup' : `has had no backup since ${day}`;
  return `${describeSeries(series)} ${problem}: check its job, or move its files away`;
}
