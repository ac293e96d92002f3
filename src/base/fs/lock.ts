/**
 * Takes and detects the locks that etcd uses. Node has no flock call.
 *
 * On Linux, etcd holds a flock on the database, and open file description locks on WAL segments. A `flock(1)` child
 * locks a descriptor that it inherits from this process, and the lock outlasts the child. `/proc/locks` lists both kinds.
 *
 * On macOS, etcd uses flock for both. A flag of `open` takes that lock, and the only way to detect one is to try.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, existsSync, openSync, readFileSync, statfsSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Hint, RefusedError, ToolError } from '../../errors.ts';
import { isDirectory, isFile } from './directory.ts';
import { ioError } from './io-error.ts';
import { type FileIdentity, readFileIdentity } from './open-file-holders.ts';
import { withResolved } from './resolution.ts';

const RETRY_MS = 50;
const SILENT_MS = 1000;
/** Exit status of flock(1) if another process holds the lock. */
const FLOCK_CONFLICT = 1;
export const TMPFS_MAGIC = 0x01021994;
/** Flags of `open` on macOS, from `sys/fcntl.h`. Node passes them on. Linux ignores them without an error. */
const O_SHLOCK = 0x10;
const O_EXLOCK = 0x20;

/** Result of one attempt: the descriptor that has the lock, or the obstacle. */
type Attempt = number | 'held' | { unavailable: string };

export interface Lock extends Disposable {
  release(): void;
}

export interface LockOptions {
  /** Maximum time to wait; 0 waits forever. */
  timeoutMs: number;
  signal?: AbortSignal | undefined;
  /** Called once if the lock is not acquired after a short wait. */
  onWait?: (() => void) | undefined;
  /** Continues without a lock if the host or the file system offers none. */
  noLock?: boolean | undefined;
}

/** Acquires the exclusive lock on `path` that an etcd server takes. Throws `lock.held` or `lock.unavailable`. */
export async function lockExclusive(path: string, options: LockOptions): Promise<Lock> {
  let fd: number;
  try {
    // A directory can be locked, but not opened for writing.
    fd = withResolved(path, 'write', (at) => openSync(at, statSync(at).isDirectory() ? 'r' : 'r+'));
  } catch (error) {
    throw ioError(error, { operation: 'open', path });
  }
  const release = (): void => closeSync(fd);
  const lock = { release, [Symbol.dispose]: release };
  const began = performance.now();
  const deadline = began + options.timeoutMs;
  let isSilent = options.onWait !== undefined;
  try {
    for (;;) {
      const attempt = process.platform === 'darwin' ? openLocked(path, O_EXLOCK) : runFlock(fd);
      if (typeof attempt === 'number') {
        if (attempt !== fd) closeSync(fd);
        fd = attempt;
        return lock;
      }
      if (attempt !== 'held') {
        if (isLockedByOther(path)) break;
        if (options.noLock) return lock;
        throw new RefusedError('lock.unavailable', `cannot lock ${path}: ${attempt.unavailable}`, {
          where: { file: path },
          hint: 'any etcd that uses this file must be stopped first; then add --no-lock',
        });
      }
      if (options.timeoutMs > 0 && performance.now() >= deadline) break;
      if (options.signal?.aborted) throw new ToolError('interrupted', 'interrupted; nothing was changed');
      if (isSilent && performance.now() - began >= SILENT_MS) {
        isSilent = false;
        options.onWait?.();
      }
      await sleep(RETRY_MS);
    }
    throw lockHeld(path);
  } catch (error) {
    release();
    throw error;
  }
}

function runFlock(fd: number): Attempt {
  const { error, status, signal } = spawnSync('flock', ['-n', '-x', '3'], {
    stdio: ['ignore', 'ignore', 'ignore', fd],
  });
  if (error) return { unavailable: 'this host has no flock(1)' };
  if (status === 0) return fd;
  // Ctrl-C can kill flock(1) before this process handles the signal.
  if (status === FLOCK_CONFLICT || signal !== null) return 'held';
  return { unavailable: `flock(1) exited with ${status}` };
}

/** Opens and locks a file on macOS, without waiting. */
function openLocked(path: string, lockFlag: number): Attempt {
  try {
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | lockFlag);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'EAGAIN' ? 'held' : { unavailable: `the file system answers ${code}` };
  }
}

