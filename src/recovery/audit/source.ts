/**
 * Proves that the result is an undamaged database, or the empty one, plus committed WAL entries without a gap.
 *
 * The audit applies the entries itself, and compares every row. A state is the keys, leases, users and roles, without
 * the order of the permissions in a role. A file whose damage is not located counts only if other inputs confirm each
 * of its live values.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { listNames } from '../../base/fs/directory.ts';
import { countWrites, mustWrite } from '../../check/agreement/writes.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { CONF_CHANGE_TYPE } from '../../format/proto/raftpb.ts';
import { parseSnapName } from '../../format/snap/file.ts';
import { detectDataVersion, findUnsupportedVersion } from '../../datadir/data-version.ts';
import { type EntrySpan, isCertainSpan } from '../../datadir/effective-wal.ts';
import { type PlacedState, placeState } from '../evidence/comparison.ts';
import { writeIn } from '../evidence/shared-history.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { emptyDatabase } from '../../store/empty-database.ts';
import { describePart, startsHistory } from '../../store/schema/origin.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import type { Version } from '../../store/versions.ts';
import {
  type AuditCase,
  isIntact,
  type LossesAndLimits,
  nameWrittenKeys,
  placeTree,
  type ProvenSource,
  reportAnyKey,
  reportLoss,
  type SourceGaps,
  type StoredState,
} from './case.ts';
import { type EntryLink, linkedEntries, linkEntries, replayLinks } from './links.ts';
import { replayAndCompare } from './outcomes.ts';
import { findHistoryDoubt } from './restores.ts';
import { findOwnWals } from './same-history.ts';
import type { ScannedDatabase, ScannedWal } from './scans.ts';

export const EMPTY_NAME = 'an empty database';

/** The outcome of the proof. Without a source, the result does not follow from any input. */
export interface Proof {
  audit: AuditCase;
  source?: ProvenSource & SourceGaps;
}

export async function* proveSource(unproven: AuditCase): LossesAndLimits<Proof> {
  const opened = await openSource(unproven);
  if (typeof opened === 'string') {
    yield reportLoss('unproven', opened);
    return { audit: unproven };
  }
  const { scan, index } = opened;
  // The scan of a restored member has no origin, but a record of a later version is never void.
  const stored = scan?.schema?.storedOrigin;
  if (stored?.isNewer) yield reportLoss('unproven', `${scan!.name} is in doubt: ${stored.doubt}`);
  const prefix = scan?.origin?.prefix;
  if (prefix !== undefined) yield reportLoss('unproven', `${scan!.name} ${describePart(prefix)}`);
  if (scan?.origin?.isLossy)
    yield reportLoss(
      'unproven',
      `${scan.name} is itself a partial recovery: ${scan.origin.changes.join('; ')}`,
    );
  const { ownWals, ...gaps } = yield* findOwnWals(unproven, opened);
  const audit = { ...unproven, ownWals };
  const { result } = audit;
  const links = linkEntries(index, result, audit);
  const problem = links
    ? yield* followLinks(links, opened, audit)
    : 'no WAL that is provably of its history holds the entries without a gap';
  if (problem === undefined) {
    const term = result.term ?? links!.at(-1)?.span.termAt(result.index) ?? opened.term;
    return { audit: { ...audit, result: { ...result, term } }, source: { ...opened, ...gaps } };
  }
  yield nameWrittenKeys(audit.scans.wals, { after: index, upTo: result.index }, 'replayed');
  yield reportAnyKey(
    'unproven',
    `any key may be wrong or missing: the result does not provably follow from ${scan?.name ?? EMPTY_NAME} (${problem})`,
  );
  return { audit };
}

/** Returns the reason why the entries do not lead from the source to the result, if there is one. */
async function* followLinks(
  links: readonly EntryLink[],
  source: ProvenSource,
  audit: AuditCase,
): LossesAndLimits<string | undefined> {
  const last = links.at(-1);
  for (const findObstacle of last ? OBSTACLES : []) {
    const obstacle = findObstacle(links, source, audit);
    if (obstacle !== undefined) return obstacle;
  }
  if (last && !isCommitted(last, audit)) {
    if (!audit.claim.keepTail) return `entry ${audit.result.index} is not known to be committed`;
    const committedIndex = Math.max(source.index, lastCommitted(last, audit));
    yield { limit: 'the result includes writes that may be uncommitted', committedIndex };
  }
  return (await findHistoryDoubt(links, source, audit)) ?? (yield* replayAndCompare(links, source, audit));
}

/** Returns the state before the first entry. */
export function emptyState(version: Version): PlacedState {
  return placeState(new BoltView(emptyDatabase(EMPTY_NAME, version).source), EMPTY_NAME);
}

/** Returns the source, or the reason why there is none. */
async function openSource({ claim, result, scans }: AuditCase): Promise<ProvenSource | string> {
  const { source } = claim;
  if (source?.kind === 'empty') {
    return { ...emptyState(detectDataVersion(result.schema, scans.wals[0]?.wal)), scan: undefined };
  }
  const scan = scans.databases.find(({ name }) => name === source?.path);
  if (!scan?.metas) return 'the result has no undamaged source';
  const kind = source!.kind;
  const state = await readSourceState(kind, scan);
  if (!state) return `${scan.name} is damaged: ${scan.damage}`;
  const original = scans.databases.find((other) => mayHoldSameCommit(other, scan));
  const damage =
    scan.damage ??
    (original && `it may be a copy of ${original.name}, which fails its SHA-256`) ??
    (kind === 'live' ? undefined : 'its last commit is unusable');
  // etcd 3.4 stores no term, but a member applies only the entries of its own WAL.
  const term = state.term ?? scan.member?.wal?.wal.termAt(state.index);
  const locatedDamage = damage !== undefined && !original ? await scan.locate() : undefined;
  return { ...state, term, scan: { ...scan, damage }, locatedDamage };
}

