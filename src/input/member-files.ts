/** Lists the databases and WAL segments of an input, which may be any part of a member. */
import { basename, join } from 'node:path';
import { BadSectors } from '../bytes/disk/bad-sectors.ts';
import { isDirectory, isFile, isThere, listNames } from '../bytes/disk/directory.ts';
import { openFile, readAt } from '../bytes/disk/source.ts';
import { UsageError } from '../errors.ts';
import { SNAP_DIRECTORY, kindOfPath } from '../format/datadir.ts';
import { parseSegmentName } from '../format/wal/name.ts';
import { listSegments, type Segment } from '../format/wal/reader.ts';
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

/** Throws `kind.unknown` for a directory without a file of etcd, and `io.` errors. */
export function listMemberFiles(input: OpenedInput): InputFiles {
  const { path } = input;
  if (input.isFile) {
    const name = parseSegmentName(basename(path));
    if (!name) assertNotSegment(input);
    const segments = name ? [{ ...name, path, open: () => openFile(path) }] : [];
    return { databases: name ? [] : [path], segments, walDir: path, snapDir: undefined };
  }
  const { walDir, memberDir, database } = input.walFiles;
  const segments = isThere(walDir) ? listSegments(walDir).segments : [];
  if (memberDir === undefined) return { databases: [], segments, walDir, snapDir: undefined };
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

/** Returns the databases in `snapDir` that etcd never uses, such as `db.bak`. */
export function listUnusedDatabases(snapDir: string): string[] {
  return listNames(snapDir)
    .map((name) => join(snapDir, name))
    .filter((path) => ['foreign', 'defrag-rest'].includes(kindOfPath(path)) && holdsDatabase(path));
}

const holdsDatabase = (path: string): boolean => isFile(path) && isDatabase(headOf(path));

/** Returns whether a file is a database from a leader. An unfinished one can still show that the cluster got further. */
function isReceived(path: string): boolean {
  const kind = kindOfPath(path);
  return kind === 'received-database' || (kind === 'receive-rest' && holdsDatabase(path));
}

function headOf(path: string): Uint8Array {
  using source = openFile(path);
  return readAt(new BadSectors().wrap(source), 0, Math.min(source.size, HEAD_SIZE));
}

/** Returns the copies that etcd has made of segments before it cut off their end. */
export function listRepairedSegments(walDir: string): Segment[] {
  return (isDirectory(walDir) ? listNames(walDir) : []).flatMap((file) => {
    const name =
      kindOfPath(file) === 'broken-segment' ? parseSegmentName(basename(file, '.broken')) : undefined;
    const path = join(walDir, file);
    return name ? { ...name, path, open: () => openFile(path) } : [];
  });
}

/** Only its name tells where a segment belongs. */
function assertNotSegment({ name, path }: OpenedInput): void {
  const head = headOf(path);
  if (isDatabase(head) || !isSegment(head)) return;
  throw new UsageError('kind.unknown', `${name} is a WAL segment without its name`, {
    hint: 'pass it as a file named SEQUENCE-INDEX.wal, or in a tar archive',
  });
}
