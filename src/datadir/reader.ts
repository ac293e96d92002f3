/** Reads the state that decides whether a server starts from a member: small buckets, .snap files and the WAL. */
import { join } from 'node:path';
import type { WarningLog } from '../base/fs/staging.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { ToolError } from '../errors.ts';
import { SNAP_DIRECTORY } from '../format/datadir.ts';
import type { V2Store } from '../format/snap/v2store.ts';
import type { SchemaState } from '../store/schema/state.ts';
import type { EffectiveWal } from './effective-wal.ts';
import { buildMemberState, type MemberState } from './member-state.ts';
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

/**
 * Returns the members and the removed members after the last entry of the WAL, according to raft's own files. Returns
 * undefined if the input has no such files, or they are unreadable. A restore by etcdutl or etcd 3.4 leaves former
 * members in the database.
 */
export async function readFinalCluster(
  schema: SchemaState,
  { memberDir, walDir }: Pick<InputPaths, 'memberDir' | 'walDir'>,
  pacer: Pacer,
  indexMax = Infinity,
): Promise<V2Store | undefined> {
  if (memberDir === undefined || walDir === undefined) return undefined;
  try {
    const paths = { walDir, snapDir: join(memberDir, SNAP_DIRECTORY) };
    const { state } = await readBeside(schema, paths, { warn() {} }, pacer);
    const tail = { after: schema.consistentIndex ?? 0, upTo: Math.min(indexMax, state.lastIndex) };
    // The learner limit has been a flag since etcd 3.6.
    const limit = schema.storageVersion === undefined ? {} : { learnersMax: Infinity };
    return replayMembership(currentCluster(state), state.log.events, { ...tail, ...limit });
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    return undefined;
  }
}
