/**
 * Requires that every database is placed, and agrees with the result or is explained.
 *
 * A damaged file disputes only a record that differs by a bit or by zeros. It disputes none if its only damage is a
 * wrong SHA-256, which explains the difference.
 */
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import { plural } from '../../base/text/humanize.ts';
import { isDamagedCopy, decodeV3Request } from '../../check/agreement/writes.ts';
import { findZeroedValues } from '../../check/zeroed-values.ts';
import type { Finding } from '../../errors.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import {
  ACCOUNT_BUCKETS,
  authRevisionLead,
  findConflictingKeys,
  findDifferentRow,
  findDisputedKeys,
  type PlacedState,
} from '../evidence/comparison.ts';
import type { Loss } from '../evidence/losses.ts';
import { readLastWrites, leadsTo, requestIn, shareMember } from '../evidence/shared-history.ts';
import { isSameTtl } from '../../store/apply/leases.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { isEdited, startsHistory } from '../../store/schema/origin.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import {
  type AuditCase,
  compareState,
  hasOwnWal,
  isIntact,
  reportLoss,
  nameKeys,
  nameWrittenKeys,
  type LossOrLimit,
  type LossesAndLimits,
  placeTree,
  type ProvenSource,
  type StoredState,
} from './case.ts';
import { comparePuts, FOREIGN_RECORDS_MIN, hasForeignRecords } from './foreign-records.ts';
import { linkedEntries, linkEntries } from './links.ts';
import { isOfLaterTerm, isRestored, looksRestored, placeDatabase } from './placement.ts';
import { deriveFrom, hasSameAccess } from './second-source.ts';
import { isFromStart } from './same-history.ts';
import { type ScannedDatabase, isCopy, type ScannedWal } from './scans.ts';

/** Returns the highest revision up to which another database confirms the source. */
export async function* auditDatabases(
  audit: AuditCase,
  source: ProvenSource | undefined,
  databases: readonly ScannedDatabase[] = audit.scans.databases,
): LossesAndLimits<number> {
  let confirmedRevision = 0;
  for (const database of databases) {
    if (!source && database.name === audit.claim.restoredFrom) continue;
    const loss = await findMisplacement(database, audit, source);
    if (loss) {
      // In one history, a later entry does not have a lower revision.
      const isLater = loss.kind === 'later-writes' && database.revision >= audit.result.revision;
      yield { loss, rival: { database, rivalry: isLater ? 'later' : 'foreign' } };
    } else if (source && (yield* confirms(database, audit, source)))
      confirmedRevision = Math.max(confirmedRevision, database.revision);
  }
  return confirmedRevision;
}

/** A tail can outnumber the entries that have replaced it, so every database must also precede its start. */
export async function* auditBeforeTail(
  audit: AuditCase,
  source: ProvenSource,
  committed: PlacedState,
): LossesAndLimits {
  const { scans, result } = audit;
  // Only an undamaged database without a term can have applied the tail of its own WAL, and not show that it is committed.
  const mayHaveTail = (database: ScannedDatabase): boolean =>
    isIntact(database) &&
    database.schema?.term === undefined &&
    hasOwnWal(database, audit) &&
    database.member!.wal!.wal.termAt(result.index) === result.term;
  const others = scans.databases.filter((database) => !database.origin && !mayHaveTail(database));
  // The comparison with the result has stated the limits.
  for await (const lossOrLimit of auditDatabases({ ...audit, result: committed }, source, others))
    if (!lossOrLimit.limit) yield lossOrLimit;
}

async function findMisplacement(
  database: ScannedDatabase,
  audit: AuditCase,
  source: ProvenSource | undefined,
): Promise<Loss | undefined> {
  const isSource = isSourceDatabase(database, audit, source);
  if (isSource && isIntact(database)) return undefined;
  const loss = placeDatabase({ database, audit, isSource, isProven: source !== undefined });
  // A salvage may have mixed the records of any two files. Otherwise `agrees` compares the undamaged ones.
  const mayBeForeign = source
    ? !isSource && (!isIntact(database) || database.name === source.scan?.name)
    : audit.scans.databases.length > 1;
  return loss ?? (mayBeForeign ? await findForeignRecords(database, audit, source) : undefined);
}

/** Returns whether the database agrees with the result, and is a second copy of the source's records. */
async function* confirms(
  database: ScannedDatabase,
  audit: AuditCase,
  source: ProvenSource,
): LossesAndLimits<boolean> {
  const { origin } = database;
  // A derived backup is no evidence for its sources, but an exact one can contradict the result.
  const isEvidence = !origin || isEdited(origin);
  const isComparable = isIntact(database) && (isEvidence || !startsHistory(origin));
  if (!isComparable || isSourceDatabase(database, audit, source)) return false;
  return (yield* agrees(database, audit, source)) && isEvidence && !isCopy(database, source.scan);
}

