/**
 * Derives the result again, from another member, a backup or the empty database. This is the second copy of the rows that no checksum
 * covers: leases, users, roles, and the fields of a record besides its value.
 *
 * Without a second copy, these are assumed to be intact:
 * - The version and the create revision of a record, unless a backup or a complete WAL of at most 8 MiB repeats them.
 * - The leases, users and roles, unless a complete WAL of etcd 3.5 or later repeats them. Otherwise only the last
 *   request on each is compared, if it cannot have been refused. Across a gap, users and roles are compared only if the
 *   WAL begins at entry 1, and the gap has not changed them. etcd 3.4 logs no password hashes.
 * - The changes since a backup, if the member is compacted beyond it and the WAL cannot be replayed from it. That takes
 *   every entry since, with certain outcomes, and no `--force-new-cluster`. The bump of a restore must be a multiple of
 *   100. For etcd 3.4, the replay confirms only the keys.
 */
import { plural } from '../../base/text/humanize.ts';
import { REVOCATION } from '../../check/agreement/writes.ts';
import { findZeroedValues } from '../../check/zeroed-values.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import { isCertainSpan, type WalEntry } from '../../datadir/effective-wal.ts';
import {
  ACCOUNT_BUCKETS,
  authRevisionLead,
  findConflictingKeys,
  findDifferentRow,
  type PlacedState,
  placeState,
} from '../evidence/comparison.ts';
import { readLastWrites, leadsTo, requestIn, shareMember, writeIn } from '../evidence/shared-history.ts';
import { ROOT } from '../../store/apply/users.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { encodeMark, SCHEDULED_KEY } from '../../store/mvcc/marks.ts';
import { encodeRevision, RecordView } from '../../store/mvcc/record.ts';
import { encodeIndex } from '../../store/schema/rows.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import { isExactSave } from '../../store/schema/origin.ts';
import {
  ACCOUNT_WRITES,
  type AuditCase,
  compareState,
  hasOwnWal,
  isIntact,
  reportLoss,
  nameKeys,
  type LossOrLimit,
  type LossesAndLimits,
  placeTree,
  type ProvenSource,
  type SourceGaps,
} from './case.ts';
import { lastAppliedIn } from './earlier-spans.ts';
import { type EntryLink, linkEntries, replayLinks } from './links.ts';
import { EMPTY_NAME, emptyState } from './source.ts';
import { isFromStart } from './same-history.ts';

const NOTHING = new Uint8Array();
/** Divisor of the numbers that people pass to `--bump-revision`. The distance to an older backup is rarely as round. */
const BUMP_STEP = 100;

/** A replay from another state up to the result. */
interface Derivation {
  name: string;
  state: PlacedState;
  /** Whether only its users and roles can be compared. */
  hasOnlyAccounts?: boolean;
}

/** Objects if another derivation differs from the result. Returns what still has no second copy. */
export async function* auditSecondSource(
  audit: AuditCase,
  source: ProvenSource & SourceGaps,
): LossesAndLimits<SourceGaps> {
  const fromStart = await deriveFromStart(audit, source);
  if (fromStart === 'other access') {
    yield otherAccess('the WAL');
    return source;
  }
  const derivations = fromStart
    ? [fromStart]
    : [await deriveFromPeer(audit, source), await deriveFromBackup(audit, source)];
  let { uncoveredRevisions } = source;
  for (const derived of derivations)
    if (derived && (yield* compareDerived(derived, audit))) uncoveredRevisions &&= new Set();
  return { absentWrites: fromStart ? new Map() : source.absentWrites, uncoveredRevisions };
}

/** Derives the leases, users and roles from a complete WAL. Returns a derivation with the keys only if it is needed. */
async function deriveFromStart(
  audit: AuditCase,
  { absentWrites }: SourceGaps,
): Promise<Derivation | 'other access' | undefined> {
  const { result, ownWals, pacer } = audit;
  const wals = [...ownWals].map(({ wal }) => wal);
  if (!wals.some(isFromStart)) return undefined;
  const empty = emptyState(detectDataVersion(result.schema, wals[0]));
  const derived = await deriveFrom(empty, audit, { after: 0, skipsKeys: true });
  // The right to revoke a lease depends on its keys, which this replay lacks.
  const skipsLeases = wals.some(({ cluster }) => cluster.lastAccessChange > 0);
  const differs = derived
    ? !(await hasSameAccess(derived, audit, { skipsLeases }))
    : isRepeatable(audit) && (await hasOtherAccounts(empty, audit));
  if (differs) return 'other access';
  // Only a replay with the keys shows which writes etcd has refused. The alarms and the auth revision decide that too.
  const mayBeRefused =
    [...absentWrites.values()].flat().some(({ needsRefusal }) => needsRefusal) ||
    (derived && (await findDifferentRow(result.rows, derived.rows, ['auth', 'alarm'], pacer)));
  const state = mayBeRefused ? await deriveFrom(empty, audit, { after: 0 }) : undefined;
  return state && { name: EMPTY_NAME, state };
}

