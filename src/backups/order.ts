/** Orders the backups of any writer by time. A copy or an upload gives a file a new time, so a known name comes first. */
import { basename } from 'node:path';
import { CLOCK_SKEW_MS } from './catalog.ts';
import { isNamedAsBackup, timeInName, zoneUncertaintyMs } from './layouts.ts';
import { FAILED_SUFFIX, parseBackupName } from './name.ts';

export interface DatedFile {
  path: string;
  modifiedMs?: number | undefined;
}

/** Returns the time in the name from a layout, or else that of the file. Another writer's future time is ignored. */
function findTimeMs({ path, modifiedMs }: DatedFile, nowMs: number): number | undefined {
  const own = parseBackupName(basename(path));
  if (own) return own.timeMs;
  const timeMs = isNamedAsBackup(path.replace(FAILED_SUFFIX, '')) ? timeInName(path) : NaN;
  return timeMs <= nowMs + CLOCK_SKEW_MS + zoneUncertaintyMs(path) ? timeMs : modifiedMs;
}

/** Returns whether a file has a time in the future, so that it can be the newest or not. */
export function isPostdated(file: DatedFile, nowMs: number): boolean {
  const timeMs = findTimeMs(file, nowMs) ?? 0;
  const isOfForeignName = timeMs !== file.modifiedMs && !parseBackupName(basename(file.path));
  return timeMs > nowMs + CLOCK_SKEW_MS && !isOfForeignName;
}

/** Orders files from oldest to newest. An unknown time comes last. */
export function inOrderOfTime<T extends DatedFile>(files: readonly T[], nowMs: number): T[] {
  const dated = files.map((file) => ({ file, timeMs: findTimeMs(file, nowMs) ?? nowMs + CLOCK_SKEW_MS }));
  return dated.sort((a, b) => a.timeMs - b.timeMs).map(({ file }) => file);
}
