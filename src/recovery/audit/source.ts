/**
 * Proves that the result is an undamaged database, or the empty one, plus WAL entries without a gap, and that no outcome
 * was guessed. It applies the entries itself, and compares every row.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { listNames } from '../../bytes/disk/directory.ts';
import { fromLatin1 } from '../../bytes/memory/order.ts';
import { plural } from '../../bytes/text/humanize.ts';
import type { Pacer } from '../../bytes/work/pacer.ts';
import { isForeignWal } from '../../check/agreement/position.ts';
import { countWrites, mustWrite } from '../../check/agreement/writes.ts';
import { withOlderMeta } from '../../format/bolt/meta.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE } from '../../format/proto/raftpb.ts';
import { ALARM_ACTION } from '../../format/proto/rpcpb.ts';
import { parseSnapName } from '../../format/snap/file.ts';
import { dataVersionOf, unsupportedVersionOf } from '../../member/data-version.ts';
import { type EffectiveWal, type EntrySpan, isCertainSpan } from '../../member/effective-wal.ts';
import type { RejectedEntry } from '../../member/replay.ts';
import {
  compareWals,
  hasPutUpTo,
  lastWritesOf,
  leadsTo,
  writeIn,
  requestIn,
} from '../../state/shared-history.ts';
import type { Restriction } from '../../store/apply/rejected.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { emptyDatabase } from '../../store/empty-database.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { startsHistory } from '../../store/schema/origin.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import type { Version } from '../../store/versions.ts';
import { type AuditCase, findContradiction, ACCOUNT_WRITES, nameKeysOf, type ProvenSource } from './case.ts';
import { findReapplied } from './early-rows.ts';
import { GuardCheck } from './guards.ts';
import { type EntryLink, linkedEntries, linkEntries, replayLinks } from './links.ts';
import { findWeakTie } from './restores.ts';
import {
  ACCESS_BUCKETS,
  findConflictingKeys,
  findDifferentRow,
  type PlacedState,
  placeState,
} from '../../state/comparison.ts';
import { findDamage, isCopy, type WalWitness } from './witnesses.ts';

export const EMPTY_NAME = 'an empty database';
const KEY_REQUESTS: ReadonlyArray<RejectedEntry['what']> = ['put', 'deleteRange', 'txn', 'compaction'];
const COMPARED_BUCKETS = ['key', 'members', ...ACCESS_BUCKETS] as const;

/** Returns the source if the result follows from it. Otherwise records a loss. */
export async function proveSource(audit: AuditCase): Promise<ProvenSource | undefined> {
  const source = await openSource(audit);
  if (typeof source === 'string') return void audit.losses.push({ kind: 'unproven', message: source });
  const { witness, index } = source;
  if (witness?.origin?.isLossy) {
    const message = `${witness.name} is itself a partial recovery: ${witness.origin.changes.join('; ')}`;
    audit.losses.push({ kind: 'unproven', message });
  }
  await tieWals(source, audit);
  const links = linkEntries(index, audit.result, audit);
  const obstacle = links
    ? findObstacle(links, source, audit)
    : 'no WAL that is provably of its history holds the entries without a gap';
  const problem =
    obstacle ?? (await findWeakTie(links!, source, audit)) ?? (await replayAndCompare(links!, source, audit));
  if (problem === undefined) {
    audit.result.term ??= links!.at(-1)?.span.termAt(audit.result.index) ?? source.term;
    return source;
  }
  nameKeysOf(audit.witnesses.wals, { after: index, upTo: audit.result.index }, 'replayed', audit);
  const message = `any key may be wrong or missing: the result does not provably follow from ${witness?.name ?? EMPTY_NAME} (${problem})`;
  return void audit.losses.push({ kind: 'unproven', message });
}

/** Returns the state before the first entry. */
export function emptyState(version: Version): PlacedState {
  return placeState(new BoltView(emptyDatabase(EMPTY_NAME, version).source), EMPTY_NAME);
}

