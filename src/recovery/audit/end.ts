/** Places every WAL, and proves that no write was acknowledged after the result. */
import { listNames } from '../../bytes/disk/directory.ts';
import { crc32c } from '../../bytes/hash/crc32c.ts';
import { plural } from '../../bytes/text/humanize.ts';
import { countWrites } from '../../check/agreement/writes.ts';
import { ignoreDamage } from '../../errors.ts';
import { kindOfPath } from '../../format/datadir.ts';
import { CONF_CHANGE_TYPE } from '../../format/proto/raftpb.ts';
import { snapIndexOf } from '../../input/member-files.ts';
import { dataVersionOf } from '../../member/data-version.ts';
import type { EntrySpan, WalEntry } from '../../member/effective-wal.ts';
import { replayWal } from '../../member/replay.ts';
import { findConflictingKeys, type PlacedState, placeState } from '../../state/comparison.ts';
import { scanLastPosition } from '../../state/last-position.ts';
import { distinct, type Loss, namedKeys } from '../../state/losses.ts';
import { type Anchor, canFollow, findAnchors } from '../../state/rebuild/anchors.ts';
import { compareWals, endsInBump, rowsAt } from '../../state/shared-history.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { emptyDatabase } from '../../store/empty-database.ts';
import { valueOf } from '../../store/mvcc/key-value.ts';
import { eachRecord } from '../../store/mvcc/records.ts';
import { type SchemaState, schemaTraitsOf } from '../../store/schema/state.ts';
import { type AuditCase, describeEntries, nameKeysOf } from './case.ts';
import { isFromStart, isMajority } from './source.ts';
import { type DatabaseWitness, isUndamaged, type MemberWitness, type WalWitness } from './witnesses.ts';

