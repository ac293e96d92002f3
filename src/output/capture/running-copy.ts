/** Copies the files of a running member to a temporary directory, without a connection to it. */
import { join } from 'node:path';
import { CHANGED, retryIfChanged } from '../../datadir/changing-files.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import { type ErrorCode, ToolError } from '../../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import { formatSegmentName } from '../../format/wal/name.ts';
import { listSegments, WalReader } from '../../format/wal/reader.ts';
import { writeConsistentCopy } from '../../input/consistent-copy.ts';
import { OpenedInput } from '../../input/input.ts';
import { Scratch } from '../../input/scratch.ts';
import { changedWhileRead } from '../../store/database.ts';
import { removeTree } from '../../base/fs/remove-tree.ts';
import { copyStart } from './copy-start.ts';

const DIRECTORY_MODE = 0o700;
/** etcd can purge a segment during the copy, or be in the middle of a write. */
const TRANSIENT: readonly ErrorCode[] = ['io.not-found', 'backup.changing'];
const TRIES = 5;

/**
 * Returns a copy of the WAL, up to its last complete record; the caller disposes of it. With `hasDatabase` it is a
 * member directory, unless the database is too large or too busy for a copy.
 */
export async function openRunningCopy(
  input: OpenedInput,
  { hasDatabase = false } = {},
): Promise<OpenedInput> {
  const { context, files } = input;
  const { disk, signal } = context;
  const scratch = new Scratch(input.name, context);
  const memberDir = join(scratch.root, MEMBER_DIRECTORY);
  const walDir = join(memberDir, WAL_DIRECTORY);
  try {
    scratch.names.add(walDir, files.walDir!);
    scratch.names.add(memberDir, files.memberDir!);
    for (const path of [scratch.root, memberDir, join(memberDir, SNAP_DIRECTORY)])
      disk.makeDirectory(path, DIRECTORY_MODE);
    // The WAL comes second, so that it reaches the database.
    const target = memberDatabasePath(memberDir);
    const isWhole = hasDatabase && (await writeConsistentCopy(files.database, { target, signal, disk }));
    scratch.path = isWhole ? memberDir : walDir;
    await retryIfChanged(
      (isLast) =>
        copyWal(input, walDir, isLast).catch((error: unknown) => {
          if (isLast || !(error instanceof ToolError) || !TRANSIENT.includes(error.code)) throw error;
          removeTree(disk, walDir);
          return CHANGED;
        }),
      { tries: TRIES, signal },
    );
    return new OpenedInput(input.name, {}, scratch.context, scratch);
  } catch (error) {
    scratch[Symbol.dispose]();
    throw error;
  }
}

/**
 * Copies the segments. etcd only appends, so the bytes before the end of a complete record never change. Throws
 * `backup.changing` if the last segment has no clean end, unless `acceptsDamage` is set.
 */
async function copyWal(
  { files, context }: OpenedInput,
  target: string,
  acceptsDamage: boolean,
): Promise<void> {
  const { disk } = context;
  disk.makeDirectory(target, DIRECTORY_MODE);
  const { segments } = listSegments(files.walDir!);
  const reader = new WalReader(segments.slice(-1), { findings: () => {} });
  for (const _ of reader.events());
  const isClean = reader.end?.verdict === 'preallocated' || reader.end?.verdict === 'end';
  if (!isClean && !acceptsDamage) throw changedWhileRead({ source: { name: files.walDir! } });
  for (const segment of segments) {
    const copy = join(target, formatSegmentName(segment));
    const sizeBytes = isClean && segment === segments.at(-1) ? reader.end!.offset : undefined;
    // Without its preallocated space, a segment would look truncated.
    await copyStart(segment.path, copy, { sizeBytes, keepsSize: true }, context);
  }
}
