/** Places every database before or after the result, and requires that it agrees with the result or is explained. */
import { isDeepStrictEqual } from 'node:util';
import { compareBytes, fromLatin1, latin1 } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import { isDamagedCopy, v3RequestOf } from '../../check/agreement/writes.ts';
import type { Finding } from '../../errors.ts';
import { lease as leaseMessage } from '../../format/proto/leasepb.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import { type AffectedKey, distinct, type Loss, namedKeys } from '../../state/losses.ts';
import { endsInBump, lastWritesOf, leadsTo, shareMember, requestIn } from '../../state/shared-history.ts';
import { isSameTtl } from '../../store/apply/leases.ts';
import { type BackendView } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { describeUnused, isEdited, startsHistory } from '../../store/schema/origin.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { type AuditCase, findContradiction, nameKeysOf, type ProvenSource } from './case.ts';
import { nameDroppedKeys } from './dropped-keys.ts';
import { deriveFrom, hasSameAccess } from './second-source.ts';
import { linkedEntries, linkEntries } from './links.ts';
import { isFromStart, stateBeforeTail } from './source.ts';
import {
  ACCOUNT_BUCKETS,
  findConflictingKeys,
  findDifferentRow,
  findDisputedKeys,
  type PlacedState,
  placeState,
  authLeadOf,
} from '../../state/comparison.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { comparePuts, FOREIGN_RECORDS_MIN, hasForeignRecords } from './foreign-records.ts';
import { type DatabaseWitness, isCopy, type WalWitness } from './witnesses.ts';

/** Records the losses that databases show. Returns the highest revision up to which another one confirms the source. */
export async function auditDatabases(audit: AuditCase, source: ProvenSource | undefined): Promise<number> {
  const { witnesses, result, ownWals, losses } = audit;
  const confirmedRevision = await compareDatabases(witnesses.databases, audit, source);
  const committed = source && losses.length === 0 ? await stateBeforeTail(source, audit) : undefined;
  if (!committed) return confirmedRevision;
  // A tail can outnumber the entries that have replaced it, so every database must precede its start. Only an undamaged
  // one without a term can have applied the tail of its own WAL, and not show that it is committed.
  const mayHaveTail = ({ member, damage, schema }: DatabaseWitness): boolean => {
    if (damage !== undefined || schema?.term !== undefined || !member?.wal || !ownWals.has(member.wal))
      return false;
    return member.wal.wal.termAt(result.index) === result.term;
  };
  const others = witnesses.databases.filter((one) => !one.origin && !mayHaveTail(one));
  await compareDatabases(others, { ...audit, result: committed, limits: [] }, source);
  return confirmedRevision;
}

async function compareDatabases(
  databases: readonly DatabaseWitness[],
  audit: AuditCase,
  source: ProvenSource | undefined,
): Promise<number> {
  let confirmedRevision = 0;
  for (const database of databases) {
    const { origin, damage } = database;
    if (!source && database.name === audit.claim.restoredFrom) continue;
    const isSource = isSourceOf(database, audit, source);
    // A derived backup is no evidence for its sources, but an exact one can contradict the result.
    const isEvidence = !origin || isEdited(origin);
    const isCompared =
      source !== undefined && !isSource && damage === undefined && (isEvidence || !startsHistory(origin));
    let loss =
      isSource && damage === undefined
        ? undefined
        : placeDatabase(database, audit, { isSource, isProven: source !== undefined });
    // A salvage may have mixed the records of any two files.
    const isSameFile = database.name === source?.witness?.name;
    const mayBeForeign = source ? !isSource && (damage !== undefined || isSameFile) : databases.length > 1;
    if (mayBeForeign) loss ??= await findForeignRecords(database, audit, source);
    if (loss) {
      audit.losses.push(loss);
      // In one history, a later entry does not have a lower revision.
      const isReordered = database.revision < audit.result.revision;
      audit.rivals.set(database, loss.kind === 'later-writes' && !isReordered ? 'later' : 'foreign');
    } else if (
      isCompared &&
      (await agrees(database, audit, source)) &&
      isEvidence &&
      !isCopy(database, source.witness)
    )
      confirmedRevision = Math.max(confirmedRevision, database.revision);
  }
  return confirmedRevision;
}

/** If the source is the older tree of a file, the live tree is a witness like any other. */
function isSourceOf(
  { name }: DatabaseWitness,
  { claim }: AuditCase,
  source: ProvenSource | undefined,
): boolean {
  return name === source?.witness?.name && claim.source?.kind === 'live';
}

