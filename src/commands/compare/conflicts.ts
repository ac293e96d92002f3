/** Finds members that cannot be of one history, whatever their hashes at a common revision are. */
import type { Disk } from '../../base/fs/disk.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { countPossibleRevisions } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import type { OpenedInput } from '../../input/input.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import type { EffectiveWal, EntryRange } from '../../datadir/effective-wal.ts';
import { replayEntries } from '../../datadir/replay.ts';
import { committedRecords } from '../../datadir/start.ts';
import {
  ACCESS_BUCKETS,
  findConflictingKeys,
  findDifferentRow,
  type PlacedState,
  placeState,
} from '../../recovery/evidence/comparison.ts';
import { compareWals } from '../../recovery/evidence/shared-history.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import type { Database } from '../../store/database.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { readWal, requireSegments } from '../../datadir/wal-reading.ts';
import type { ComparedMember, OpenMember, WalPosition } from './member.ts';

export interface Conflict {
  members: [ComparedMember, ComparedMember];
  /**
   * - `entries`: they have committed different entries.
   * - `revisions`: their revisions do not fit their entries.
   * - `keys`: they have no revision in common, and the old keys of the later one are not those of the earlier one.
   * - `access`: their leases, users or roles do not fit their entries.
   */
  kind: 'entries' | 'revisions' | 'keys' | 'access';
}

/** An undamaged member, with its WAL if that was read. */
interface IntactMember {
  member: ComparedMember;
  wal: EffectiveWal | undefined;
}

/** The relations between pairs of undamaged members. */
export interface Relations {
  conflicts: Conflict[];
  /** Pairs in which the entries of one member lead from the other's state to its own. */
  continued: Array<Conflict['members']>;
  /** Pairs of data directories whose WALs have no request in common, or were not read. */
  unlinked: Array<Conflict['members']>;
}

/** Compares each pair of undamaged members. `inputs` has the same order as `members`. */
export async function findRelations(
  members: readonly ComparedMember[],
  inputs: readonly OpenedInput[],
  open: OpenMember,
): Promise<Relations> {
  const { conflicts, continued, unlinked }: Relations = { conflicts: [], continued: [], unlinked: [] };
  const seen: IntactMember[] = [];
  // Each rule that reads a WAL needs the raft log of both members.
  const hasTwoLogs = members.filter(({ last }) => last).length > 1;
  for (const [i, member] of members.entries()) {
    if (member.damageCount > 0) continue;
    const { files, context } = inputs[i]!;
    const pacer = new Pacer({ signal: context.signal });
    // The WAL of a running member can change between two reads.
    const isReadable = hasTwoLogs && member.last !== undefined && !member.isRunning;
    const wal = isReadable ? (await readWal(requireSegments(files.walDir!), 'check', pacer)).wal : undefined;
    const current = { member, wal };
    for (const other of seen) {
      const pair: Conflict['members'] = [other.member, member];
      const relation = other.wal && wal ? compareWals(other.wal, wal) : 'unknown';
      if (relation !== 'same' && other.member.last && member.last) unlinked.push(pair);
      if (relation === 'different' || haveOtherTerms(other, current))
        conflicts.push({ members: pair, kind: 'entries' });
      const kind = await compareStates(other, current, { open, pacer });
      if (kind === 'continued' && relation === 'same') continued.push(pair);
      else if (kind && kind !== 'continued') conflicts.push({ members: pair, kind });
      else if (await haveOtherKeys(pair, { open, pacer, disk: context.disk }))
        conflicts.push({ members: pair, kind: 'keys' });
    }
    seen.push(current);
  }
  return { conflicts, continued, unlinked };
}

function haveOtherTerms(a: IntactMember, b: IntactMember): boolean {
  if (!a.wal || !b.wal) return false;
  if (hasEarlyTerm(a, b) || hasEarlyTerm(b, a)) return true;
  return lacksCommitted(a.wal, b.wal) || lacksCommitted(b.wal, a.wal);
}

/**
 * Returns whether `a` has committed a higher term than `b` at the same or a lower index. In one raft log, terms never
 * fall as the index rises. The WALs need not overlap.
 */
function hasEarlyTerm(a: IntactMember, b: IntactMember): boolean {
  return committedUpTo(b, Infinity).some(({ index, term }) =>
    committedUpTo(a, index).some((earlier) => earlier.term > term),
  );
}