/** If the source is the older tree of a file, the live tree is checked like any other database. */
export function isSourceDatabase(
  { name }: ScannedDatabase,
  { claim }: AuditCase,
  source: ProvenSource | undefined,
): boolean {
  return name === source?.scan?.name && claim.source?.kind !== 'older';
}

/** Returns a loss for foreign records, unless the WAL beside the database proves the same history as the result. */
async function findForeignRecords(
  database: ScannedDatabase,
  audit: AuditCase,
  proven: ProvenSource | undefined,
): Promise<Loss | undefined> {
  const { name, member } = database;
  const { source } = audit.claim;
  // Only its directory suggests that a tree has the same history as the WAL of a restored member. Foreign records in the
  // same file refute that.
  const isRestoredTree = source?.kind === 'older' && source.path === name && member?.wal?.wal.isRestored;
  // If its WAL is deleted, etcd begins a new one on the old database. `restarts.ts` needs the position of that database.
  const isTieInDoubt = isRestoredTree || (proven?.index === 0 && database.isOpen);
  if (hasOwnWal(database, audit) && !isTieInDoubt) return undefined;
  const message = `the readable records of ${name} are of another history`;
  return (await hasForeignRecords(database, audit)) ? { kind: 'history', message } : undefined;
}

/** An undamaged database, and how it differs from the result. */
interface Comparison {
  database: ScannedDatabase;
  state: StoredState;
  /** The `latin1` keys whose records contradict each other. */
  conflicts: ReadonlySet<string>;
  /** The contradiction in the leases, users or roles. */
  difference: string | undefined;
  /** Whether the database has fewer revisions, but later users or roles. Only a member that was rolled back has. */
  isReordered: boolean;
}

/** Compares an undamaged database with the result, and reports a difference that nothing explains. */
async function* agrees(
  database: ScannedDatabase,
  audit: AuditCase,
  source: ProvenSource,
): LossesAndLimits<boolean> {
  const { result, pacer, disk } = audit;
  const state = placeTree(database.facts.live);
  const [earlier, later] = state.revision <= result.revision ? [state, result] : [result, state];
  const isLaterLossy = later === result && source.scan?.origin?.isLossy;
  // A database with the first records of the source, and the same compaction, cannot contradict what follows from it.
  const mayBePrefix =
    !source.filled && state.revision <= source.revision && state.compactRevision === source.compactRevision;
  const isPrefix =
    mayBePrefix &&
    (await source.tree?.compareRecords(database.facts.live))?.isPrefix &&
    state.revision > state.compactRevision;
  const conflicts = isPrefix
    ? new Set<string>()
    : await findConflictingKeys(earlier, later, { pacer, disk, isLaterLossy });
  const difference = await findAccessDifference(state, audit);
  const isReordered = state.revision < result.revision && authRevisionLead(state, result) > 0;
  const comparison = { database, state, conflicts, difference, isReordered };
  if (conflicts.size === 0 && difference === undefined) return yield* auditDescent(comparison, audit);
  const contradiction = await explainDifference(comparison, audit);
  if (contradiction) yield { refuted: { database, contradiction } };
  else yield* describeDifference(comparison, audit, source);
  return false;
}

/** The result has no copy of what a compaction or later entries have replaced, but its WAL has. */
async function* auditDescent({ database, state }: Comparison, audit: AuditCase): LossesAndLimits<boolean> {
  const { name, isSealed, origin } = database;
  const isEarlierBackup = isSealed && !origin && state.revision <= audit.result.revision;
  const found = isEarlierBackup && (await findRefutation(database, state, audit));
  if (found) {
    yield reportLoss('history', `${name} is damaged or of another history: ${found.message}`);
    yield { ...(await nameRivalKeys(state, audit)), foreign: database };
  } else if (!(await isShownToPrecede(database, state, audit)))
    yield { limit: `nothing shows that ${name} is older, and not of a newer cluster` };
  return !found;
}

/** Returns the damage of the database that explains how it differs, if there is any. */
async function explainDifference(comparison: Comparison, audit: AuditCase): Promise<string | undefined> {
  const { database, state, conflicts, difference } = comparison;
  const zeroed = await findZeroedValues(
    state.rows,
    audit.scans.wals.map(({ wal }) => wal),
    audit.pacer,
  );
  const isZeroed = (key: string): boolean => zeroed.some((value) => value.key === key);
  if (
    difference === undefined &&
    [...conflicts].every(isZeroed) &&
    (await isAltered(database, conflicts, audit))
  )
    return 'a Kubernetes object is partly overwritten with zeros';
  return (await mayBeDamage(comparison, audit))
    ? (await findRefutation(database, state, audit))?.message
    : undefined;
}