/** Returns a loss for foreign records, unless the WAL in the same directory ties the database to the result. */
async function findForeignRecords(
  database: DatabaseWitness,
  audit: AuditCase,
  proven: ProvenSource | undefined,
): Promise<Loss | undefined> {
  const { name, member } = database;
  const { source } = audit.claim;
  // Only its directory ties a tree to the WAL of a restored member, and foreign records in the same file refute that tie.
  const isRestoredTree = source?.kind === 'older' && source.path === name && member?.wal?.wal.isRestored;
  // If its WAL is deleted, etcd begins a new one on the old database. `restarts.ts` needs the position of that database.
  const isTieInDoubt = isRestoredTree || (proven?.index === 0 && database.isOpen);
  if (member?.wal && audit.ownWals.has(member.wal) && !isTieInDoubt) return undefined;
  const message = `the readable records of ${name} are of another history`;
  return (await hasForeignRecords(database, audit)) ? { kind: 'history', message } : undefined;
}

/** Names the keys for which a database that was not used, or not wholly, may have a better record than a PARTIAL result. */
export async function nameDisputedKeys(audit: AuditCase, source: ProvenSource | undefined): Promise<void> {
  const { witnesses, rivals, result, keys, pacer } = audit;
  // A salvage, or a damaged source, is no better than any other file.
  const isDoubtful = source ? source.witness?.damage !== undefined : witnesses.databases.length > 1;
  const isMixed = !source && [...rivals.values()].includes('foreign');
  // Records of the other history can have displaced those that only a WAL holds.
  for (const { wal } of isMixed ? witnesses.wals : [])
    for (const key of distinct(namedKeys(wal.entries({ after: 0, upTo: result.index }), 'conflict')))
      keys.push(key);
  let live: MvccStore | undefined;
  if (!source && !audit.claim.until) await nameDroppedKeys(audit);
  for (const database of witnesses.databases) {
    const relation = rivals.get(database);
    const wal = database.member?.wal;
    // A WAL without entries cannot show that its member was restored later.
    const isUnplaced = source !== undefined && wal?.wal.spans().length === 0;
    if (!relation && (!(isDoubtful || isUnplaced) || isSourceOf(database, audit, source))) continue;
    // A database that has applied the same entries with another outcome puts the tie of its WAL in doubt.
    if (source && relation && wal && database.index <= result.index)
      nameKeysOf([wal], { after: source.index, upTo: result.index }, 'replayed', audit);
    const isAhead = source !== undefined && relation === 'later' && database.revision > result.revision;
    const newest = new Map<string, { revision: number; isEqual: boolean }>();
    await comparePuts(database, audit, isAhead ? result.revision : 0, ({ key, revision, isEqual }) => {
      if (revision > (newest.get(key)?.revision ?? 0)) newest.set(key, { revision, isEqual });
    });
    live ??= await MvccStore.open(new Overlay(result.rows), pacer);
    const [different, later]: [Uint8Array[], Uint8Array[]] = [[], []];
    for (const [name, { revision, isEqual }] of newest) {
      const key = fromLatin1(name);
      const head = live.heads({ key, end: undefined })[0]?.modRevision;
      if (!isEqual || head !== revision) different.push(key);
      if (!isEqual && revision >= (head ?? (relation ? 0 : Infinity))) later.push(key);
    }
    // In one history, the result would have the later records of a database that is not ahead of it.
    const isForeign = relation ? relation === 'foreign' : later.length >= FOREIGN_RECORDS_MIN;
    for (const key of isMixed || isForeign ? different : later) keys.push({ key, doubt: 'conflict' });
    const isBranch = (): boolean =>
      isDoubtful && mayBeBranch(database, audit, different.length < newest.size);
    if (!isMixed && !isForeign && (isUnplaced || isBranch()))
      for (const key of different) keys.push({ key, doubt: 'other-history' });
  }
}

/**
 * Returns whether an older database may be of a later history. No WAL leads through it to the result, and it is damaged, or
 * its numbers do not fit: it is more revisions than entries behind the result, or only one of them looks restored.
 */
