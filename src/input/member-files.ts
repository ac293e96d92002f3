/** Lists the databases and WAL segments of an input, which may be any part of a member. */
import { basename, join } from 'node:path';
import { isThere, listNames } from '../bytes/disk/directory.ts';
import { openFile } from '../bytes/disk/source.ts';
import { SNAP_DIRECTORY } from '../format/datadir.ts';
import { parseSegmentName } from '../format/wal/name.ts';
import { listSegments, type Segment } from '../format/wal/reader.ts';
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

const RECEIVED_DATABASE = /^[0-9a-f]{16}\.snap\.db$/;

/** Throws `kind.unknown` for a directory without a file of etcd, and `io.` errors. */
export function listMemberFiles(input: OpenedInput): InputFiles {
  const { path } = input;
  if (input.isFile) {
    const name = parseSegmentName(basename(path));
    const segments = name ? [{ ...name, path, open: () => openFile(path) }] : [];
    return { databases: name ? [] : [path], segments, walDir: path, snapDir: undefined };
  }
  const { walDir, memberDir, database } = input.walFiles;
  const segments = isThere(walDir) ? listSegments(walDir).segments : [];
  if (memberDir === undefined) return { databases: [], segments, walDir, snapDir: undefined };
  const snapDir = join(memberDir, SNAP_DIRECTORY);
  const received = listNames(snapDir).flatMap((name) =>
    RECEIVED_DATABASE.test(name) ? join(snapDir, name) : [],
  );
  return {
    databases: [...(database === undefined ? [] : [database]), ...received],
    segments,
    walDir,
    snapDir,
  };
}
