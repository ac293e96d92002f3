/** Finds members that cannot be of one history, whatever their hashes at a common revision are. */
import { Pacer } from '../../../bytes/work/pacer.ts';
import { countPossibleRevisions } from '../../../check/agreement/writes.ts';
import type { OpenedInput } from '../../../input/input.ts';
import type { EffectiveWal, EntryRange } from '../../../member/effective-wal.ts';
import { committedRecords } from '../../../member/start.ts';
import { readUsableWal } from '../../../member/wal-reading.ts';
import { compareWals } from '../../../state/shared-history.ts';
import type { ComparedMember, WalPosition } from './member.ts';

export interface Conflict {
  members: [ComparedMember, ComparedMember];
  /** `revisions`: their revisions do not fit their entries. `entries`: they have committed different entries. */
  kind: 'revisions' | 'entries';
}

/** An undamaged member, with its WAL if that was read. */
interface Witness {
  member: ComparedMember;
  wal: EffectiveWal | undefined;
}

/** Returns the conflicts among the undamaged members. `inputs` has the same order as `members`. */
export async function findConflicts(
  members: readonly ComparedMember[],
  inputs: readonly OpenedInput[],
): Promise<Conflict[]> {
  const conflicts: Conflict[] = [];
  const seen: Witness[] = [];
  for (const [i, member] of members.entries()) {
    if (member.damageCount > 0) continue;
    const { files, context } = inputs[i]!;
    const pacer = new Pacer({ signal: context.signal });
    // The WAL of a running member can change between two reads.
    const isReadable = member.last !== undefined && !member.isRunning;
    const wal = isReadable ? (await readUsableWal(files.walDir!, pacer)).wal : undefined;
    const witness = { member, wal };
    for (const other of seen) {
      const pair: Conflict['members'] = [other.member, member];
      if (haveOtherEntries(other, witness)) conflicts.push({ members: pair, kind: 'entries' });
      if (haveUnfitRevisions(other, witness)) conflicts.push({ members: pair, kind: 'revisions' });
    }
    seen.push(witness);
  }
  return conflicts;
}

function haveOtherEntries(a: Witness, b: Witness): boolean {
  if (!a.wal || !b.wal) return false;
  if (hasEarlyTerm(a, b) || hasEarlyTerm(b, a)) return true;
  if (lacksCommitted(a.wal, b.wal) || lacksCommitted(b.wal, a.wal)) return true;
  return compareWals(a.wal, b.wal) === 'different';
}

/**
 * Returns whether `a` has committed a higher term than `b` at the same or a lower index. In one raft log, terms never
 * fall as the index rises. The WALs need not overlap.
 */
function hasEarlyTerm(a: Witness, b: Witness): boolean {
  return committedUpTo(b, Infinity).some(({ index, term }) =>
    committedUpTo(a, index).some((earlier) => earlier.term > term),
  );
}

/** Returns committed positions up to an index: the raft snapshots, and the last such entry of each span. */
function committedUpTo({ member, wal }: Witness, indexMax: number): WalPosition[] {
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

/** Returns whether two members break the rule that only a write adds a revision, and the same on every member. */
function haveUnfitRevisions(earlier: Witness, later: Witness): boolean {
  const [a, b] = [earlier.member, later.member];
  if (!a.applied || !b.applied) return false;
  const range = { after: a.applied.index, upTo: b.applied.index };
  const entryCount = range.upTo - range.after;
  if (entryCount < 0) return haveUnfitRevisions(later, earlier);
  // A backup may be from before a restore, which numbers the entries anew.
  if (entryCount > 0 && !(a.last && b.last)) return false;
  const revisionCount = b.revision - a.revision;
  if (revisionCount <= 0) return revisionCount < 0;
  return revisionCount > entryCount - (later.wal ? countIdleEntries(later.wal, range) : 0);
}

/** Counts the entries of a range that the WAL holds, and that cannot add a revision. */
function countIdleEntries(wal: EffectiveWal, range: EntryRange): number {
  const heldCount = Math.min(range.upTo, wal.lastIndex) - Math.max(range.after, wal.firstIndex - 1);
  return heldCount > 0 ? heldCount - countPossibleRevisions(wal.entries(range)) : 0;
}
