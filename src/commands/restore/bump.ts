/**
 * Plans the revision bump, so that clients never see an old revision with new content. If the last revision of the old
 * cluster is unknown, `auto` follows the clock, which also exceeds the earlier restores that no input shows.
 */
import { isSameFile } from '../../base/fs/open-file-holders.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { holdsObjects } from '../../check/kube-needs.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import type { RestoreSource } from './write/restore-source.ts';
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { openDamagedInput } from '../../input/damaged-input.ts';
import type { OldPaths } from './old-members.ts';
import { type OldRevision, readOldRevision } from '../../inspect/old-revision.ts';

/** Number of revisions by which the old cluster may have been ahead of the inputs: a week at 1,500 writes a second. */
export const BUMP_MARGIN = 1_000_000_000;
/** The same, if the data of the old cluster shows where it ended. It leaves room for 21 restores within 32 bits. */
const KNOWN_END_MARGIN = 100_000_000;
const INT32_LIMIT = 2 ** 31;
const CLOCK_START_MS = Date.UTC(2020, 0, 1);
/** A cluster takes fewer writes than this. A finer clock would exceed the 14 digits that Lua clients keep. */
const REVISIONS_PER_MS = 10;
/** A revision above this came from the microseconds since 1970. */
const MICROSECOND_REVISION_MIN = 1e15;
const MICROSECONDS_PER_MS = 1000;

export interface Bump {
  amount: number;
  /** Revision of the backup. */
  revision: number;
  newRevision: number;
  /** The revisions that `auto` considered besides that of the backup. Empty for a bump by number. */
  old: OldRevision[];
}

interface BumpInputs {
  source: Pick<RestoreSource, 'facts' | 'rows' | 'directory' | 'readOwnRevision'>;
  /** The directories and backups of the old cluster. The input may be among them. */
  oldPaths: readonly OldPaths[];
  /** The revisions in the receipts of the other members. */
  stoppedRevisions: ReadonlyArray<number | undefined>;
}

/** Computes the bump. Throws if an old directory is missing, or is not etcd's. */
export async function planBump(
  bump: number | 'auto',
  inputs: BumpInputs,
  context: Context,
): Promise<Bump | undefined> {
  if (bump === 0) return undefined;
  const { revision } = inputs.source.facts;
  const { newRevision, old } =
    bump === 'auto' ? await chooseRevision(inputs, context) : { newRevision: revision + bump, old: [] };
  if (!Number.isSafeInteger(newRevision))
    throw new UsageError('usage', `--bump-revision: ${newRevision} is beyond any revision etcd can count to`);
  return { amount: newRevision - revision, revision, newRevision, old };
}

async function chooseRevision(
  { source, oldPaths, stoppedRevisions }: BumpInputs,
  context: Context,
): Promise<Pick<Bump, 'newRevision' | 'old'>> {
  const own = await source.readOwnRevision?.();
  const old = own ? [own] : [];
  // Only a member shows where the cluster ended. A file, or a copy that is the input, can be from before another restore.
  const ends: OldRevision[] = [];
  for (const paths of oldPaths) {
    if (own && isSameMember(paths, source.directory)) {
      ends.push(own);
      continue;
    }
    using input = await openDamagedInput(paths.path, { walDir: paths.walDir }, context);
    old.push(await readOldRevision(input));
    if (input.isDirectory && !input.isUnpacked) ends.push(old.at(-1)!);
  }
  const { revision } = source.facts;
  const highest = Math.max(
    revision,
    ...old.map((bound) => bound.revision),
    ...stoppedRevisions.map((end) => end ?? 0),
  );
  // A member below the backup may have been wiped, and may have served again.
  const isEnd = (end = 0): boolean => end > EMPTY_STORE_REVISION && end >= revision;
  const isEndKnown =
    ends.length > 0 &&
    ends.every((end) => !end.isLowerBound && isEnd(end.revision)) &&
    stoppedRevisions.every((end) => isEnd(end));
  const small = highest + KNOWN_END_MARGIN;
  const isSmall =
    isEndKnown &&
    small < INT32_LIMIT &&
    !(await holdsObjects(source.rows, new Pacer({ signal: context.signal })));
  return { newRevision: isSmall ? small : revisionAbove(highest, Date.now()), old };
}

function isSameMember({ path, walDir }: OldPaths, other: OldPaths | undefined): boolean {
  return other !== undefined && isSameFile(path, other.path) && walDir === other.walDir;
}

/** Returns the revision of a restore at this time. A cluster that has followed the microseconds keeps following them. */
export function revisionAbove(highest: number, nowMs: number): number {
  const fromClock =
    highest > MICROSECOND_REVISION_MIN
      ? nowMs * MICROSECONDS_PER_MS + BUMP_MARGIN
      : (nowMs - CLOCK_START_MS) * REVISIONS_PER_MS;
  return fromClock > highest ? fromClock : highest + BUMP_MARGIN;
}