/** Returns the source, or the reason why there is none. */
async function openSource({ claim, result, witnesses, pacer }: AuditCase): Promise<ProvenSource | string> {
  const { source } = claim;
  if (source?.kind === 'empty') {
    return { ...emptyState(dataVersionOf(result.schema, witnesses.wals[0]?.wal)), witness: undefined };
  }
  const witness = witnesses.databases.find(({ name }) => name === source?.path);
  if (!witness?.metas) return 'the result has no undamaged source';
  const { name, metas, isTreeIntact } = witness;
  const file = source!.kind === 'live' ? witness.source : withOlderMeta(witness.source, metas);
  const isIntact = source!.kind === 'live' ? isTreeIntact : file && !(await findDamage(file, pacer));
  if (!isIntact) return `${name} is damaged: ${witness.damage}`;
  const original = witnesses.databases.find(
    (other) =>
      !witness.isSealed &&
      !witness.member &&
      other.hasBadDigest &&
      isDeepStrictEqual(other.metas?.live, metas.live),
  );
  const damage =
    witness.damage ??
    (original && `it may be a copy of ${original.name}, which fails its SHA-256`) ??
    (source!.kind === 'older' ? 'its last commit is unusable' : undefined);
  const state = placeState(new BoltView(file!), name);
  // etcd 3.4 stores no term, but a member applies only the entries of its own WAL.
  const term = state.term ?? witness.member?.wal?.wal.termAt(state.index);
  return { ...state, term, witness: { ...witness, damage } };
}

/**
 * Collects the WALs of the source's history, and records those that contradict it. A restore can keep all ids, and uses
 * indexes and terms again, so only a common directory or common content ties a WAL to a database.
 */
async function tieWals(source: ProvenSource, audit: AuditCase): Promise<void> {
  const { witnesses, ownWals, absentWrites, losses, keys, pacer } = audit;
  const { witness, schema, rows, revision } = source;
  const lastWrites = lastWritesOf(rows, revision);
  const onUncovered = (revisions: number[]): void => {
    audit.uncoveredRevisions = new Set(revisions.filter((one) => audit.uncoveredRevisions?.has(one) ?? true));
  };
  for (const one of witnesses.wals) {
    const { wal, member } = one;
    // A WAL without writes has no content that could tie it to its copy.
    const original = witness?.member?.wal?.wal;
    const isUnusedCopy =
      original?.lastIndex === wal.lastIndex &&
      [wal, original].every((one) => !hasPutUpTo(one, one.lastIndex)) &&
      compareWals(wal, original) !== 'different' &&
      witnesses.databases.some((other) => other.member === member && isCopy(other, witness));
    const isOwn = member !== undefined && (member === witness?.member || isUnusedCopy);
    const isForeign = schemaTraitsOf(schema).keepsBucketsCurrent && isForeignWal({ schema, wal });
    const isTied =
      source.index === 0
        ? revision === EMPTY_STORE_REVISION && isFromStart(wal)
        : isOwn
          ? !isForeign
          : (revision === EMPTY_STORE_REVISION && !isForeign) ||
            (wal.termAt(source.index) !== undefined && leadsTo(wal, lastWrites, source)) ||
            (!isForeign && beginsAfterWrites(wal, source));
    if (isTied && !startsHistory(witness?.origin)) ownWals.add(one);
    const termLoss = isOwn ? findTermConflict(source, one) : undefined;
    if (termLoss) losses.push({ kind: 'unproven', message: `${witness!.name} ${termLoss}` });
    if (isTied && witness?.isSealed === false) absentWrites.set(one, []);
    // `--until` can name a point before a restore, which `restores.ts` checks.
    const mayBeLater = audit.claim.until !== undefined && wal.isRestored && witness?.isSealed;
    const isCompared = witness && (isTied || !(isForeign || mayBeLater));
    const found =
      isCompared &&
      (await findContradiction(source, one, pacer, { absentWrites: absentWrites.get(one), onUncovered }));
    if (!found) continue;
    // etcd 3.4 can have changed its leases in entries that only a more recent WAL holds.
    const isBehind = !isOwn && witnesses.wals.some((other) => isMoreRecent(other.wal, wal));
    const isAboutLeases = found.code === 'agreement.state' && found.where.key === undefined;
    if (isBehind && isAboutLeases && !schemaTraitsOf(schema).keepsBucketsCurrent) continue;
    losses.push({
      kind: ownWals.has(one) ? 'unproven' : 'history',
      message: `${witness.name} contradicts ${one.name}: ${found.message}`,
    });
    if (found.where.key !== undefined) keys.push({ key: fromLatin1(found.where.key), doubt: 'conflict' });
  }
  // Iterating a set also visits the items that are added meanwhile.
  for (const { wal } of ownWals)
    for (const other of witnesses.wals)
      if (!ownWals.has(other) && compareWals(wal, other.wal) === 'same') ownWals.add(other);
}

