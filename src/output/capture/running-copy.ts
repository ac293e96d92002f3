/** Turns a running member into the temporary directory of a stopped one. `capture.ts` supplies its database. */
import { join } from 'node:path';
import { listNames } from '../../base/fs/directory.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { CHANGED, retryIfChanged } from '../../datadir/changing-files.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import { readSchemaLeniently } from '../../datadir/schema-reader.ts';
import { type ErrorCode, ignoreDamage, ToolError } from '../../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { parseSnapName } from '../../format/snap/file.ts';
import { formatSegmentName } from '../../format/wal/name.ts';
import { listSegments, type Position, type Segment, WalReader } from '../../format/wal/reader.ts';
import { OpenedInput } from '../../input/input.ts';
import { Scratch } from '../../input/scratch.ts';
import { changedWhileRead } from '../../store/database.ts';
import { captureDatabase } from './capture.ts';
import { copyStart } from './copy-start.ts';

const DIRECTORY_MODE = 0o700;
/** etcd can purge a segment during the copy, or be in the middle of a write. */
const TRANSIENT: readonly ErrorCode[] = ['io.not-found', 'backup.changing'];
const TRIES = 5;
/** Enough to wait for several of etcd's commits. */
const COMMIT_TRIES = 20;

/**
 * Returns a member directory with every write that the WAL had at the call; the caller disposes of it. Its WAL reaches its
 * database. Without `hasDatabase`, it is only the WAL. Throws like `captureDatabase`.
 */
export async function openRunningCopy(
  input: OpenedInput,
  { hasDatabase = false } = {},
): Promise<OpenedInput> {
  const { context, files } = input;
  const { disk, signal } = context;
  const scratch = new Scratch(input.name, context);
  const memberDir = join(scratch.root, MEMBER_DIRECTORY);
  const [snapDir, walDir] = [join(memberDir, SNAP_DIRECTORY), join(memberDir, WAL_DIRECTORY)];
  try {
    scratch.names.add(walDir, files.walDir!);
    scratch.names.add(memberDir, files.memberDir!);
    for (const path of [scratch.root, memberDir, snapDir]) disk.makeDirectory(path, DIRECTORY_MODE);
    // The WAL comes second, so that it reaches the database.
    const upTo = hasDatabase ? await captureCaughtUp(input, memberDatabasePath(memberDir)) : Infinity;
    scratch.path = hasDatabase ? memberDir : walDir;
    const attempt = async (isLast: boolean): Promise<void | typeof CHANGED> => {
      try {
        const lastIndex = await copyWal(input, walDir, { upTo, acceptsDamage: isLast });
        if (hasDatabase) await copySnaps(input, snapDir, lastIndex);
      } catch (error) {
        if (isLast || !(error instanceof ToolError) || !TRANSIENT.includes(error.code)) throw error;
        removeTree(disk, walDir);
        return CHANGED;
      }
    };
    await retryIfChanged(attempt, { tries: TRIES, signal });
    return new OpenedInput(input.name, {}, scratch.context, scratch);
  } catch (error) {
    scratch[Symbol.dispose]();
    throw error;
  }
}

/** Returns a copy of a running member for a result that is kept, and reports that the member goes on. */
export async function openRunningSource(input: OpenedInput): Promise<OpenedInput> {
  const copy = await openRunningCopy(input, { hasDatabase: true });
  input.context.notice?.(`etcd is running on ${input.name}, so the result lacks the writes from now on`);
  return copy;
}

/**
 * Captures the database, if possible once it has applied all that the WAL holds now. Returns the last entry that the copy of
 * the WAL needs. A busy member always has entries that are not known to be committed, and those would count as a loss.
 */
async function captureCaughtUp({ files, context }: OpenedInput, target: string): Promise<number> {
  const { signal } = context;
  const { lastIndex } = findEnd(listSegments(files.walDir!).segments, Infinity);
  // A read that meets a commit can give any index, so only that of the copy counts.
  const hasCaughtUp = (): true | typeof CHANGED =>
    readConsistentIndex(files.database) >= lastIndex || CHANGED;
  await retryIfChanged(hasCaughtUp, { tries: COMMIT_TRIES, signal });
  await captureDatabase(files, target, context);
  const index = readConsistentIndex(target);
  return index >= lastIndex ? index : Infinity;
}

/** Returns 0 if damage hides the index. */
function readConsistentIndex(path: string): number {
  try {
    return readSchemaLeniently(path).consistentIndex ?? 0;
  } catch (error) {
    return ignoreDamage(error) ?? 0;
  }
}

/** Returns the position behind entry `upTo`, or else behind the last complete record. It is undefined if that end is damaged. */
function findEnd(
  segments: readonly Segment[],
  upTo: number,
): { at: Position | undefined; lastIndex: number } {
  const first = segments.findLastIndex(({ index }) => index <= upTo);
  const read = segments.slice(Math.max(0, first));
  const reader = new WalReader(read, { findings: () => {} });
  let lastIndex = (read[0]?.index ?? 0) - 1;
  let next: Position | undefined;
  for (const event of reader.events()) {
    if (event.kind !== 'entry' && event.kind !== 'snapshot') continue;
    const { index } = event.kind === 'entry' ? event : event.snapshot;
    if (index > upTo) next ??= event.at;
    // A new leader can replace entries, so only the last one with an index counts.
    else if (event.kind === 'entry' || index > lastIndex) [lastIndex, next] = [index, undefined];
  }
  const isClean = reader.end?.verdict === 'preallocated' || reader.end?.verdict === 'end';
  return { at: next ?? (isClean ? reader.end : undefined), lastIndex };
}

/**
 * Copies the segments, and returns the last index. etcd only appends, so the bytes before the end of a complete record never
 * change. Throws `backup.changing` if the WAL has no clean end, unless `acceptsDamage` is set.
 */
async function copyWal(
  { files, context }: OpenedInput,
  target: string,
  { upTo, acceptsDamage }: { upTo: number; acceptsDamage: boolean },
): Promise<number> {
  context.disk.makeDirectory(target, DIRECTORY_MODE);
  const { segments } = listSegments(files.walDir!);
  const { at: end, lastIndex } = findEnd(segments, upTo);
  const isPurged = (segments[0]?.index ?? 0) > upTo + 1;
  if (isPurged || (!end && !acceptsDamage)) throw changedWhileRead({ source: { name: files.walDir! } });
  for (const segment of segments) {
    const sizeBytes = segment.path === end?.file ? end.offset : undefined;
    // Without its preallocated space, a segment would look truncated.
    await copyStart(
      segment.path,
      join(target, formatSegmentName(segment)),
      { sizeBytes, keepsSize: true },
      context,
    );
    if (sizeBytes !== undefined) break;
  }
  return lastIndex;
}

/** Copies the raft snapshots up to an entry. They have the members, and a later one would look like a loss. */
async function copySnaps({ files, context }: OpenedInput, target: string, lastIndex: number): Promise<void> {
  const snapDir = join(files.memberDir!, SNAP_DIRECTORY);
  for (const name of listNames(snapDir)) {
    if ((parseSnapName(name)?.index ?? Infinity) > lastIndex) continue;
    removeTree(context.disk, join(target, name));
    await copyStart(join(snapDir, name), join(target, name), {}, context);
  }
}
