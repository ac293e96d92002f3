/** Rejects the files of a running member. */
import { dirname, join, resolve } from 'node:path';
import { isLockedByOther, isSegmentLocked, lockedByEtcd } from '../base/fs/lock.ts';
import { type RefusedError, ToolError } from '../errors.ts';
import { WAL_DIRECTORY } from '../format/datadir.ts';
import { listSegments } from '../format/wal/reader.ts';
import { step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';
import { levelLockPath } from './locate.ts';
import { memberDatabasePath } from './paths.ts';

/**
 * Returns whether a server runs on a database. A process in a container sees no flock of the host. It does see the lock
 * on the last WAL segment, which belongs to no process.
 */
export function isInUse(database: string): boolean {
  if (isLockedByOther(database)) return true;
  const memberDir = dirname(dirname(resolve(database)));
  if (memberDatabasePath(memberDir) !== resolve(database)) return false;
  try {
    const last = listSegments(join(memberDir, WAL_DIRECTORY)).segments.at(-1);
    return last !== undefined && isSegmentLocked(last.path);
  } catch (error) {
    if (error instanceof ToolError) return false;
    throw error;
  }
}

/** Throws `lock.held` for a file, or a LevelDB, that a running server has locked. */
export function assertStopped(path: string): void {
  if (isInUse(path) || isLockedByOther(levelLockPath(path))) throw runningMember(path);
}

/** Returns the error for a database that a running server has locked. */
export function runningMember(path: string): RefusedError {
  return lockedByEtcd(
    path,
    step('stop it first, or ask the running member', sh`etcdkit save --endpoints URL -o FILE`),
  );
}
