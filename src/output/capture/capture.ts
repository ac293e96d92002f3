/**
 * The one way to read the database of a running member. It copies the file, or else fetches a backup from that member.
 * The client and the readers of the host's settings are loaded only for a fetch.
 */
import { statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDirectory } from '../../base/fs/directory.ts';
import { TMPFS_MAGIC } from '../../base/fs/lock.ts';
import { TemporaryDirectory } from '../../base/fs/temporary-directory.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { Context } from '../../context.ts';
import { isInUse } from '../../datadir/assert-stopped.ts';
import { memberAround } from '../../datadir/locate.ts';
import { type FindingSink, ToolError } from '../../errors.ts';
import { WAL_DIRECTORY } from '../../format/datadir.ts';
import type { MemberAccess } from '../../host/member-endpoint.ts';
import type { OpenedInput } from '../../input/input.ts';
import { type Database, hasChanged, openDatabase } from '../../store/database.ts';
import { copiedSizeOf, copyDatabase } from './database-copy.ts';

/** A member that commits nothing in this time is idle. etcd commits every 100 ms if it has a write. */
const IDLE_MS = 300;

export interface RunningMember {
  database: string;
  /** Defaults to the WAL beside the database. It shows the id of the member. */
  walDir?: string | undefined;
  /** The options that lead to the member, if the command has any. */
  access?: MemberAccess | undefined;
}

/**
 * Creates the file `target` with a committed state of the database. Throws `io.no-space`, or `backup.changing` with the
 * reasons why both ways have failed.
 */
export async function captureDatabase(
  member: RunningMember,
  target: string,
  context: Context,
): Promise<void> {
  const { database } = member;
  assertRoomForCopy(
    { subject: `the running member ${database}`, sizeBytes: measure(database), file: database },
    dirname(target),
  );
  if (await copyDatabase(database, target, context)) return;
  try {
    await fetchBackup(member, target, context);
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    const problem = `CHANGED WHILE READ: etcd compacts or rewrites ${database} faster than it can be copied`;
    const remedy = member.access
      ? 'pass --endpoints with an address of this member, and its TLS files or login'
      : 'try again; or set ETCDCTL_ENDPOINTS to an address of this member, with the variables for its TLS files or login';
    throw new ToolError('backup.changing', `${problem}, and the member sent no backup: ${error.message}`, {
      where: { file: database },
      hint: remedy,
      cause: error,
    });
  }
}

async function fetchBackup(member: RunningMember, target: string, context: Context): Promise<void> {
  const { database, access = {} } = member;
  const { findMemberEndpoint } = await import('../../host/member-endpoint.ts');
  const server = await findMemberEndpoint(database, access, context);
  if (!server) throw new ToolError('host.none', 'its endpoint is unknown');
  const { fetchFromMember, readMemberId } = await import('./member-backup.ts');
  const memberDir = memberAround(database);
  const walDir = member.walDir ?? (memberDir && join(memberDir, WAL_DIRECTORY));
  const memberId = walDir && isDirectory(walDir) ? readMemberId(walDir) : undefined;
  if (memberId === undefined) throw new ToolError('wal.sequence', 'no WAL shows which member to ask');
  await fetchFromMember({ ...server, memberId }, { database, target }, context);
}

function measure(path: string): number {
  using database = openDatabase(path);
  return copiedSizeOf(database);
}

/** Throws `io.no-space` unless as much room stays free as the copy takes, because a member may need the same disk or memory. */
export function assertRoomForCopy(
  { subject, sizeBytes, file }: { subject: string; sizeBytes: number; file: string },
  directory: string,
): void {
  const neededBytes = 2 * sizeBytes;
  const { bavail, bsize, type } = statfsSync(directory);
  // The size of a tmpfs is only a limit, and can exceed the free memory.
  const memoryBytes = type === TMPFS_MAGIC ? process.availableMemory() : Infinity;
  const freeBytes = Math.min(bavail * bsize, memoryBytes);
  if (freeBytes >= neededBytes) return;
  const place = type === TMPFS_MAGIC ? 'a file system in memory' : 'a file system';
  const [needed, free] = [neededBytes, freeBytes].map((size) => humanizeBytes(size));
  throw new ToolError(
    'io.no-space',
    `a copy or a backup of ${subject} needs ${needed} of room, but would go to ${place} with ${free}`,
    { where: { file }, hint: 'set TMPDIR to a directory on a disk with more free space' },
  );
}

/**
 * Opens the database of an input. For a running member, that is a temporary file, which is unlinked at once. If there is
 * no room for one, the file of an idle member is opened itself, so the caller must call `assertUnchanged` as usual.
 * Throws like {@link captureDatabase}.
 */
export async function openInputDatabase(input: OpenedInput, report?: FindingSink): Promise<Database> {
  const { database, context } = input;
  if (!isInUse(database)) return openDatabase(database, report);
  const directory = new TemporaryDirectory('copy');
  try {
    const target = join(directory.path, 'db');
    await captureDatabase({ database, walDir: input.walDir }, target, context);
    return openDatabase(target, report, database);
  } catch (error) {
    const lacksRoom = error instanceof ToolError && error.code === 'io.no-space';
    // A member whose disk is full takes no writes, and that is when its space must be examined.
    if (lacksRoom && (await isIdle(database))) return openDatabase(database, report);
    throw error;
  } finally {
    directory.remove();
  }
}

async function isIdle(path: string): Promise<boolean> {
  using database = openDatabase(path);
  await sleep(IDLE_MS);
  return !hasChanged(database);
}