/** Compares the ends of two WALs as raft does: by term, then by index. */
function isMoreRecent(a: EffectiveWal, b: EffectiveWal): boolean {
  return ((a.termAt(a.lastIndex) ?? 0) - (b.termAt(b.lastIndex) ?? 0) || a.lastIndex - b.lastIndex) > 0;
}

/** A member applies only entries of its own WAL. Its term otherwise makes later entries look replaced. */
function findTermConflict({ index, term }: PlacedState, { wal, name }: WalWitness): string | undefined {
  if (term === undefined || index <= wal.lastForcedIndex) return undefined;
  const fits = (wal.termAt(index) ?? term) === term && (wal.termAt(index + 1) ?? term) >= term;
  return fits ? undefined : `has applied entry ${index} in term ${term}, which contradicts ${name}`;
}

/** Returns whether the WAL holds the last entry of a state, and no put up to there that its records could confirm. */
function beginsAfterWrites(wal: EffectiveWal, { index, term }: PlacedState): boolean {
  return !wal.isRestored && term !== undefined && wal.termAt(index) === term && !hasPutUpTo(wal, index);
}

/** Returns whether the WAL begins with an empty store. That of a restored member begins with the keys of a backup. */
export function isFromStart(wal: EffectiveWal): boolean {
  return wal.spans()[0]?.firstIndex === 1 && wal.hasNormalEntry && !wal.isRestored;
}

function findObstacle(
  links: readonly EntryLink[],
  source: ProvenSource,
  audit: AuditCase,
): string | undefined {
  const [first] = links;
  if (!first) return undefined;
  const { index, term, witness } = source;
  if (!witness && audit.result.schema.members.length === 0)
    return 'the WAL adds no member, so it was rewritten, probably by etcdctl backup';
  const forcedIndex = Math.max(...links.map(({ owner }) => owner.wal.lastForcedIndex));
  // A member's current database has every replaced entry that it has applied.
  const isCurrent = witness?.member?.wal === first.owner && witness.damage === undefined;
  if (index < forcedIndex && !isCurrent)
    return `--force-new-cluster may have replaced applied entries, up to ${forcedIndex}`;
  const fork = findFork(links, source);
  if (fork !== undefined)
    return `it may have applied entries of the members that --force-new-cluster has removed at entry ${fork}`;
  const walTerm = first.span.termAt(index) ?? term;
  if (index > forcedIndex && walTerm !== (term ?? walTerm)) return `the WAL has another entry ${index}`;
  const snap = links.map(findConflictingSnap).find(Boolean);
  if (snap) return `${snap} shows other entries, so etcd has probably restarted on a WAL that had lost them`;
  const unsupported = unsupportedVersionOf(source.schema, first.owner.wal);
  if (unsupported !== undefined) return `etcd ${unsupported} wrote the WAL, and its rules are unknown`;
  if (isCommitted(links.at(-1)!, audit)) return undefined;
  if (!audit.claim.keepsTail) return `entry ${audit.result.index} is not known to be committed`;
  audit.limits.push('it includes entries that are not known to be committed');
  audit.committedIndex = Math.max(index, lastCommitted(links.at(-1)!, audit));
  return undefined;
}

/** Returns the path of a raft snapshot that has another term than the entry of the link at its index. */
function findConflictingSnap({ span, owner: { member }, after, upTo }: EntryLink): string | undefined {
  const name = (member ? listNames(member.snapDir) : []).find((one) => {
    const { index = 0, term } = parseSnapName(one) ?? {};
    return after < index && index <= upTo && span.termAt(index) !== term;
  });
  return name && join(member!.snapDir, name);
}

/**
 * Returns the index of a forced removal that the source may have passed in the old cluster. Forced removals have no request
 * id. They keep the term, so the removed members can have other entries with the same index and term.
 */
