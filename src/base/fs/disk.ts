/**
 * The interface for all operations that modify a disk. Tests replace it to make each operation fail in turn, or to kill
 * the process at that operation. Reads go through `source.ts`. Both resolve their paths with `resolution.ts`.
 */
import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { RefusedError } from '../../errors.ts';
import { onDispose } from '../closing.ts';
import { copyInWorker } from './copy.ts';
import { ioError } from './io-error.ts';
import { DESCRIPTORS, withResolved, withResolvedParent } from './resolution.ts';
import { isTemporaryName } from './temporary-name.ts';

export interface Disk {
  /** Creates a file for reading and writing and returns its descriptor. Fails if the path exists. */
  create(path: string, mode: number): number;
  /** Opens an existing file for reading and writing. */
  openForUpdate(path: string): number;
  /** Writes all of `bytes` at `position`. */
  write(fd: number, bytes: Uint8Array, position: number): void;
  /**
   * Copies the open file `from` into the empty file `fd`, as a clone or on another thread. Both must stay open until it ends,
   * which `signal` hastens. Returns false if it has not copied all. The caller then copies by itself, which also shows which
   * of the two files is at fault.
   */
  startCopy(from: number, fd: number, signal?: AbortSignal): Promise<boolean>;
  truncate(fd: number, sizeBytes: number): void;
  sync(fd: number): void;
  /** Syncs the data and only the metadata needed to read it (fdatasync). */
  dataSync(fd: number): void;
  /** Like `sync`, but on another thread. `fd` must stay open until the promise settles. */
  startSync(fd: number): Promise<void>;
  /** Like `dataSync`, but on another thread. */
  startDataSync(fd: number): Promise<void>;
  close(fd: number): void;
  /** Creates one directory, without its parents. */
  makeDirectory(path: string, mode: number): void;
  rename(from: string, to: string): void;
  link(existing: string, path: string): void;
  /** Removes a file. */
  remove(path: string): void;
  /** Removes an empty directory. */
  removeDirectory(path: string): void;
  /** Sets the owner of an open file, or of the empty directory at a path. */
  setOwner(target: number | string, owner: Owner): void;
  /** Sets the mode of an open file, or of the empty directory at a path. */
  setMode(target: number | string, mode: number): void;
  /** Syncs a directory, so that the creation, renaming and removal of its entries are durable. */
  syncDirectory(path: string): void;
}

export interface Owner {
  uid: number;
  gid: number;
}

/**
 * Maximum size of one write. Larger writes make Linux search for larger blocks of free memory for the page cache, which
 * is up to five times slower after a long uptime: 900 MB took 0.3 s in 64 KiB writes, 0.6 to 1.7 s in 1 MiB writes.
 */
const WRITE_SIZE = 64 << 10;

function attempt<T>(operation: string, path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw ioError(error, { operation, path });
  }
}

function changeName(operation: string, path: string, run: (address: string) => void): void {
  attempt(operation, path, () => withResolvedParent(path, run));
}

function withDirectory(address: string, use: (fd: number) => void): void {
  const fd = fs.openSync(address, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY);
  using _ = onDispose(() => fs.closeSync(fd));
  use(fd);
}

/** `mkdir` returns no descriptor, so another directory can have taken the name. An empty one gives nothing away. */
function withEmptyDirectory(path: string, use: (fd: number) => void): void {
  withResolved(path, 'write', (address) => {
    if (fs.readdirSync(address).some((name) => name !== 'lost+found' && !isTemporaryName(name)))
      throw new RefusedError('io.link', `another process has replaced or filled the directory ${path}`);
    withDirectory(address, use);
  });
}

/**
 * Node copies only by path. It also copies the mode, and in some versions the owner, so both are set back. Its plain copy
 * is unusable: that cannot be cancelled, and never ends if the file shrinks.
 */
async function clone(from: number, fd: number): Promise<boolean> {
  const { mode, uid, gid } = fs.fstatSync(fd);
  try {
    await fs.promises.copyFile(
      `${DESCRIPTORS}/${from}`,
      `${DESCRIPTORS}/${fd}`,
      fs.constants.COPYFILE_FICLONE_FORCE,
    );
    return true;
  } catch {
    return false;
  } finally {
    const now = fs.fstatSync(fd);
    if (now.uid !== uid || now.gid !== gid) fs.fchownSync(fd, uid, gid);
    if (now.mode !== mode) fs.fchmodSync(fd, mode);
  }
}

