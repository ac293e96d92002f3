/** Chooses the backup that stands for a folder of backups. */
import type { Context } from '../context.ts';
import { findNewestBackup, listBackups, looksLikeBackup } from './backup-list.ts';
import { FAILED_SUFFIX } from './backup-name.ts';
import { describeLaterDeltas } from './gardener.ts';
import { isOutsideLayout } from './layouts.ts';

interface NewestBackup {
  path: string;
  /** Number of backups in the folder. */
  count: number;
  /** The sign that it may be the wrong one. */
  doubt: string | undefined;
  /** A sentence on the deltas of gardener that continue it. */
  deltas: string | undefined;
}

/** Returns undefined if the path is not a folder with backups. Throws if it cannot be listed. */
export async function chooseNewestBackup(
  folder: string,
  context: Context,
): Promise<NewestBackup | undefined> {
  const list = await listBackups(folder, {}, context);
  if (list.error) throw list.error;
  const backups = list.backups.filter(({ sizeBytes }) => sizeBytes !== undefined);
  const newest = list.isFolder ? findNewestBackup({ ...list, backups }) : undefined;
  if (newest === undefined || newest.path === folder) return undefined;
  const { path } = newest;
  const isSuspect = isOutsideLayout(path, backups) || FAILED_SUFFIX.test(path) || !looksLikeBackup(newest);
  const doubt = isSuspect ? `its newest file, ${path}, may not be a good backup` : list.doubt;
  return { path, count: backups.length, doubt, deltas: await describeLaterDeltas(path, context) };
}