function findFork(
  links: readonly EntryLink[],
  { witness, schema, index, term }: ProvenSource,
): number | undefined {
  const isOwnDatabase = witness?.member !== undefined && witness.member === links[0]!.owner.member;
  if (!witness || isOwnDatabase) return undefined;
  const isListed = (nodeId: bigint): boolean => schema.members.some(({ id }) => id === nodeId);
  // etcd 3.4 changes leases and alarms without advancing its consistent index.
  const mayBeAhead = (upTo: number): boolean => {
    if (schemaTraitsOf(schema).keepsBucketsCurrent) return false;
    for (const entry of linkedEntries(links)) {
      if (entry.index >= upTo) break;
      const op = writeIn(entry);
      if (op && mustWrite(op)) return false;
    }
    return true;
  };
  for (const { owner } of links)
    for (const event of owner.wal.cluster.events) {
      if (event.kind !== 'change' || event.change.id !== 0n) continue;
      if (event.change.type !== CONF_CHANGE_TYPE.removeNode || !isListed(event.change.nodeId)) continue;
      const isSameTerm = (term ?? owner.wal.termAt(event.index)) === owner.wal.termAt(event.index);
      if (event.index <= index ? isSameTerm : mayBeAhead(event.index)) return event.index;
    }
  return undefined;
}

/** Returns the last entry up to the end of the link that a hard state or a database shows to be committed. */
function lastCommitted({ span, upTo }: EntryLink, { witnesses, ownWals }: AuditCase): number {
  const agreed = (other: EntrySpan, index: number): number =>
    other.termAt(Math.min(index, upTo)) === span.termAt(Math.min(index, upTo)) ? Math.min(index, upTo) : 0;
  const spans = [...ownWals].flatMap(({ wal }) => wal.spans().filter(isCertainSpan));
  const applied = witnesses.databases.flatMap(({ schema, origin }) =>
    schema && !startsHistory(origin) ? schema : [],
  );
  const commits = spans.flatMap((other) => [
    agreed(other, other.commit),
    ...applied.map(({ consistentIndex = 0, term: at }) =>
      other.termAt(consistentIndex) === (at ?? -1) ? agreed(other, consistentIndex) : 0,
    ),
  ]);
  return Math.max(...commits);
}

/** Returns whether the last write of the link is committed, or is certain to be as soon as the cluster runs. */
function isCommitted(link: EntryLink, audit: AuditCase): boolean {
  const { span, after, upTo } = link;
  const { result, ownWals } = audit;
  const term = span.termAt(upTo)!;
  const commit = lastCommitted(link, audit);
  if (commit >= after && countWrites(span.entries({ after: commit, upTo })) === 0) return true;
  // A later leader that lacks the entry would replace it, even on a majority.
  if (
    [...ownWals].some(
      ({ wal }) => wal.reader.lastTerm > term && wal.termAt(upTo) !== term && wal.firstIndex <= upTo,
    )
  )
    return false;
  const holders = [...ownWals].filter(({ wal }) => wal.termAt(upTo) === term);
  // A member votes until its removal is committed.
  const leaving = link.owner.wal.cluster.events.flatMap((event) =>
    event.kind === 'change' &&
    event.change.type === CONF_CHANGE_TYPE.removeNode &&
    commit < event.index &&
    event.index <= upTo
      ? { id: event.change.nodeId, isLearner: false }
      : [],
  );
  return (
    isMajority(holders, result.schema) &&
    isMajority(holders, { members: [...result.schema.members, ...leaving] })
  );
}

/** Returns whether the WALs belong to a majority of the voters. Copies of one member count once. */
export function isMajority(
  wals: readonly WalWitness[],
  { members }: { members: ReadonlyArray<Pick<Member, 'id' | 'isLearner'>> },
): boolean {
  const ids = new Set(wals.map(({ wal }) => wal.reader.metadata?.nodeId));
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.filter(({ id }) => ids.has(id)).length > voters.length / 2;
}

