/** Finds the backups that belong to a data directory. */
import { findMemberDir } from '../datadir/paths.ts';
import { isLocalDirectory } from '../input/operand.ts';
import { findBackupDir } from './backups.ts';
import { hostUsing } from './find.ts';
import { defaultRootPath, Root } from './root.ts';

/** Returns the folder of this host's backups, if its etcd uses the data directory `path`. */
export function findBackupsOfMember(path: string): string | undefined {
  if (!isLocalDirectory(path) || findMemberDir(path) === undefined) return undefined;
  const host = hostUsing(path, new Root(defaultRootPath()));
  return host && findBackupDir(host);
}
