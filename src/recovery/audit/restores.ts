/**
 * Decides whether a database and the WAL of a restored member are from the same restore. Two restores keep the ids and
 * repeat the indexes, and an application repeats its first writes after each of them. So a few common writes prove nothing.
 *
 * Two clusters that have made the same 16 writes at the same entries pass as one. The records of a restored member that
 * its WAL has not written are assumed to be intact. A database that has applied no entry at all is not continued with
 * exit code 0.
 */
import { plural } from '../../base/text/humanize.ts';
import { countPossibleRevisions, countWrites, mustWrite } from '../../check/agreement/writes.ts';
import { RESTORE_TERM } from '../../datadir/start.ts';
import { findConflictingKeys, type PlacedState, placeState } from '../evidence/comparison.ts';
import { findAnchors } from '../evidence/rebuild/anchors.ts';
import { writeIn } from '../evidence/shared-history.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import {
  type AuditCase,
  databasesBeside,
  isIntact,
  type LossesAndLimits,
  type LossOrLimit,
  type ProvenSource,
  reportAnyKey,
} from './case.ts';
import { type EntryLink, linkedEntries, linkEntries, replayLinks } from './links.ts';
import type { ScannedWal } from './scans.ts';

/** Number of common writes that prove the same history for a backup and the WAL of a restored member. */
const COMMON_WRITES_MIN = 16;

const beginsAtRestore = ({ wal }: ScannedWal): boolean => wal.isRestored && wal.spans()[0]?.firstIndex === 1;

const otherRestore = ({ name }: ScannedWal, sourceName: string): string =>
  `${name} may be from another restore than ${sourceName}`;

/** Returns the reason why the entries may be from another restore than the source that they are applied to. */
export async function findHistoryDoubt(
  links: readonly EntryLink[],
  source: ProvenSource,
  audit: AuditCase,
): Promise<string | undefined> {
  const [first] = links;
  const { scan, index, revision } = source;
  const { result } = audit;
  if (!scan || first?.span.firstIndex !== 1 || !first.owner.wal.isRestored) return undefined;
  if (!scan.member) {
    const count = await countFewCommonWrites(first.owner, source, audit);
    if (count === undefined) return undefined;
    return `the two may be from different restores, because they share only ${plural(count, 'write')}`;
  }
  // In etcd 3.4, the consistent index stays at the restore until a key is written.
  const { keepsBucketsCurrent } = schemaTraitsOf(result.schema);
  const isUnstarted =
    first.span.termAt(index) === RESTORE_TERM &&
    (keepsBucketsCurrent ? countWrites(linkedEntries(links)) > 0 : result.revision > revision);
  return isUnstarted ? 'it has applied no entry since its restore, and may be from another one' : undefined;
}

/** States what the restored members leave open although none of their entries was applied: the end, or the point of `--until`. */
export async function* auditRestores(audit: AuditCase, source: ProvenSource): LossesAndLimits {
  const { scans, ownWals, claim } = audit;
  const { scan } = source;
  if (!scan) return;
  const others = scans.wals.filter((other) => beginsAtRestore(other) && other !== scan.member?.wal);
  for (const other of claim.until ? others : [])
    if (!ownWals.has(other)) yield* auditRestorePoint(other, scan.name, audit);
  const own = others.filter((other) => ownWals.has(other));
  // A derived backup records this doubt itself, and the files that it was made from are compared with it.
  const isDerived = scan.origin !== undefined && scans.databases.some(({ origin }) => !origin);
  if (scan.member || isDerived || own.length === 0) return;
  // These WALs have common entries, so the proof for one of them suffices.
  for (const restored of own) if ((await countFewCommonWrites(restored, source, audit)) === undefined) return;
  const reason = otherRestore(own[0]!, scan.name);
  const isRefuted = own.some((restored) =>
    statesBeside(restored, audit).some(({ revision }) => revision >= source.revision),
  );
  if (isRefuted) yield reportAnyKey('history', `any key may be wrong: ${reason}`);
  else yield { doubt: 'the WAL may be from another restore than the backup' };
}

/** Returns the number of common writes, unless they or the database beside the WAL prove the source's history. */
async function countFewCommonWrites(
  owner: ScannedWal,
  source: ProvenSource,
  audit: AuditCase,
): Promise<number | undefined> {
  if (await isConfirmedByMember(owner, source, audit)) return undefined;
  const entries = owner.wal.spans()[0]!.entries({ after: 0, upTo: source.index });
  const { length } = await findAnchors(source.rows, entries, audit.pacer);
  return length < COMMON_WRITES_MIN ? length : undefined;
}

/** Returns whether the database beside the WAL, which holds the restored records, descends from the source. */
async function isConfirmedByMember(
  owner: ScannedWal,
  source: ProvenSource,
  audit: AuditCase,
): Promise<boolean> {
  for (const state of statesBeside(owner, audit)) {
    if (state.revision < source.revision) continue;
    // `databases.ts` compares it with the result. A later compaction can have removed the differences.
    if (state.compactRevision <= audit.result.revision) return true;
    const links = linkEntries(source.index, state, audit);
    const replayed = links?.length
      ? await replayLinks(links, source, audit, { keepsTxnReads: true })
      : undefined;
    if (replayed?.revision !== state.revision) continue;
    if ((await findConflictingKeys(placeState(replayed.rows, 'the replay'), state, audit)).size === 0)
      return true;
  }
  return false;
}

/** Returns the undamaged databases in the directory of a WAL. */
function statesBeside(wal: ScannedWal, audit: AuditCase): PlacedState[] {
  return databasesBeside(wal, audit)
    .filter(isIntact)
    .map(({ source, name }) => placeState(new BoltView(source), name));
}

/**
 * Requires that the result is from before the restore of a later member whose WAL does not lead to it. That WAL holds every
 * entry since, so it bounds the revision of the restore.
 */
function* auditRestorePoint(owner: ScannedWal, sourceName: string, audit: AuditCase): Iterable<LossOrLimit> {
  const { result } = audit;
  const states = statesBeside(owner, audit);
  if (states.length === 0) yield { limit: otherRestore(owner, sourceName) };
  for (const { revision, compactRevision, index } of states) {
    // Without a later compaction, `databases.ts` compares the records.
    if (compactRevision <= result.revision) continue;
    const range = { after: 0, upTo: index };
    const [span] = owner.wal.spans();
    if (result.revision <= revision - countPossibleRevisions(span!.entries(range))) continue;
    let restoredRevisionMax = revision;
    for (const entry of span!.entries(range)) if (mustWrite(writeIn(entry) ?? {})) restoredRevisionMax--;
    if (result.revision <= restoredRevisionMax) yield { limit: otherRestore(owner, sourceName) };
    else {
      const message = `any key may be wrong: ${owner.name} has written revision ${result.revision}, but does not lead to ${sourceName}`;
      yield reportAnyKey('history', message);
    }
  }
}
