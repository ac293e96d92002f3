/** Reads the state that decides whether a server starts from a member: small buckets, .snap files and the WAL. */
import { join } from 'node:path';
import type { WarningLog } from '../base/fs/staging.ts';
import { plural } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, ToolError } from '../errors.ts';
import { SNAP_DIRECTORY } from '../format/datadir.ts';
import type { V2Store } from '../format/snap/v2store.ts';
import { listSegments, type Segment } from '../format/wal/reader.ts';
import type { SchemaState } from '../store/schema/state.ts';
import { hintSteps } from '../base/text/step.ts';
import { EffectiveWal } from './effective-wal.ts';
import { type MemberState, buildMemberState } from './member-state.ts';
import { currentCluster } from './membership.ts';
import { type InputPaths } from './paths.ts';
import { readDatabaseSchema } from './schema-reader.ts';
import { readUsableSnaps } from './snap-reader.ts';
import { replayMembership } from './v2-membership.ts';

/** Paths of a member's files. */
export interface MigrationPaths {
  database: string;
  snapDir: string;
  walDir: string;
}

/** Reads the WAL. Throws on damage that would stop a server or cost it records, but accepts a torn last write. */
export async function readWal(walDir: string, pacer: Pacer): Promise<EffectiveWal> {
  const { segments } = listSegments(walDir);
  if (segments.length === 0) {
    throw new CorruptError('wal.sequence', `there are no segments in ${walDir}`, {
      where: { file: walDir },
      hint: 'use --wal-dir if the WAL is elsewhere',
      upstream: 'failed to open wal: wal: file not found',
    });
  }
  return await readSegments(segments, pacer);
}

/** Like {@link readWal}, for the given segments. */
export async function readSegments(segments: readonly Segment[], pacer: Pacer): Promise<EffectiveWal> {
  try {
    const wal = await EffectiveWal.scan(segments, { pacer });
    const { file, offset, intactAfter } = wal.reader.end!;
    if (intactAfter === 0) return wal;
    const message = `a server cuts off ${plural(intactAfter, 'intact record')} behind a broken one`;
    throw new CorruptError('wal.torn', message, { where: { file, offset } });
  } catch (error) {
    throw error instanceof CorruptError ? unreadable(error) : error;
  }
}

function unreadable(error: CorruptError): CorruptError {
  return new CorruptError(error.code, error.message, {
    ...(error.where ? { where: error.where } : {}),
    cause: error,
    hint: hintSteps(error),
    upstream: `failed to read wal: ${error.upstream ?? error.message}`,
  });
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
  const wal = await readWal(walDir, pacer);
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
