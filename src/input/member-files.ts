/** Lists the databases and WAL segments of an input, which may be any part of a member. */
import { basename, dirname, join, resolve } from 'node:path';
import { BadSectors } from '../base/fs/bad-sectors.ts';
import { isDirectory, isFile, isThere, listNames } from '../base/fs/directory.ts';
import { MemorySource, openFile, readAt } from '../base/fs/source.ts';
import { latin1 } from '../base/bytes/order.ts';
import { ToolError, UsageError } from '../errors.ts';
import {
  DATABASE_NAME,
  type EntryKind,
  kindOfPath,
  MEMBER_DIRECTORY,
  SNAP_DIRECTORY,
  WAL_DIRECTORY,
} from '../format/datadir.ts';
import { parseReceivedName, parseSnapName } from '../format/snap/file.ts';
import { parseSegmentName } from '../format/wal/name.ts';
import { listSegments, type Segment } from '../format/wal/reader.ts';
import { isBackup } from '../datadir/locate.ts';
import { assertNotV2Backup } from '../datadir/v2-backup.ts';
import { HEAD_SIZE, isDatabase, isSegment } from './file-type.ts';
import type { OpenedInput } from './input.ts';

export interface InputFiles {
  /** Paths of the database, and of those received from a leader. */
  databases: string[];
  segments: Segment[];
  /** The directory of the segments, or the one segment that was given. */
  walDir: string;
  /** Undefined unless the input is a data directory or a member directory. */
  snapDir: string | undefined;
}

/** Enough for `DATE/HOST/member/wal/SEGMENT`. */
const SEARCH_DEPTH = 5;
const MEMBER_PARTS = [MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY];
const KINDS_WITHOUT_KEYS: readonly EntryKind[] = ['snapshot', 'broken-snapshot', 'next-segment'];
/** Returns whether a byte is a control character below the tab, which text does not have. */
const isBinary = (byte: number): boolean => byte < 0x09;
/** The start of a binary file that was encoded as text: base64, hexadecimal, or the armor of PGP and age. */
const ENCODED_START = /^(?:[\w+/\r\n-]{1024}|-----BEGIN (?:PGP MESSAGE|AGE ENCRYPTED FILE)-----)/;

/** Throws `kind.unknown` for a directory without a file of etcd, and `io.` errors. */
export function listMemberFiles(input: OpenedInput): InputFiles {
  const { path } = input;
  if (input.isFile) {
    const name = parseSegmentName(basename(path));
    if (!name) assertNotSegment(input);
    const segments = name ? [{ ...name, path, open: () => openFile(path) }] : [];
    const isSnap = parseSnapName(basename(path)) !== undefined && !holdsDatabase(path);
    return { databases: name || isSnap ? [] : [path], segments, walDir: path, snapDir: undefined };
  }
  const { walDir, memberDir, database } = input.walFiles;
  // A link without a target counts as an empty segment, so that the others are still read.
  const segments = (isThere(walDir) ? listSegments(walDir).segments : []).map((segment) =>
    isFile(segment.path)
      ? segment
      : { ...segment, open: () => new MemorySource(new Uint8Array(), segment.path) },
  );
  if (memberDir === undefined) return { databases: [], segments, walDir, snapDir: undefined };
  if (database !== undefined) assertNotV2Backup(database, input.name);
  const snapDir = join(memberDir, SNAP_DIRECTORY);
  const received = listNames(snapDir)
    .map((name) => join(snapDir, name))
    .filter(isReceived);
  return {
    databases: [...(database === undefined ? [] : [database]), ...received],
    segments,
    walDir,
    snapDir,
  };
}

