/**
 * Provides exclusive access to a database while it is replaced. Holding the lock is not enough. An etcd server that is
 * waiting for the lock has already opened the old file. It would keep using that file after the replacement, and all
 * its writes would be lost.
 */
import { join } from 'node:path';
import { entryAt, isThere, listNames } from '../../base/fs/directory.ts';
import { isLockedByOther, type Lock, lockExclusive, type LockOptions } from '../../base/fs/lock.ts';
import { type FileIdentity, readFileIdentity, findWriterPids } from '../../base/fs/open-file-holders.ts';
import { RefusedError, ToolError, UsageError } from '../../errors.ts';
import { parseReceivedName } from '../../format/snap/file.ts';
import { type Context, showWait } from '../../context.ts';
import { levelLockPath } from '../../datadir/locate.ts';
import { engineAt } from '../../store/backend/engine-name.ts';

/** Throws unless `path` is a database. Rejects a symbolic link to a file, because the rename would replace the link. */
export function assertDatabase(path: string): void {
  if (!isThere(path))
    throw new ToolError('io.not-found', `stat ${path}: no such file or directory`, {
      where: { file: path },
      hint: 'pass the data directory of etcd, which contains member/',
    });
  if (!entryAt(path)?.isFile() && engineAt(path) !== 'level')
    throw new UsageError('io.not-a-file', `${path} is not a regular file`);
}

/** Throws `log.start` if etcd may replace the database at its start, by one that it has received from the leader. */
export function assertNothingReceived(snapDir: string, consistentIndex = 0): void {
  const name = listNames(snapDir).find((fileName) => (parseReceivedName(fileName) ?? 0) > consistentIndex);
  if (name === undefined) return;
  const file = join(snapDir, name);
  throw new RefusedError('log.start', `${file} came from a leader, and may be newer than the database`, {
    where: { file },
    hint: 'start etcd on the directory once: it installs or removes the file',
  });
}

/**
 * Locks the database at `path`, and logs a warning if it has to wait. Throws `lock.held` on timeout, or if the file
 * was replaced during the wait.
 */
export async function lockDatabase(
  path: string,
  options: Pick<LockOptions, 'timeoutMs' | 'noLock'>,
  context: Context,
): Promise<Lock> {
  const { log, signal } = context;
  const file = readFileIdentity(path);
  const onWait = (): void => {
    log.warn({}, `waiting for etcd to close and release its lock on ${JSON.stringify(path)}`);
    showWait(context, 'waiting for the lock');
  };
  const lock = await lockExclusive(path, { ...options, signal, onWait });
  try {
    if (readFileIdentity(path)?.ino !== file?.ino) {
      // The lock was acquired on the old file, so it does not protect the file that is now at `path`.
      throw new RefusedError('lock.held', `${path} was replaced while waiting for its lock`, {
        where: { file: path },
        hint: 'another maintenance command ran on it: look at the result, then run this one again',
      });
    }
    assertNoWriter(path, file);
    return lock;
  } catch (error) {
    lock.release();
    throw error;
  }
}

/**
 * Throws `lock.held` if another process has `file` open for writing, or holds LevelDB's own lock. `path` is the
 * current or former path of the file.
 */
export function assertNoWriter(path: string, file: FileIdentity | undefined): void {
  if (isLockedByOther(levelLockPath(path)))
    throw new RefusedError('lock.held', `another process has the LevelDB ${path} open`, {
      where: { file: path },
      hint: 'stop that process, then run this again',
    });
  const [pid] = file ? findWriterPids(file) : [];
  if (pid === undefined) return;
  throw new RefusedError(
    'lock.held',
    `process ${pid} has ${path} open, and waits for its lock: an etcd that was started meanwhile?`,
    {
      where: { file: path },
      hint: 'stop what starts it, then run this again: systemctl stop etcd, or move the static pod away',
    },
  );
}
