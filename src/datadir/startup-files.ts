/**
 * Inspects an existing data directory without modifying it: the database's metadata, the raft snapshots and the part
 * of the WAL that a server reads.
 */
import { existsSync } from 'node:fs';
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, RefusedError } from '../errors.ts';
import { receivedName } from '../format/snap/file.ts';
import { chooseSegments } from '../format/wal/name.ts';
import { listSegments, type Segment } from '../format/wal/reader.ts';
import { openStoredRows } from '../store/backend/stored-rows.ts';
import { decodeSchema, type SchemaState } from '../store/schema/state.ts';
import type { EffectiveWal } from './effective-wal.ts';
import type { MemberPaths } from './paths.ts';
import { type BrokenSnap, readSnapDirectory, type Snap } from './snap-reader.ts';
import { findStartSnap } from './start.ts';
import { readWal } from './wal-reading.ts';

/** Position at which to truncate a segment. */
export interface Cut {
  path: string;
  offset: number;
  /** Description of the damage. */
  reason: string;
}

export interface MemberFiles {
  paths: MemberPaths;
  /** Metadata of the database. Undefined if there is no database, in which case the WAL holds the whole state. */
  schema: SchemaState | undefined;
  /** The WAL, read from the snapshot's index or from the database's consistent index, whichever is lower. */
  wal: EffectiveWal;
  /** Consistent index of the database. */
  applied: number;
  /** Index of the last entry known to be committed, because the WAL marks it so or the database has applied it. */
  committed: number;
  /** Where to truncate the WAL if its last write was torn. */
  cut: Cut | undefined;
  /** The last segment. */
  last: Segment;
  /** The newest snapshot that etcd 3.6 or earlier would start from. */
  snap: Snap | undefined;
  /** File names in snap/. */
  snapNames: readonly string[];
  /** Unreadable raft snapshots and their errors. */
  brokenSnaps: readonly BrokenSnap[];
}

/** Reads the files. Throws `CorruptError` for damage, and `RefusedError` for a gap between database and WAL. */
export async function readMemberFiles(paths: MemberPaths, pacer: Pacer): Promise<MemberFiles> {
  const schema = existsSync(paths.database) ? readStartableSchema(paths.database) : undefined;
  const applied = schema?.consistentIndex ?? 0;
  const { segments } = listSegments(paths.walDir);
  const { snaps, brokenSnaps, snapNames } = readSnapDirectory(paths.snapDir);
  const known = { applied, snaps, snapNames, walDir: paths.walDir };
  const { wal, snap } = await readTail(segments, known, pacer);
  const { file, offset, verdict, message = '' } = wal.reader.end!;
  const cut = verdict === 'torn' ? { path: file, offset, reason: message } : undefined;
  const committed = Math.min(wal.lastIndex, Math.max(wal.commit, applied));
  return {
    paths,
    schema,
    wal,
    applied,
    committed,
    cut,
    last: segments.at(-1)!,
    snap,
    snapNames,
    brokenSnaps,
  };
}

/** Reads and validates the database's metadata. */
function readStartableSchema(path: string): SchemaState {
  using stored = openStoredRows(path);
  const schema = decodeSchema(stored.schemaRows(), { file: path });
  // Reject a database that has lost its `key` bucket. The backend would create an empty one and hide the data loss.
  if (schema.consistentIndex !== undefined && !stored.hasBucket('key')) {
    throw new CorruptError('schema.bucket', `${path} has applied entries, but holds no bucket "key"`, {
      where: { file: path },
    });
  }
  const keys = stored.view.scan('key')[Symbol.iterator]();
  if (schema.consistentIndex === undefined && keys.next().done !== true) {
    throw new CorruptError(
      'schema.meta',
      `${path} holds keys but no consistent index, so the whole WAL would be applied again`,
      { where: { file: path, bucket: 'meta' } },
    );
  }
  return schema;
}

interface Known {
  applied: number;
  snaps: readonly Snap[];
  snapNames: readonly string[];
  walDir: string;
}

interface ReadTail {
  wal: EffectiveWal;
  snap: Snap | undefined;
}

/** Reads the WAL, starting from the newest raft snapshot that is recorded in the WAL. */
async function readTail(
  segments: readonly Segment[],
  { applied, snaps, snapNames, walDir }: Known,
  pacer: Pacer,
): Promise<ReadTail> {
  for (const snap of snaps) {
    // If the leader sent a database with this snapshot, that database will replace an older local one. The state then
    // reaches at least the snapshot's index.
    const reached = snapNames.includes(receivedName(snap.index)) ? Math.max(applied, snap.index) : applied;
    const from = Math.min(reached, snap.index);
    if (segments[0]!.index > from) continue;
    const { wal } = await readWal(chooseSegments(segments, from, walDir), 'start', pacer);
    if (findStartSnap([snap], wal)) return { wal, snap };
  }
  const begin = segments[0]!.index;
  if (begin > applied) throw databaseBehind(applied, begin, walDir);
  const from = begin > 0 ? applied : 0;
  const { wal } = await readWal(chooseSegments(segments, from, walDir), 'start', pacer);
  return { wal, snap: undefined };
}

function databaseBehind(applied: number, begin: number, walDir: string): RefusedError {
  return new RefusedError(
    'log.start',
    `the database ends at entry ${applied}, but the oldest WAL ` +
      `segment starts at ${begin}: the entries in between are missing`,
    { where: { file: walDir }, hint: 'use another member, or the WAL that belongs to this database' },
  );
}
