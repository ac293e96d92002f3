/**
 * Requires that no WAL shows or hides a write after the result, and counts the voters whose WALs end there.
 *
 * A member that has never had a leader does not count, because etcd may have recreated it on an empty directory.
 * Neither does a WAL that ends before the last change of the members, because it may be an old copy.
 *
 * A WAL that ends cleanly is assumed to have ended there, unless another input has a later entry, or a later vote for
 * that member. A torn write and a zeroed end look the same, so a torn end is intact only if `verify` finds no other
 * damage in that member. An unreadable end is a limit if another WAL ends intact, and a loss otherwise. A last segment
 * without preallocated space was truncated, which is a limit too.
 */
import { listNames } from '../../base/fs/directory.ts';
import { plural } from '../../base/text/humanize.ts';
import { countWrites } from '../../check/agreement/writes.ts';
import { kindOfPath } from '../../format/datadir.ts';
import { CONF_CHANGE_TYPE } from '../../format/proto/raftpb.ts';
import { parseSnapIndex } from '../../input/member-files.ts';
import type { EntrySpan, WalEntry } from '../../datadir/effective-wal.ts';
import { listUnstarted } from '../../datadir/membership.ts';
import type { PlacedState } from '../evidence/comparison.ts';
import { distinct, type Loss, namedKeys } from '../evidence/losses.ts';
import { type SchemaState, schemaTraitsOf } from '../../store/schema/state.ts';
import { describeMissingEntry } from '../../datadir/wal-reading.ts';
import {
  ALL_ENTRIES,
  type AuditCase,
  databasesBeside,
  describeEntries,
  isIntact,
  reportLoss,
  nameWrittenKeys,
  type LossOrLimit,
  type LossesAndLimits,
  type Rule,
} from './case.ts';
import { isMajority } from './source.ts';
import { isOfOtherHistory, markForeign, placeWal } from './wals.ts';
import { type ScannedDatabase, isUndamaged, type ScannedMember, type ScannedWal } from './scans.ts';
import type { ResultScan } from './result-scan.ts';

interface EndCase extends AuditCase {
  /** Whether the result has a proven source. */
  isProven: boolean;
  /** The result without its uncommitted entries. The voters are counted there. */
  committed: PlacedState;
  anchors: ResultScan['anchors'];
}

/** The facts about the ends of the WALs. */
interface Ends extends EndCase {
  /** The WALs that may be of the result's history. */
  wals: readonly ScannedWal[];
  /** The WALs that end intact. */
  intact: readonly ScannedWal[];
  /** The intact WALs whose end is also that of their member. */
  current: readonly ScannedWal[];
  /** A sentence for each input whose end is unreadable. */
  open: readonly string[];
  /** Whether an intact WAL holds the last entry of the result. */
  isReached: boolean;
}

/** The number of voters whose WALs end intact at the result, and the number of all voters. */
export interface WalEnds {
  endedCount: number;
  voterCount: number;
  /** The entry at which they are counted, if the result has uncommitted entries after it. */
  committedIndex?: number;
}

const END_RULES: ReadonlyArray<Rule<[Ends]>> = [
  auditLaterRestores,
  auditTail,
  auditGap,
  auditUnusedDatabases,
  auditRenamedSegments,
  auditPlaces,
  auditOpenInputs,
  auditVoters,
];

/** Returns undefined if `--until` names an earlier point, or if no WAL reaches the result. */
export async function* auditEnd(audit: EndCase): LossesAndLimits<WalEnds | undefined> {
  const { scans, claim, isProven, committed } = audit;
  const foreign = isProven ? scans.wals.filter((scan) => isOfOtherHistory(scan, audit)) : [];
  for (const { name } of foreign)
    yield reportLoss('history', `${name} is of another history, and may hold later writes`);
  if (claim.until) return undefined;
  yield nameWrittenKeys(foreign, ALL_ENTRIES, 'not-applied');
  for (const scan of foreign) yield* markForeign(scan, audit);
  const wals = scans.wals.filter((scan) => !foreign.includes(scan));
  const ends = await readEnds(wals, audit);
  for (const rule of END_RULES) yield* rule(ends);
  const voters = committed.schema.members.filter(({ isLearner }) => !isLearner);
  const ids = countedWals(ends).map(({ wal }) => wal.reader.metadata?.nodeId);
  const endedCount = voters.filter(({ id }) => ids.includes(id)).length;
  const tail = committed !== audit.result && { committedIndex: committed.index };
  return ends.isReached ? { endedCount, voterCount: voters.length, ...tail } : undefined;
}

