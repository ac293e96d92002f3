/**
 * Finds the WALs of the source's history. A restore can keep all ids, and uses indexes and terms again, so only a common
 * directory or common content ties a WAL to a database.
 */
import { isForeignWal, isRestoredByOldEtcdctl } from '../../check/agreement/position.ts';
import type { AbsentWrite } from '../../check/agreement/subject.ts';
import type { Finding } from '../../errors.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import type { PlacedState } from '../../replay/comparison.ts';
import { compareWals, hasPutUpTo, lastWritesOf, leadsTo } from '../../replay/shared-history.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { startsHistory } from '../../store/schema/origin.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import {
  type AuditCase,
  compareState,
  lossOf,
  nameKeys,
  type Objection,
  type Objections,
  type ProvenSource,
  type SourceGaps,
} from './case.ts';
import type { Witnesses } from './witnesses.ts';
import { isCopy, type WalWitness } from './witnesses.ts';

/** The relation between the source and one WAL. */
interface Tie {
  witness: WalWitness;
  /** Whether the WAL lies beside the source, or beside a copy of it. */
  isOwn: boolean;
  /** Whether the source lacks the member that wrote the WAL. */
  isForeign: boolean;
  isTied: boolean;
}

/** Objects to the WALs that contradict the source. Returns those of its history, and what they leave open. */
export async function* tieWals(
  audit: AuditCase,
  source: ProvenSource,
): Objections<SourceGaps & Pick<AuditCase, 'ownWals'>> {
  const { witnesses, pacer } = audit;
  const { witness: database } = source;
  const lastWrites = lastWritesOf(source.rows, source.revision);
  const ties = witnesses.wals.map((witness) => tieOf(witness, { ...source, lastWrites }, witnesses));
  const tied = ties.filter(({ isTied }) => isTied).map(({ witness }) => witness);
  const continued = startsHistory(database?.origin) ? [] : tied;
  const absentWrites = new Map<WalWitness, readonly AbsentWrite[]>();
  let uncoveredRevisions: Set<number> | undefined;
  for (const tie of database ? ties : []) {
    const { witness } = tie;
    if (tie.isOwn) yield* auditTerm(source, witness);
    const comparison = isCompared(tie, source, audit) && (await compareState(source, witness, pacer));
    if (!comparison) continue;
    const { contradiction: found, uncoveredRevisions: uncovered } = comparison;
    if (tie.isTied && !database!.isSealed) absentWrites.set(witness, comparison.absentWrites);
    if (uncovered)
      uncoveredRevisions = new Set(uncovered.filter((one) => uncoveredRevisions?.has(one) ?? true));
    if (!found || mayHaveLaterLeases(found, tie, source, audit)) continue;
    yield lossOf(
      continued.includes(witness) ? 'unproven' : 'history',
      `${database!.name} contradicts ${witness.name}: ${found.message}`,
    );
    if (found.where.key !== undefined) yield nameKeys([found.where.key], 'conflict');
  }
  return { ownWals: withSameHistory(continued, witnesses), absentWrites, uncoveredRevisions };
}

type TiedSource = ProvenSource & { lastWrites: ReturnType<typeof lastWritesOf> };

function tieOf(witness: WalWitness, source: TiedSource, witnesses: Witnesses): Tie {
  const { wal, member } = witness;
  const { schema, index, revision } = source;
  const isOwn =
    member !== undefined && (member === source.witness?.member || isUnusedCopy(witness, source, witnesses));
  const isForeign = schemaTraitsOf(schema).keepsBucketsCurrent && isForeignWal({ schema, wal });
  const tie = { witness, isOwn, isForeign };
  if (index === 0) return { ...tie, isTied: revision === EMPTY_STORE_REVISION && isFromStart(wal) };
  if (isOwn) return { ...tie, isTied: !isForeign };
  const hasLastWrites = wal.termAt(index) !== undefined && leadsTo(wal, source.lastWrites, source);
  const hasNothingToCompare = revision === EMPTY_STORE_REVISION || beginsAfterWrites(wal, source);
  return { ...tie, isTied: hasLastWrites || (hasNothingToCompare && !isForeign) };
}

/** Returns whether the WAL lies in a copy of the source's directory, and has no writes that could show that. */
function isUnusedCopy(
  { wal, member }: WalWitness,
  { witness }: ProvenSource,
  { databases }: Witnesses,
): boolean {
  const original = witness?.member?.wal?.wal;
  return (
    original?.lastIndex === wal.lastIndex &&
    [wal, original].every((one) => !hasPutUpTo(one, one.lastIndex)) &&
    compareWals(wal, original) !== 'different' &&
    databases.some((other) => other.member === member && isCopy(other, witness))
  );
}

/** Returns whether the WAL holds the last entry of a state, and no put up to there that its records could confirm. */
function beginsAfterWrites(wal: EffectiveWal, { index, term }: PlacedState): boolean {
  return !wal.isRestored && term !== undefined && wal.termAt(index) === term && !hasPutUpTo(wal, index);
}

/** Returns whether the WAL begins with an empty store. That of a restored member begins with the keys of a backup. */
export function isFromStart(wal: EffectiveWal): boolean {
  return wal.spans()[0]?.firstIndex === 1 && wal.hasNormalEntry && !wal.isRestored;
}

function isCompared(
  { witness, isTied, isForeign }: Tie,
  source: ProvenSource,
  { claim }: AuditCase,
): boolean {
  // `--until` can name a point before a restore, which `restores.ts` checks.
  const mayBeLater = claim.until !== undefined && witness.wal.isRestored && source.witness!.isSealed;
  return isTied || !(isForeign || mayBeLater);
}

/** etcd 3.4 can have changed its leases in entries that only a more recent WAL holds. */
function mayHaveLaterLeases(
  { code, where }: Finding,
  { witness, isOwn }: Tie,
  { schema }: ProvenSource,
  { witnesses }: AuditCase,
): boolean {
  const isBehind = !isOwn && witnesses.wals.some((other) => isMoreRecent(other.wal, witness.wal));
  const isAboutLeases = code === 'agreement.state' && where.key === undefined;
  return isBehind && isAboutLeases && !schemaTraitsOf(schema).keepsBucketsCurrent;
}

/** Compares the ends of two WALs as raft does: by term, then by index. */
function isMoreRecent(a: EffectiveWal, b: EffectiveWal): boolean {
  return ((a.termAt(a.lastIndex) ?? 0) - (b.termAt(b.lastIndex) ?? 0) || a.lastIndex - b.lastIndex) > 0;
}

/** A member applies only entries of its own WAL. Its term otherwise makes later entries look replaced. */
function* auditTerm(
  { index, term, witness, schema }: ProvenSource,
  { wal, name }: WalWitness,
): Iterable<Objection> {
  if (term === undefined || index <= wal.lastForcedIndex || isRestoredByOldEtcdctl({ schema, wal })) return;
  const fits = (wal.termAt(index) ?? term) === term && (wal.termAt(index + 1) ?? term) >= term;
  if (!fits)
    yield lossOf(
      'unproven',
      `${witness!.name} has applied entry ${index} in term ${term}, which contradicts ${name}`,
    );
}

/** Adds the WALs that share entries with one of these, directly or through another. */
function withSameHistory(tied: readonly WalWitness[], { wals }: Witnesses): Set<WalWitness> {
  const found = new Set(tied);
  // Iterating a set also visits the items that are added meanwhile.
  for (const { wal } of found)
    for (const other of wals)
      if (!found.has(other) && compareWals(wal, other.wal) === 'same') found.add(other);
  return found;
}