function mayBeBranch(
  database: DatabaseWitness,
  { witnesses, result, claim }: AuditCase,
  sharesKey: boolean,
): boolean {
  const { source, metas, revision, index, schema, damage } = database;
  const { databases, wals } = witnesses;
  // If a restored member has lost all its records, any database can be the backup of that restore.
  const hasMemberRecords = databases.some((one) => one.member && one.revision > EMPTY_STORE_REVISION);
  const isRestoreOpen = !hasMemberRecords && wals.some(({ wal }) => wal.isRestored);
  if (isRestoreOpen && claim.restoredFrom === undefined) return true;
  const lastIndex = Math.max(
    result.index,
    ...databases.map((one) => one.index),
    ...wals.map(({ wal }) => wal.lastIndex),
  );
  const fits =
    damage === undefined &&
    result.revision - revision <= lastIndex - index &&
    looksRestored(database) === looksRestored({ revision: result.revision, index: lastIndex });
  if (fits || (sharesKey && databases.every((other) => other.revision <= revision))) return false;
  const lastWrites = metas ? lastWritesOf(new BoltView(source), revision) : [];
  return !wals.some(
    ({ wal }) => wal.lastIndex >= result.index && leadsTo(wal, lastWrites, { index, term: schema?.term }),
  );
}

/** Returns a loss if the database is later than the result, or of a history that the result does not descend from. */
function placeDatabase(
  database: DatabaseWitness,
  audit: AuditCase,
  { isSource, isProven }: { isSource: boolean; isProven: boolean },
): Loss | undefined {
  const { name, schema, origin, damage, revision, index } = database;
  const { result, claim } = audit;
  const isOtherCluster = schema !== undefined && !shareMember(schema, result.schema);
  const isUsed = isSource || isDeepStrictEqual(origin, result.schema.storedOrigin);
  // A rollback of the edited source is compared like any other state.
  const isRollback = claim.until !== undefined && isEdited(result.schema.storedOrigin);
  if (origin && isEdited(origin) && !isOtherCluster && !isUsed && !isRollback && !isRestored(audit))
    return {
      kind: 'history',
      message: describeUnused(name, origin),
    };
  // A restore numbers the entries anew, so the order by entry can differ from the order by revision.
  const isRenumbered =
    (damage === undefined || !(isProven || database.isOpen)) &&
    (index - result.index) * (revision - result.revision) < 0 &&
    !origin;
  const hasLaterTerm =
    damage === undefined && !origin && isOfLaterTerm({ index, term: schema?.term }, result);
  const isOtherHistory =
    isOtherCluster ||
    isRenumbered ||
    hasLaterTerm ||
    (!database.isOpen && looksRestored(database) && isNeverRestored(audit) && !origin);
  // The WAL of its own directory explains a database whose records and consistent index do not fit.
  const isTied = database.member?.wal !== undefined && audit.ownWals.has(database.member.wal);
  const isOwn = isTied && !isOtherCluster;
  if (isOtherHistory && !isOwn) {
    // Only the comparison with a proven result can confirm an ancestor, and a salvage may have taken its records.
    const mayBeAncestor = revision <= result.revision && mayDescend(audit, database);
    const isAncestor = isProven && mayBeAncestor;
    if (isTied && isProven)
      return { kind: 'entries', message: `the WAL of ${name} continues another history` };
    // A restore can change the ids. `agrees` and `restores.ts` then check that the member descends from the result.
    const mayFollow = !isOtherCluster || (isProven && !damage && database.member?.wal?.wal.isRestored);
    if (isAncestor || (claim.until && mayFollow && revision > result.revision)) return undefined;
    const message = mayBeAncestor
      ? `${name} is probably from before a restore, but only an undamaged database can confirm that`
      : `${name} is of another history, and may hold later writes`;
    return { kind: 'history', message };
  }
  // The free pages of a backup can hold an index from before the restore. A later entry would not have a lower revision.
  const hasOldIndex =
    database.isTreeIntact &&
    isRestored(audit) &&
    revision < result.revision &&
    (schema?.consistentIndex ?? Infinity) <= result.index;
  // An undamaged file at the same revision is compared instead.
  const isLater =
    origin && !isEdited(origin)
      ? (index > result.index ||
          (revision > result.revision && !endsInBump(new BoltView(database.source), revision))) &&
        !isJudgedByWal(database, audit) &&
        !isRollbackOfInput(database, audit)
      : revision > result.revision || (damage !== undefined && index > result.index && !hasOldIndex);
  if (!isLater || claim.until) return undefined;
  const position = revision > result.revision ? `revision ${revision}` : `entry ${index}`;
  return {
    kind: 'later-writes',
    message: `writes after revision ${result.revision} are missing: ${name} reaches ${position}`,
  };
}

/** Returns whether a derived backup ends in entries that a WAL still has, and that may never have been committed. */
function isJudgedByWal({ origin, index, schema }: DatabaseWitness, { ownWals }: AuditCase): boolean {
  const holds = ({ wal }: WalWitness): boolean =>
    wal.termAt(index) !== undefined && wal.termAt(index) === (schema?.term ?? wal.termAt(index));
  return startsHistory(origin) && [...ownWals].some(holds);
}