async function readEnds(wals: readonly ScannedWal[], audit: EndCase): Promise<Ends> {
  const { scans, result, isProven } = audit;
  const endLosses = new Map<ScannedWal, string | undefined>();
  for (const scan of wals) endLosses.set(scan, await findEndLoss(scan, audit));
  const intact = wals.filter((scan) => endLosses.get(scan) === undefined);
  // A member that has never had a leader may be one that etcd has recreated on an empty directory.
  const current = withoutOldCopies(intact, wals, result.schema).filter(
    ({ wal }) => wal.hasNormalEntry || wal.lastIndex >= result.index,
  );
  // The WAL of a member ends after its database, but does not show what a restore has put there.
  const isBoundedByWal = (member: ScannedMember | undefined): boolean =>
    member !== undefined && !(isProven && member.wal && isOtherRestore(member.wal, audit));
  const open = [
    ...scans.unreadable,
    ...wals.flatMap((scan) => (intact.includes(scan) ? [] : `${scan.name} ${endLosses.get(scan)}`)),
    ...scans.members.flatMap(({ wal, walDir }) => (wal ? [] : `${walDir} has no segments`)),
    ...scans.databases.flatMap(({ name, member, isOpen }) =>
      isOpen && !isBoundedByWal(member) ? `the end of ${name} is unreadable` : [],
    ),
  ];
  const isReached = intact.some((scan) => reaches(scan, result));
  return { ...audit, wals, intact, current, open, isReached };
}

function reaches({ wal }: ScannedWal, { index, term = 0 }: PlacedState): boolean {
  return wal.lastIndex >= index && (index <= wal.lastForcedIndex || (wal.termAt(index) ?? Infinity) >= term);
}

const isOtherRestore = (scan: ScannedWal, { ownWals }: AuditCase): boolean =>
  scan.wal.isRestored && !ownWals.has(scan);

function laterWrites(reason: string, { result }: AuditCase): LossOrLimit {
  return reportLoss('later-writes', `writes after revision ${result.revision} may be lost: ${reason}`);
}

/** A restore replaces the state without any write, and only the database shows by what. */
function* auditLaterRestores(ends: Ends): Iterable<LossOrLimit> {
  for (const scan of ends.isProven ? ends.wals : []) {
    if (!isOtherRestore(scan, ends)) continue;
    const reason = `${scan.name} may be of a later restore`;
    if (databasesBeside(scan, ends).some(isIntact)) yield { limit: reason };
    else yield { ...laterWrites(reason, ends), ...nameWrittenKeys([scan], ALL_ENTRIES, 'not-applied') };
  }
}

function* auditTail(ends: Ends): Iterable<LossOrLimit> {
  const { wals, current, result } = ends;
  const loss = findTail(wals, current, ends);
  if (loss) yield { loss, ...nameWrittenKeys(wals, { after: result.index, upTo: Infinity }, 'not-applied') };
}

function* auditGap(ends: Ends): Iterable<LossOrLimit> {
  const gap = findGap(ends.wals, ends);
  if (gap) yield laterWrites(gap, ends);
}

/** Reports each database that is no input, and is later than the result. */
function* auditUnusedDatabases(ends: Ends): Iterable<LossOrLimit> {
  const { scans, result } = ends;
  // A restore numbers the entries anew.
  const isRenumbered = scans.wals.some(({ wal }) => wal.isRestored);
  for (const [path, { revision, index }] of scans.unused)
    if (revision > result.revision)
      yield laterWrites(`${path} reaches revision ${revision}, and is not an input`, ends);
    else if (index > result.index && !isRenumbered)
      yield laterWrites(`${path} reaches entry ${index}, and is not an input`, ends);
}

