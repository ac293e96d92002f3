/**
 * Invalidates a database file that was replaced.
 *
 * An etcd process that is waiting for the lock already has the old file open. Once it gets the lock, it would write to
 * the unlinked file, and that data would be lost when its WAL is purged. That process cannot be detected from another
 * PID namespace. Invalidating both meta pages makes the process exit instead, so that it opens the new file at its next
 * start.
 */
import { fstatSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Disk } from '../../base/fs/disk.ts';
import { openFile } from '../../base/fs/source.ts';
import { ToolError } from '../../errors.ts';
import { HEADER_SIZE, META_LAYOUT } from '../../format/bolt/layout.ts';
import { readMetas } from '../../format/bolt/meta.ts';

interface OpenFile {
  fd: number;
  pageSize: number;
}

/**
 * Runs the callback `unlink`, which removes or replaces the database at `path`. Then zeroes the meta pages of the old
 * file, unless it still has a hard link. The caller must hold the lock on the old file. Errors of `unlink` are thrown.
 * If only the invalidation fails, the function returns false.
 */
export function invalidateAfter(disk: Disk, path: string, unlink: () => void): boolean {
  const file = attempt(() => open(disk, path));
  try {
    unlink();
    return file !== undefined && attempt(() => invalidate(disk, file, dirname(path))) !== undefined;
  } finally {
    if (file) attempt(() => disk.close(file.fd));
  }
}

function open(disk: Disk, path: string): OpenFile {
  using source = openFile(path);
  return { pageSize: readMetas(source).pageSize, fd: disk.openForUpdate(path) };
}

function invalidate(disk: Disk, { fd, pageSize }: OpenFile, directory: string): true {
  if (fstatSync(fd).nlink > 0) return true;
  // Sync the directory first. Otherwise a power failure could undo the unlink and leave the zeroed file as the
  // database.
  disk.syncDirectory(directory);
  for (const offset of [0, pageSize]) disk.write(fd, new Uint8Array(META_LAYOUT.size), offset + HEADER_SIZE);
  return true;
}

function attempt<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    return undefined;
  }
}
