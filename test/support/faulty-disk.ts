/**
 * A disk that numbers its operations and lets a test do something at each of them: fail, kill the process, or look
 * on. Only what goes through `Disk`, that is every change, is counted; reads and locks are not.
 *
 * A fault models the following:
 * - `fail once`: one operation fails with ENOSPC or EIO, in turn, and has no effect. `close`, `sync` and
 *   `syncDirectory` do their work and fail then, as Linux does; a failed write or copy may leave its first half behind.
 * - `fill up`: from one operation on, all that need room fail with ENOSPC; what removes or renames works.
 * - `go dead`: from one operation on everything fails with EIO, cleaning up too.
 * - `kill`: the process dies of SIGKILL before an operation, or in the middle of a write. Data that was written
 *   and not synced survives that, as it does in a real kill; what a power cut takes away is `power-cut.ts`'s business.
 */
import { fstatSync, readSync } from 'node:fs';
import { type Disk, type Owner, realDisk } from '../../src/base/fs/disk.ts';
import { ioError } from '../../src/base/fs/io-error.ts';

export type Operation = keyof Disk;

/** One operation and its arguments. */
export interface DiskCall {
  /** Sequence number, starting at 1. */
  number: number;
  operation: Operation;
  /** Path of the file. For a rename this is the old name, and for a link the existing one. */
  path: string;
  /** The new name of a rename or link. */
  to?: string;
  fd?: number;
  bytes?: Uint8Array;
  /** File offset of a write. */
  position?: number;
  /** New size for a truncate. */
  sizeBytes?: number;
  owner?: Owner;
  mode?: number;
}

/** Intercepts an operation. `run` performs it and returns its result. */
type Around = <T>(call: DiskCall, run: () => T) => T;

interface WatchOptions {
  disk?: Disk | undefined;
  /** Runs background syncs and copies immediately, so that operations have the same numbers in every run. Defaults to true. */
  isOrdered?: boolean | undefined;
}

/** Returns the real disk with syncs disabled, for tests that simulate no power failure. */
export function hastyDisk(): Disk {
  return {
    ...realDisk(),
    sync() {},
    dataSync() {},
    async startSync() {},
    async startDataSync() {},
    syncDirectory() {},
  };
}

/** Returns a disk that passes every operation through `around`. */
export function watchedDisk(around: Around, options: WatchOptions = {}): Disk {
  const { disk = realDisk(), isOrdered = true } = options;
  const paths = new Map<number, string>();
  let number = 0;
  const call = <T>(operation: Operation, path: string, run: () => T, more: Partial<DiskCall> = {}): T =>
    around({ number: ++number, operation, path, ...more }, run);
  const open = (
    operation: Operation,
    path: string,
    run: () => number,
    more: Partial<DiskCall> = {},
  ): number => {
    const fd = call(operation, path, run, more);
    paths.set(fd, path);
    return fd;
  };
  const pathOf = (fd: number): string => paths.get(fd) ?? `descriptor ${fd}`;
  const nameOf = (target: number | string): string => (typeof target === 'number' ? pathOf(target) : target);
  return {
    create: (path, mode) => open('create', path, () => disk.create(path, mode), { mode }),
    openForUpdate: (path) => open('openForUpdate', path, () => disk.openForUpdate(path)),
    write: (fd, bytes, position) =>
      call('write', pathOf(fd), () => disk.write(fd, bytes, position), { fd, bytes, position }),
    async startCopy(from, fd, signal) {
      const bytes = new Uint8Array(fstatSync(from).size);
      readSync(from, bytes, { position: 0 });
      const copy = (): boolean | Promise<boolean> => {
        if (!isOrdered) return disk.startCopy(from, fd, signal);
        disk.write(fd, bytes, 0);
        return true;
      };
      return await call('startCopy', pathOf(fd), copy, { fd, bytes, position: 0 });
    },
    truncate: (fd, sizeBytes) =>
      call('truncate', pathOf(fd), () => disk.truncate(fd, sizeBytes), { fd, sizeBytes }),
    sync: (fd) => call('sync', pathOf(fd), () => disk.sync(fd), { fd }),
    dataSync: (fd) => call('sync', pathOf(fd), () => disk.dataSync(fd), { fd }),
    startSync: async (fd) =>
      call('sync', pathOf(fd), () => (isOrdered ? disk.sync(fd) : disk.startSync(fd)), { fd }),
    startDataSync: async (fd) =>
      call('sync', pathOf(fd), () => (isOrdered ? disk.sync(fd) : disk.startDataSync(fd)), { fd }),
    close: (fd) => call('close', pathOf(fd), () => disk.close(fd), { fd }),
    makeDirectory: (path, mode) =>
      call('makeDirectory', path, () => disk.makeDirectory(path, mode), { mode }),
    rename: (from, to) => call('rename', from, () => disk.rename(from, to), { to }),
    link: (existing, path) => call('link', existing, () => disk.link(existing, path), { to: path }),
    remove: (path) => call('remove', path, () => disk.remove(path)),
    removeDirectory: (path) => call('removeDirectory', path, () => disk.removeDirectory(path)),
    setOwner: (target, owner) =>
      call('setOwner', nameOf(target), () => disk.setOwner(target, owner), { owner }),
    setMode: (target, mode) => call('setMode', nameOf(target), () => disk.setMode(target, mode), { mode }),
    syncDirectory: (path) => call('syncDirectory', path, () => disk.syncDirectory(path)),
  };
}

