/**
 * Lists and classifies the entries of a data directory without opening any file. Source: etcd v3.6 server/config,
 * server/storage, server/etcdserver/api/snap.
 */
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ioError } from '../base/fs/io-error.ts';
import { ToolError } from '../errors.ts';
import { parseSnapName, parseReceivedName } from './snap/file.ts';
import { parseSegmentName } from './wal/name.ts';

export const MEMBER_DIRECTORY = 'member';
export const SNAP_DIRECTORY = 'snap';
export const WAL_DIRECTORY = 'wal';
export const DATABASE_NAME = 'db';
/**
 * A file in `member`, by which `restore` records that no other restore has its ids. It holds the hash of `snapshot
 * status` in decimal, if that was computed. etcd ignores it.
 */
export const RANDOM_TOKEN_NAME = 'random-token';

/** Kind of a directory entry. The last eight are leftovers of unfinished operations, or do not belong to etcd. */
export type EntryKind =
  | 'member'
  | 'snap'
  | 'wal'
  | 'database'
  /** `<term>-<index>.snap` */
  | 'snapshot'
  /** `<sequence>-<index>.wal` */
  | 'segment'
  /** `<index>.snap.db`: a database received from the leader but not yet installed. */
  | 'received-database'
  /** `*.snap.broken`, which a server could not read. */
  | 'broken-snapshot'
  /** `*.wal.broken`, a copy made by a repair. */
  | 'broken-segment'
  /** `0.tmp`, `1.tmp`: the next segment. */
  | 'next-segment'
  /** `db.tmp.*` */
  | 'defrag-rest'
  /** `tmp*` in snap: an incomplete download from the leader. */
  | 'receive-rest'
  /** `wal.tmp`, `wal.broken.*`: a WAL whose creation did not finish. */
  | 'wal-rest'
  /** `.touch`: a file that etcd creates to test whether the directory is writable. */
  | 'probe'
  | 'foreign';

/** One entry of the data, member, snap or wal directory. */
export interface DataDirEntry {
  path: string;
  name: string;
  kind: EntryKind;
  isDirectory: boolean;
  /** 0 for directories. */
  sizeBytes: number;
}

export interface DataDir {
  /** Whether the given path is a data directory or a member directory. */
  shape: 'data' | 'member';
  /** Path of the member directory, for either shape. */
  memberPath: string;
  snapPath: string;
  walPath: string;
  databasePath: string;
  /** Every entry of the directories that exist, sorted by path. */
  entries: DataDirEntry[];
}

interface Pattern {
  kind: EntryKind;
  test: (name: string) => boolean;
  isDirectory?: boolean;
}

const like = (kind: EntryKind, source: string, isDirectory = false): Pattern => {
  const pattern = new RegExp(`^(?:${source})$`);
  return { kind, test: (name) => pattern.test(name), isDirectory };
};

/** Name patterns by directory. The first match wins. */
const PATTERNS: Record<'data' | 'member' | 'snap' | 'wal', Pattern[]> = {
  data: [like('member', MEMBER_DIRECTORY, true), like('probe', String.raw`\.touch`)],
  member: [
    like('snap', SNAP_DIRECTORY, true),
    like('wal', WAL_DIRECTORY, true),
    like('wal-rest', String.raw`wal\.tmp|wal\.broken\..+`, true),
    like('probe', String.raw`\.touch`),
  ],
  snap: [
    like('database', DATABASE_NAME),
    { kind: 'snapshot', test: (name) => parseSnapName(name) !== undefined },
    { kind: 'received-database', test: (name) => parseReceivedName(name) !== undefined },
    like('broken-snapshot', String.raw`.+\.snap\.broken`),
    like('defrag-rest', String.raw`db\.tmp.*`),
    like('receive-rest', 'tmp.*'),
    like('probe', String.raw`\.touch`),
  ],
  wal: [
    { kind: 'segment', test: (name) => parseSegmentName(name) !== undefined },
    like('broken-segment', String.raw`.+\.wal\.broken`),
    like('next-segment', String.raw`[0-9]+\.tmp`),
    like('probe', String.raw`\.touch`),
  ],
};

/**
 * Classifies all entries of a data directory or member directory. `walDir` is the value of `--wal-dir`. Throws
 * `kind.unknown` if the directory is neither of the two, and an `io.` error if it cannot be read.
 */
export function listDataDir(directory: string, options: { walDir?: string } = {}): DataDir {
  const top = readEntries(directory);
  const isHere = (name: string): boolean => top.some((entry) => entry.name === name && entry.isDirectory);
  const shape = isHere(MEMBER_DIRECTORY) ? 'data' : 'member';
  if (shape === 'member' && !isHere(SNAP_DIRECTORY) && !isHere(WAL_DIRECTORY)) {
    throw new ToolError('kind.unknown', `${directory} holds neither member/ nor snap/ and wal/`, {
      where: { file: directory },
      hint: 'name the directory that etcd was given with --data-dir',
    });
  }
  const memberPath = shape === 'data' ? join(directory, MEMBER_DIRECTORY) : directory;
  const snapPath = join(memberPath, SNAP_DIRECTORY);
  const walPath = options.walDir ?? join(memberPath, WAL_DIRECTORY);
  const entries = shape === 'data' ? classify(directory, 'data') : [];
  const inMember = classify(memberPath, 'member');
  entries.push(...inMember);
  if (inMember.some(({ kind }) => kind === 'snap')) entries.push(...classify(snapPath, 'snap'));
  if (options.walDir !== undefined || inMember.some(({ kind }) => kind === 'wal')) {
    entries.push(...classify(walPath, 'wal'));
  }
  const databasePath = join(snapPath, DATABASE_NAME);
  return { shape, memberPath, snapPath, walPath, databasePath, entries: entries.sort(byPath) };
}

/** Classifies a file by its name and parent directory. Returns `foreign` for files that etcd does not write. */
export function kindOfPath(path: string): EntryKind {
  const name = basename(path);
  const parent = basename(dirname(path));
  const place = parent === SNAP_DIRECTORY || parent === WAL_DIRECTORY ? parent : undefined;
  const patterns = place ? PATTERNS[place] : [...PATTERNS.snap, ...PATTERNS.wal];
  return patterns.find((pattern) => pattern.test(name))?.kind ?? 'foreign';
}

function classify(directory: string, place: keyof typeof PATTERNS): DataDirEntry[] {
  return readEntries(directory).map((entry) => {
    const fits = ({ isDirectory = false, test }: Pattern): boolean =>
      isDirectory === entry.isDirectory && test(entry.name);
    return { ...entry, kind: PATTERNS[place].find(fits)?.kind ?? 'foreign' };
  });
}

/**
 * Lists the entries of a directory. Symbolic links are followed, as in etcd, because `member` is often a link to
 * another disk.
 */
function readEntries(directory: string): Omit<DataDirEntry, 'kind'>[] {
  try {
    return readdirSync(directory).map((name) => {
      const path = join(directory, name);
      const stat = statSync(path, { throwIfNoEntry: false });
      const isDirectory = stat?.isDirectory() ?? false;
      return { path, name, isDirectory, sizeBytes: isDirectory ? 0 : (stat?.size ?? 0) };
    });
  } catch (error) {
    throw ioError(error, { operation: 'open', path: directory });
  }
}

function byPath(a: DataDirEntry, b: DataDirEntry): number {
  return a.path < b.path ? -1 : 1;
}
