/**
 * Finds processes that have a file open for writing. An etcd that waits for the database lock has already opened the
 * file. If the file is replaced meanwhile, that etcd continues with the old, unlinked file. A caller that replaces a
 * database must therefore check for writers again before it releases the old file's lock.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';

/** Identity of a file, independent of its name. */
export interface FileIdentity {
  dev: bigint;
  ino: bigint;
}

/** Returns the identity of the file at `path`, or undefined if the file does not exist. */
export function readFileIdentity(path: string): FileIdentity | undefined {
  const stat = statSync(path, { bigint: true, throwIfNoEntry: false });
  return stat && { dev: stat.dev, ino: stat.ino };
}

/** Like {@link readFileIdentity}, but returns undefined for any error. */
export const identityIfVisible = (path: string): FileIdentity | undefined =>
  attempt(() => readFileIdentity(path));

/** Returns whether two paths lead to one existing file, also through a link or a bind mount. */
export function isSameFile(path: string, otherPath: string): boolean {
  const [file, other] = [path, otherPath].map(identityIfVisible);
  return file !== undefined && file.dev === other?.dev && file.ino === other.ino;
}

/**
 * Returns the pids of other processes that have the file open for writing. Misses processes that the system hides, such
 * as those of other users or containers.
 */
export function findWriterPids(file: FileIdentity): number[] {
  return process.platform === 'darwin' ? writersByLsof(file) : findHolderPids(file, isWritable);
}

/** Asks lsof(8), since macOS has no `/proc`. It lists all files, because this one may no longer have its name. */
function writersByLsof({ dev, ino }: FileIdentity): number[] {
  const { stdout } = spawnSync('lsof', ['-nPlw', '-F0faDi'], { encoding: 'utf8', maxBuffer: Infinity });
  const writers = new Set<number>();
  let pid = 0;
  // The line of a process is followed by those of its files. Each field starts with a letter and ends with NUL.
  for (const line of stdout?.split('\n') ?? []) {
    if (line.startsWith('p')) pid = Number.parseInt(line.slice(1), 10);
    const fields = line.split('\0');
    const isFile = fields.includes(`i${ino}`) && fields.includes(`D0x${dev.toString(16)}`);
    const canWrite = fields.includes('aw') || fields.includes('au');
    if (isFile && canWrite && pid !== process.pid) writers.add(pid);
  }
  return [...writers];
}

/** Like {@link findWriterPids}, for the processes that hold a flock on the file. A child inherits the lock of its parent. */
export const findLockerPids = (file: FileIdentity): number[] =>
  findHolderPids(file, (fdinfo) => /^lock:\s+\d+: FLOCK /m.test(fdinfo));

function findHolderPids({ dev, ino }: FileIdentity, matches: (fdinfo: string) => boolean): number[] {
  const holds = (pid: number): boolean =>
    (attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? []).some((name) => {
      const stat = identityIfVisible(`/proc/${pid}/fd/${name}`);
      if (stat?.ino !== ino || stat.dev !== dev) return false;
      return matches(attempt(() => readFileSync(`/proc/${pid}/fdinfo/${name}`, 'utf8')) ?? '');
    });
  const pids = attempt(() => readdirSync('/proc'))?.filter((name) => /^\d+$/.test(name)) ?? [];
  return pids.map(Number).filter((pid) => pid !== process.pid && holds(pid));
}

/** Parses a line like `flags: 02100002`. The number is octal, and its lowest two bits are the access mode. */
function isWritable(fdinfo: string): boolean {
  const flags = /^flags:\s*([0-7]+)$/m.exec(fdinfo)?.[1];
  return flags !== undefined && (Number.parseInt(flags, 8) & 3) !== 0;
}

/** Calls `look` and returns undefined if it throws. Errors are expected, because a process can exit at any time. */
function attempt<T>(look: () => T): T | undefined {
  try {
    return look();
  } catch {
    return undefined;
  }
}