/** A branch contradicts the WAL as damage does. Only a common directory, or the form of the difference, shows damage. */
async function mayBeDamage(
  { database, conflicts, difference, isReordered }: Comparison,
  audit: AuditCase,
): Promise<boolean> {
  const isBranch = (isReordered && difference !== undefined) || (await hasForeignRecords(database, audit));
  if (isBranch) return false;
  return (
    hasOwnWal(database, audit) || (difference === undefined && (await isAltered(database, conflicts, audit)))
  );
}

async function* describeDifference(
  { database, state, conflicts, difference, isReordered }: Comparison,
  audit: AuditCase,
  source: ProvenSource,
): LossesAndLimits {
  const [{ name, member }, { result }] = [database, audit];
  if (difference !== undefined)
    yield reportLoss(isReordered ? 'history' : 'bucket', `${name} has ${difference} than the result`);
  if (conflicts.size > 0)
    yield reportLoss(
      'history',
      `${name} differs in ${plural(conflicts.size, 'key')}, so one side is damaged or of another history`,
    );
  yield nameKeys(conflicts, 'conflict');
  const isOtherHistory = conflicts.size >= FOREIGN_RECORDS_MIN || !shareMember(state.schema, result.schema);
  if (isOtherHistory || isReordered) yield { foreign: database };
  // The WAL beside this database may have been applied to the source.
  if (isOtherHistory && member?.wal)
    yield nameWrittenKeys([member.wal], { after: source.index, upTo: result.index }, 'replayed');
  // Damage in a common record is no sign of another history, so a key that only one side has is not disputed.
  const isDamage =
    !isOtherHistory && difference === undefined && (await isAltered(database, conflicts, audit));
  if (!isDamage) yield await nameRivalKeys(state, audit);
}

/** Names the keys of which a state has another record. Any unexplained difference can mean that it is the later one. */
async function nameRivalKeys({ rows }: PlacedState, { result, pacer }: AuditCase): Promise<LossOrLimit> {
  return { keys: await findDisputedKeys(result.rows, [rows], pacer) };
}

/**
 * Returns whether a WAL or a common record proves that a state and the result have the same history. A low revision does
 * not, because a new cluster has one too.
 */
async function isShownToPrecede(
  { member }: ScannedDatabase,
  state: PlacedState,
  { claim, result, ownWals, pacer }: AuditCase,
): Promise<boolean> {
  if (claim.until || state.revision >= result.revision) return true;
  if (member?.wal && ownWals.has(member.wal)) return true;
  let isShared = false;
  await eachRecord(state.rows, { pacer }, (_, { key, value }) => {
    const own = result.rows.get('key', key);
    isShared = own !== undefined && compareBytes(own, value) === 0;
    return !isShared;
  });
  const lastWrites = readLastWrites(state.rows, state.revision);
  return isShared || [...ownWals].some(({ wal }) => leadsTo(wal, lastWrites, state));
}

/** Returns how the leases, users or roles of a state contradict those of the result, if they do. */
async function findAccessDifference(state: PlacedState, audit: AuditCase): Promise<string | undefined> {
  const { result, claim, ownWals, pacer } = audit;
  const lead = authRevisionLead(state, result);
  if (lead === 0 && (await findDifferentRow(result.rows, state.rows, ACCOUNT_BUCKETS, pacer)))
    return 'other users or roles';
  if (claim.until) return undefined;
  if (hasOtherTtl(state, audit)) return 'a lease with another TTL';
  const isAtResult = state.revision === result.revision;
  // etcd 3.4 can raise the auth revision of one member by applying an entry again.
  if (lead > 0 && (isAtResult || (await findDifferentRow(result.rows, state.rows, ACCOUNT_BUCKETS, pacer))))
    return 'later users or roles';
  if (hasLaterMembers(state, audit)) return 'later members';
  if (!isAtResult || (await hasSameAccess(state, audit))) return undefined;
  // etcd 3.4 changes the leases without advancing its consistent index, so only its WAL shows which state is later.
  if (!schemaTraitsOf(state.schema).keepsBucketsCurrent && ownWals.size > 0)
    return hasLaterLeases(state, audit) ? 'later leases' : undefined;
  return (await leadsToAccess(state, audit)) ? undefined : 'other leases, users or roles';
}

/** Only a restore brings a removed member back. */
function hasLaterMembers(state: PlacedState, audit: AuditCase): boolean {
  const { result } = audit;
  const hasRemoved = ({ schema }: PlacedState, id: bigint): boolean => schema.removedMembers.includes(id);
  const isUndone = result.schema.members.some(({ id }) => hasRemoved(state, id) && !hasRemoved(result, id));
  return isUndone && !isRestored(audit) && state.index <= result.index;
}

