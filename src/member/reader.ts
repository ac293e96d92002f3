/** Reads the state that decides whether a server starts from a member: small buckets, .snap files and the WAL. */
import { join } from 'node:path';
import type { WarningLog } from '../bytes/disk/staging.ts';
import type { Pacer } from '../bytes/work/pacer.ts';
import { CorruptError, type FindingSink, ToolError } from '../errors.ts';
import { SNAP_DIRECTORY } from '../format/datadir.ts';
import { type Member } from '../format/proto/member-json.ts';
import type { HardState } from '../format/proto/raftpb.ts';
import { parseSnapName } from '../format/snap/file.ts';
import { listSegments, type WalEnd, WalReader, type Segment } from '../format/wal/reader.ts';
import { openStoredRows } from '../store/backend/stored-rows.ts';
import type { Database } from '../store/database.ts';
import { readSmallRows } from '../store/schema/rows.ts';
import { decodeSchema, type SchemaState } from '../store/schema/state.ts';
import { ClusterLog } from './cluster-log.ts';
import type { MemberState } from './member-state.ts';
import { clusterOf } from './membership.ts';
import { type InputPaths } from './paths.ts';
import { listSnapDir, readSnaps } from './snap-reader.ts';
import { replayMembership } from './v2-membership.ts';

/** Paths of a member's files. */
export interface MigrationPaths {
  database: string;
  snapDir: string;
  walDir: string;
}

/** A WAL that was read to its end and can be appended to. */
export interface MemberWal {
  segments: readonly Segment[];
  /** Id of the member that wrote the WAL. */
  nodeId: bigint;
  state: HardState;
  end: WalEnd;
  cluster: ClusterLog;
  lastIndex: number;
  records: MemberState['records'];
}

/** Reads the small buckets. Throws `CorruptError` for the first row that does not decode. */
export function readDatabaseSchema(path: string): SchemaState {
  using stored = openStoredRows(path);
  return decodeSchema(stored.schemaRows(), { file: path });
}

/** Reads the small buckets of an open database. Rows that do not decode are passed to `report`. */
export function schemaOf({ bolt, path }: Database, report?: FindingSink): SchemaState {
  return decodeSchema(readSmallRows(bolt), { file: path, ...(report ? { report } : {}) });
}

/** Reads the WAL. Throws on damage that would stop a server, but accepts a torn tail. */
export async function readWal(
  walDir: string,
  consistentIndex: number | undefined,
  pacer: Pacer,
): Promise<MemberWal> {
  const { segments } = listSegments(walDir);
  if (segments.length === 0) {
    throw new CorruptError('wal.sequence', `there are no segments in ${walDir}`, {
      where: { file: walDir },
      hint: 'use --wal-dir if the WAL is elsewhere',
      upstream: 'failed to open wal: wal: file not found',
    });
  }
  return readSegments(segments, consistentIndex, pacer);
}

export async function readSegments(
  segments: readonly Segment[],
  consistentIndex: number | undefined,
  pacer: Pacer,
): Promise<MemberWal> {
  const reader = new WalReader(segments);
  const cluster = new ClusterLog(consistentIndex);
  try {
    for (const event of reader.events()) {
      cluster.add(event);
      if (pacer.isDue()) await pacer.yieldIfDue();
    }
  } catch (error) {
    throw error instanceof CorruptError ? unreadable(error) : error;
  }
  return {
    segments,
    nodeId: reader.metadata!.nodeId,
    state: reader.state ?? { term: 0, vote: 0n, commit: 0 },
    end: reader.end!,
    cluster,
    lastIndex: reader.lastIndex ?? 0,
    records: reader.snapshots.map(({ snapshot }) => snapshot),
  };
}

function unreadable(error: CorruptError): CorruptError {
  return new CorruptError(error.code, error.message, {
    ...(error.where ? { where: error.where } : {}),
    cause: error,
    hint: error.hint ?? 'etcdkit snapshot verify on the data directory shows all damage in the WAL',
    upstream: `failed to read wal: ${error.upstream ?? error.message}`,
  });
}

/** Reads the database, .snap files and WAL of a member. */
export async function readMember(
  paths: MigrationPaths,
  log: WarningLog,
  pacer: Pacer,
): Promise<{ state: MemberState; log: MemberWal }> {
  return readBeside(readDatabaseSchema(paths.database), paths, log, pacer);
}

/** Reads the .snap files and WAL of a member whose database has already been read. */
export async function readBeside(
  schema: SchemaState,
  { walDir, snapDir }: Omit<MigrationPaths, 'database'>,
  log: WarningLog,
  pacer: Pacer,
): Promise<{ state: MemberState; log: MemberWal }> {
  const wal = await readWal(walDir, schema.consistentIndex, pacer);
  const names = listSnapDir(snapDir);
  const snapPaths = names.filter((name) => parseSnapName(name)).map((name) => join(snapDir, name));
  const snaps = readSnaps(snapPaths, log);
  const { cluster, segments, records, lastIndex } = wal;
  const { commit } = wal.state;
  const state = { schema, log: cluster, segments, records, commit, lastIndex, snaps, snapNames: names };
  return { state, log: wal };
}

/**
 * Returns the members after the last entry of the WAL, according to raft's own files. Returns undefined if the input
 * has no such files, or they are unreadable. A restore by etcdutl or etcd 3.4 leaves former members in the database.
 */
export async function readFinalMembers(
  schema: SchemaState,
  { memberDir, walDir }: Pick<InputPaths, 'memberDir' | 'walDir'>,
  pacer: Pacer,
): Promise<Member[] | undefined> {
  if (memberDir === undefined || walDir === undefined) return undefined;
  try {
    const paths = { walDir, snapDir: join(memberDir, SNAP_DIRECTORY) };
    const { state } = await readBeside(schema, paths, { warn() {} }, pacer);
    const tail = { after: schema.consistentIndex ?? 0, upTo: state.lastIndex };
    // The learner limit has been a flag since etcd 3.6.
    const limit = schema.storageVersion === undefined ? {} : { learnersMax: Infinity };
    return replayMembership(clusterOf(state), state.log.events, { ...tail, ...limit }).members;
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    return undefined;
  }
}