/**
 * Reports the committed writes that only a renamed segment holds. For example, etcd takes a zeroed sector for a
 * torn write, and cuts off all that follows.
 */
function* auditRenamedSegments({ wals, scans, result }: Ends): Iterable<LossOrLimit> {
  const isDropped = ({ index, term }: WalEntry): boolean => {
    const terms = wals.flatMap(({ wal }) => wal.termAt(index) ?? []);
    return terms.length > 0 ? !terms.includes(term) : index > result.index;
  };
  for (const { wal, name } of scans.renamed) {
    function* dropped(upTo: number): Generator<WalEntry> {
      for (const span of wal.spans())
        for (const entry of span.entries({ after: 0, upTo })) if (isDropped(entry)) yield entry;
    }
    const count = countWrites(dropped(wal.commit));
    if (count === 0) continue;
    const message = `the WAL has lost at least ${plural(count, 'committed write')}, which ${name} still holds`;
    yield { ...reportLoss('entries', message), keys: distinct(namedKeys(dropped(Infinity), 'not-applied')) };
  }
}

/** Reports each WAL that may be of a newer cluster. */
async function* auditPlaces(ends: Ends): LossesAndLimits {
  const { wals, scans, isProven } = ends;
  for (const scan of wals) {
    const place = await placeWal(scan, ends, { isProven, anchors: ends.anchors.get(scan) ?? [] });
    const reason = `nothing shows that ${scan.name} is older`;
    // `databases.ts` states this limit for a member with an undamaged database.
    if (place === 'unrefuted' && !databasesBeside(scan, ends).some(isIntact))
      yield { limit: `${reason}, and not of a newer cluster` };
    if (place !== 'unplaced') continue;
    if (isProven) yield* [...markForeign(scan, ends), laterWrites(reason, ends)];
    else if (scans.databases.some(({ member }) => member !== scan.member))
      yield reportLoss('history', `${reason}, or of the same history`);
    yield {
      keys: distinct(...scan.wal.spans().map((span) => namedKeys(span.entries(ALL_ENTRIES), 'not-applied'))),
    };
  }
}

/** An unreadable end can hide later writes. It is only a limit if another WAL reaches a proven result. */
function* auditOpenInputs(ends: Ends): Iterable<LossOrLimit> {
  const { wals, open, isReached, isProven } = ends;
  for (const reason of open) yield isReached && isProven ? { limit: reason } : laterWrites(reason, ends);
  // A salvage may have taken the index from a page of before a restore, so the WAL's entries can be later after all.
  if (!isReached && !isProven && open.length === 0 && wals.some(({ member }) => member))
    yield laterWrites('no WAL reaches the last entry of the result', ends);
}

/** States the first reason why a majority of the voters may have acknowledged a later write. */
function* auditVoters(ends: Ends): Iterable<LossOrLimit> {
  const limit = findMissingMajority(ends);
  if (limit) yield { limit };
}

/** A voter that has not started has no writes. This stays a limit, because the files may be older than its start. */
function describeOtherVoters(counted: readonly ScannedWal[], schema: SchemaState): string {
  const recording = schemaTraitsOf(schema).updatesMemberRows ? [schema.members] : [];
  const ids = [
    ...listUnstarted({ recording, others: [] }).map(({ id }) => id),
    ...counted.map(({ wal }) => wal.reader.metadata?.nodeId),
  ];
  return schema.members.every(({ id, isLearner }) => isLearner || ids.includes(id))
    ? 'the other voters had not started yet'
    : 'the other voters may have later writes';
}

