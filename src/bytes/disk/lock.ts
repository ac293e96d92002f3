/**
 * Handles the locks that etcd uses: flock on the database, and open file description locks on WAL segments. Node has no
 * flock call, so a `flock(1)` child process locks a descriptor that it inherits from this process. The lock stays held
 * after the child exits. Holders of both kinds of lock are looked up in `/proc/locks`.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, statfsSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { RefusedError, ToolError } from '../../errors.ts';
import { ioError } from './io-error.ts';
import { type FileIdentity, identityOf } from './open-file-holders.ts';

const RETRY_MS = 50;
const SILENT_MS = 1000;
/** Exit status of flock(1) if another process holds the lock. */
const FLOCK_CONFLICT = 1;
const TMPFS_MAGIC = 0x01021994;

export interface Lock extends Disposable {
  release(): void;
}

export interface LockOptions {
  /** Maximum time to wait; 0 waits forever. */
  timeoutMs: number;
  signal?: AbortSignal | undefined;
  /** Called once if the lock is not acquired after a short wait. */
  onWait?: (() => void) | undefined;
  /** Continues without a lock if this host has no flock(1). */
  noLock?: boolean | undefined;
}

/** Acquires the exclusive lock on `path` that an etcd server takes. Throws `lock.held` or `lock.unavailable`. */
export async function lockExclusive(path: string, options: LockOptions): Promise<Lock> {
  let fd: number;
  try {
    // A directory can be locked, but not opened for writing.
    fd = openSync(path, statSync(path).isDirectory() ? 'r' : 'r+');
  } catch (error) {
    throw ioError(error, { operation: 'open', path });
  }
  const release = (): void => closeSync(fd);
  const began = performance.now();
  const deadline = began + options.timeoutMs;
  let isSilent = options.onWait !== undefined;
  try {
    for (;;) {
      const attempt = spawnSync('flock', ['-n', '-x', '3'], { stdio: ['ignore', 'ignore', 'ignore', fd] });
      if (attempt.status === 0) return { release, [Symbol.dispose]: release };
      // Ctrl-C can kill flock(1) before this process handles the signal. Do not treat that as a missing flock(1).
      const isInterrupted = attempt.signal !== null;
      if (attempt.error || (attempt.status !== FLOCK_CONFLICT && !isInterrupted)) {
        if (isLockedByOther(path)) break;
        if (options.noLock) return { release, [Symbol.dispose]: release };
        throw new RefusedError('lock.unavailable', `cannot lock ${path}: this host has no flock(1)`, {
          where: { file: path },
          hint: 'make sure that no etcd runs on it, then add --no-lock',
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

function lockHeld(path: string): RefusedError {
  const holder = holderOf(path);
  return new RefusedError(
    'lock.held',
    `${path} is locked by ${holder ?? 'another process'}: a running etcd?`,
    {
      where: { file: path },
      hint: 'stop that etcd first, or ask it over its API, with etcdkit ctl defrag or etcdkit save',
    },
  );
}

/** Returns whether any process holds any lock on the file. Returns false if `/proc/locks` is unreadable. */
export function isLockedByOther(path: string): boolean {
  return holderOf(path) !== undefined;
}

function holderOf(path: string): string | undefined {
  let pid: string | undefined;
  try {
    const file = identityOf(path);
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
  for (const line of table.split('\n')) {
    // Example line: 1: FLOCK  ADVISORY  WRITE 812 fe:00:131090 0 EOF
    const [, , , , pid, place] = line.trim().split(/\s+/);
    if (place?.split(':')[2] !== String(ino)) continue;
    const [major, minor] = place.split(':').map((part) => Number.parseInt(part, 16));
    // On btrfs and overlayfs, which have no device of their own, stat and /proc/locks report different devices.
    const isComparable = isOnTmpfs || (major !== 0 && majorOf(dev) !== 0);
    if (!isComparable || (major === majorOf(dev) && minor === minorOf(dev))) return pid;
  }
  return undefined;
}

/** Returns the major number of a Linux device number. */
function majorOf(dev: bigint): number {
  return Number(((dev >> 8n) & 0xfffn) | ((dev >> 32n) & 0xfffff000n));
}

function minorOf(dev: bigint): number {
  return Number((dev & 0xffn) | ((dev >> 12n) & 0xffffff00n));
}