/** Returns committed positions up to an index: the raft snapshots, and the last such entry of each span. */
function committedUpTo({ member, wal }: IntactMember, indexMax: number): WalPosition[] {
  if (!wal) return [];
  // The WAL records the commit index late, but an applied entry is committed.
  const applied = { commit: member.applied?.index ?? 0, termAt: (index: number) => wal.termAt(index) };
  const entries = [...wal.spans(), applied].flatMap((span) => {
    const index = Math.min(span.commit, indexMax);
    const term = span.termAt(index);
    return term === undefined ? [] : { index, term };
  });
  return [...committedRecords(wal).filter(({ index }) => index <= indexMax), ...entries];
}

/**
 * Returns whether a leader of `a` wrote at an index that `b` had committed in an earlier term. A leader has all
 * committed entries, so this holds even if the entry of `a` is not committed.
 */
function lacksCommitted(a: EffectiveWal, b: EffectiveWal): boolean {
  const term = a.termAt(Math.min(a.lastIndex, b.commit)) ?? 0;
  return term > (b.reader.state?.term ?? Infinity);
}

/**
 * Checks the rule that the same entries lead to the same state. If a WAL holds the entries between two members, these are
 * applied to the earlier one. Otherwise only their number limits the revisions. Returns undefined if nothing is proven.
 */
async function compareStates(
  earlier: IntactMember,
  later: IntactMember,
  { open, pacer }: { open: OpenMember; pacer: Pacer },
): Promise<Conflict['kind'] | 'continued' | undefined> {
  const [a, b] = [earlier.member, later.member];
  if (!a.applied || !b.applied) return undefined;
  const range = { after: a.applied.index, upTo: b.applied.index };
  const entryCount = range.upTo - range.after;
  if (entryCount < 0) return await compareStates(later, earlier, { open, pacer });
  // A backup may be from before a restore, which numbers the entries anew.
  if (entryCount > 0 && !(a.last && b.last)) return undefined;
  const { wal } = later;
  const revisionCount = b.revision - a.revision;
  if (revisionCount < 0 || revisionCount > entryCount - (wal ? countIdleEntries(wal, range) : 0))
    return 'revisions';
  if (a.isRunning || b.isRunning) return undefined;
  if (entryCount > 0 && !(wal && holdsApplied(wal, range))) return undefined;

  using from = open(a);
  using to = open(b);
  const rows = new Overlay(new BoltView(from.source));
  const reached = placeState(new BoltView(to.source), b.path);
  // etcd 3.4 changes leases, users and roles without advancing its consistent index.
  const isIndexExact = schemaTraitsOf(reached.schema).keepsBucketsCurrent;
  if (entryCount > 0) {
    const version = detectDataVersion(reached.schema, wal);
    const options = { version, hasTerm: false, passwordCost: THROWAWAY_PASSWORD_COST, pacer };
    const replay = await replayEntries(rows, () => wal!.entries(range), options).catch(ignoreDamage);
    if (!replay || replay.ambiguous.length + replay.disputed.length > 0) return undefined;
    if (replay.revision !== b.revision) return 'revisions';
  }
  const difference = isIndexExact && (await findDifferentRow(rows, reached.rows, ACCESS_BUCKETS, pacer));
  return difference ? 'access' : 'continued';
}

/** Compares two members that cannot be hashed, because one is compacted beyond the revision of the other. */
async function haveOtherKeys(
  pair: Conflict['members'],
  { open, pacer, disk }: { open: OpenMember; pacer: Pacer; disk: Disk },
): Promise<boolean> {
  const [a, b] = pair.toSorted((x, y) => x.revision - y.revision) as Conflict['members'];
  if (a.revision >= b.compactRevision || a.isRunning || b.isRunning) return false;
  using earlier = open(a);
  using later = open(b);
  const readState = ({ source, path }: Database): PlacedState => placeState(new BoltView(source), path);
  return (await findConflictingKeys(readState(earlier), readState(later), { pacer, disk })).size > 0;
}

/** Returns whether the WAL holds every entry of the range, as it was applied. `--force-new-cluster` can replace entries. */
function holdsApplied(wal: EffectiveWal, { after, upTo }: EntryRange): boolean {
  return wal.firstIndex <= after + 1 && upTo <= wal.lastIndex && after >= wal.lastForcedIndex;
}

/** Counts the entries of a range that the WAL holds, and that cannot add a revision. */
function countIdleEntries(wal: EffectiveWal, range: EntryRange): number {
  const heldCount = Math.min(range.upTo, wal.lastIndex) - Math.max(range.after, wal.firstIndex - 1);
  return heldCount > 0 ? heldCount - countPossibleRevisions(wal.entries(range)) : 0;
}