function findMissingMajority(ends: Ends): string | undefined {
  const { wals, intact, committed, isReached } = ends;
  const { schema, index } = committed;
  if (!isReached) return wals.length > 0 ? 'no WAL reaches its last entry' : 'the inputs have no WAL';
  const reachedIds = wals.flatMap(({ wal }) => (wal.lastIndex >= index ? [wal.reader.metadata?.nodeId] : []));
  const behind = intact.filter(({ wal }) => !reachedIds.includes(wal.reader.metadata?.nodeId));
  if (isMajority(behind, schema))
    return 'some directories are old copies, because most voters lack a committed entry';
  const counted = countedWals(ends);
  if (!isMajority(counted, schema)) return describeOtherVoters(counted, schema);
  const cut = counted.filter(({ wal }) => wal.reader.end!.verdict === 'end');
  const whole = counted.filter((scan) => !cut.includes(scan));
  if (!isMajority(whole, schema)) return `${cut[0]!.name} has no preallocated space, so it may be truncated`;
  if (!isMajority(whole, withPromotedLearners(schema)))
    return 'a learner may have been promoted, and the inputs then lack a majority of the voters';
  return changesOfMembers(wals).some((at) => at > index) ? 'the members were being changed' : undefined;
}

/**
 * Returns the WALs that count as the end of their member. A WAL whose history is unproven may be of a later restore.
 * One that ends before the last change of the members may be an old copy, because that change can have needed its vote.
 */
function countedWals({ wals, current, ownWals, isProven, committed }: Ends): ScannedWal[] {
  const lastChange = Math.max(0, ...changesOfMembers(wals).filter((index) => index <= committed.index));
  const isOldCopy = (scan: ScannedWal): boolean => scan.wal.lastIndex < lastChange || hasRunLater(scan, wals);
  return current.filter(
    (scan) => (!isProven || ownWals.has(scan)) && !isOldCopy(scan) && !isUnpromoted(scan),
  );
}

function changesOfMembers(wals: readonly ScannedWal[]): number[] {
  return wals.flatMap(({ wal }) =>
    wal.cluster.events.flatMap(({ kind, index }) => (kind === 'change' ? index : [])),
  );
}

/** Drops the WALs that have not reached the term of the last leader, if they are a majority. A majority has elected that leader. */
function withoutOldCopies(
  intact: readonly ScannedWal[],
  all: readonly ScannedWal[],
  schema: SchemaState,
): readonly ScannedWal[] {
  const leaderTerm = Math.max(
    0,
    ...all.flatMap(({ wal }) => wal.spans().map((span) => span.termAt(span.lastIndex)!)),
  );
  const isBehind = ({ wal }: ScannedWal): boolean => (wal.reader.state?.term ?? 0) < leaderTerm;
  const currentIds = all.flatMap((scan) => (isBehind(scan) ? [] : [scan.wal.reader.metadata?.nodeId]));
  const behind = intact.filter(({ wal }) => !currentIds.includes(wal.reader.metadata?.nodeId));
  return isMajority(behind, schema) ? intact.filter((scan) => !behind.includes(scan)) : intact;
}

/** Returns whether the member was added as a learner, and not promoted. In etcd 3.4, an update clears that flag in its row. */
function isUnpromoted({ wal: { cluster, reader } }: ScannedWal): boolean {
  const types = cluster.events.flatMap((event) =>
    event.kind === 'change' && event.change.nodeId === reader.metadata?.nodeId ? event.change.type : [],
  );
  return types.includes(CONF_CHANGE_TYPE.addLearnerNode) && !types.includes(CONF_CHANGE_TYPE.addNode);
}

/** Returns whether another WAL has voted for the member in a term that its own WAL lacks. A candidate logs its term first. */
function hasRunLater({ wal: { reader } }: ScannedWal, wals: readonly ScannedWal[]): boolean {
  const id = reader.metadata?.nodeId;
  return wals.some(({ wal }) => id !== undefined && (wal.votes.get(id) ?? 0) > (reader.state?.term ?? 0));
}

/** etcd 3.5 did not always write a promotion to the database. */
function withPromotedLearners(schema: SchemaState): SchemaState {
  if (!schemaTraitsOf(schema).usesV2Store) return schema;
  return { ...schema, members: schema.members.map((member) => ({ ...member, isLearner: false })) };
}