/** Returns whether later entries explain the leases, users and roles of a result that has the revision of the state. */
async function leadsToAccess(state: PlacedState, audit: AuditCase): Promise<boolean> {
  const { result, ownWals } = audit;
  const isOneCluster =
    shareMember(state.schema, result.schema) && looksRestored(state) === looksRestored(result);
  const isOrdered = isOneCluster && state.index < result.index && !isOfLaterTerm(state, result);
  // The member may have been restored from this state, and have numbered its entries anew.
  const starts = [
    ...(isOrdered || (ownWals.size > 0 && state.index < result.index) ? [state.index] : []),
    ...(isRestored(audit) ? [0] : []),
  ];
  let isExplained = false;
  for (const after of starts) {
    const derived = await deriveFrom(state, audit, { after });
    isExplained ||= derived
      ? derived.revision === result.revision && (await hasSameAccess(derived, audit))
      : after > 0 && isOrdered;
  }
  return isExplained;
}

/** Returns whether the leases of a state differ from those of the result in a way that no later entry explains. */
function hasLaterLeases({ rows, index }: PlacedState, audit: AuditCase): boolean {
  const { result } = audit;
  const listLeaseIds = (view: BackendView): bigint[] =>
    Array.from(view.scan('lease'), ({ value }) => leaseMessage.decode(value).id);
  const [revoked, granted] = [new Set(listLeaseIds(rows)), new Set(listLeaseIds(result.rows))];
  for (const id of revoked) if (granted.delete(id)) revoked.delete(id);
  // A restore numbers the entries anew.
  const after = isRestored(audit) ? 0 : index;
  const links = linkEntries(after, result, audit);
  if (!links) return after >= result.index && revoked.size + granted.size > 0;
  for (const entry of linkedEntries(links)) {
    const { leaseGrant, leaseRevoke } = requestIn(entry) ?? {};
    if (leaseGrant) granted.delete(leaseGrant.id);
    if (leaseRevoke) revoked.delete(leaseRevoke.id);
  }
  return revoked.size + granted.size > 0;
}

/** Returns whether a lease has changed its TTL since an earlier state, although the WAL has not granted it again. */
function hasOtherTtl(state: PlacedState, { result, ownWals }: AuditCase): boolean {
  const { rows, index, revision } = state;
  const changed = new Set<bigint>();
  for (const { key, value } of rows.scan('lease')) {
    const [{ id, ttl }, later] = [leaseMessage.decode(value), result.rows.get('lease', key)];
    if (later && !isSameTtl(leaseMessage.decode(later).ttl, ttl)) changed.add(id);
  }
  // A state from before a restore has an index of another history.
  const continuesState = ({ wal }: ScannedWal): boolean =>
    wal.termAt(index) !== undefined &&
    (!wal.isRestored || leadsTo(wal, readLastWrites(rows, revision), state));
  const wal = changed.size > 0 ? [...ownWals].find(continuesState)?.wal : undefined;
  for (const entry of wal?.entries({ after: index, upTo: result.index }) ?? [])
    changed.delete(decodeV3Request(entry)?.leaseGrant?.id ?? 0n);
  return wal !== undefined && changed.size > 0;
}

/** Returns whether the database has a damaged copy of the result's record for each of these `latin1` keys. */
async function isAltered(
  database: ScannedDatabase,
  keys: ReadonlySet<string>,
  audit: AuditCase,
): Promise<boolean> {
  const unexplained = new Set(keys);
  await comparePuts(database, audit, 0, ({ key, record, own, isEqual }) => {
    if (isEqual || !own || !isDamagedCopy(own, record)) return;
    unexplained.delete(key);
    unexplained.delete(latin1(keyValue.decode(own).key));
  });
  return unexplained.size === 0;
}

/** Returns how the database contradicts an entry with a valid CRC, if it is of the result's history. */
async function findRefutation(
  { member, isSealed }: ScannedDatabase,
  state: StoredState,
  { ownWals, pacer }: AuditCase,
): Promise<Finding | undefined> {
  const lastWrites = readLastWrites(state.rows, state.revision);
  for (const own of ownWals) {
    const isSameHistory =
      own === member?.wal || (isSealed && isFromStart(own.wal)) || leadsTo(own.wal, lastWrites, state);
    // Without a term, the database may have applied the entries that have replaced a tail.
    const isComparable = state.term !== undefined || state.index <= own.wal.commit;
    const found =
      isSameHistory && isComparable ? (await compareState(state, own, pacer))?.contradiction : undefined;
    // etcd 3.4 can have changed its leases after the end of another copy of the WAL.
    const mayBeLater = own !== member?.wal && !schemaTraitsOf(state.schema).keepsBucketsCurrent;
    if (found && !(mayBeLater && found.where.key === undefined)) return found;
  }
  return undefined;
}