/** Returns the first difference between the result and the audit's own replay. */
async function replayAndCompare(
  links: readonly EntryLink[],
  source: ProvenSource,
  audit: AuditCase,
): Promise<string | undefined> {
  const { claim, result, losses, pacer } = audit;
  const rows = new Overlay(source.rows);
  if (result.revision < source.revision) {
    // Only the keys have a history, and the verdict says so.
    if (!claim.until || result.revision < source.compactRevision) return 'it lacks revisions';
    return await findDifferentRow(new AtRevision(rows, result.revision), result.rows, ['key'], pacer);
  }
  if (links.length === 0) {
    const compare = (): Promise<string | undefined> =>
      findDifferentRow(rows, result.rows, COMPARED_BUCKETS, pacer);
    if ((await compare()) === undefined) return undefined;
    // Like etcd, a replay first finishes an interrupted compaction.
    (await MvccStore.open(rows, pacer)).pending?.finish();
    return await compare();
  }
  // The source can hold the effects of entries after the result too.
  const rest = { ...links.at(-1)!, after: result.index, upTo: Infinity };
  const reapplied = source.witness && findReapplied(linkedEntries([...links, rest]), source);
  if (reapplied !== undefined && reapplied <= result.index) {
    const message = `entry ${reapplied} may have had another outcome, because etcd 3.4 stores leases and alarms ahead of its consistent index`;
    audit.guessedIndex = reapplied;
    return void losses.push({ kind: 'entries', message });
  }
  // From etcd 3.5, a complete WAL derives the users, roles and alarms a second time.
  const isCovered =
    source.witness?.isSealed !== false ||
    (schemaTraitsOf(source.schema).keepsBucketsCurrent &&
      [...audit.ownWals].some(({ wal }) => isFromStart(wal)));
  const guards = new GuardCheck(source, links[0]!.span.termAt(source.index) ?? source.term);
  let replayed = await replayLinks(links, source, audit, { onEntry: guards.add.bind(guards) });
  if (!replayed) return 'an entry does not decode';
  const [first, ...more] = [...replayed.ambiguous, ...replayed.disputed].sort((a, b) => a.index - b.index);
  if (first && (await isOutcomeShown(source, audit)))
    replayed = await replayLinks(links, source, audit, { keepsTxnReads: true });
  else if (first) {
    const count = plural(more.length + 1, 'request');
    const message = `etcd may have applied or rejected ${count}; the first is entry ${first.index} (${first.what}: ${first.reason})`;
    audit.guessedIndex = first.index;
    losses.push({ kind: 'entries', message });
    const other = [first, ...more].find(({ what }) => !KEY_REQUESTS.includes(what));
    if (other)
      losses.push({
        kind: 'bucket',
        message: `leases, users or roles may be wrong from entry ${other.index} on`,
      });
    return undefined;
  }
  const refusedBy = (wanted: Restriction): number[] =>
    replayed!.rejected.flatMap(({ restriction, index }) => (restriction === wanted ? index : []));
  const name = source.witness?.name;
  const outdated = source.witness?.isSealed === false ? refusedBy('auth-revision') : [];
  const countsChanges = isCovered || outdated.length === 1;
  if (outdated.length > 0 && !(await isAuthRevisionConfirmed(links, source, { countsChanges, pacer }))) {
    const message = `etcd may have applied entry ${outdated[0]}: only the auth revision of ${name} refuses it, and no entry confirms that revision`;
    audit.guessedIndex = outdated[0];
    return void losses.push({ kind: 'entries', message });
  }
  // If its WAL is deleted, etcd begins a new one on the old database.
  if (guards.isRenumbered) return 'no guard holds, so the WAL probably began on a database with keys';
  if (!isCovered && !first) reportGuards(guards, source, audit);
  if (!first) reportRestart(guards, audit);
  const [denied, blocked] = isCovered ? [] : [refusedBy('permission')[0], refusedBy('alarm')[0]];
  if (denied) audit.limits.push(`only the roles in ${name} show that etcd refused entry ${denied}`);
  if (blocked && !areAlarmsLogged(links[0]!, source))
    audit.doubt ??= `only the alarms in ${name} show that etcd refused entry ${blocked}`;
  return await findDifferentRow(replayed!.rows, result.rows, COMPARED_BUCKETS, pacer);
}

/** Returns whether the WAL holds the entry that raised each alarm of the source. */
function areAlarmsLogged({ span }: EntryLink, { schema, index }: ProvenSource): boolean {
  let open = schema.alarms;
  for (const entry of open.length > 0 ? span.entries({ after: 0, upTo: index }) : []) {
    const raised = requestIn(entry)?.alarm;
    if (raised?.action !== ALARM_ACTION.activate) continue;
    open = open.filter(({ alarm, memberId }) => alarm !== raised.alarm || memberId !== raised.memberId);
  }
  return open.length === 0;
}