/** Returns undefined if that state of the file is damaged. */
async function readSourceState(
  kind: 'live' | 'older' | 'filled',
  scan: ScannedDatabase,
): Promise<StoredState | undefined> {
  if (kind === 'filled') {
    const own = scan.member?.wal;
    const filled = own && (await scan.locate()) && (await scan.facts.live.fill(own));
    return filled && { ...placeState(filled.rows, scan.name), tree: scan.facts.live, filled };
  }
  const tree = scan.facts[kind];
  return tree && !(await tree.findDamage()) ? placeTree(tree) : undefined;
}

/** Returns whether a file without a SHA-256 holds the same commit as one that fails its own. */
function mayHoldSameCommit(original: ScannedDatabase, { isSealed, member, metas }: ScannedDatabase): boolean {
  return (
    !isSealed && !member && original.hasBadDigest && isDeepStrictEqual(original.metas?.live, metas!.live)
  );
}

/** Returns why the source must not be continued by these links, of which there is at least one. */
type Obstacle = (links: readonly EntryLink[], source: ProvenSource, audit: AuditCase) => string | undefined;

const OBSTACLES: readonly Obstacle[] = [
  findRewrittenWal,
  findReplacedEntries,
  findFork,
  findOtherEntry,
  findConflictingSnap,
  findUnknownVersion,
];

const highestForcedIndex = (links: readonly EntryLink[]): number =>
  Math.max(...links.map(({ owner }) => owner.wal.lastForcedIndex));

function findRewrittenWal(
  _: readonly EntryLink[],
  { scan }: ProvenSource,
  { result }: AuditCase,
): string | undefined {
  if (scan || result.schema.members.length > 0) return undefined;
  return 'the WAL adds no member, so it was rewritten, probably by etcdctl backup';
}

function findReplacedEntries(links: readonly EntryLink[], { index, scan }: ProvenSource): string | undefined {
  const forcedIndex = highestForcedIndex(links);
  // A member's current database has every replaced entry that it has applied.
  const isCurrent = scan?.member?.wal === links[0]!.owner && isIntact(scan);
  if (index >= forcedIndex || isCurrent) return undefined;
  return `--force-new-cluster may have replaced applied entries, up to ${forcedIndex}`;
}

function findOtherEntry(links: readonly EntryLink[], { index, term }: ProvenSource): string | undefined {
  const walTerm = links[0]!.span.termAt(index) ?? term;
  return index > highestForcedIndex(links) && walTerm !== (term ?? walTerm)
    ? `the WAL has another entry ${index}`
    : undefined;
}

/** Looks for a raft snapshot that has another term than the entry at its index. */
function findConflictingSnap(links: readonly EntryLink[]): string | undefined {
  for (const {
    span,
    owner: { member },
    after,
    upTo,
  } of links)
    for (const name of member ? listNames(member.snapDir) : []) {
      const { index = 0, term } = parseSnapName(name) ?? {};
      if (after < index && index <= upTo && span.termAt(index) !== term)
        return `${join(member!.snapDir, name)} shows other entries, so etcd has probably restarted on a WAL that had lost them`;
    }
  return undefined;
}

function findUnknownVersion(links: readonly EntryLink[], { schema }: ProvenSource): string | undefined {
  const version = findUnsupportedVersion(schema, links[0]!.owner.wal);
  return version === undefined ? undefined : `etcd ${version} wrote the WAL, and its rules are unknown`;
}

/**
 * Looks for a forced removal that the source may have passed in the old cluster. Forced removals have no request
 * id. They keep the term, so the removed members can have other entries with the same index and term.
 */
function findFork(
  links: readonly EntryLink[],
  { scan, schema, index, term }: ProvenSource,
): string | undefined {
  const isOwnDatabase = scan?.member !== undefined && scan.member === links[0]!.owner.member;
  if (!scan || isOwnDatabase) return undefined;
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
      if (event.index <= index ? isSameTerm : mayBeAhead(event.index))
        return `it may have applied entries of the members that --force-new-cluster has removed at entry ${event.index}`;
    }
  return undefined;
}

/** Returns the last entry up to the end of the link that a hard state or a database shows to be committed. */
function lastCommitted({ span, upTo }: EntryLink, { scans, ownWals }: AuditCase): number {
  const agreed = (other: EntrySpan, index: number): number =>
    other.termAt(Math.min(index, upTo)) === span.termAt(Math.min(index, upTo)) ? Math.min(index, upTo) : 0;
  const spans = [...ownWals].flatMap(({ wal }) => wal.spans().filter(isCertainSpan));
  const applied = scans.databases.flatMap(({ schema, origin }) =>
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
  wals: readonly ScannedWal[],
  { members }: { members: ReadonlyArray<Pick<Member, 'id' | 'isLearner'>> },
): boolean {
  const ids = new Set(wals.map(({ wal }) => wal.reader.metadata?.nodeId));
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.filter(({ id }) => ids.has(id)).length > voters.length / 2;
}

/** Returns the state after the last entry of the result that is known to be committed. */
export async function stateBeforeTail(
  source: ProvenSource,
  committedIndex: number,
  audit: AuditCase,
): Promise<PlacedState> {
  const links = linkEntries(source.index, audit.result, audit)!.flatMap((link) =>
    link.after < committedIndex ? { ...link, upTo: Math.min(link.upTo, committedIndex) } : [],
  );
  const replay = links.length > 0 && (await replayLinks(links, source, audit, {}));
  if (!replay) return source;
  const state = placeState(replay.rows, 'the committed state');
  return { ...state, term: links.at(-1)!.span.termAt(committedIndex) };
}