/** Records the losses that the WALs show, and the limits on what is known about the end. */
export async function auditEnd(audit: AuditCase, isProven: boolean): Promise<void> {
  const { witnesses, result, claim, losses, limits } = audit;
  const wals = witnesses.wals.filter((one) => !isProven || isOfHistory(one, audit));
  if (claim.until) return;
  const foreign = witnesses.wals.filter((one) => !wals.includes(one));
  nameKeysOf(foreign, { after: 0, upTo: Infinity }, 'not-applied', audit);
  for (const one of foreign) markForeign(one, audit);
  const later = (reason: string): void =>
    void losses.push({
      kind: 'later-writes',
      message: `writes after revision ${result.revision} may be lost: ${reason}`,
    });
  const endLosses = new Map<WalWitness, string | undefined>();
  for (const one of wals) endLosses.set(one, await findEndLoss(one, audit, isProven));
  const intact = wals.filter((one) => endLosses.get(one) === undefined);
  // A member that has never had a leader may be one that etcd has recreated on an empty directory.
  const ends = withoutOldCopies(intact, wals, result.schema).filter(
    ({ wal }) => wal.hasNormalEntry || wal.lastIndex >= result.index,
  );
  // A restore replaces the state without any write, and only the database shows by what.
  for (const one of isProven ? wals : []) {
    const isShown = witnesses.databases.some(
      ({ member, damage }) => member && member === one.member && !damage,
    );
    if (!one.wal.isRestored || audit.ownWals.has(one)) continue;
    const reason = `${one.name} may be of a later restore`;
    if (!isShown) {
      later(reason);
      nameKeysOf([one], { after: 0, upTo: Infinity }, 'not-applied', audit);
    } else limits.push(reason);
  }
  const tail = findTail(wals, ends, audit);
  if (tail) {
    losses.push(tail);
    nameKeysOf(wals, { after: result.index, upTo: Infinity }, 'not-applied', audit);
  }
  const gap = findGap(wals, audit);
  if (gap) later(gap);
  findLaterUnused(audit).forEach(later);
  auditRenamedSegments(wals, audit);
  for (const one of wals) {
    if (await isPlaced(one, audit, isProven)) continue;
    if (isProven) markForeign(one, audit);
    const reason = `nothing shows that ${one.name} is older`;
    const hasOtherInput = witnesses.databases.some(({ member }) => member !== one.member);
    if (isProven) later(reason);
    else if (hasOtherInput) losses.push({ kind: 'history', message: `${reason}, or of the same history` });
    const spans = one.wal.spans().map((span) => span.entries({ after: 0, upTo: Infinity }));
    for (const key of distinct(...spans.map((entries) => namedKeys(entries, 'not-applied'))))
      audit.keys.push(key);
  }

  // The WAL of a member ends after its database, but does not show what a restore has put there.
  const isBoundedByWal = (member: MemberWitness | undefined): boolean =>
    member !== undefined && !(isProven && member.wal?.wal.isRestored && !audit.ownWals.has(member.wal));
  const open = [
    ...witnesses.unreadable,
    ...wals.flatMap((one) => (intact.includes(one) ? [] : `${one.name} ${endLosses.get(one)}`)),
    ...witnesses.members.flatMap(({ wal, walDir }) => (wal ? [] : `${walDir} has no segments`)),
    ...witnesses.databases.flatMap(({ name, member, isOpen }) =>
      isOpen && !isBoundedByWal(member) ? `the end of ${name} is unreadable` : [],
    ),
  ];
  const isReached = intact.some(
    ({ wal }) =>
      wal.lastIndex >= result.index &&
      (result.index <= wal.lastForcedIndex || (wal.termAt(result.index) ?? Infinity) >= (result.term ?? 0)),
  );
  if (isReached && isProven) limits.push(...open);
  else open.forEach(later);
  // A salvage may have taken the index from a page of before a restore, so the WAL's entries can be later after all.
  if (!isReached && !isProven && open.length === 0 && wals.some(({ member }) => member))
    later('no WAL reaches the last entry of the result');
  const reachedIds = wals.flatMap(({ wal }) =>
    wal.lastIndex >= result.index ? [wal.reader.metadata?.nodeId] : [],
  );
  const behind = intact.filter(({ wal }) => !reachedIds.includes(wal.reader.metadata?.nodeId));
  const changes = wals.flatMap(({ wal }) =>
    wal.cluster.events.flatMap(({ kind, index }) => (kind === 'change' ? index : [])),
  );
  const lastChange = Math.max(0, ...changes.filter((index) => index <= result.index));
  // A WAL that nothing ties to the result may be of a later restore. One that ends before the last change of the members
  // may be an old copy, because that change can have needed its vote.
  const tied = ends.filter(
    (one) =>
      (!isProven || audit.ownWals.has(one)) &&
      one.wal.lastIndex >= lastChange &&
      !hasRunLater(one, wals) &&
      !isUnpromoted(one),
  );
  const preallocated = tied.filter(({ wal }) => wal.reader.end!.verdict !== 'end');
  const voterCount = result.schema.members.filter(({ isLearner }) => !isLearner).length;
  if (!isReached) limits.push(wals.length > 0 ? 'no WAL reaches its last entry' : 'the inputs have no WAL');
  else if (limits.length === 0 && isMajority(behind, result.schema))
    limits.push('some directories are old copies, because most voters lack a committed entry');
  else if (!isMajority(tied, result.schema))
    limits.push(
      `the inputs hold the end of the WAL for ${countVoters(tied, result.schema)} of ${plural(voterCount, 'voter')}`,
    );
  else if (!isMajority(preallocated, result.schema))
    limits.push(
      `${tied.find((one) => !preallocated.includes(one))!.name} has no preallocated space, so it may be truncated`,
    );
  else if (!isMajority(preallocated, withPromotedLearners(result.schema)))
    limits.push('a learner may have been promoted, and the inputs then lack a majority of the voters');
  else if (changes.some((index) => index > result.index)) limits.push('the members were being changed');
}