export type Fault =
  /** With `isHalf`, a write stores half of its bytes. */
  | { kind: 'fail once'; at: number; isHalf?: boolean }
  | { kind: 'fill up'; at: number }
  | { kind: 'go dead'; at: number }
  /** With `isHalf`, a write stores half of its bytes. */
  | { kind: 'kill'; at: number; isHalf?: boolean };

export const ALLOCATING: readonly Operation[] = [
  'create',
  'write',
  'startCopy',
  'makeDirectory',
  'link',
  'truncate',
];
/** Operations that take effect before they report a failure. */
const FAILING_LATE: readonly Operation[] = ['close', 'sync', 'syncDirectory'];
/** System call names for messages, where they differ from the operation name. */
const SYSTEM_NAMES: Partial<Record<Operation, string>> = {
  create: 'open',
  openForUpdate: 'open',
  startCopy: 'write',
  sync: 'fsync',
  syncDirectory: 'fsync',
  makeDirectory: 'mkdir',
  removeDirectory: 'remove',
  setOwner: 'chown',
  setMode: 'chmod',
};

interface FaultyDiskOptions extends WatchOptions {
  /** Called before each operation runs or fails. */
  onCall?: ((call: DiskCall) => void) | undefined;
}

/** Returns the real disk with an injected fault. Without a fault, it only reports the operations. */
export function faultyDisk(fault: Fault | undefined, options: FaultyDiskOptions = {}): Disk {
  const disk = options.disk ?? realDisk();
  return watchedDisk(
    (call, run) => {
      options.onCall?.(call);
      const code = fault && codeOf(fault, call);
      if (code === undefined) return run();
      if ('isHalf' in fault! && fault.isHalf) writeHalf(disk, call);
      if (code === 'KILL') killMyself();
      if (FAILING_LATE.includes(call.operation)) run();
      throw failureOf(call, code);
    },
    { ...options, disk },
  );
}

/** Returns a disk that records its operations, including written bytes and returned descriptors. */
export function recordingDisk(disk: Disk = realDisk()): { disk: Disk; calls: DiskCall[] } {
  const calls: DiskCall[] = [];
  const recording = watchedDisk(
    (call, run) => {
      const result = run();
      const bytes = call.bytes && { bytes: call.bytes.slice() };
      calls.push({ ...call, ...bytes, ...(typeof result === 'number' ? { fd: result } : {}) });
      return result;
    },
    { disk },
  );
  return { disk: recording, calls };
}

/** Returns the error code that the fault injects into this operation, if any. */
function codeOf({ kind, at }: Fault, { number, operation }: DiskCall): 'ENOSPC' | 'EIO' | 'KILL' | undefined {
  if (number < at) return undefined;
  if (kind === 'kill') return 'KILL';
  if (kind === 'go dead') return 'EIO';
  if (kind === 'fill up') return ALLOCATING.includes(operation) ? 'ENOSPC' : undefined;
  if (number > at) return undefined;
  return number % 2 === 1 ? 'ENOSPC' : 'EIO';
}

function writeHalf(disk: Disk, { fd, bytes, position }: DiskCall): void {
  if (fd !== undefined && bytes && position !== undefined) {
    disk.write(fd, bytes.subarray(0, bytes.length >> 1), position);
  }
}

/** Returns the error that the real disk throws when the system reports `code`. */
export function failureOf({ operation, path, to }: DiskCall, code: string): Error {
  const system = Object.assign(new Error(`${code}: injected`), { code });
  const name = SYSTEM_NAMES[operation] ?? operation;
  return ioError(system, { operation: name, path: operation === 'link' ? to! : path });
}

function killMyself(): never {
  process.kill(process.pid, 'SIGKILL');
  // Blocks until the signal arrives, so that no further operation runs.
  for (;;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}
