/**
 * Finds the WALs of the source's history. A restore can keep all ids, and uses indexes and terms again, so only a common
 * directory or common content proves that a WAL and a database have the same history.
 *
 * A member that was rolled back to a copy also uses indexes and terms again. So a WAL refutes a database outside of its
 * directory only if their records differ by a flipped bit, zeros or a stale sector, and in nothing else. An earlier
 * backup is compared with a WAL that is complete or has written its last revision.
 */
import { isForeignWal, isRestoredByOldEtcdctl } from '../../check/agreement/position.ts';
import type { AbsentWrite } from '../../check/agreement/subject.ts';
import type { Finding } from '../../errors.ts';
import { type EffectiveWal, isCertainSpan } from '../../datadir/effective-wal.ts';
import type { PlacedState } from '../evidence/comparison.ts';
import { compareWals, hasPutUpTo, readLastWrites, leadsTo } from '../evidence/shared-history.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { startsHistory } from '../../store/schema/origin.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import {
  type AuditCase,
  compareState,
  isIntact,
  placeTree,
  reportLoss,
  nameKeys,
  type LossOrLimit,
  type LossesAndLimits,
  type ProvenSource,
  type SourceGaps,
} from './case.ts';
import type { Scans } from './scans.ts';
import { isCopy, type ScannedDatabase, type ScannedWal } from './scans.ts';

/** The relation between the source and one WAL. */
interface WalRelation {
  scan: ScannedWal;
  /** Whether the WAL lies beside the source, or beside a copy of it. */
  isOwn: boolean;
  /** Whether the source lacks the member that wrote the WAL. */
  isForeign: boolean;
  /** Whether a common directory or common content proves that both have the same history. */
  isSameHistory: boolean;
}

/** Reports the WALs that contradict the source. Returns those of its history, and what they leave open. */
export async function* findOwnWals(
  audit: AuditCase,
  source: ProvenSource,
): LossesAndLimits<SourceGaps & Pick<AuditCase, 'ownWals'>> {
  const { scans, pacer } = audit;
  const { scan: database } = source;
  const lastWrites = readLastWrites(source.rows, source.revision);
  const relations = scans.wals.map((scan) => relateWal(scan, { ...source, lastWrites }, scans));
  const proven = relations.filter(({ isSameHistory }) => isSameHistory).map(({ scan }) => scan);
  const continued = startsHistory(database?.origin) ? [] : proven;
  const absentWrites = new Map<ScannedWal, readonly AbsentWrite[]>();
  let uncoveredRevisions: Set<number> | undefined;
  for (const relation of database ? relations : []) {
    const { scan } = relation;
    if (relation.isOwn) yield* auditTerm(source, scan);
    const comparison = isCompared(relation, source, audit) && (await compareState(source, scan, pacer));
    if (!comparison) continue;
    const { contradiction: found, uncoveredRevisions: uncovered } = comparison;
    if (relation.isSameHistory && !database!.isSealed) absentWrites.set(scan, comparison.absentWrites);
    if (uncovered)
      uncoveredRevisions = new Set(uncovered.filter((revision) => uncoveredRevisions?.has(revision) ?? true));
    if (!found || mayHaveLaterLeases(found, relation, source, audit)) continue;
    yield reportLoss(
      continued.includes(scan) ? 'unproven' : 'history',
      `${database!.name} contradicts ${scan.name}: ${found.message}`,
    );
    if (found.where.key !== undefined) yield nameKeys([found.where.key], 'conflict');
  }
  return { ownWals: withSameHistory(continued, scans), absentWrites, uncoveredRevisions };
}

/**
 * The point of `--until` can lie in a backup that no entry has to follow. Common records do not show when two histories
 * parted, unless the database of the member still holds that point, and `databases.ts` compares the two.
 */
export function* auditUnlinkedSource(audit: AuditCase, source: ProvenSource): Iterable<LossOrLimit> {
  const { claim, scans, ownWals, result } = audit;
  const { scan } = source;
  const [wal] = scans.wals;
  if (!claim.until || !scan || scan.member || !wal || ownWals.size > 0) return;
  const holdsPoint = (database: ScannedDatabase): boolean => {
    const { compactRevision, revision } = placeTree(database.facts.live);
    return compactRevision <= result.revision && result.revision <= revision;
  };
  if (scans.databases.some((database) => database.member && isIntact(database) && holdsPoint(database)))
    return;
  if (scans.wals.some((other) => leadsBeforeGap(other.wal, source))) return;
  const member = wal.member?.name ?? wal.name;
  yield reportLoss(
    'unproven',
    `nothing proves that ${scan.name} is of the history of ${member}, whose WAL does not lead to it`,
  );
}