/** Drops the WALs that have not reached the term of the last leader, if they are a majority. A majority has elected that leader. */
function withoutOldCopies(
  intact: readonly WalWitness[],
  all: readonly WalWitness[],
  schema: SchemaState,
): readonly WalWitness[] {
  const leaderTerm = Math.max(
    0,
    ...all.flatMap(({ wal }) => wal.spans().map((span) => span.termAt(span.lastIndex)!)),
  );
  const isBehind = ({ wal }: WalWitness): boolean => (wal.reader.state?.term ?? 0) < leaderTerm;
  const currentIds = all.flatMap((one) => (isBehind(one) ? [] : [one.wal.reader.metadata?.nodeId]));
  const behind = intact.filter(({ wal }) => !currentIds.includes(wal.reader.metadata?.nodeId));
  return isMajority(behind, schema) ? intact.filter((one) => !behind.includes(one)) : intact;
}

/** Records that the databases beside a WAL may be of another history, so that their other keys are named. */
function markForeign(one: WalWitness, { witnesses, rivals }: AuditCase): void {
  for (const database of witnesses.databases)
    if (database.member?.wal === one) rivals.set(database, 'foreign');
}

/** Returns whether the member was added as a learner, and not promoted. In etcd 3.4, an update clears that flag in its row. */
function isUnpromoted({ wal: { cluster, reader } }: WalWitness): boolean {
  const types = cluster.events.flatMap((event) =>
    event.kind === 'change' && event.change.nodeId === reader.metadata?.nodeId ? event.change.type : [],
  );
  return types.includes(CONF_CHANGE_TYPE.addLearnerNode) && !types.includes(CONF_CHANGE_TYPE.addNode);
}

/** Returns whether another WAL has voted for the member in a term that its own WAL lacks. A candidate logs its term first. */
function hasRunLater({ wal: { reader } }: WalWitness, wals: readonly WalWitness[]): boolean {
  const id = reader.metadata?.nodeId;
  return wals.some(({ wal }) => id !== undefined && (wal.votes.get(id) ?? 0) > (reader.state?.term ?? 0));
}

/** Returns a sentence for each unused database that is later than the result. */
function findLaterUnused({ witnesses, result }: AuditCase): string[] {
  // A restore numbers the entries anew.
  const isRenumbered = witnesses.wals.some(({ wal }) => wal.isRestored);
  return [...witnesses.unused].flatMap(([path, { revision, index }]) => {
    if (revision > result.revision) return `${path} reaches revision ${revision}, and is not an input`;
    const hasLaterEntry = index > result.index && !isRenumbered;
    return hasLaterEntry ? `${path} reaches entry ${index}, and is not an input` : [];
  });
}

/**
 * Records a loss for the committed writes that only a renamed segment holds. For example, etcd takes a zeroed sector for a
 * torn write, and cuts off all that follows.
 */
function auditRenamedSegments(
  wals: readonly WalWitness[],
  { witnesses, result, losses, keys }: AuditCase,
): void {
  const isDropped = ({ index, term }: WalEntry): boolean => {
    const terms = wals.flatMap(({ wal }) => wal.termAt(index) ?? []);
    return terms.length > 0 ? !terms.includes(term) : index > result.index;
  };
  for (const { wal, name } of witnesses.renamed) {
    function* dropped(upTo: number): Generator<WalEntry> {
      for (const span of wal.spans())
        for (const entry of span.entries({ after: 0, upTo })) if (isDropped(entry)) yield entry;
    }
    const count = countWrites(dropped(wal.commit));
    if (count === 0) continue;
    const message = `the WAL has lost at least ${plural(count, 'committed write')}, which ${name} still holds`;
    losses.push({ kind: 'entries', message });
    for (const key of distinct(namedKeys(dropped(Infinity), 'not-applied'))) keys.push(key);
  }
}