function reportGuards(
  { impossible, isRefuted }: GuardCheck,
  { witness }: ProvenSource,
  audit: AuditCase,
): void {
  const [first] = impossible;
  if (!first) return;
  const claim = `entry ${first.index} expects revision ${first.named}, which its key never had`;
  if (!isRefuted) return void (audit.doubt = claim);
  audit.guessedIndex = first.index;
  audit.losses.push({ kind: 'entries', message: `${witness!.name} contradicts what clients saw: ${claim}` });
  if (first.damagedKey) audit.keys.push({ key: first.damagedKey, doubt: 'conflict' });
}

/** Reports a restart after which the guards contradict the replay, unless a database shows what etcd has applied since. */
function reportRestart(guards: GuardCheck, audit: AuditCase): void {
  const applied = audit.witnesses.databases.flatMap(({ member, damage, index }) =>
    damage === undefined && member?.wal && audit.ownWals.has(member.wal) ? index : [],
  );
  const restart = guards.findRestart(Math.max(0, ...applied));
  if (!restart || audit.guessedIndex !== undefined) return;
  const claim = `after entry ${restart.index}, clients expect revisions that their keys never had`;
  if (restart.unmatched.size === 1) return void (audit.doubt ??= claim);
  audit.guessedIndex = restart.index;
  const message = `any key may be wrong or missing: ${claim}, so etcd has probably restarted on a WAL that had lost entries`;
  audit.losses.push({ kind: 'unproven', message });
}

/**
 * Returns whether a client has seen the auth revision of the source. With `countsChanges`, it suffices that the logged changes
 * reach it. That is weaker, because a change may have failed.
 */
async function isAuthRevisionConfirmed(
  links: readonly EntryLink[],
  { schema, index }: ProvenSource,
  { countsChanges, pacer }: { countsChanges: boolean; pacer: Pacer },
): Promise<boolean> {
  const { span } = links[0]!;
  let reached = 1;
  for (const entry of span.entries({ after: 0, upTo: span.lastIndex })) {
    if (pacer.isDue()) await pacer.yieldIfDue();
    const request = requestIn(entry);
    reached = Math.max(reached, request?.header?.authRevision ?? 0);
    const isChange = !request?.authEnable && ACCOUNT_WRITES.some((name) => request?.[name]);
    if (isChange && entry.index <= index && countsChanges) reached++;
  }
  return reached >= (schema.authRevision ?? 0);
}

/**
 * Returns whether an undamaged database has the state that results if every failing read rejects its transaction, as its client
 * saw. For any other doubtful request, the database must also show the rows of the result that the request can change.
 */
async function isOutcomeShown(source: ProvenSource, audit: AuditCase): Promise<boolean> {
  const { witnesses, result, pacer, disk } = audit;
  for (const { name, source: file, index, damage, origin } of witnesses.databases) {
    if (damage !== undefined || origin || index < result.index) continue;
    const shown = placeState(new BoltView(file), name);
    const links = linkEntries(source.index, shown, audit);
    const replayed = links && (await replayLinks(links, source, audit, { keepsTxnReads: true }));
    if (replayed?.revision !== shown.revision) continue;
    // Only the keys have a history, and only above the compaction.
    const isVisible = ({ index: doubtful, what }: RejectedEntry): boolean =>
      doubtful > result.index ||
      index === result.index ||
      (KEY_REQUESTS.includes(what) && shown.compactRevision <= result.revision);
    if (![...replayed.ambiguous, ...replayed.disputed].every(isVisible)) continue;
    const conflicts = await findConflictingKeys(placeState(replayed.rows, name), shown, { pacer, disk });
    const difference = await findDifferentRow(replayed.rows, shown.rows, ACCESS_BUCKETS, pacer);
    if (conflicts.size === 0 && difference === undefined) return true;
  }
  return false;
}

/** Returns the state before the entries of the result that are not known to be committed, if it has any. */
export async function stateBeforeTail(
  source: ProvenSource,
  audit: AuditCase,
): Promise<PlacedState | undefined> {
  const { committedIndex, result } = audit;
  if (committedIndex === undefined) return undefined;
  const links = linkEntries(source.index, result, audit)!.flatMap((link) =>
    link.after < committedIndex ? { ...link, upTo: Math.min(link.upTo, committedIndex) } : [],
  );
  if (links.length === 0) return source;
  const state = placeState((await replayLinks(links, source, audit, {}))!.rows, 'the committed state');
  return { ...state, term: links.at(-1)!.span.termAt(committedIndex) };
}