/** Returns whether the entries before a gap have written the source. A restore needs the proof of `restores.ts`. */
function leadsBeforeGap(wal: EffectiveWal, source: ProvenSource): boolean {
  const { index, rows, revision, schema, scan } = source;
  if (wal.isRestored || startsHistory(scan?.origin) || isForeignWal({ schema, wal })) return false;
  const holdsEntry = wal.spans().some((span) => isCertainSpan(span) && span.termAt(index) !== undefined);
  return holdsEntry && leadsTo(wal, readLastWrites(rows, revision), source);
}

type SourceWithLastWrites = ProvenSource & { lastWrites: ReturnType<typeof readLastWrites> };

function relateWal(scan: ScannedWal, source: SourceWithLastWrites, scans: Scans): WalRelation {
  const { wal, member } = scan;
  const { schema, index, revision } = source;
  const isOwn = member !== undefined && (member === source.scan?.member || isUnusedCopy(scan, source, scans));
  const isForeign = schemaTraitsOf(schema).keepsBucketsCurrent && isForeignWal({ schema, wal });
  const relation = { scan, isOwn, isForeign };
  if (index === 0)
    return { ...relation, isSameHistory: revision === EMPTY_STORE_REVISION && isFromStart(wal) };
  if (isOwn) return { ...relation, isSameHistory: !isForeign };
  const hasLastWrites = wal.termAt(index) !== undefined && leadsTo(wal, source.lastWrites, source);
  const hasNothingToCompare = revision === EMPTY_STORE_REVISION || beginsAfterWrites(wal, source);
  return { ...relation, isSameHistory: hasLastWrites || (hasNothingToCompare && !isForeign) };
}

/** Returns whether the WAL lies in a copy of the source's directory, and has no writes that could show that. */
function isUnusedCopy({ wal, member }: ScannedWal, { scan }: ProvenSource, { databases }: Scans): boolean {
  const original = scan?.member?.wal?.wal;
  return (
    original?.lastIndex === wal.lastIndex &&
    [wal, original].every((copy) => !hasPutUpTo(copy, copy.lastIndex)) &&
    compareWals(wal, original) !== 'different' &&
    databases.some((other) => other.member === member && isCopy(other, scan))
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
  { scan, isSameHistory, isForeign }: WalRelation,
  source: ProvenSource,
  { claim }: AuditCase,
): boolean {
  // `--until` can name a point before a restore, which `restores.ts` checks.
  const mayBeLater = claim.until !== undefined && scan.wal.isRestored && source.scan!.isSealed;
  return isSameHistory || !(isForeign || mayBeLater);
}

/** etcd 3.4 can have changed its leases in entries that only a more recent WAL holds. */
function mayHaveLaterLeases(
  { code, where }: Finding,
  { scan, isOwn }: WalRelation,
  { schema }: ProvenSource,
  { scans }: AuditCase,
): boolean {
  const isBehind = !isOwn && scans.wals.some((other) => isMoreRecent(other.wal, scan.wal));
  const isAboutLeases = code === 'agreement.state' && where.key === undefined;
  return isBehind && isAboutLeases && !schemaTraitsOf(schema).keepsBucketsCurrent;
}

/** Compares the ends of two WALs as raft does: by term, then by index. */
function isMoreRecent(a: EffectiveWal, b: EffectiveWal): boolean {
  return ((a.termAt(a.lastIndex) ?? 0) - (b.termAt(b.lastIndex) ?? 0) || a.lastIndex - b.lastIndex) > 0;
}

/** A member applies only entries of its own WAL. Its term otherwise makes later entries look replaced. */
function* auditTerm(
  { index, term, scan, schema }: ProvenSource,
  { wal, name }: ScannedWal,
): Iterable<LossOrLimit> {
  if (term === undefined || index <= wal.lastForcedIndex || isRestoredByOldEtcdctl({ schema, wal })) return;
  const fits = (wal.termAt(index) ?? term) === term && (wal.termAt(index + 1) ?? term) >= term;
  if (!fits)
    yield reportLoss(
      'unproven',
      `${scan!.name} has applied entry ${index} in term ${term}, which contradicts ${name}`,
    );
}

/** Adds the WALs that share entries with one of these, directly or through another. */
function withSameHistory(proven: readonly ScannedWal[], { wals }: Scans): Set<ScannedWal> {
  const found = new Set(proven);
  // Iterating a set also visits the items that are added meanwhile.
  for (const { wal } of found)
    for (const other of wals)
      if (!found.has(other) && compareWals(wal, other.wal) === 'same') found.add(other);
  return found;
}
