/** Reads the state that decides whether a server starts from a member: small buckets, .snap files and the WAL. */
import { join } from 'node:path';
import type { WarningLog } from '../base/fs/staging.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { ToolError } from '../errors.ts';
import { SNAP_DIRECTORY } from '../format/datadir.ts';
import type { V2Store } from '../format/snap/v2store.ts';
import type { SchemaState } from '../store/schema/state.ts';
import type { EffectiveWal } from './effective-wal.ts';
import { buildMemberState, type MemberState, startIndex } from './member-state.ts';
import { currentCluster } from './membership.ts';
import type { InputPaths } from './paths.ts';
import { readDatabaseSchema } from './schema-reader.ts';
import { readUsableSnaps } from './snap-reader.ts';
import { replayMembership } from './v2-membership.ts';
import { readWal, requireSegments } from './wal-reading.ts';

/** Paths of a member's files. */
export interface MigrationPaths {
  database: string;
  snapDir: string;
  walDir: string;
}

/** Reads the database, .snap files and WAL of a member. */
export async function readMember(
  paths: MigrationPaths,
  log: WarningLog,
  pacer: Pacer,
): Promise<{ state: MemberState; wal: EffectiveWal }> {
  return readBeside(readDatabaseSchema(paths.database), paths, log, pacer);
}

/** Reads the .snap files and WAL of a member whose database has already been read. */
export async function readBeside(
  schema: SchemaState,
  { walDir, snapDir }: Omit<MigrationPaths, 'database'>,
  log: WarningLog,
  pacer: Pacer,
): Promise<{ state: MemberState; wal: EffectiveWal }> {
  const { wal } = await readWal(requireSegments(walDir), 'strict', pacer);
  return { state: buildMemberState(schema, wal, readUsableSnaps(snapDir, log)), wal };
}

type RaftPaths = Pick<InputPaths, 'memberDir' | 'walDir'>;

/**
 * Reads raft's files as far as the members need. It skips the segments before the raft snapshot from which etcd starts. Returns
 * undefined if the input has no such files, or they are unreadable.
 */
export async function readRecentMember(
  schema: SchemaState,
  { memberDir, walDir }: RaftPaths,
  pacer: Pacer,
): Promise<{ state: MemberState; wal: EffectiveWal } | undefined> {
  if (memberDir === undefined || walDir === undefined) return undefined;
  try {
    const snaps = readUsableSnaps(join(memberDir, SNAP_DIRECTORY), { warn() {} });
    const segments = requireSegments(walDir);
    const readFrom = async (first: number): Promise<{ state: MemberState; wal: EffectiveWal }> => {
      const { wal } = await readWal(segments.slice(first), 'strict', pacer);
      return { state: buildMemberState(schema, wal, snaps), wal };
    };
    const applied = snaps.snaps.find(({ index }) => index <= (schema.consistentIndex ?? 0));
    const first = Math.max(
      0,
      segments.findLastIndex(({ index }) => index <= (applied?.index ?? 0)),
    );
    const recent = await readFrom(first);
    const canStart = typeof startIndex('3.5', recent.state) === 'number';
    return canStart || first === 0 ? recent : await readFrom(0);
  } catch (error) {
    return ignoreFailure(error);
  }
}

/** Returns the members and the removed members after the entries up to `indexMax`, or undefined if a change does not decode. */
export function replayFinalCluster(state: MemberState, indexMax = Infinity): V2Store | undefined {
  const { consistentIndex = 0, storageVersion } = state.schema;
  const tail = { after: consistentIndex, upTo: Math.min(indexMax, state.lastIndex) };
  // The learner limit has been a flag since etcd 3.6.
  const limit = storageVersion === undefined ? {} : { learnersMax: Infinity };
  try {
    return replayMembership(currentCluster(state), state.log.events, { ...tail, ...limit });
  } catch (error) {
    return ignoreFailure(error);
  }
}

/**
 * Returns the members and the removed members after the last entry of the WAL, according to raft's own files. Returns
 * undefined if the input has no such files, or they are unreadable. A restore by etcdutl or etcd 3.4 leaves former
 * members in the database.
 */
export async function readFinalCluster(
  schema: SchemaState,
  paths: RaftPaths,
  pacer: Pacer,
  indexMax = Infinity,
): Promise<V2Store | undefined> {
  const member = await readRecentMember(schema, paths, pacer);
  return member && replayFinalCluster(member.state, indexMax);
}

function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
  return undefined;
}
