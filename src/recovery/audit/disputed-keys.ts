/** Names the keys for which a database that was not used, or not wholly, may have a better record than a PARTIAL result. */
import { fromLatin1, latin1 } from '../../base/bytes/order.ts';
import { once } from '../../base/work/once.ts';
import { flatten, isInRange } from '../../check/agreement/writes.ts';
import { distinct, namedKeys } from '../evidence/losses.ts';
import { readLastWrites, leadsTo, requestIn, writeIn } from '../evidence/shared-history.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { MvccStore, scanOf } from '../../store/mvcc/store.ts';
import {
  type AuditCase,
  isIntact,
  type LossesAndLimits,
  type LossOrLimit,
  nameKeys,
  nameWrittenKeys,
  type ProvenSource,
  type Rivalry,
} from './case.ts';
import { isSourceDatabase } from './databases.ts';
import { comparePuts, FOREIGN_RECORDS_MIN } from './foreign-records.ts';
import { looksRestored } from './placement.ts';
import type { ScannedDatabase } from './scans.ts';

interface Dispute {
  audit: AuditCase;
  source: ProvenSource | undefined;
  /** Whether the result is no better than any other file: it is a salvage of several, or has a damaged source. */
  isDoubtful: boolean;
  /** Whether the result is a salvage that may have taken records of another history. */
  isMixed: boolean;
  /** Opens the keys of the result. */
  liveKeys: () => Promise<MvccStore>;
}

export async function* nameDisputedKeys(
  audit: AuditCase,
  source: ProvenSource | undefined,
  rivals: ReadonlyMap<ScannedDatabase, Rivalry>,
): LossesAndLimits {
  const { scans, result, pacer } = audit;
  const isDoubtful = source ? source.scan?.damage !== undefined : scans.databases.length > 1;
  const isMixed = !source && [...rivals.values()].includes('foreign');
  const liveKeys = once(() => MvccStore.open(new Overlay(result.rows), pacer));
  const dispute = { audit, source, isDoubtful, isMixed, liveKeys };
  // Records of the other history can have displaced those that only a WAL holds.
  for (const { wal } of isMixed ? scans.wals : [])
    yield { keys: distinct(namedKeys(wal.entries({ after: 0, upTo: result.index }), 'replayed')) };
  if (!source && !audit.claim.until) yield* nameDroppedKeys(dispute);
  for (const database of scans.databases) yield* nameKeysOfDatabase(database, rivals.get(database), dispute);
}

async function* nameKeysOfDatabase(
  database: ScannedDatabase,
  rivalry: Rivalry | undefined,
  dispute: Dispute,
): LossesAndLimits {
  const { audit, source, isDoubtful, isMixed } = dispute;
  // A WAL without entries cannot show that its member was restored later.
  const isUnplaced = source !== undefined && database.member?.wal?.wal.spans().length === 0;
  const isSuspect = (isDoubtful || isUnplaced) && !isSourceDatabase(database, audit, source);
  if (!rivalry && !isSuspect) return;
  if (rivalry) yield* nameReplayedKeys(database, dispute);
  const { different, later, contested, sharesKey } = await compareKeys(database, rivalry, dispute);
  // In one history, the result would have the later records of a database that is not ahead of it.
  const isForeign = rivalry ? rivalry === 'foreign' : later.length >= FOREIGN_RECORDS_MIN;
  const named = isMixed || isForeign ? different : later;
  yield nameKeys(
    named.filter((key) => contested.has(key)),
    'conflict',
  );
  yield nameKeys(named, 'other-history');
  if (isMixed || isForeign) return;
  // An undamaged database that contradicts nothing is older, if the result itself has bounds or begins at a later backup.
  const { source: claimed, restoredFrom } = audit.claim;
  const basePath = claimed && claimed.kind !== 'empty' ? claimed.path : restoredFrom;
  const base = audit.scans.databases.find(({ name }) => name === basePath);
  const hasBounds = source !== undefined || audit.isBounded || database.revision <= (base?.revision ?? 0);
  const isOlder = isIntact(database) && !rivalry && hasBounds;
  if (isUnplaced || (isDoubtful && !isOlder && mayBeBranch(database, audit, sharesKey)))
    yield nameKeys(different, 'other-history');
}

/** A database that has applied the same entries with another outcome may be of another history than its WAL. */
function* nameReplayedKeys(
  { member, index }: ScannedDatabase,
  { source, audit: { result } }: Dispute,
): Iterable<LossOrLimit> {
  if (source && member?.wal && index <= result.index)
    yield nameWrittenKeys([member.wal], { after: source.index, upTo: result.index }, 'replayed');
}

/**
 * Returns the `latin1` keys whose newest put in the database is not the live record of the result, and those where it is later.
 * For the `contested` keys, both have a record at one position, and these differ.
 */