/** Returns the reason why the WAL may have had more entries. A torn write and a zeroed end look the same. */
async function findEndLoss(scan: ScannedWal, audit: EndCase): Promise<string | undefined> {
  const { isProven } = audit;
  const { wal, member, endLoss } = scan;
  const databases = databasesBeside(scan, audit);
  if (endLoss !== undefined) return endLoss;
  // A member receives a database before its WAL records that.
  const installed = databases.filter(({ name }) => kindOfPath(name) === 'database');
  if (installed.some(({ index, damage }) => (damage === undefined || !isProven) && index > wal.lastIndex))
    return 'ends before its database';
  if (wal.reader.end!.verdict !== 'torn') return undefined;
  const isRestIntact =
    member !== undefined &&
    databases.every(isIntact) &&
    (await isUndamaged(member)) &&
    !(isProven && (await hasLaterPage(installed, audit)));
  return isRestIntact ? undefined : 'ends in a torn write or in damage';
}

/** Returns whether any page has a later revision than the result. A stale meta page leaves such pages outside of the tree. */
async function hasLaterPage(databases: readonly ScannedDatabase[], { result }: AuditCase): Promise<boolean> {
  for (const { facts } of databases) if ((await facts.lastPosition()).revision > result.revision) return true;
  return false;
}

/** Returns a loss for the writes after the result, unless they certainly were never acknowledged. */
function findTail(
  wals: readonly ScannedWal[],
  intact: readonly ScannedWal[],
  audit: AuditCase,
): Loss | undefined {
  const { result, claim } = audit;
  const { index, term = 0 } = result;
  const snapIndex = lastSnapIndex(wals, audit);
  // A majority that lacks an entry counts only if one of them has got as far as the result. Others are old copies.
  const isLackedByMajority = (span: EntrySpan, at: number): boolean => {
    const holds = ({ wal }: ScannedWal): boolean => wal.termAt(at) === span.termAt(at) || wal.firstIndex > at;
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
    if (!isTail || claim.keepTail) return { kind: 'later-writes', message: `the result lacks ${entries}` };
    loss ??= { kind: 'uncommitted', message: `${entries} may not be committed; --keep-tail applies them` };
  }
  return loss;
}

/** Returns a sentence if an entry after the result must have existed, but no WAL holds it. */
function findGap(wals: readonly ScannedWal[], audit: AuditCase): string | undefined {
  const place = { index: audit.result.index, snapIndex: lastSnapIndex(wals, audit) };
  const missing = describeMissingEntry(
    wals.map(({ wal }) => wal),
    place,
  );
  if (missing) return missing;
  // A hard state behind damage can commit entries that have replaced the readable ones.
  const committed = lastCommittedWithoutGap(wals, audit.result.index);
  const ahead = wals.find(({ wal }) => wal.commit > committed);
  return ahead && `${ahead.name} has committed entry ${committed + 1}, but that entry may be unreadable`;
}

/** Returns the last entry that follows `index` without a gap, and that a hard state certainly refers to. */
function lastCommittedWithoutGap(wals: readonly ScannedWal[], index: number): number {
  const states = wals.flatMap(({ wal }) => wal.reader.state ?? []);
  const provenCommit = (span: EntrySpan): number =>
    Math.max(span.commit, ...states.map(({ term, commit }) => (span.termAt(commit) === term ? commit : 0)));
  const spans = wals.flatMap(({ wal }) => wal.spans()).sort((a, b) => a.firstIndex - b.firstIndex);
  return spans.reduce(
    (at, span) => (span.firstIndex <= at + 1 ? Math.max(at, provenCommit(span)) : at),
    index,
  );
}

/** Returns the highest index in the name of a raft snapshot, or 0. All entries up to it are committed. */
function lastSnapIndex(wals: readonly ScannedWal[], { scans }: AuditCase): number {
  const names = scans.members.flatMap(({ snapDir, wal }) =>
    wal && !wals.includes(wal) ? [] : listNames(snapDir),
  );
  return Math.max(0, ...names.map((name) => parseSnapIndex(name) ?? 0), ...scans.snapIndexes);
}