/** etcd 3.5 did not always write a promotion to the database. */
function withPromotedLearners(schema: SchemaState): SchemaState {
  if (!schemaTraitsOf(schema).usesV2Store) return schema;
  return { ...schema, members: schema.members.map((member) => ({ ...member, isLearner: false })) };
}

function countVoters(wals: readonly WalWitness[], { members }: SchemaState): number {
  return members.filter(
    ({ id, isLearner }) => !isLearner && wals.some(({ wal }) => wal.reader.metadata?.nodeId === id),
  ).length;
}

/** Returns whether nothing shows that the WAL is of another history. Records a loss otherwise. */
function isOfHistory(one: WalWitness, { result, ownWals, losses }: AuditCase): boolean {
  const { wal, name } = one;
  const own = [...ownWals].map((other) => other.wal);
  const ids = [...result.schema.members.map(({ id }) => id), ...result.schema.removedMembers];
  const { nodeId, clusterId } = wal.reader.metadata ?? {};
  const isStranger =
    nodeId !== undefined && !ids.includes(nodeId) && schemaTraitsOf(result.schema).keepsBucketsCurrent;
  const isOther =
    own.some((other) => other !== wal && compareWals(wal, other) === 'different') ||
    own.some(
      (other) =>
        (other.reader.metadata?.clusterId ?? clusterId) !== (clusterId ?? other.reader.metadata?.clusterId),
    ) ||
    (!ownWals.has(one) &&
      wal.hasNormalEntry &&
      ((isStranger && wal.lastIndex <= result.index) || (wal.isRestored && own.some(isFromStart))));
  if (isOther)
    losses.push({ kind: 'history', message: `${name} is of another history, and may hold later writes` });
  return !isOther;
}

/**
 * Returns whether the indexes of a WAL can be compared with that of the result. A new cluster numbers its entries anew, so a
 * WAL that is not tied to the result must lead to an earlier state of it, or hold a write that the result has.
 */
async function isPlaced(one: WalWitness, audit: AuditCase, isProven: boolean): Promise<boolean> {
  const { result, ownWals, pacer, disk } = audit;
  const entries = (): Iterable<WalEntry> => one.wal.entries({ after: 0, upTo: result.index });
  if (ownWals.has(one) || countWrites(entries()) === 0) return true;
  const isEarlier = async (state: PlacedState | undefined): Promise<boolean> =>
    state !== undefined &&
    state.revision <= result.revision &&
    (await findConflictingKeys(state, result, { pacer, disk })).size === 0;
  const committed = isProven ? await replayMember(one, one.wal.commit, audit) : undefined;
  if (committed && !(await isEarlier(committed))) return false;
  const anchors = await findAnchors(result.rows, entries(), pacer).catch(ignoreDamage);
  // A salvage may have taken entries from before a restore, which has raised the revision without an entry.
  if (anchors?.length && !isProven)
    return endsInBump(result.rows, result.revision) || canFollow(anchors.at(-1)!, result);
  if (anchors?.length && (committed || (await hasUniqueValue(anchors, audit)))) return true;
  // Without a common write, a conflict in the uncommitted entries may show another history.
  if (!committed || !(await isEarlier(await replayMember(one, one.wal.lastIndex, audit)))) return false;
  // A new cluster contradicts nothing either. `databases.ts` states this limit for a member with an undamaged database.
  const hasDatabase = audit.witnesses.databases.some(
    ({ member, damage }) => member && member === one.member && !damage,
  );
  if (!hasDatabase) audit.limits.push(`nothing shows that ${one.name} is older, and not of a newer cluster`);
  return true;
}