/** Each member has applied the entries on its own. The oldest database repeats the most of them. */
async function deriveFromPeer(audit: AuditCase, source: ProvenSource): Promise<Derivation | undefined> {
  const { scans, result, pacer } = audit;
  const peers = scans.databases.filter(
    (database) =>
      database.name !== source.scan?.name &&
      isIntact(database) &&
      hasOwnWal(database, audit) &&
      database.index < result.index,
  );
  for (const { name, facts, member, index } of peers.sort((a, b) => a.index - b.index)) {
    const stored = placeTree(facts.live);
    if ((await compareState(stored, member!.wal!, pacer))?.contradiction) continue;
    if ((await findZeroedValues(stored.rows, [member!.wal!.wal], pacer)).length > 0) continue;
    const state = await deriveFrom(stored, audit, { after: index });
    if (state) return { name, state };
  }
  return undefined;
}

/** The oldest backup is the least likely to have copied the damage. */
async function deriveFromBackup(audit: AuditCase, source: ProvenSource): Promise<Derivation | undefined> {
  const { scans, result, ownWals } = audit;
  const wals = [...ownWals].map(({ wal }) => wal);
  const isRestored = wals.some((wal) => wal.isRestored);
  const backups = scans.databases
    .filter(({ isSealed, origin, revision }) => isSealed && !origin?.isLossy && revision <= source.revision)
    .toSorted((a, b) => a.revision - b.revision)
    .map(({ name, source: file }) => ({ name, state: placeState(new BoltView(file), name) }));
  const isOnWal = (state: PlacedState): boolean =>
    wals.some((wal) => leadsTo(wal, readLastWrites(state.rows, state.revision), state));
  for (const { name, state } of backups) {
    const { storedOrigin } = state.schema;
    const isSameHistory =
      state.index < source.index &&
      (!storedOrigin || isExactSave(storedOrigin)) &&
      shareMember(state.schema, result.schema) &&
      isOnWal(state);
    const derived = isSameHistory ? await replayFrom(state, audit, { after: state.index }) : undefined;
    if (!derived) continue;
    // The restored cluster may have repeated the last write of its backup at the same entry.
    const mayBeRestored = isRestored && derived.revision !== result.revision;
    const restored = mayBeRestored ? await replayFrom(state, audit, { after: 0 }) : undefined;
    return { name, state: restored?.revision === result.revision ? restored : derived };
  }
  const newest = isRestored ? backups.findLast(({ state }) => !isOnWal(state)) : undefined;
  return newest && (await deriveFromRestore(newest, audit, source));
}

/** A member was probably restored from the newest backup, which the revisions of the outcome then confirm. */
async function deriveFromRestore(
  { name, state: backup }: Derivation,
  audit: AuditCase,
  source: ProvenSource,
): Promise<Derivation | undefined> {
  const { result } = audit;
  const state = await replayFrom(withBump(backup, source), audit, { after: 0 });
  if (!state) return undefined;
  // A backup with a lower auth revision is older than the one that was restored.
  const lead = authRevisionLead(state, result);
  if (lead >= 0 && state.revision === result.revision && backup.revision < result.revision)
    return { name, state };
  return lead === 0 && isRepeatable(audit) ? { name, state, hasOnlyAccounts: true } : undefined;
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
    if (!isFromStart(wal) || wal.lastForcedIndex > 0 || authRevisionLead(result, empty) === 0) continue;
    const links = wal
      .spans()
      .filter(isCertainSpan)
      .map((span) => withoutKeys({ owner, span, after: 0, upTo: lastAppliedIn(span, result) }));
    if (links.slice(1).some(hasRefusableChange)) continue;
    const replayed = links.length > 0 ? await replayLinks(links, empty, audit, {}) : undefined;
    if (!replayed || replayed.ambiguous.length + replayed.disputed.length > 0) continue;
    if (authRevisionLead(placeState(replayed.rows, 'the replay'), result) !== 0) continue;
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

/** Returns whether the derivation confirms every live value. */
async function* compareDerived(
  { name, state, hasOnlyAccounts }: Derivation,
  audit: AuditCase,
): LossesAndLimits<boolean> {
  const { result, pacer } = audit;
  const subject = `${name} with the WAL`;
  if (hasOnlyAccounts) {
    if (await findDifferentRow(result.rows, state.rows, ACCOUNT_BUCKETS, pacer)) yield otherAccess(subject);
    return false;
  }
  const isAtResult = state.revision === result.revision;
  if (!isRepeatable(audit) && !isAtResult) return false;
  const [earlier, later] = state.revision <= result.revision ? [state, result] : [result, state];
  const conflicts = await findConflictingKeys(earlier, later, audit);
  if (!isAtResult) yield reportLoss('entries', `${subject} leads to revision ${state.revision} instead`);
  if (conflicts.size > 0)
    yield reportLoss('history', `${subject} leads to other records of ${plural(conflicts.size, 'key')}`);
  yield nameKeys(conflicts, 'conflict');
  if (isRepeatable(audit) && !(await hasSameAccess(state, audit))) yield otherAccess(subject);
  return isAtResult && conflicts.size === 0;
}

function otherAccess(subject: string): LossOrLimit {
  return reportLoss('bucket', `${subject} leads to other leases, users or roles than the result has`);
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
