/**
 * Staging: a new file or directory is written under a temporary name, synced, and then renamed. The target is untouched
 * until the commit, and a discard leaves nothing behind.
 *
 * `stageFile` and `stageDirectory` begin one target, which has its own `commit` and `discard` methods. The functions
 * `commit` and `discard` handle several targets, with rollback.
 */
import { fstatSync, lstatSync, readdirSync, statfsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { ToolError } from '../../errors.ts';
import { entryAt, isWithin } from './directory.ts';
import { awaitAll } from '../work/together.ts';
import { type Disk, type Owner } from './disk.ts';
import { ioError } from './io-error.ts';
import { type Lock, lockExclusive, type LockOptions } from './lock.ts';
import { ownedDisk } from './ownership.ts';
import { hasEnded, parseTemporaryName, temporaryPath } from './temporary-name.ts';
import { removeTree } from './remove-tree.ts';

const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

export interface WarningLog {
  warn(fields: object, message: string): void;
}

/** A staged file or directory, as the steps of {@link commit} use it. */
export interface Staged {
  /** Does the work that must be durable before any target is renamed, such as linking the old file for a rollback. */
  prepare(): void;
  /** Renames the target to its final path and syncs the parent directory. */
  commit(): void;
  /** Undoes `prepare` and `commit`, even if they completed only in part. */
  rollback(): void;
  /** Removes the old files that the target replaced. Returns the paths that could not be removed. */
  finish?(log: WarningLog | undefined): string[];
  /** Removes the temporary files unless the target was committed. Never throws, so it is safe in `finally`. */
  discard(): void;
}

export interface StageOptions {
  /** File mode, applied regardless of the umask. By default the mode is 0600, restricted by the umask. */
  mode?: number;
  owner?: Owner | undefined;
  /** Temporary path to use until the commit. It must be on the same file system as the final path. */
  temporary?: string;
  /** Path of the hard link that keeps the replaced file for a rollback. */
  rollbackPath?: string;
  /**
   * Wraps `unlink`, which removes the superseded database at `path`. The function must call `unlink` and then
   * invalidate the old file. It returns false if the invalidation failed.
   */
  invalidateAfter?: ((path: string, unlink: () => void) => boolean) | undefined;
  /** Files that depend on this one, such as the tables that LevelDB's `CURRENT` refers to. */
  dependents?: {
    /** Removes the old files after the commit. Returns those that could not be removed. */
    finish(): string[];
    /** Removes the new files, unless they are in use. */
    discard(): void;
  };
}

/** Creates a temporary file that becomes `path` on commit. */
export function stageFile(disk: Disk, path: string, options: StageOptions = {}): StagedFile {
  return new StagedFile(disk, path, options);
}

interface DirectoryOptions {
  owner?: Owner | undefined;
  /**
   * Keeps the existing directory instead of replacing it, because it may be a mount point. The new entries are staged
   * in a subdirectory and moved up on commit.
   */
  isKept?: boolean;
  /** Temporary path to use until the commit. It must be on the same file system as the final path. */
  temporary?: string;
}

/** Creates a temporary directory that becomes `path` on commit. `path` must be absent or empty. */
export function stageDirectory(disk: Disk, path: string, options: DirectoryOptions = {}): StagedDirectory {
  return new StagedDirectory(disk, path, options);
}

/**
 * Stages the directory `path` and returns its temporary path. If a directory in `staged` already contains `path`, it is
 * reused. Otherwise the topmost missing directory on the way to `path` is staged and appended to `staged`. If `path`
 * already exists, it is kept instead of replaced. Removes what killed runs have staged for the same directory.
 */
export function stageWithin(
  disk: Disk,
  staged: StagedDirectory[],
  path: string,
  owner: Owner | undefined,
): string {
  const final = resolve(path);
  let root = staged.find((directory) => final === directory.path || isWithin(final, directory.path));
  if (!root) {
    let top = final;
    while (!entryAt(dirname(top))) top = dirname(top);
    const isKept = entryAt(top) !== undefined;
    ignoreErrors(() => removeStagedLeftovers(disk, isKept ? join(top, basename(top)) : top));
    root = stageDirectory(disk, top, { owner, isKept });
    staged.push(root);
  }
  let at = root.temporary;
  for (const name of relative(root.path, final).split(sep)) {
    at = join(at, name);
    if (!entryAt(at)) ownedDisk(disk, owner).makeDirectory(at, DIRECTORY_MODE);
  }
  return at;
}

/** Removes what killed runs have staged for `path`. In a container, each run has the same pid. */
export function removeStagedLeftovers(disk: Disk, path: string): void {
  for (const name of readdirSync(dirname(path))) {
    const left = parseTemporaryName(name);
    if (left?.final !== basename(path) || (left.pid !== process.pid && !hasEnded(left.pid))) continue;
    // A run in another container may still be writing. After the rename it fails, and cannot commit half a directory.
    const taken = temporaryPath(path);
    disk.rename(join(dirname(path), name), taken);
    removeTree(disk, taken);
  }
}

/**
 * Commits the targets in order. Each rename is durable before the next one starts. Replaced files are kept until
 * `verify` returns. If a step fails, rolls the targets back in reverse order and rethrows the error.
 */
export async function commit(
  staged: readonly Staged[],
  { verify, log }: { verify?: () => void | Promise<void>; log?: WarningLog } = {},
): Promise<void> {
  try {
    for (const target of staged) target.prepare();
    for (const target of staged) target.commit();
    if (verify) await verify();
  } catch (error) {
    rollBack(staged);
    throw error;
  }
  const left = staged.flatMap((target) => target.finish?.(log) ?? []);
  if (left.length > 0) log?.warn({ files: left }, 'old files could not be removed; nothing needs them');
}

/** Undoes commits in reverse order. It stops at its first error, which leaves a state that a crash could have left too. */
export function rollBack(staged: readonly Staged[]): void {
  ignoreErrors(() => {
    for (const target of staged.toReversed()) target.rollback();
  });
}

/** Returns a list whose disposal removes the targets that were not committed, and releases their locks. */
export function stagedList<T extends Staged>(...targets: T[]): T[] & Disposable {
  return Object.assign(targets, { [Symbol.dispose]: () => targets.forEach((target) => target.discard()) });
}

export type { StagedDirectory, StagedFile };

class StagedFile implements Staged {
  readonly path: string;
  readonly temporary: string;
  readonly fd: number;
  readonly #disk: Disk;
  readonly #options: StageOptions;
  #lock: Lock | undefined;
  /** Hard link to the replaced file. Undefined if there is none. */
  #rollbackPath: string | undefined;
  #isOpen = true;
  #isCommitStarted = false;
  #isSettled = false;

  constructor(disk: Disk, path: string, options: StageOptions) {
    this.#disk = disk;
    this.#options = options;
    this.path = path;
    this.temporary = options.temporary ?? temporaryPath(path);
    this.fd = disk.create(this.temporary, options.mode ?? FILE_MODE);
    try {
      if (options.owner) disk.setOwner(this.fd, options.owner);
      // Some network file systems refuse chmod, so it is called only if the umask has removed a permission.
      const { mode = 0 } = options;
      if ((mode & ~fstatSync(this.fd).mode) !== 0) disk.setMode(this.fd, mode);
    } catch (error) {
      this.discard();
      throw error;
    }
  }

  /** The temporary file, for writing and reading back. */
  get file(): { disk: Disk; fd: number; path: string } {
    return { disk: this.#disk, fd: this.fd, path: this.temporary };
  }

  write(bytes: Uint8Array, position: number): void {
    this.#disk.write(this.fd, bytes, position);
  }

  /** Syncs and closes the file. Idempotent. */
  seal(): void {
    if (!this.#isOpen) return;
    this.#disk.sync(this.fd);
    this.#isOpen = false;
    this.#disk.close(this.fd);
  }

  /** Locks the file until `discard`. The lock survives the rename, so no server can open an unverified file. */
  async lock(options: LockOptions): Promise<void> {
    this.#lock = await lockExclusive(this.temporary, options);
  }

  prepare(): void {
    if (readInode(this.path) === undefined) return;
    const kept = this.#options.rollbackPath ?? temporaryPath(this.path);
    this.#disk.link(this.path, kept);
    // If the link fails, a file at that path is not the old one, and a rollback must not rename it to `path`.
    this.#rollbackPath = kept;
    this.#disk.syncDirectory(dirname(kept));
  }

  /** Seals the file and atomically replaces whatever is at `path`. */
  commit(): void {
    this.#isCommitStarted = true;
    this.seal();
    this.#disk.rename(this.temporary, this.path);
    this.#isSettled = true;
    this.#disk.syncDirectory(dirname(this.path));
  }

  /** Commits without replacing a file. Throws `io.exists` if `path` exists. */
  commitNew(): void {
    this.seal();
    try {
      this.#disk.link(this.temporary, this.path);
    } catch (error) {
      if (!(error instanceof ToolError) || error.code === 'io.exists') throw error;
      // The link may have failed because the file system has no hard links. Fall back to a rename if `path` is free.
      if (readInode(this.path) !== undefined) throw error;
      this.commit();
      return;
    }
    this.#isCommitStarted = true;
    this.#disk.syncDirectory(dirname(this.path));
    this.discard();
  }

  rollback(): void {
    const kept = this.#rollbackPath;
    if (kept === undefined && !this.#isCommitStarted) return;
    const now = readInode(this.path);
    if (kept === undefined) {
      if (now !== undefined) this.#disk.remove(this.path);
    } else if (readInode(kept) !== undefined) {
      if (readInode(kept) === now) this.#disk.remove(kept);
      else this.#unlink(this.path, () => this.#disk.rename(kept, this.path));
    }
    this.#disk.syncDirectory(dirname(this.path));
  }

  finish(log: WarningLog | undefined): string[] {
    const kept = this.#rollbackPath;
    const left: string[] = [];
    try {
      if (kept !== undefined && !this.#unlink(kept, () => this.#disk.remove(kept)))
        log?.warn(
          { path: this.path },
          'cannot invalidate the old database; restart any etcd that waited for its lock',
        );
    } catch {
      left.push(kept!);
    }
    return [...left, ...(this.#options.dependents?.finish() ?? [])];
  }

  #unlink(path: string, unlink: () => void): boolean {
    if (this.#options.invalidateAfter) return this.#options.invalidateAfter(path, unlink);
    unlink();
    return true;
  }

  discard(): void {
    if (!this.#isSettled) {
      this.#isSettled = true;
      if (this.#isOpen) ignoreErrors(() => this.#disk.close(this.fd));
      this.#isOpen = false;
      ignoreErrors(() => this.#disk.remove(this.temporary));
    }
    ignoreErrors(() => this.#options.dependents?.discard());
    this.#lock?.release();
    this.#lock = undefined;
  }

  [Symbol.dispose](): void {
    this.discard();
  }
}

class StagedDirectory implements Staged {
  readonly path: string;
  readonly temporary: string;
  readonly #disk: Disk;
  readonly #isKept: boolean;
  /** Completed renames, in order. */
  readonly #renames: Array<{ from: string; to: string }> = [];
  #isPrepared = false;

  constructor(disk: Disk, path: string, { owner, isKept = false, temporary }: DirectoryOptions) {
    this.#disk = disk;
    this.#isKept = isKept;
    this.path = resolve(path);
    this.temporary = temporary ?? temporaryPath(isKept ? join(this.path, basename(this.path)) : this.path);
    try {
      ownedDisk(disk, owner).makeDirectory(this.temporary, DIRECTORY_MODE);
    } catch (error) {
      this.discard();
      throw error;
    }
  }

  /**
   * Writes new files, and then syncs them together, which takes a sixth of the time of one after another. A name may begin
   * with one folder. Throws `io.exists` if it is taken.
   */
  async add(files: ReadonlyArray<{ name: string; content: Uint8Array }>): Promise<void> {
    const disk = this.#disk;
    const fds: number[] = [];
    try {
      for (const folder of new Set(files.map(({ name }) => join(this.temporary, dirname(name)))))
        if (!entryAt(folder)) disk.makeDirectory(folder, DIRECTORY_MODE);
      for (const { name, content } of files) {
        fds.push(disk.create(join(this.temporary, name), FILE_MODE));
        disk.write(fds.at(-1)!, content, 0);
      }
      await awaitAll(fds.map(async (fd) => await disk.startSync(fd)));
      while (fds.length > 0) disk.close(fds.pop()!);
    } finally {
      for (const fd of fds) ignoreErrors(() => disk.close(fd));
    }
  }

  prepare(): void {
    if (!this.#isPrepared) syncTree(this.#disk, this.temporary);
    this.#isPrepared = true;
  }

  commit(): void {
    this.prepare();
    if (this.#isKept) {
      for (const name of readdirSync(this.temporary))
        this.#rename(join(this.temporary, name), join(this.path, name));
      return;
    }
    if (entryAt(this.path)) this.#disk.removeDirectory(this.path);
    this.#rename(this.temporary, this.path);
  }

  #rename(from: string, to: string): void {
    this.#disk.rename(from, to);
    this.#renames.push({ from, to });
    this.#disk.syncDirectory(dirname(to));
  }

  rollback(): void {
    for (const { from, to } of this.#renames.splice(0).toReversed()) {
      ignoreErrors(() => {
        this.#disk.rename(to, from);
        this.#disk.syncDirectory(dirname(to));
      });
    }
  }

  discard(): void {
    ignoreErrors(() => removeTree(this.#disk, this.temporary));
  }

  [Symbol.dispose](): void {
    this.discard();
  }
}

/** Returns the bytes available to unprivileged users on the file system of `directory`. */
export function freeSpace(directory: string): number {
  try {
    const { bavail, bsize } = statfsSync(directory);
    return bavail * bsize;
  } catch (error) {
    throw ioError(error, { operation: 'open', path: directory });
  }
}

/** Syncs every directory of a tree, deepest first. */
export function syncTree(disk: Disk, path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) syncTree(disk, join(path, entry.name));
  }
  disk.syncDirectory(path);
}

function readInode(path: string): number | undefined {
  return lstatSync(path, { throwIfNoEntry: false })?.ino;
}

/** Runs a cleanup step whose failure must not hide the original error. */
function ignoreErrors(run: () => void): void {
  try {
    run();
  } catch {}
}
