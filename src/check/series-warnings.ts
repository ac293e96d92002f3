/** The warnings that `verify` and `drill` take from the names that `backup` has given its files. */
import { basename } from 'node:path';
import type { BackupList } from '../input/backup-list.ts';
import { parseBackupName } from '../input/backup-name.ts';
import { describeSilentSeries } from '../input/backup-series.ts';

/** Returns a warning for each series that has no backup within the maximum age, including those that `newest` has left out. */
export function listSilentSeries(lists: readonly BackupList[], maxAgeMs: number | undefined): string[] {
  if (maxAgeMs === undefined) return [];
  const paths = lists.flatMap(({ backups, older = [] }) => [...older, ...backups].map(({ path }) => path));
  return describeSilentSeries(paths, { maxAgeMs, nowMs: Date.now() });
}

/** Returns a warning if the name marks a backup as incomplete. No check of its content can find that. */
export function describeIncomplete(path: string): string[] {
  if (parseBackupName(basename(path))?.mark !== 'incomplete') return [];
  return [`${path} is marked as incomplete: an included file is missing, or the endpoints disagreed`];
}