/** Returns whether an anchor has a value that no other record has. Another history can repeat the other values by chance. */
async function hasUniqueValue(anchors: readonly Anchor[], { result, pacer }: AuditCase): Promise<boolean> {
  const counts = new Map<number, number>();
  for (const { revision } of anchors)
    for (const { value } of rowsAt(result.rows, revision) ?? []) counts.set(crc32c(valueOf(value)), 0);
  await eachRecord(result.rows, { pacer }, ({ valueStart, valueEnd }, { value }) => {
    const digest = crc32c(value.subarray(valueStart, valueEnd));
    if (counts.has(digest)) counts.set(digest, counts.get(digest)! + 1);
  });
  return [...counts.values()].includes(1);
}

/** Returns the state to which a WAL leads by the result's index. Returns undefined if it has no undamaged base. */
async function replayMember(
  { wal, member, name }: WalWitness,
  commit: number,
  { witnesses, result, pacer }: AuditCase,
): Promise<PlacedState | undefined> {
  const database = witnesses.databases.find(
    (one) => member !== undefined && one.member === member && one.damage === undefined,
  );
  if ((database?.index ?? 0) + 1 < wal.firstIndex || (!database && !isFromStart(wal))) return undefined;
  const version = dataVersionOf(database?.schema, wal);
  const rows = new Overlay(new BoltView(database?.source ?? emptyDatabase(name, version).source));
  const options = {
    version,
    commit,
    upTo: result.index,
    hasTerm: false,
    passwordCost: THROWAWAY_PASSWORD_COST,
    pacer,
  };
  const replay = await replayWal(rows, wal, options).catch(ignoreDamage);
  return replay && placeState(rows, name);
}

/** Returns the reason why the WAL may have had more entries. A torn write and a zeroed end look the same. */
async function findEndLoss(
  { wal, member, endLoss }: WalWitness,
  audit: AuditCase,
  isProven: boolean,
): Promise<string | undefined> {
  const databases = audit.witnesses.databases.filter(
    (database) => member !== undefined && database.member === member,
  );
  if (endLoss !== undefined) return endLoss;
  // A member receives a database before its WAL records that.
  const installed = databases.filter(({ name }) => kindOfPath(name) === 'database');
  if (installed.some(({ index, damage }) => (damage === undefined || !isProven) && index > wal.lastIndex))
    return 'ends before its database';
  if (wal.reader.end!.verdict !== 'torn') return undefined;
  const isRestIntact =
    member !== undefined &&
    databases.every(({ damage }) => damage === undefined) &&
    (await isUndamaged(member)) &&
    !(isProven && (await hasLaterPage(installed, audit)));
  return isRestIntact ? undefined : 'ends in a torn write or in damage';
}

/** Returns whether any page has a later revision than the result. A stale meta page leaves such pages outside of the tree. */
async function hasLaterPage(
  databases: readonly DatabaseWitness[],
  { result, pacer }: AuditCase,
): Promise<boolean> {
  for (const { source, metas } of databases) {
    const { revision } = await scanLastPosition({ source, pageSize: metas!.pageSize, pacer });
    if (revision > result.revision) return true;
  }
  return false;
}

