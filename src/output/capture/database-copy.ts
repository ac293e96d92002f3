/**
 * Takes a consistent copy of a database that etcd is writing to. The copy may take any time, and span any number of commits.
 *
 * bbolt does not overwrite the pages of a state until the next state is committed, so bytes belong to a state if it is
 * still the newest after they were read. Between two compactions, etcd only appends to bucket `key`, which changes only
 * the last page on each level of its tree. So only these pages and the small buckets must be read between two commits.
 * All other pages of the state are settled: they stay as they are until the next compaction.
 */
import { fstatSync } from 'node:fs';
import { extentChunks } from '../../base/fs/chunks.ts';
import type { Context } from '../../context.ts';
import { CHANGED, readBetweenCommits, retryIfChanged } from '../../datadir/changing-files.ts';
import { CorruptError, ignoreDamage } from '../../errors.ts';
import type { BoltFile } from '../../format/bolt/file.ts';
import { TREE_DEPTH_MAX } from '../../format/bolt/layout.ts';
import { encodeMetaPage } from '../../format/bolt/meta.ts';
import { type Database, hasChanged, openDatabase } from '../../store/database.ts';
import { compactRevisionOf, readMarks } from '../../store/mvcc/marks.ts';

const FILE_MODE = 0o600;
/** Enough to wait about three seconds for the end of a compaction. */
const TRIES = 100;
/** Number of bytes after which the copy looks for a compaction, so that it can give up early. */
const CHECK_BYTES = 32 << 20;
/** No attempt begins once the failed ones have written this many times the database, or `CHECK_BYTES` if that is more. */
const WASTE_MAX = 3;

/** The pages of one state, by their behaviour under later commits. */
interface StatePages {
  /** The content of the pages that the next commits can overwrite, by id. */
  changing: Map<number, Uint8Array>;
  /** The roots of the settled subtrees, each with a key that leads to it. */
  settled: Array<{ id: number; key: Uint8Array }>;
  compactRevision: number;
}

/** Returns the number of bytes that a copy writes. The space that etcd has preallocated becomes a hole. */
export const copiedSizeOf = ({ source, bolt, trailer }: Database): number =>
  trailer ? source.size : Math.min(source.size, bolt.sizeBytes + bolt.live.pageSize);

/** Creates the file `target`. Returns false, and leaves no file, if the database changes in a way that a copy cannot follow. */
export async function copyDatabase(path: string, target: string, context: Context): Promise<boolean> {
  const { disk, signal } = context;
  let wastedBytes = 0;
  const attempt = async (): Promise<boolean | typeof CHANGED> => {
    using database = openDatabase(path);
    if (wastedBytes >= WASTE_MAX * Math.max(copiedSizeOf(database), CHECK_BYTES)) return false;
    const fd = disk.create(target, FILE_MODE);
    let isCopied = false;
    try {
      const write: Write = (bytes, offset) => {
        disk.write(fd, bytes, offset);
        wastedBytes += bytes.length;
      };
      isCopied = await copyState(database, write, context);
      if (isCopied) disk.truncate(fd, database.source.size);
    } finally {
      disk.close(fd);
    }
    if (!isCopied) disk.remove(target);
    return isCopied || CHANGED;
  };
  return (await retryIfChanged(attempt, { tries: TRIES, signal })) === true;
}

type Write = (bytes: Uint8Array, offset: number) => void;

/** Copies the state that was the newest when `database` was opened. Returns false if a page of it may have changed. */
async function copyState(database: Database, write: Write, { signal, progress }: Context): Promise<boolean> {
  const { source, bolt } = database;
  const pages = readStatePages(bolt);
  if (hasChanged(database)) return false;
  const pace = { signal, progress: progress?.(`copying ${source.name}`, { isPreparation: true }) };
  let offset = 0;
  for await (const chunk of extentChunks(source, { to: copiedSizeOf(database), ...pace })) {
    write(chunk, offset);
    offset += chunk.length;
    if (!pages && hasChanged(database)) return false;
    if (pages && offset % CHECK_BYTES === 0 && !(await isSettled(database, pages, signal))) return false;
  }
  if (!hasChanged(database)) return true;
  if (!pages || !(await isSettled(database, pages, signal))) return false;
  const { live } = bolt;
  for (const [id, bytes] of pages.changing) write(bytes, id * live.pageSize);
  // The pages of the previous state are overwritten by now. As in a backup, both meta pages name the same tree.
  const twin = { ...live, page: 1 - live.page, txid: live.txid - 1n };
  for (const meta of [live, twin]) write(encodeMetaPage(meta), meta.page * live.pageSize);
  return true;
}

/** Returns undefined if no page is settled: during a compaction, and in a file that is damaged or not of etcd. */
function readStatePages(bolt: BoltFile): StatePages | undefined {
  try {
    const marks = readMarks(bolt);
    const compactRevision = compactRevisionOf(marks);
    if (!bolt.bucket('key') || compactRevision > (marks.finished ?? -1)) return undefined;
    const pages: StatePages = { changing: new Map(), settled: [], compactRevision };
    const visit = (id: number, depth: number, isAppendOnly: boolean): void => {
      if (depth > TREE_DEPTH_MAX || pages.changing.has(id))
        throw new CorruptError('bolt.page.depth', `the branches above page ${id} form no tree`);
      const page = bolt.pages.read(id);
      pages.changing.set(id, page.bytes);
      for (let i = 0; page.isBranch && i < page.count; i++) {
        if (isAppendOnly && i < page.count - 1)
          pages.settled.push({ id: page.childId(i), key: page.branchKey(i) });
        else visit(page.childId(i), depth + 1, isAppendOnly);
      }
    };
    for (const { root, label } of [bolt.root, ...bolt.buckets()])
      if (root !== 0) visit(root, 1, label === 'key');
    if (bolt.live.freelist !== undefined) visit(bolt.live.freelist, 1, false);
    return pages;
  } catch (error) {
    return ignoreDamage(error);
  }
}

/** Returns whether the file has had no compaction since `pages` were read, and still uses all settled subtrees. */
async function isSettled(
  { path, source }: Database,
  { settled, compactRevision }: StatePages,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const check = ({ bolt, source: newest }: Database): boolean => {
    const keys = bolt.bucket('key');
    // A defragmentation replaces the file.
    if (!keys || fstatSync(newest.fd).ino !== fstatSync(source.fd).ino) return false;
    if (compactRevisionOf(readMarks(bolt)) !== compactRevision) return false;
    return settled.every(({ id, key }) => bolt.isOnPath(keys, key, id));
  };
  return (await readBetweenCommits(path, check, signal).catch(ignoreDamage)) === true;
}