async function compareKeys(
  database: ScannedDatabase,
  rivalry: Rivalry | undefined,
  { audit, source, liveKeys }: Dispute,
): Promise<{ different: string[]; later: string[]; contested: Set<string>; sharesKey: boolean }> {
  const { result } = audit;
  const isAhead = source !== undefined && rivalry === 'later' && database.revision > result.revision;
  const newest = new Map<string, { revision: number; isEqual: boolean }>();
  const contested = new Set<string>();
  await comparePuts(database, audit, isAhead ? result.revision : 0, ({ key, revision, own, isEqual }) => {
    if (own && !isEqual) contested.add(key);
    if (revision > (newest.get(key)?.revision ?? 0)) newest.set(key, { revision, isEqual });
  });
  const live = await liveKeys();
  const [different, later]: [string[], string[]] = [[], []];
  for (const [key, { revision, isEqual }] of newest) {
    const head = live.heads({ key: fromLatin1(key), end: undefined })[0]?.modRevision;
    if (!isEqual || head !== revision) different.push(key);
    if (!isEqual && revision >= (head ?? (rivalry ? 0 : Infinity))) later.push(key);
  }
  return { different, later, contested, sharesKey: different.length < newest.size };
}

/**
 * Returns whether an older database may be of a later history. No WAL leads through it to the result, and it is damaged, or
 * its numbers do not fit: it is more revisions than entries behind the result, or only one of them looks restored.
 */
function mayBeBranch(
  database: ScannedDatabase,
  { scans, result, claim }: AuditCase,
  sharesKey: boolean,
): boolean {
  const { source, metas, revision, index, schema, damage } = database;
  const { databases, wals } = scans;
  // If a restored member has lost all its records, any database can be the backup of that restore.
  const hasMemberRecords = databases.some((other) => other.member && other.revision > EMPTY_STORE_REVISION);
  const isRestoreOpen = !hasMemberRecords && wals.some(({ wal }) => wal.isRestored);
  if (isRestoreOpen && claim.restoredFrom === undefined) return true;
  const lastIndex = Math.max(
    result.index,
    ...databases.map((other) => other.index),
    ...wals.map(({ wal }) => wal.lastIndex),
  );
  const fits =
    damage === undefined &&
    result.revision - revision <= lastIndex - index &&
    looksRestored(database) === looksRestored({ revision: result.revision, index: lastIndex });
  if (fits || (sharesKey && databases.every((other) => other.revision <= revision))) return false;
  const lastWrites = metas ? readLastWrites(new BoltView(source), revision) : [];
  return !wals.some(
    ({ wal }) => wal.lastIndex >= result.index && leadsTo(wal, lastWrites, { index, term: schema?.term }),
  );
}

/** The lease of each `latin1` key, or 0n. */
type Leases = Map<string, bigint>;

/** Names the keys that a salvage has dropped, although a member's intact tree holds them and nothing deletes them. */
async function* nameDroppedKeys({ audit, liveKeys }: Dispute): LossesAndLimits {
  const { scans, pacer } = audit;
  for (const { source, member, isTreeIntact } of scans.databases) {
    if (!isTreeIntact || !member?.wal) continue;
    const live = await liveKeys();
    const dropped: Leases = new Map();
    await eachRecord(new BoltView(source), { pacer }, (record, { value }) => {
      const key = value.subarray(record.keyStart, record.keyEnd);
      if (record.isEmpty || live.has(key)) return;
      if (record.isTombstone) dropped.delete(latin1(key));
      else dropped.set(latin1(key), record.lease);
    });
    if (dropped.size > 0) await removeDeleted(dropped, audit);
    yield nameKeys(dropped.keys(), 'history');
  }
}

/** Removes the keys that have a tombstone in the result, or that an entry can have deleted. */
async function removeDeleted(dropped: Leases, { scans, result, pacer }: AuditCase): Promise<void> {
  await eachRecord(result.rows, { pacer }, ({ isTombstone, keyStart, keyEnd }, { value }) => {
    if (isTombstone) dropped.delete(latin1(value.subarray(keyStart, keyEnd)));
  });
  const revoked = new Set<bigint>();
  for (const span of scans.wals.flatMap(({ wal }) => wal.spans()))
    for (const entry of span.entries({ after: 0, upTo: Infinity })) {
      if (pacer.isDue()) await pacer.yieldIfDue();
      const lease = requestIn(entry)?.leaseRevoke?.id;
      if (lease) revoked.add(lease);
      const op = lease === undefined ? writeIn(entry) : undefined;
      for (const { requestDeleteRange: deletion } of op ? flatten(op) : []) {
        if (deletion) dropped.delete(latin1(deletion.key));
        if (!deletion?.rangeEnd.length) continue;
        const range = scanOf(deletion);
        for (const key of dropped.keys()) if (isInRange(fromLatin1(key), range)) dropped.delete(key);
      }
    }
  for (const [key, lease] of dropped) if (revoked.has(lease)) dropped.delete(key);
}
