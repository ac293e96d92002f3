/**
 * Compares the replay with each database that has applied the same entries.
 *
 * A valid CRC shows that an entry was logged, but not that it was applied. If a WAL loses its end or is deleted, etcd restarts
 * on a database that is ahead of it. The lost entries keep their effects, and the entries that reuse their indexes have none.
 * So a WAL refutes a database only if no restart can have caused the difference. Each restart begins a new term.
 *
 * The comparison is at the last entry of the database, even after `--until`. After a restart, the WAL wins only if the
 * database looks damaged: it has the same leases, users and roles, at most one altered record, no unlogged one, and
 * does not lack the first write after the restart. Without a later database, only the compares and the terms of the
 * raft snapshots can show such a restart. A WAL that begins at entry 1 without a restore is assumed to have begun on an
 * empty store.
 */
import { isDeepStrictEqual } from 'node:util';
import { compareBytes, latin1 } from '../../base/bytes/order.ts';
import { isDamagedCopy } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import {
  ACCOUNT_BUCKETS,
  findConflictingKeys,
  findDifferentRow,
  type PlacedState,
  placeState,
} from '../evidence/comparison.ts';
import { readLastWrites, leadsTo, requestIn, rowsAt } from '../evidence/shared-history.ts';
import { leaseKey } from '../../store/apply/leases.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import type { MvccStore } from '../../store/mvcc/store.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { type AuditCase, type LossesAndLimits, type ProvenSource, reportAnyKey, reportLoss } from './case.ts';
import { hasForeignRecords } from './foreign-records.ts';
import { type EntryLink, linkEntries, replayLinks } from './links.ts';
import type { ScannedDatabase } from './scans.ts';

/** The replay up to the last entry of a database. It keeps the records that a compaction would delete. */
interface History extends PlacedState {
  /** The first revision of each term that has begun since the source. */
  firstRevisions: readonly number[];
}

const CAUSE = 'so it is damaged, or etcd has restarted on a WAL that had lost entries';

/** Reports each database that differs from the replay at its own last entry, if a restart or another history can be the cause. */
export async function* auditRestarts(audit: AuditCase, source: ProvenSource): LossesAndLimits {
  const { scans, result, claim } = audit;
  const backup = backupBeforeGoal(source, audit);
  if (!backup && (result.index <= source.index || result.revision < source.revision)) return;
  let history: History | undefined = { ...source, firstRevisions: [] };
  for (const database of scans.databases.toSorted((a, b) => appliedIndex(a) - appliedIndex(b))) {
    const { name, schema, origin } = database;
    const index = appliedIndex(database);
    if (!schema || origin || index <= source.index) continue;
    if (claim.until && isAheadOfWal(database, audit)) {
      const message = `any key may be wrong: ${name} has applied entries that its WAL lacks, and is compacted`;
      yield reportAnyKey('values', message);
    }
    const links = linkEntries(history.index, { index, term: schema.term }, audit);
    if (!links || !isSameHistory(database, audit)) continue;
    history = links.length > 0 ? await extend(history, links, audit) : history;
    if (!history) return;
    if (history.firstRevisions.length > 0)
      yield* compareWithReplay(database, { history, cause: CAUSE }, audit);
    else if (backup)
      yield* compareWithReplay(
        database,
        { history, cause: `so it is damaged, or ${backup.name} is of another history` },
        audit,
      );
  }
}

/** With `--until`, only the comparison with a replay shows that a later member descends from a backup. */
function backupBeforeGoal(
  { index, revision, scan }: ProvenSource,
  { claim }: AuditCase,
): ScannedDatabase | undefined {
  const isEmpty = index === 0 && revision === EMPTY_STORE_REVISION;
  return claim.until && !isEmpty && !scan?.member ? scan : undefined;
}

async function* compareWithReplay(
  database: ScannedDatabase,
  { history, cause }: { history: History; cause: string },
  audit: AuditCase,
): LossesAndLimits {
  const { name } = database;
  if (await differsInKeys(database, history, audit))
    yield reportAnyKey(
      'values',
      `any key may be wrong: ${name} has other records than the WAL leads to, ${cause}`,
    );
  if (await differsInAccess(database, history, audit).catch(ignoreDamage))
    yield reportLoss('bucket', `${name} has other leases, users or roles than the WAL leads to, ${cause}`);
}

const appliedIndex = ({ schema }: ScannedDatabase): number => schema?.consistentIndex ?? 0;

/** Returns whether a database lacks the records that could confirm the result, and its WAL lacks its last entry. */
function isAheadOfWal(
  { name, source, member, damage, index }: ScannedDatabase,
  { ownWals, result }: AuditCase,
): boolean {
  if (damage !== undefined || !member?.wal || !ownWals.has(member.wal)) return false;
  const { wal, endLoss } = member.wal;
  const { term, compactRevision } = placeState(new BoltView(source), name);
  const hasOtherTerm = term !== undefined && (wal.termAt(index) ?? term) !== term;
  const isAhead = hasOtherTerm || (index > wal.lastIndex && endLoss === undefined);
  return isAhead && index > wal.lastForcedIndex && compactRevision > result.revision;
}