/**
 * Returns the error for a file that a running etcd has locked. `holder` names the process if the lock can also be that
 * of another program.
 */
export function lockedByEtcd(
  path: string,
  hint: Hint = 'stop that etcd first',
  holder?: string,
): RefusedError {
  const reason = holder === undefined ? ': an etcd is running on it' : ` by ${holder}: a running etcd?`;
  return new RefusedError('lock.held', `${path} is locked${reason}`, { where: { file: path }, hint });
}

function lockHeld(path: string): RefusedError {
  const hint = 'stop that etcd first, or ask it over its API, with etcdkit ctl defrag or etcdkit save';
  return lockedByEtcd(path, hint, describeHolder(path) ?? 'another process');
}

/** Returns whether any process holds a lock on the file. Returns false if the system does not show it. */
export function isLockedByOther(path: string): boolean {
  if (process.platform !== 'darwin') return describeHolder(path) !== undefined;
  // Opening and closing a pipe would end its writer.
  if (!isFile(path) && !isDirectory(path)) return false;
  const probe = openLocked(path, O_SHLOCK);
  if (typeof probe === 'number') closeSync(probe);
  return probe === 'held';
}

/**
 * Like {@link isLockedByOther}, for a WAL segment. Returns false on macOS, where the probe takes a lock for a moment:
 * an etcd that starts waits for its database, but fails on a locked segment.
 */
export function isSegmentLocked(path: string): boolean {
  return process.platform !== 'darwin' && isLockedByOther(path);
}

function describeHolder(path: string): string | undefined {
  let pid: string | undefined;
  try {
    const file = readFileIdentity(path);
    // `/proc/locks` is slow to read on a busy host, so it is read only if the file exists.
    pid =
      file &&
      lockHolderIn(readFileSync('/proc/locks', 'utf8'), file, {
        isOnTmpfs: statfsSync(path).type === TMPFS_MAGIC,
      });
  } catch {
    return undefined;
  }
  if (pid === undefined) return undefined;
  // `/proc/locks` lists the process that took the lock. That process may have exited while another process keeps the
  // locked descriptor open, as happens with flock(1). Name the pid only if it still exists.
  return pid !== '-1' && existsSync(`/proc/${pid}`) ? `process ${pid}` : 'another process';
}

/**
 * Returns the pid of the first lock on the file in `table`, the content of `/proc/locks`. The pid is `-1` for a process
 * in another container.
 */
export function lockHolderIn(
  table: string,
  { dev, ino }: FileIdentity,
  { isOnTmpfs = false } = {},
): string | undefined {
  for (const { pid, major, minor, inode } of parseLocks(table)) {
    if (inode !== String(ino)) continue;
    // On btrfs and overlayfs, which have no device of their own, stat and /proc/locks report different devices.
    const isComparable = isOnTmpfs || (major !== 0 && deviceMajor(dev) !== 0);
    if (!isComparable || (major === deviceMajor(dev) && minor === deviceMinor(dev))) return pid;
  }
  return undefined;
}

/** Returns the pids that hold a lock on the file system of a device. Returns none if the system does not show them. */
export function listLockerPidsOn(dev: bigint): number[] {
  const table = existsSync('/proc/locks') ? readFileSync('/proc/locks', 'utf8') : '';
  return parseLocks(table)
    .filter(({ major, minor }) => major === deviceMajor(dev) && minor === deviceMinor(dev))
    .map(({ pid }) => Number(pid));
}

function parseLocks(table: string): Array<{ pid: string; major: number; minor: number; inode: string }> {
  return table.split('\n').map((line) => {
    // Example line: 1: FLOCK  ADVISORY  WRITE 812 fe:00:131090 0 EOF
    const [, , , , pid = '', place = ''] = line.trim().split(/\s+/);
    const [major = '', minor = '', inode = ''] = place.split(':');
    return { pid, major: Number.parseInt(major, 16), minor: Number.parseInt(minor, 16), inode };
  });
}

/** Returns the major number of a Linux device number. */
function deviceMajor(dev: bigint): number {
  return Number(((dev >> 8n) & 0xfffn) | ((dev >> 32n) & 0xfffff000n));
}

function deviceMinor(dev: bigint): number {
  return Number((dev & 0xffn) | ((dev >> 12n) & 0xffffff00n));
}
