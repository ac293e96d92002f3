/**
 * Takes a consistent copy of a database that etcd is writing to.
 *
 * bbolt does not overwrite the pages of a state until the next state is committed, so bytes belong to a state if it is
 * still the newest after they were read. A commit writes only pages that the state before it does not use. The copy
 * therefore follows each commit by adding the pages that are new in it. If it misses a commit, it starts again.
 */
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Disk, realDisk } from '../base/fs/disk.ts';
import { openFile, readAt, type Source } from '../base/fs/source.ts';
import { TemporaryDirectory } from '../base/fs/temporary-directory.ts';
import { CorruptError, type FindingSink } from '../errors.ts';
import { BoltFile } from '../format/bolt/file.ts';
import { FIRST_DATA_PAGE } from '../format/bolt/layout.ts';
import { readMetas } from '../format/bolt/meta.ts';
import { listNodeIds } from '../format/bolt/node-ids.ts';
import { isInUse } from '../datadir/assert-stopped.ts';
import { CHANGED, retryIfChanged } from '../datadir/changing-files.ts';
import { type Database, openDatabase } from '../store/database.ts';

/** Maximum file size. The temporary directory can be in memory, on a host whose etcd needs it. */
const SIZE_MAX = 1 << 30;
const CHUNK_SIZE = 1 << 20;
const TRIES = 25;
const FILE_MODE = 0o600;

interface CopyOptions {
  signal?: AbortSignal | undefined;
  /** Receives findings about the database. */
  report?: FindingSink;
  disk?: Disk;
}

/** Opens a consistent copy if etcd has locked the database and a copy can be made. Otherwise opens the file itself. */
export async function openConsistent(path: string, options: CopyOptions = {}): Promise<Database> {
  const copy = isInUse(path) ? await openConsistentCopy(path, options) : undefined;
  return copy ?? openDatabase(path, options.report);
}

/** Opens a temporary copy, which is unlinked at once. Returns undefined if the file is too large or changes too fast. */
export async function openConsistentCopy(
  path: string,
  options: CopyOptions = {},
): Promise<Database | undefined> {
  const directory = new TemporaryDirectory('copy');
  const target = join(directory.path, 'db');
  try {
    const isWritten = await writeConsistentCopy(path, { ...options, target });
    return isWritten ? openDatabase(target, options.report, path) : undefined;
  } finally {
    directory.remove();
  }
}

/** Creates the file `target`. Returns false, and leaves no file, if the database is too large or changes too fast. */
export async function writeConsistentCopy(
  path: string,
  { target, signal, disk = realDisk() }: CopyOptions & { target: string },
): Promise<boolean> {
  const attempt = (): boolean | typeof CHANGED => {
    if (statSync(path).size > SIZE_MAX) return false;
    if (copyOnce(path, { target, disk })) return true;
    rmSync(target);
    return CHANGED;
  };
  return (await retryIfChanged(attempt, { tries: TRIES, signal })) === true;
}

/** Returns false if the copy has missed a commit. */
function copyOnce(path: string, { target, disk }: { target: string; disk: Disk }): boolean {
  const fd = disk.create(target, FILE_MODE);
  try {
    const sizeBytes = copyFollowingCommits(path, (bytes, offset) => disk.write(fd, bytes, offset));
    if (sizeBytes !== undefined) disk.truncate(fd, sizeBytes);
    return sizeBytes !== undefined;
  } finally {
    disk.close(fd);
  }
}

type Write = (bytes: Uint8Array, offset: number) => void;

interface Commit {
  txid: bigint;
  sizeBytes: number;
  /** Undefined if its trees are unreadable. */
  ids: Set<number> | undefined;
}

const readTxid = (source: Source): bigint => readMetas(source).live.txid;

/** Returns the size of the copy, or undefined if it has missed a commit. */
function copyFollowingCommits(path: string, write: Write): number | undefined {
  using source = openFile(path);
  const chunk = new Uint8Array(CHUNK_SIZE);
  let commit = followCommit(source, undefined, write);
  // The meta pages are part of each commit.
  let offset = FIRST_DATA_PAGE * readMetas(source).live.pageSize;
  while (commit && offset < source.size) {
    const part = chunk.subarray(0, Math.min(CHUNK_SIZE, source.size - offset));
    source.readInto(offset, part);
    if (readTxid(source) === commit.txid) {
      write(part, offset);
      offset += part.length;
      continue;
    }
    using grown = openFile(path);
    commit = followCommit(grown, commit, write);
  }
  return commit?.sizeBytes;
}

/** Copies the meta pages of the newest commit, and the pages that `previous` lacks. Returns undefined if it is too late. */
function followCommit(source: Source, previous: Commit | undefined, write: Write): Commit | undefined {
  const bolt = new BoltFile(source);
  const { txid, pageSize, freelist } = bolt.live;
  if (previous && (txid !== previous.txid + 1n || !previous.ids)) return undefined;
  let ids: Set<number> | undefined;
  try {
    ids = new Set([...listNodeIds(bolt), ...(freelist === undefined ? [] : [freelist])]);
    for (const id of previous ? ids : [])
      if (!previous!.ids!.has(id)) write(bolt.pages.read(id).bytes, id * pageSize);
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    if (previous) return undefined;
  }
  write(readAt(source, 0, Math.min(source.size, FIRST_DATA_PAGE * pageSize)), 0);
  // The file can have grown between its opening and the commit.
  const isWhole = bolt.sizeBytes <= source.size || statSync(source.name).size === source.size;
  return isWhole && readTxid(source) === txid ? { txid, sizeBytes: source.size, ids } : undefined;
}