/** Returns a loss for the writes after the result, unless they certainly were never acknowledged. */
function findTail(
  wals: readonly WalWitness[],
  intact: readonly WalWitness[],
  audit: AuditCase,
): Loss | undefined {
  const { result, claim } = audit;
  const { index, term = 0 } = result;
  const snapIndex = lastSnapIndex(wals, audit);
  // A majority that lacks an entry counts only if one of them has got as far as the result. Others are old copies.
  const isLackedByMajority = (span: EntrySpan, at: number): boolean => {
    const holds = ({ wal }: WalWitness): boolean => wal.termAt(at) === span.termAt(at) || wal.firstIndex > at;
    const holderIds = wals.filter(holds).map(({ wal }) => wal.reader.metadata?.nodeId);
    const lacking = intact.filter(({ wal }) => !holderIds.includes(wal.reader.metadata?.nodeId));
    return isMajority(lacking, result.schema) && lacking.some(({ wal }) => wal.lastIndex >= index);
  };
  let loss: Loss | undefined;
  for (const span of wals.flatMap(({ wal }) => wal.spans())) {
    const lastTerm = span.termAt(span.lastIndex)!;
    // An entry of a later term shows that the result holds an entry that was replaced.
    if (
      result.term !== undefined &&
      lastTerm > term &&
      span.firstIndex <= index &&
      span.termAt(index) !== term
    )
      return {
        kind: 'later-writes',
        message: `entry ${span.lastIndex} of term ${lastTerm} replaces entries of the result`,
      };
    // A later leader replaces only entries that are not committed.
    if (lastTerm < term && span.commit <= index) continue;
    let upTo = span.lastIndex;
    while (
      upTo > Math.max(index, span.commit, snapIndex, span.firstIndex - 1) &&
      isLackedByMajority(span, upTo)
    )
      upTo--;
    const count = countWrites(span.entries({ after: index, upTo }));
    if (count === 0) continue;
    const entries = `${describeEntries(Math.max(index + 1, span.firstIndex), upTo)} with ${plural(count, 'write')}`;
    const isTail =
      span.firstIndex <= index + 1 && countWrites(span.entries({ after: index, upTo: span.commit })) === 0;
    if (!isTail || claim.keepsTail) return { kind: 'later-writes', message: `the result lacks ${entries}` };
    loss ??= { kind: 'uncommitted', message: `${entries} may not be committed; --keep-tail applies them` };
  }
  return loss;
}

/** Returns the last entry up to which the WALs continue `index` without a gap. */
export function lastWithoutGap(wals: readonly WalWitness[], index: number): number {
  const spans = wals.flatMap(({ wal }) => wal.spans()).sort((a, b) => a.firstIndex - b.firstIndex);
  return spans.reduce((at, span) => (span.firstIndex <= at + 1 ? Math.max(at, span.lastIndex) : at), index);
}

/** Returns a sentence if an entry after the result must have existed, but no WAL holds it. */
function findGap(wals: readonly WalWitness[], audit: AuditCase): string | undefined {
  const reach = lastWithoutGap(wals, audit.result.index);
  const last = Math.max(
    ...wals.flatMap(({ wal }) => [wal.lastIndex, wal.commit, wal.segments.at(-1)!.index - 1]),
    lastSnapIndex(wals, audit),
  );
  if (last > reach) return `entry ${reach + 1} is missing, and the cluster has reached entry ${last}`;
  // A hard state behind damage can commit entries that have replaced the readable ones.
  const committed = lastCommittedWithoutGap(wals, audit.result.index);
  const ahead = wals.find(({ wal }) => wal.commit > committed);
  return ahead && `${ahead.name} has committed entry ${committed + 1}, but that entry may be unreadable`;
}

/** Like {@link lastWithoutGap}, for the entries that a hard state certainly refers to. */
function lastCommittedWithoutGap(wals: readonly WalWitness[], index: number): number {
  const states = wals.flatMap(({ wal }) => wal.reader.state ?? []);
  const commitOf = (span: EntrySpan): number =>
    Math.max(span.commit, ...states.map(({ term, commit }) => (span.termAt(commit) === term ? commit : 0)));
  const spans = wals.flatMap(({ wal }) => wal.spans()).sort((a, b) => a.firstIndex - b.firstIndex);
  return spans.reduce((at, span) => (span.firstIndex <= at + 1 ? Math.max(at, commitOf(span)) : at), index);
}

/** Returns the highest index in the name of a raft snapshot, or 0. All entries up to it are committed. */
function lastSnapIndex(wals: readonly WalWitness[], { witnesses }: AuditCase): number {
  const names = witnesses.members.flatMap(({ snapDir, wal }) =>
    wal && !wals.includes(wal) ? [] : listNames(snapDir),
  );
  return Math.max(0, ...names.map((name) => snapIndexOf(name) ?? 0), ...witnesses.snapIndexes);
}