/** Returns whether a derived backup is an earlier revision of another input, which is placed on its own. */
function isRollbackOfInput({ schema, index, revision }: DatabaseWitness, { witnesses }: AuditCase): boolean {
  return witnesses.databases.some(
    (other) =>
      !other.origin &&
      other.damage === undefined &&
      other.index === index &&
      other.schema?.term === schema?.term &&
      other.revision > revision,
  );
}

/** Returns whether a state has a later term than the result without a later entry. In one history, terms only grow. */
const isOfLaterTerm = (
  { index, term = 0 }: Pick<PlacedState, 'index' | 'term'>,
  result: PlacedState,
): boolean => index <= result.index && term > (result.term ?? Infinity);

/** Returns whether a state has more revisions than entries, which only a restore causes. */
const looksRestored = ({ revision, index }: { revision: number; index: number }): boolean =>
  index > 0 && revision > index + 1;

const isRestored = ({ result, ownWals }: AuditCase): boolean =>
  looksRestored(result) || [...ownWals].some(({ wal }) => wal.isRestored);

const isNeverRestored = ({ ownWals }: AuditCase): boolean => [...ownWals].some(({ wal }) => isFromStart(wal));

/** Returns whether a restore can lie between the database and the result, in this order. */
function mayDescend(audit: AuditCase, database: DatabaseWitness): boolean {
  if (isRestored(audit)) return true;
  return audit.ownWals.size > 0 && !isNeverRestored(audit) && !looksRestored(database);
}

/** Compares an undamaged database with the result. Records a loss for a difference that nothing explains. */
async function agrees(database: DatabaseWitness, audit: AuditCase, source: ProvenSource): Promise<boolean> {
  const { result, losses, keys, pacer, disk } = audit;
  const state = placeState(new BoltView(database.source), database.name);
  const [earlier, later] = state.revision <= result.revision ? [state, result] : [result, state];
  const isLaterLossy = later === result && source.witness?.origin?.isLossy;
  const conflicts = await findConflictingKeys(earlier, later, { pacer, disk, isLaterLossy });
  const difference = await findAccessDifference(state, audit);
  if (conflicts.size === 0 && difference === undefined) {
    // The result has no copy of what a compaction or later entries have replaced, but its WAL has.
    const isEarlierBackup = database.isSealed && !database.origin && earlier === state;
    const found = isEarlierBackup && (await findRefutation(database, state, audit));
    if (found) {
      losses.push({
        kind: 'history',
        message: `${database.name} is damaged or of another history: ${found.message}`,
      });
      await nameRivalKeys(state, 'other-history', audit);
      return false;
    }
    if (!(await isShownToPrecede(database, state, audit)))
      audit.limits.push(`nothing shows that ${database.name} is older, and not of a newer cluster`);
    return true;
  }
  // Damage loses or alters rows. Only a member that was rolled back to a copy has other or later ones at an earlier entry.
  const isReordered = state.revision < result.revision && authLeadOf(state, result) > 0;
  const isBranch = (isReordered && difference !== undefined) || (await hasForeignRecords(database, audit));
  // A branch contradicts the WAL as well. Only a common directory, or the form of the difference, shows damage instead.
  const isOwn = database.member?.wal !== undefined && audit.ownWals.has(database.member.wal);
  const mayBeDamage =
    !isBranch && (isOwn || (difference === undefined && (await isAltered(database, conflicts, audit))));
  const refutation = mayBeDamage ? await findRefutation(database, state, audit) : undefined;
  if (refutation) {
    audit.refuted.set(database, refutation.message);
    return false;
  }
  const kind = isReordered ? 'history' : 'bucket';
  if (difference !== undefined)
    losses.push({ kind, message: `${database.name} has ${difference} than the result` });
  if (conflicts.size > 0)
    losses.push({
      kind: 'history',
      message: `${database.name} differs in ${plural(conflicts.size, 'key')}, so one side is damaged or of another history`,
    });
  const isOtherHistory = conflicts.size >= FOREIGN_RECORDS_MIN || !shareMember(state.schema, result.schema);
  for (const key of conflicts) keys.push({ key: fromLatin1(key), doubt: 'conflict' });
  // The WAL beside this database may have been applied to the source.
  if (isOtherHistory && database.member?.wal)
    nameKeysOf([database.member.wal], { after: source.index, upTo: result.index }, 'replayed', audit);
  await nameRivalKeys(state, isOtherHistory ? 'conflict' : 'other-history', audit);
  return false;
}

