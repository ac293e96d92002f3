/** Finds members that cannot be of one history, whatever their hashes at a common revision are. */
import { Pacer } from '../../../bytes/work/pacer.ts';
import type { OpenedInput } from '../../../input/input.ts';
import type { EffectiveWal } from '../../../member/effective-wal.ts';
import { readUsableWal } from '../../../member/wal-reading.ts';
import { compareWals } from '../../../recovery/inputs/shared-history.ts';
import type { ComparedMember } from './member.ts';

export interface Conflict {
  members: [ComparedMember, ComparedMember];
  /** `revisions`: their revisions do not fit their entries. `entries`: their WALs hold different committed entries. */
  kind: 'revisions' | 'entries';
}

/** Returns the conflicts among the undamaged members. `inputs` has the same order as `members`. */
export async function findConflicts(
  members: readonly ComparedMember[],
  inputs: readonly OpenedInput[],
): Promise<Conflict[]> {
  const conflicts: Conflict[] = [];
  const seen: Array<{ member: ComparedMember; wal: EffectiveWal | undefined }> = [];
  for (const [i, member] of members.entries()) {
    if (member.damageCount > 0) continue;
    const { files, context } = inputs[i]!;
    const pacer = new Pacer({ signal: context.signal });
    // The WAL of a running member can change between two reads.
    const isReadable = member.last !== undefined && !member.isRunning;
    const wal = isReadable ? (await readUsableWal(files.walDir!, pacer)).wal : undefined;
    for (const other of seen) {
      const pair: Conflict['members'] = [other.member, member];
      if (haveUnfitRevisions(...pair)) conflicts.push({ members: pair, kind: 'revisions' });
      else if (wal && other.wal && compareWals(wal, other.wal) === 'different')
        conflicts.push({ members: pair, kind: 'entries' });
    }
    seen.push({ member, wal });
  }
  return conflicts;
}

/** Returns whether two members break the rule that an entry adds no revision or one, and the same on every member. */
function haveUnfitRevisions(a: ComparedMember, b: ComparedMember): boolean {
  if (!a.applied || !b.applied) return false;
  const entryCount = b.applied.index - a.applied.index;
  if (entryCount < 0) return haveUnfitRevisions(b, a);
  // A backup may be from before a restore, which numbers the entries anew.
  if (entryCount > 0 && !(a.last && b.last)) return false;
  const revisionCount = b.revision - a.revision;
  return revisionCount < 0 || revisionCount > entryCount;
}
