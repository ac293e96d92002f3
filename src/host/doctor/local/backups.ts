/** The check of a member against the names of this host's backups. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { isUsable } from '../../../input/backup-name.ts';
import { parseBackupPaths } from '../../../input/backup-series.ts';
import { findBackupDir } from '../../backups.ts';
import { listVisibleNames } from '../../root.ts';
import type { LocalCheck } from './check.ts';

/** A wiped member founds its cluster again with the same id, so only the revision shows the loss. */
export const checkBackupAhead: LocalCheck = ({ host, data, own: { status }, beganMs }) => {
  const folder = findBackupDir(host);
  // Only a read through the quorum proves that the member is not merely behind.
  if (folder === undefined || !status?.reads) return undefined;
  const backups = parseBackupPaths(listVisibleNames(folder).map((name) => join(folder, name)));
  const newest = backups.findLast((backup) => backup.clusterId === data.clusterId && isUsable(backup));
  if (!newest || newest.revision <= status.revision) return undefined;
  // A backup that has appeared since the member answered can be ahead of that answer.
  if ((statSync(newest.path, { throwIfNoEntry: false })?.mtimeMs ?? beganMs) >= beganMs) return undefined;
  return {
    proof: [`${newest.path} has revision ${newest.revision}, and this member only ${status.revision}`],
  };
};
