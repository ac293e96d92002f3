/**
 * Derives the result again, from another member, a backup or the empty database. This is the second copy of the rows that no checksum
 * covers: leases, users, roles, and the fields of a record besides its value.
 */
import { fromLatin1 } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import { dataVersionOf } from '../../member/data-version.ts';
import { isCertainSpan, type WalEntry } from '../../member/effective-wal.ts';
import {
  ACCOUNT_BUCKETS,
  findConflictingKeys,
  findDifferentRow,
  type PlacedState,
  placeState,
  authLeadOf,
} from '../../state/comparison.ts';
import { lastWritesOf, leadsTo, requestIn, shareMember, writeIn } from '../../state/shared-history.ts';
import { REVOCATION } from '../../check/agreement/writes.ts';
import { ROOT } from '../../store/apply/users.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { encodeMark, SCHEDULED_KEY } from '../../store/mvcc/marks.ts';
import { encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { encodeIndex } from '../../store/schema/rows.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { ACCOUNT_WRITES, type AuditCase, findContradiction, type ProvenSource } from './case.ts';
import { lastAppliedIn } from './earlier-spans.ts';
import { type EntryLink, linkEntries, replayLinks } from './links.ts';
import { EMPTY_NAME, emptyState, isFromStart } from './source.ts';

const NOTHING = new Uint8Array();
/** Divisor of the numbers that people pass to `--bump-revision`. The distance to an older backup is rarely as round. */
const BUMP_STEP = 100;

/** Records a loss if another derivation differs from the result. */
export async function auditSecondSource(audit: AuditCase, source: ProvenSource): Promise<void> {
  const { witnesses, result, ownWals, absentWrites } = audit;
  const wals = [...ownWals].map(({ wal }) => wal);
  if (wals.some(isFromStart)) {
    const empty = emptyState(dataVersionOf(result.schema, wals[0]));
    const derived = await deriveFrom(empty, audit, { after: 0, skipsKeys: true });
    // The right to revoke a lease depends on its keys, which this replay lacks.
    const skipsLeases = wals.some(({ cluster }) => cluster.lastAccessChange > 0);
    if (derived && !(await hasSameAccess(derived, audit, { skipsLeases })))
      return reportAccess('the WAL', audit);
    const mayHaveGaps = !derived && isRepeatable(audit);
    if (mayHaveGaps && (await hasOtherAccounts(empty, audit))) return reportAccess('the WAL', audit);
    // Only a replay with the keys shows which writes etcd has refused. The alarms and the auth revision decide that too.
    const mayBeRefused =
      [...absentWrites.values()].flat().some(({ needsRefusal }) => needsRefusal) ||
      (derived && (await findDifferentRow(result.rows, derived.rows, ['auth', 'alarm'], audit.pacer)));
    const withKeys = mayBeRefused && (await deriveFrom(empty, audit, { after: 0 }));
    if (withKeys) {
      absentWrites.clear();
      return await compareDerived(withKeys, EMPTY_NAME, audit);
    }
  }
  // Each member has applied the entries on its own. The oldest database repeats the most of them.
  for (const peer of witnesses.databases.toSorted((a, b) => a.index - b.index)) {
    const { name, member, damage, index } = peer;
    const wal = member?.wal;
    if (name === source.witness?.name || !wal || !ownWals.has(wal) || damage || index >= result.index)
      continue;
    const state = placeState(new BoltView(peer.source), name);
    if (await findContradiction(state, wal, audit.pacer)) continue;
    const derived = await deriveFrom(state, audit, { after: index });
    if (!derived) continue;
    await compareDerived(derived, name, audit);
    break;
  }
  const backups = witnesses.databases
    .filter(({ isSealed, origin, revision }) => isSealed && !origin?.isLossy && revision <= source.revision)
    .toSorted((a, b) => a.revision - b.revision)
    .map(({ name, source: file }) => ({ name, state: placeState(new BoltView(file), name) }));
  const isOnWal = (state: PlacedState): boolean =>
    wals.some((wal) => leadsTo(wal, lastWritesOf(state.rows, state.revision), state));
  // The oldest backup is the least likely to have copied the damage.
  for (const { name, state } of backups) {
    const isTied =
      state.index < source.index &&
      !state.schema.storedOrigin &&
      shareMember(state.schema, result.schema) &&
      isOnWal(state);
    const derived = isTied ? await replayFrom(state, audit, { after: state.index }) : undefined;
    if (!derived) continue;
    // The restored cluster may have repeated the last write of its backup at the same entry.
    const mayBeRestored = derived.revision !== result.revision && wals.some(({ isRestored }) => isRestored);
    const restored = mayBeRestored ? await replayFrom(state, audit, { after: 0 }) : undefined;
    return await compareDerived(restored?.revision === result.revision ? restored : derived, name, audit);
  }
  // A member was probably restored from the newest backup, which the revisions of the outcome then confirm.
  const newest = wals.some(({ isRestored }) => isRestored)
    ? backups.findLast(({ state }) => !isOnWal(state))
    : undefined;
  const derived = newest && (await replayFrom(withBump(newest.state, source), audit, { after: 0 }));
  if (!derived) return;
  // A backup with a lower auth revision is older than the one that was restored.
  const lead = authLeadOf(derived, result);
  if (lead >= 0 && derived.revision === result.revision && newest.state.revision < result.revision)
    await compareDerived(derived, newest.name, audit);
  else if (
    lead === 0 &&
    isRepeatable(audit) &&
    (await findDifferentRow(result.rows, derived.rows, ACCOUNT_BUCKETS, audit.pacer))
  )
    reportAccess(`${newest.name} with the WAL`, audit);
}

/** Adds the bump of a restore to a backup, if the next record of the source is one, at a round distance. */
function withBump(backup: PlacedState, source: PlacedState): PlacedState {
  const [next] = source.rows.scan('key', { from: encodeRevision(backup.revision + 1, 0) });
  if (next?.value.length !== 0) return backup;
  const record = new RecordView();
  record.decodeRevision(next.key, 0, next.key.length);
  if ((record.main - backup.revision) % BUMP_STEP !== 0) return backup;
  const rows = new Overlay(backup.rows);
  rows.put('key', encodeRevision(record.main, 0), NOTHING);
  rows.put('meta', Buffer.from(SCHEDULED_KEY), encodeMark(record.main));
  return placeState(rows, 'the restored backup');
}

/**
 * Returns whether a WAL leads to other users or roles than the result has, although it has gaps. Each change raises the auth
 * revision, so the gaps have no change if the other entries reach the auth revision of the result.
 */
async function hasOtherAccounts(empty: PlacedState, audit: AuditCase): Promise<boolean> {
  const { result, ownWals, pacer } = audit;
  for (const owner of ownWals) {
    const { wal } = owner;
    if (!isFromStart(wal) || wal.lastForcedIndex > 0 || authLeadOf(result, empty) === 0) continue;
    const links = wal
      .spans()
      .filter(isCertainSpan)
      .map((span) => withoutKeys({ owner, span, after: 0, upTo: lastAppliedIn(span, result) }));
    if (links.slice(1).some(hasRefusableChange)) continue;
    const replayed = links.length > 0 ? await replayLinks(links, empty, audit, {}) : undefined;
    if (!replayed || replayed.ambiguous.length + replayed.disputed.length > 0) continue;
    if (authLeadOf(placeState(replayed.rows, 'the replay'), result) !== 0) continue;
    if (await findDifferentRow(result.rows, replayed.rows, ACCOUNT_BUCKETS, pacer)) return true;
  }
  return false;
}

/** Returns whether a user other than root changes users or roles. A lost entry may have enabled authentication before. */
function hasRefusableChange(link: EntryLink): boolean {
  for (const entry of link.span.entries(link)) {
    const request = requestIn(entry);
    const username = request?.header?.username;
    if (username && username !== ROOT && ACCOUNT_WRITES.some((name) => request[name])) return true;
  }
  return false;
}

async function compareDerived(derived: PlacedState, name: string, audit: AuditCase): Promise<void> {
  const { result, losses, keys, pacer, disk } = audit;
  if (!isRepeatable(audit) && derived.revision !== result.revision) return;
  const [earlier, later] = derived.revision <= result.revision ? [derived, result] : [result, derived];
  const conflicts = await findConflictingKeys(earlier, later, { pacer, disk });
  if (derived.revision !== result.revision)
    losses.push({
      kind: 'entries',
      message: `${name} with the WAL leads to revision ${derived.revision} instead`,
    });
  if (derived.revision === result.revision && conflicts.size === 0) audit.uncoveredRevisions?.clear();
  for (const key of conflicts) keys.push({ key: fromLatin1(key), doubt: 'conflict' });
  if (conflicts.size > 0)
    losses.push({
      kind: 'history',
      message: `${name} with the WAL leads to other records of ${plural(conflicts.size, 'key')}`,
    });
  if (isRepeatable(audit) && !(await hasSameAccess(derived, audit)))
    reportAccess(`${name} with the WAL`, audit);
}

function reportAccess(name: string, { losses }: AuditCase): void {
  losses.push({
    kind: 'bucket',
    message: `${name} leads to other leases, users or roles than the result has`,
  });
}

/** Returns whether a state has the leases, users and roles of the result. */
export async function hasSameAccess(
  { rows, schema }: PlacedState,
  { result, pacer }: AuditCase,
  { skipsLeases = false } = {},
): Promise<boolean> {
  const buckets = skipsLeases ? ACCOUNT_BUCKETS : (['lease', ...ACCOUNT_BUCKETS] as const);
  const difference = await findDifferentRow(result.rows, rows, buckets, pacer);
  return difference === undefined && schema.isAuthEnabled === result.schema.isAuthEnabled;
}

/**
 * Returns whether a replay repeats all that etcd did. etcd 3.4 applies changes of leases, users and roles again after a
 * restart, so only its keys are compared, and only if the replay reaches the same revision.
 */
const isRepeatable = ({ result }: AuditCase): boolean => schemaTraitsOf(result.schema).keepsBucketsCurrent;

/** Like {@link replayFrom}, but returns undefined unless all rows can be compared. */
export const deriveFrom: typeof replayFrom = async (state, audit, range) =>
  isRepeatable(audit) ? await replayFrom(state, audit, range) : undefined;

/**
 * Applies the entries from `after` up to the result to another state. Returns undefined if some are missing, or if their
 * outcome is not certain. With `skipsKeys`, memory does not grow with the WAL.
 */
async function replayFrom(
  state: PlacedState,
  audit: AuditCase,
  { after, skipsKeys }: { after: number; skipsKeys?: boolean },
): Promise<PlacedState | undefined> {
  const links = linkEntries(after, audit.result, audit);
  if (!links?.length) return undefined;
  if (links.some(({ owner }) => owner.wal.lastForcedIndex > after)) return undefined;
  const rows = new Overlay(state.rows);
  rows.put('meta', Buffer.from('consistent_index'), encodeIndex(after));
  const replayed = await replayLinks(skipsKeys ? links.map(withoutKeys) : links, { ...state, rows }, audit, {
    keepsTxnReads: true,
  });
  const isCertain = replayed && replayed.ambiguous.length + replayed.disputed.length === 0;
  return isCertain ? placeState(replayed.rows, 'the replay') : undefined;
}

function withoutKeys(link: EntryLink): EntryLink {
  function* entries(): Generator<WalEntry> {
    for (const entry of link.span.entries(link))
      yield (writeIn(entry) ?? REVOCATION) === REVOCATION ? entry : { ...entry, data: NOTHING };
  }
  return { ...link, span: { ...link.span, entries } };
}
