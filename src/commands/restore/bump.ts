/**
 * Plans the revision bump, so that clients never see an old revision with new content. `auto` follows the clock, which
 * also exceeds the earlier restores that no input shows.
 */
import { UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import { openDamagedInput } from '../../input/damaged-input.ts';
import type { OldPaths } from './old-members.ts';
import { type OldRevision, readOldRevision } from '../../inspect/old-revision.ts';

/** Number of revisions by which the old cluster may have been ahead of the inputs: a week at 1,500 writes a second. */
export const BUMP_MARGIN = 1_000_000_000;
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
  /** Revision of the backup. */
  revision: number;
  /** Returns the bound of the input itself. It is absent unless the input can hold later revisions than its rows. */
  readOwnRevision?: (() => Promise<OldRevision>) | undefined;
  oldDirectories?: readonly OldPaths[];
}

/** Computes the bump. Throws if an old directory is missing, or is not etcd's. */
export async function planBump(
  bump: number | 'auto',
  { revision, readOwnRevision, oldDirectories = [] }: BumpInputs,
  context: Context,
): Promise<Bump | undefined> {
  if (bump === 0) return undefined;
  const old: OldRevision[] = [];
  if (bump === 'auto') {
    if (readOwnRevision) old.push(await readOwnRevision());
    for (const { path, walDir } of oldDirectories) {
      using input = await openDamagedInput(path, { walDir }, context);
      old.push(await readOldRevision(input));
    }
  }
  const highest = Math.max(revision, ...old.map((bound) => bound.revision));
  const newRevision = bump === 'auto' ? revisionAbove(highest, Date.now()) : revision + bump;
  if (!Number.isSafeInteger(newRevision))
    throw new UsageError('usage', `--bump-revision: ${newRevision} is beyond any revision etcd can count to`);
  return { amount: newRevision - revision, revision, newRevision, old };
}

/** Returns the revision of a restore at this time. A cluster that has followed the microseconds keeps following them. */
export function revisionAbove(highest: number, nowMs: number): number {
  const fromClock =
    highest > MICROSECOND_REVISION_MIN
      ? nowMs * MICROSECONDS_PER_MS + BUMP_MARGIN
      : (nowMs - CLOCK_START_MS) * REVISIONS_PER_MS;
  return fromClock > highest ? fromClock : highest + BUMP_MARGIN;
}