/** Returns whether a directory or a common write shows that the database has applied the entries of the result's WALs. */
function isSameHistory(
  { source, member, schema, revision }: ScannedDatabase,
  { ownWals }: AuditCase,
): boolean {
  const { consistentIndex: index = 0, term } = schema!;
  if (member?.wal && ownWals.has(member.wal)) return true;
  const lastWrites = readLastWrites(new BoltView(source), revision);
  // Without a term, the database may have applied the entries that have replaced a tail.
  return [...ownWals].some(
    ({ wal }) => (term !== undefined || index <= wal.commit) && leadsTo(wal, lastWrites, { index, term }),
  );
}

/** Applies more entries. Returns undefined if one does not decode. */
async function extend(
  history: History,
  links: readonly EntryLink[],
  audit: AuditCase,
): Promise<History | undefined> {
  const firstRevisions = [...history.firstRevisions];
  let term = history.term ?? links[0]!.span.termAt(history.index);
  const onEntry = (entry: WalEntry, keys: MvccStore): void => {
    if (entry.term !== term) firstRevisions.push(keys.revision + 1);
    term = entry.term;
  };
  const keeping = { ...audit, claim: { ...audit.claim, keepsHistory: true } };
  const replayed = await replayLinks(links, history, keeping, { keepsTxnReads: true, onEntry });
  if (!replayed) return undefined;
  return { ...placeState(replayed.rows, 'the replay'), index: links.at(-1)!.upTo, term, firstRevisions };
}

async function differsInAccess(
  { source, schema }: ScannedDatabase,
  history: History,
  { ownWals, pacer }: AuditCase,
): Promise<boolean> {
  const views = [new Overlay(new BoltView(source)), new Overlay(history.rows)] as const;
  let isAuthCompared = true;
  // etcd 3.4 stores leases and the switch for authentication ahead of its consistent index.
  for (const { wal } of schemaTraitsOf(schema!).keepsBucketsCurrent ? [] : ownWals)
    for (const entry of wal.entries({ after: history.index, upTo: Infinity })) {
      const { leaseGrant, leaseRevoke, authEnable, authDisable } = requestIn(entry) ?? {};
      const lease = leaseGrant ?? leaseRevoke;
      if (lease) for (const view of views) view.delete('lease', leaseKey(lease.id));
      if (authEnable ?? authDisable) isAuthCompared = false;
    }
  if (isAuthCompared && schema!.isAuthEnabled !== history.schema.isAuthEnabled) return true;
  return (await findDifferentRow(...views, ['lease', ...ACCOUNT_BUCKETS], pacer)) !== undefined;
}

/**
 * Returns whether the keys differ in a way that a restart can cause. Damage alters one record, or loses records and brings old
 * ones back. A lost write leaves an unlogged record or shifts the later ones, and the first write after the restart is skipped.
 */
async function differsInKeys(
  database: ScannedDatabase,
  history: History,
  audit: AuditCase,
): Promise<boolean> {
  if (database.damage !== undefined) return await hasForeignRecords(database, { ...audit, result: history });
  const state = placeState(new BoltView(database.source), database.name);
  const conflicts = await findConflictingKeys(state, history, audit);
  if (conflicts.size === 0 && state.revision === history.revision) return false;
  // In a copy of a running member, the records can be ahead of the consistent index.
  if (state.revision > history.revision) return !(await sharesRecords(state, audit));

  let [alteredCount, isUnlogged] = [0, false];
  await eachRecord(state.rows, { pacer: audit.pacer }, (_, { key, value }) => {
    const logged = history.rows.get('key', key);
    if (logged && compareBytes(logged, value) === 0) return true;
    isUnlogged = !logged || !isDamagedCopy(logged, value) || ++alteredCount > 1;
    if (!isUnlogged) conflicts.delete(decodeKey(logged!));
    return !isUnlogged;
  });
  const isShifted = alteredCount > 0 && state.revision < history.revision;
  const mayBeSkipped = (revision: number): boolean => {
    const logged = rowsAt(history.rows, revision) ?? [];
    if (isDeepStrictEqual(logged, rowsAt(state.rows, revision))) return false;
    return revision > state.revision || logged.some(({ value }) => conflicts.has(decodeKey(value)));
  };
  return isUnlogged || isShifted || history.firstRevisions.some(mayBeSkipped);
}

/** Returns whether a state and the result have the same records, as far as the earlier one reaches. */
async function sharesRecords(state: PlacedState, audit: AuditCase): Promise<boolean> {
  const { result } = audit;
  const [earlier, later] = state.revision <= result.revision ? [state, result] : [result, state];
  return (
    later.compactRevision <= earlier.revision && (await findConflictingKeys(earlier, later, audit)).size === 0
  );
}

const decodeKey = (record: Uint8Array): string => latin1(keyValue.decode(record).key);