/** Names the keys of which a state has another record. Any unexplained difference can mean that it is the later one. */
async function nameRivalKeys(
  { rows }: PlacedState,
  doubt: AffectedKey['doubt'],
  { result, keys, pacer }: AuditCase,
): Promise<void> {
  for (const { key } of await findDisputedKeys(result.rows, [rows], pacer)) keys.push({ key, doubt });
}

/** Returns whether a WAL or a common record ties a state to the result. A new cluster has a low revision too. */
async function isShownToPrecede(
  { member }: DatabaseWitness,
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
  const lastWrites = lastWritesOf(state.rows, state.revision);
  return isShared || [...ownWals].some(({ wal }) => leadsTo(wal, lastWrites, state));
}

/** Returns how the leases, users or roles of a state contradict those of the result, if they do. */
async function findAccessDifference(state: PlacedState, audit: AuditCase): Promise<string | undefined> {
  const { result, claim, ownWals, pacer } = audit;
  const lead = authLeadOf(state, result);
  if (lead === 0 && (await findDifferentRow(result.rows, state.rows, ACCOUNT_BUCKETS, pacer)))
    return 'other users or roles';
  if (claim.until) return undefined;
  if (hasOtherTtl(state, audit)) return 'a lease with another TTL';
  const isAtResult = state.revision === result.revision;
  // etcd 3.4 can raise the auth revision of one member by applying an entry again.
  if (lead > 0 && (isAtResult || (await findDifferentRow(result.rows, state.rows, ACCOUNT_BUCKETS, pacer))))
    return 'later users or roles';
  // Only a restore brings a removed member back.
  const hasRemoved = ({ schema }: PlacedState, id: bigint): boolean => schema.removedMembers.includes(id);
  const isUndone = result.schema.members.some(({ id }) => hasRemoved(state, id) && !hasRemoved(result, id));
  if (isUndone && !isRestored(audit) && state.index <= result.index) return 'later members';
  if (!isAtResult || (await hasSameAccess(state, audit))) return undefined;
  // etcd 3.4 changes the leases without advancing its consistent index, so only its WAL shows which state is later.
  if (!schemaTraitsOf(state.schema).keepsBucketsCurrent && ownWals.size > 0)
    return hasLaterLeases(state, audit) ? 'later leases' : undefined;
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
  return isExplained ? undefined : 'other leases, users or roles';
}

/** Returns whether the leases of a state differ from those of the result in a way that no later entry explains. */
function hasLaterLeases({ rows, index }: PlacedState, audit: AuditCase): boolean {
  const { result } = audit;
  const idsOf = (view: BackendView): bigint[] =>
    Array.from(view.scan('lease'), ({ value }) => leaseMessage.decode(value).id);
  const [revoked, granted] = [new Set(idsOf(rows)), new Set(idsOf(result.rows))];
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
  const continuesState = ({ wal }: WalWitness): boolean =>
    wal.termAt(index) !== undefined && (!wal.isRestored || leadsTo(wal, lastWritesOf(rows, revision), state));
  const wal = changed.size > 0 ? [...ownWals].find(continuesState)?.wal : undefined;
  for (const entry of wal?.entries({ after: index, upTo: result.index }) ?? [])
    changed.delete(v3RequestOf(entry)?.leaseGrant?.id ?? 0n);
  return wal !== undefined && changed.size > 0;
}

/** Returns whether the database has a damaged copy of the result's record for each of these `latin1` keys. */
async function isAltered(
  database: DatabaseWitness,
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
  { member, isSealed }: DatabaseWitness,
  state: PlacedState,
  { ownWals, pacer }: AuditCase,
): Promise<Finding | undefined> {
  const lastWrites = lastWritesOf(state.rows, state.revision);
  for (const one of ownWals) {
    const isTied =
      one === member?.wal || (isSealed && isFromStart(one.wal)) || leadsTo(one.wal, lastWrites, state);
    // Without a term, the database may have applied the entries that have replaced a tail.
    const isComparable = state.term !== undefined || state.index <= one.wal.commit;
    const found = isTied && isComparable ? await findContradiction(state, one, pacer) : undefined;
    // etcd 3.4 can have changed its leases after the end of another copy of the WAL.
    const mayBeLater = one !== member?.wal && !schemaTraitsOf(state.schema).keepsBucketsCurrent;
    if (found && !(mayBeLater && found.where.key === undefined)) return found;
  }
  return undefined;
}
