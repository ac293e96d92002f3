/**
 * Copies the files with which a running member would start to a data directory. The database comes first, and the WAL is
 * then copied up to its last complete record.
 */
import { basename, join } from 'node:path';
import { Pacer } from '../../base/work/pacer.ts';
import type { EndpointOptions } from '../../client/with-client.ts';
import { CorruptError, type ToolError } from '../../errors.ts';
import { formatSegmentName } from '../../format/wal/name.ts';
import { highestIndex, listSegments, type WalEnd } from '../../format/wal/reader.ts';
import type { Context } from '../../context.ts';
import type { BundleCut } from '../../input/manifest.ts';
import { listRenamedSegments } from '../../input/member-files.ts';
import { CHANGED, retryIfChanged } from '../../datadir/changing-files.ts';
import { chooseMemberFiles, type WalSummary, summarizeWal } from '../../datadir/needed-files.ts';
import { readSchemaLeniently } from '../../datadir/schema-reader.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { DATABASE_NAME } from '../../format/datadir.ts';
import { captureDatabase } from './capture.ts';
import { fetchDatabase, readMemberId } from './member-backup.ts';
import { copyStart } from './copy-start.ts';

const DIRECTORY_MODE = 0o700;
/** Number of attempts to copy the WAL. A few are enough, because a server completes a record within milliseconds. */
const TRIES = 15;

interface RunningMember {
  /** The server from which to fetch the database. Without it, the database is captured. */
  server: EndpointOptions | undefined;
  snapDir: string;
  walDir: string;
}

/** Creates the data directory `target`. Returns the omitted tails by segment name. */
export async function copyRunningMember(
  { server, snapDir, walDir }: RunningMember,
  target: string,
  context: Context,
): Promise<Map<string, BundleCut>> {
  const { disk } = context;
  const memberDir = join(target, 'member');
  const to = { snapDir: join(memberDir, 'snap'), walDir: join(memberDir, 'wal') };
  for (const path of [target, memberDir, to.snapDir]) disk.makeDirectory(path, DIRECTORY_MODE);
  const database = join(to.snapDir, 'db');
  if (server) {
    const memberId = readMemberId(walDir);
    await fetchDatabase({ ...server, memberId }, { path: database, hasTrailer: false }, context);
  } else await captureDatabase({ database: join(snapDir, DATABASE_NAME), walDir }, database, context);
  const consistentIndex = readSchemaLeniently(database).consistentIndex ?? 0;
  const attempt = async (isLast: boolean): Promise<Map<string, BundleCut> | typeof CHANGED> => {
    try {
      disk.makeDirectory(to.walDir, DIRECTORY_MODE);
      return await copyWal({ snapDir, walDir }, to, consistentIndex, context);
    } catch (error) {
      // These errors can be transient: the running server may be writing a record, or may have purged a segment.
      const isTransient = error instanceof CorruptError || (error as ToolError).code === 'io.not-found';
      if (isLast || !isTransient) throw error;
      removeTree(disk, to.walDir);
      return CHANGED;
    }
  };
  return (await retryIfChanged(attempt, { tries: TRIES, signal: context.signal })) as Map<string, BundleCut>;
}

interface MemberDirectories {
  snapDir: string;
  walDir: string;
}

async function copyWal(
  from: MemberDirectories,
  to: MemberDirectories,
  consistentIndex: number,
  context: Context,
): Promise<Map<string, BundleCut>> {
  const { segments } = listSegments(from.walDir);
  const log = await summarizeWal(segments, new Pacer({ signal: context.signal }));
  assertReaches(log, consistentIndex, from.walDir);
  const end = endFor(log, consistentIndex);
  const files = chooseMemberFiles({ snapDir: from.snapDir, segments, log, consistentIndex });
  for (const name of files.snaps) {
    const path = join(to.snapDir, name);
    removeTree(context.disk, path);
    await copyStart(join(from.snapDir, name), path, {}, context);
  }
  const cuts = new Map<string, BundleCut>();
  for (const segment of files.segments) {
    const name = formatSegmentName(segment);
    const isLast = segment.path === end.file;
    const sizeBytes = isLast ? end.offset : undefined;
    const cutBytes = await copyStart(segment.path, join(to.walDir, name), { sizeBytes }, context);
    if (cutBytes > 0) cuts.set(name, { sizeBytes: cutBytes, reason: end.reason });
    if (isLast) break;
  }
  for (const { path } of listRenamedSegments(from.walDir)) {
    const copy = join(to.walDir, basename(path));
    removeTree(context.disk, copy);
    await copyStart(path, copy, {}, context);
  }
  return cuts;
}

/** Throws unless the WAL is undamaged and reaches the entry `index`. */
function assertReaches({ reader, records, damage }: WalSummary, index: number, walDir: string): void {
  if (damage) throw new CorruptError(damage.code, damage.message, { where: damage.where });
  const last = Math.max(reader.lastIndex ?? 0, highestIndex(records));
  if (last >= index) return;
  const message = `the database has applied entry ${index}, but the log in ${walDir} ends at ${last}`;
  throw new CorruptError('log.tail', message, {
    where: { file: walDir },
    hint: 'is this the directory of the server that was asked?',
  });
}

const END_REASONS: Record<WalEnd['verdict'], string> = {
  end: 'written since',
  preallocated: 'preallocated',
  torn: 'the last write was not whole',
  corrupt: 'the last write was not whole',
};

/**
 * Returns the position at which the copy of the WAL ends, which is normally after the last complete record. If the WAL
 * records a snapshot that is newer than the database, the copy ends before that record, because etcd would otherwise
 * try to start from that snapshot.
 */
function endFor(
  { reader }: WalSummary,
  consistentIndex: number,
): { file: string; offset: number; reason: string } {
  const ahead = reader.snapshots.find(({ snapshot }) => snapshot.index > consistentIndex);
  if (ahead) {
    const reason = `the log goes on from a snapshot at ${ahead.snapshot.index}, which the database is behind`;
    return { ...ahead.at, reason };
  }
  const { file, offset, verdict } = reader.end!;
  return { file, offset, reason: END_REASONS[verdict] };
}