/** Returns the paths in a data directory that may hold data which etcd never reads, such as `db.bak` and `member.old`. */
export function listUnusedData(input: OpenedInput): string[] {
  const { databases, segments, walDir, snapDir } = listMemberFiles(input);
  if (input.isFile) return [];
  const folders = [input.path, walDir, ...(snapDir === undefined ? [] : [dirname(snapDir), snapDir])];
  const renamed = listRenamedSegments(walDir).filter(({ path }) => isSegment(readHead(path)));
  const files = [...segments, ...renamed].map(({ path }) => path);
  // A LevelDB is read through a copy.
  const copied = input.databaseCopy && snapDir !== undefined ? [join(snapDir, DATABASE_NAME)] : [];
  const used = new Set([...folders, ...databases, ...copied, ...files].map((path) => resolve(path)));
  const paths = folders
    .filter(isDirectory)
    .flatMap((folder) => listNames(folder).map((name) => join(folder, name)));
  return [...new Set(paths)].filter((path) => !used.has(resolve(path)) && !isKept(path) && mayHoldData(path));
}

/** The operator has given up the data that a `member` command has set aside. A WAL directory gets the same suffix. */
const isKept = (path: string): boolean => /\.old-\d{8}T\d{6}$/.test(path);

/**
 * Returns whether a file can hold keys, or a directory has such files in its first levels. Damage and unknown formats hide
 * the type of a file, so only plain text and etcd's other files are ruled out.
 */
export function mayHoldData(path: string, depth = SEARCH_DEPTH): boolean {
  try {
    if (isFile(path)) {
      const kind = kindOfPath(path);
      if (kind === 'segment' || isBackup(path)) return true;
      const head = readHead(path);
      if (KINDS_WITHOUT_KEYS.includes(kind)) return isSegment(head);
      return !isPlainText(head);
    }
    const names = depth > 0 && isDirectory(path) ? listNames(path) : [];
    return names.some((name) => MEMBER_PARTS.includes(name) || mayHoldData(join(path, name), depth - 1));
  } catch (error) {
    if (error instanceof ToolError) return false;
    throw error;
  }
}

/** Returns whether the start of a file is text, and not the encoding of a binary file. */
export const isPlainText = (head: Uint8Array): boolean =>
  !head.some(isBinary) && !ENCODED_START.test(latin1(head));

/** Returns whether the path is a bbolt file. Throws `io.` errors. */
export const holdsDatabase = (path: string): boolean => isFile(path) && isDatabase(readHead(path));

/** Returns whether a file is a database from a leader. An unfinished one can still show that the cluster got further. */
function isReceived(path: string): boolean {
  const kind = kindOfPath(path);
  return kind === 'received-database' || (kind === 'receive-rest' && holdsDatabase(path));
}

function readHead(path: string): Uint8Array {
  using source = openFile(path);
  return readAt(new BadSectors().wrap(source), 0, Math.min(source.size, HEAD_SIZE));
}

/** Returns the segments whose name has a suffix. etcd keeps such a copy before it cuts off a torn end. */
export function listRenamedSegments(walDir: string): Segment[] {
  return (isDirectory(walDir) ? listNames(walDir) : []).flatMap((file) => {
    const name = parseSegmentName(/^(.+?\.wal)./.exec(file)?.[1] ?? '');
    const path = join(walDir, file);
    return name && isFile(path) ? { ...name, path, open: () => openFile(path) } : [];
  });
}

/** Returns the index of a raft snapshot or of its database, even if the file name has a suffix such as `.broken`. */
export function parseSnapIndex(path: string): number | undefined {
  const name = /^.+?\.snap/.exec(basename(path))?.[0] ?? '';
  return parseSnapName(name)?.index ?? parseReceivedName(`${name}.db`);
}

/** Only its name tells where a segment belongs. */
function assertNotSegment({ name, path }: OpenedInput): void {
  const head = readHead(path);
  if (isDatabase(head) || !isSegment(head)) return;
  throw new UsageError('kind.unknown', `${name} is a WAL segment without its name`, {
    hint: 'pass it as a file named SEQUENCE-INDEX.wal, or in a tar archive',
  });
}
