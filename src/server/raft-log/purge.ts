/**
 * Removes the oldest raft snapshots and WAL segments beyond the configured counts. A segment is removed only if the
 * last snapshot covers all of its entries. etcd v3.6 client/pkg/fileutil/purge.go, server/storage/wal.
 */
import { join } from 'node:path';
import { listNames } from '../../base/fs/directory.ts';
import type { Disk } from '../../base/fs/disk.ts';
import { ToolError } from '../../errors.ts';
import { parseSnapName, parseReceivedName } from '../../format/snap/file.ts';
import { oldSegments } from '../../format/wal/name.ts';
import type { ServerLog } from '../log.ts';

interface PurgeJob {
  disk: Disk;
  walDir: string;
  snapDir: string;
  log?: ServerLog | undefined;
  /** Numbers of raft snapshots and WAL segments to keep. Zero keeps all files. */
  snapshotsMax: number;
  walsMax: number;
  /** Index of the last saved snapshot, or 0. */
  released: number;
}

/** Names of the removed files. */
export interface Purged {
  snapshots: string[];
  segments: string[];
}

/** Removes old files. A file that cannot be removed is logged and kept. */
export function purgeLog({ disk, walDir, snapDir, log, ...limits }: PurgeJob): Purged {
  const remove = (directory: string, names: readonly string[]): string[] => {
    const removed: string[] = [];
    for (const name of names) {
      const path = join(directory, name);
      try {
        disk.remove(path);
      } catch (error) {
        if (!(error instanceof ToolError)) throw error;
        log?.warn({ path, error: error.message }, 'failed to purge file');
        // Stop at the first file that cannot be removed, because removing later segments would leave a gap in the WAL.
        break;
      }
      log?.info({ path }, 'purged');
      removed.push(name);
    }
    return removed;
  };
  return {
    snapshots: remove(snapDir, oldSnapshots(listNames(snapDir), limits)),
    segments: remove(walDir, oldSegments(listNames(walDir), limits)),
  };
}

/** Returns the names in snap/ that are no longer needed. */
export function oldSnapshots(
  names: readonly string[],
  { snapshotsMax, released }: { snapshotsMax: number; released: number },
): string[] {
  const received = names.filter((name) => (parseReceivedName(name) ?? Infinity) < released);
  if (snapshotsMax === 0) return received;
  const snapshots = names.filter((name) => parseSnapName(name)).sort();
  return [...snapshots.slice(0, Math.max(0, snapshots.length - snapshotsMax)), ...received];
}
