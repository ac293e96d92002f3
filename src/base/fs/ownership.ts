/** Owner and mode of staged files. etcdkit often runs as root, and etcd must be able to open the result. */
import { statSync } from 'node:fs';
import { entryAt, nearestExisting } from './directory.ts';
import type { Disk, Owner } from './disk.ts';
import { withResolved } from './resolution.ts';

export interface FileAttributes {
  mode: number;
  owner: Owner | undefined;
}

export function readFileAttributes(path: string): FileAttributes {
  const { mode, uid, gid } = withResolved(path, 'read', (at) => statSync(at));
  return { mode: mode & 0o777, owner: { uid, gid } };
}

/**
 * Returns the owner of `path` or of its nearest existing parent. Returns undefined if no chown is needed, or if the
 * process is not root.
 */
export function readOwner(path: string): Owner | undefined {
  const { uid, gid } = statSync(nearestExisting(path));
  const isRoot = process.getuid?.() === 0;
  return isRoot && (uid !== 0 || gid !== process.getgid?.()) ? { uid, gid } : undefined;
}

/**
 * Returns the owner for a new target at `path` that is created from the member at `from`. The target inherits the owner
 * of that member. Falls back to `readOwner(path)` if the target already exists, or if `from` is undefined, as it is when
 * the input is an archive.
 */
export function inheritedOwner(from: string | undefined, path: string): Owner | undefined {
  return (from !== undefined && !entryAt(path) ? readOwner(from) : undefined) ?? readOwner(path);
}

/**
 * Returns a disk that sets the owner of each file and directory as soon as it is created, so that a later sync also
 * makes the owner durable. If `modes` is given, it overrides the modes that callers request.
 */
export function ownedDisk(
  disk: Disk,
  owner: Owner | undefined,
  modes?: { file: number; directory: number },
): Disk {
  const settle = (target: number | string, mode: number | undefined): void => {
    if (owner) disk.setOwner(target, owner);
    if (mode !== undefined) disk.setMode(target, mode);
  };
  return {
    ...disk,
    create(path, mode) {
      const fd = disk.create(path, mode);
      try {
        settle(fd, modes?.file);
      } catch (error) {
        disk.close(fd);
        throw error;
      }
      return fd;
    },
    makeDirectory(path, mode) {
      disk.makeDirectory(path, mode);
      settle(path, modes?.directory);
    },
  };
}