/** Returns a `Disk` backed by the file system. It tracks the paths of open descriptors for error messages. */
export function realDisk(): Disk {
  const paths = new Map<number, string>();
  const describeDescriptor = (fd: number): string => paths.get(fd) ?? `descriptor ${fd}`;
  const open = (path: string, run: () => number): number => {
    const fd = attempt('open', path, run);
    paths.set(fd, path);
    return fd;
  };

  const change = (operation: string, target: number | string, run: (fd: number) => void): void => {
    if (typeof target === 'number') attempt(operation, describeDescriptor(target), () => run(target));
    else attempt(operation, target, () => withEmptyDirectory(target, run));
  };

  const later = async <T>(operation: string, fd: number, run: (fd: number) => Promise<T>): Promise<T> => {
    try {
      return await run(fd);
    } catch (error) {
      throw ioError(error, { operation, path: describeDescriptor(fd) });
    }
  };

  return {
    create: (path, mode) => open(path, () => withResolvedParent(path, (at) => fs.openSync(at, 'wx+', mode))),
    openForUpdate: (path) => open(path, () => withResolved(path, 'write', (at) => fs.openSync(at, 'r+'))),
    write(fd, bytes, position) {
      attempt('write', describeDescriptor(fd), () => {
        let done = 0;
        while (done < bytes.length) {
          const size = Math.min(WRITE_SIZE, bytes.length - done);
          done += fs.writeSync(fd, bytes, done, size, position + done);
        }
      });
    },
    startCopy: (from, fd, signal) =>
      later('write', fd, async () => (await clone(from, fd)) || (await copyInWorker(from, fd, signal))),
    truncate: (fd, sizeBytes) =>
      attempt('truncate', describeDescriptor(fd), () => fs.ftruncateSync(fd, sizeBytes)),
    startSync: (fd) => later('fsync', fd, promisify(fs.fsync)),
    startDataSync: (fd) => later('fdatasync', fd, promisify(fs.fdatasync)),
    sync: (fd) => attempt('fsync', describeDescriptor(fd), () => fs.fsyncSync(fd)),
    dataSync: (fd) => attempt('fdatasync', describeDescriptor(fd), () => fs.fdatasyncSync(fd)),
    close(fd) {
      attempt('close', describeDescriptor(fd), () => fs.closeSync(fd));
      paths.delete(fd);
    },
    makeDirectory: (path, mode) => changeName('mkdir', path, (at) => fs.mkdirSync(at, { mode })),
    rename: (from, to) =>
      changeName('rename', from, (old) => withResolvedParent(to, (at) => fs.renameSync(old, at))),
    link: (existing, path) =>
      changeName('link', path, (at) => withResolvedParent(existing, (old) => fs.linkSync(old, at))),
    remove: (path) => changeName('remove', path, (at) => fs.unlinkSync(at)),
    removeDirectory: (path) => changeName('remove', path, (at) => fs.rmdirSync(at)),
    setOwner: (target, { uid, gid }) => change('chown', target, (fd) => fs.fchownSync(fd, uid, gid)),
    setMode: (target, mode) => change('chmod', target, (fd) => fs.fchmodSync(fd, mode)),
    syncDirectory: (path) =>
      attempt('fsync', path, () => withResolved(path, 'write', (at) => withDirectory(at, fs.fsyncSync))),
  };
}

/** Creates a file with this content, and syncs it. Throws `io.exists` if the path is taken. */
export function writeSynced(disk: Disk, path: string, content: Uint8Array, mode: number): void {
  changeSynced(disk, disk.create(path, mode), (fd) => disk.write(fd, content, 0));
}

/** Cuts an existing file to `sizeBytes`, and syncs it. */
export function truncateSynced(disk: Disk, path: string, sizeBytes: number): void {
  changeSynced(disk, disk.openForUpdate(path), (fd) => disk.truncate(fd, sizeBytes));
}

function changeSynced(disk: Disk, fd: number, change: (fd: number) => void): void {
  try {
    change(fd);
    disk.sync(fd);
  } finally {
    disk.close(fd);
  }
}
