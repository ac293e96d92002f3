/** Decides from a listing alone which backups stay. */
import {
  type BackupName,
  FAILED_SUFFIX,
  type Fall,
  findFalls,
  parseBackupName,
} from '../../input/backup-name.ts';
import type { FolderEntry } from '../../input/folder-entry.ts';

/** The compressed backup of an empty cluster is larger, so a smaller file counts as failed. */
const STORED_BYTES_MIN = 256;

type ListedFile = Pick<FolderEntry, 'name'> & Partial<FolderEntry>;
type StoredBackup = BackupName & { name: string; isFailed: boolean };

interface Retention {
  /** Names of the files to remove, the oldest first. */
  expired: string[];
  falls: Array<Fall<StoredBackup>>;
  /** The good backups of the cluster before any removal, the oldest first. */
  good: StoredBackup[];
}

/** Plans the removals after the backup `addedName` was stored. `listing` is from before that. */
export function planRetention(listing: readonly ListedFile[], addedName: string, keep = Infinity): Retention {
  const added = parseStored({ name: addedName })!;
  const own = [...listing.flatMap((file) => parseStored(file) ?? []), added]
    .filter(({ clusterId }) => clusterId === added.clusterId)
    .sort((a, b) => a.timeMs - b.timeMs);
  const good = own.filter(({ isFailed }) => !isFailed);
  const failed = own.filter(({ isFailed }) => isFailed);
  const falls = findFalls(good);
  const kept = new Set([
    added,
    ...(added.isFailed ? good : good.slice(-keep)),
    ...falls.flatMap(({ before, after }) => [before, after]),
    ...failed.slice(0, 1),
    ...failed.slice(-keep),
  ]);
  return { expired: own.filter((backup) => !kept.has(backup)).map(({ name }) => name), falls, good };
}

function parseStored({ name, isDirectory, sizeBytes = Infinity }: ListedFile): StoredBackup | undefined {
  const parsed = isDirectory ? undefined : parseBackupName(name.replace(FAILED_SUFFIX, ''));
  return parsed && { ...parsed, name, isFailed: FAILED_SUFFIX.test(name) || sizeBytes < STORED_BYTES_MIN };
}
