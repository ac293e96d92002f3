/** Lists the undamaged states to which a recovery can apply the WAL. A state is checked only when it is needed. */
import { basename } from 'node:path';
import { fromLatin1, showBytes } from '../../base/bytes/order.ts';
import { once } from '../../base/work/once.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { DISTINCTIVE_BYTES } from '../../check/agreement/live-values.ts';
import { isForeignWal } from '../../check/agreement/position.ts';
import type { Subject } from '../../check/agreement/subject.ts';
import { countWrites, damageBetween } from '../../check/agreement/writes.ts';
import { findZeroedValues, type ZeroedValue } from '../../check/zeroed-values.ts';
import { affectedBy, CorruptError, type Finding, ignoreDamage, type ToolError } from '../../errors.ts';
import { parseReceivedName } from '../../format/snap/file.ts';
import {
  certainEntries,
  type EffectiveWal,
  isCertainSpan,
  type WalEntry,
} from '../../datadir/effective-wal.ts';
import { replayEntries } from '../../datadir/replay.ts';
import { RESTORE_TERM } from '../../datadir/start.ts';
import { ACCOUNT_BUCKETS, compareRecords, findDifferentRow } from '../evidence/comparison.ts';
import { findReapplied } from '../evidence/early-rows.ts';
import { hasAlteredTtl } from '../evidence/lease-ttls.ts';
import type { Loss } from '../evidence/losses.ts';
import { type Anchor, findAnchors } from '../evidence/rebuild/anchors.ts';
import {
  highestSeenRevision,
  readLastWrites,
  leadsTo,
  requestIn,
  rowsAt,
  shareMember,
} from '../evidence/shared-history.ts';
import { THROWAWAY_PASSWORD_COST } from '../../store/apply/users.ts';
import type { BackendView, Pair } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { Overlay } from '../../store/backend/overlay.ts';
import { emptyDatabase } from '../../store/empty-database.ts';
import { valueOf } from '../../store/mvcc/key-value.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { MvccStore } from '../../store/mvcc/store.ts';
import { startsHistory } from '../../store/schema/origin.ts';
import { encodeIndex } from '../../store/schema/rows.ts';
import { schemaTraitsOf } from '../../store/schema/state.ts';
import type { Version } from '../../store/versions.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import type { InputDatabase } from './inputs/database.ts';
import type { AppliedPoint, InputWal, MergedWal } from './inputs/merged-wal.ts';
import { DifferentHistories } from './pages/record-set.ts';
import type { StateTree } from './pages/tree.ts';
import type { RecoveryBaseKind } from '../evidence/claim.ts';

/** A state that the WAL can be applied to. */
export interface RecoveryBase {
  kind: RecoveryBaseKind;
  path: string;
  rows: BackendView;
  /** The last applied entry. Undefined if it is unknown, so that no entry can follow. */
  point: AppliedPoint | undefined;
  revision: number;
  /** Revision of the last compaction, or −1. */
  compactRevision: number;
  losses: Loss[];
}

/** A base before it is checked. */
export interface BaseCandidate extends Pick<RecoveryBase, 'revision' | 'compactRevision'> {
  point: AppliedPoint;
  /** The WAL of its directory, if this is the live tree and that WAL holds its last entry or the next one. */
  ownWal?: EffectiveWal | undefined;
  /** Whether it is the tree of a file outside of any member. */
  isLoneFile?: boolean;
  /** Returns undefined if the state is damaged, or disagrees with another input. */
  open(): Promise<RecoveryBase | undefined>;
}

export interface ReadableInputs {
  /** The databases, newest first. */
  databases: readonly InputDatabase[];
  wals: readonly InputWal[];
  wal: MergedWal;
  /** The etcd version of the data. */
  version: Version;
  pacer: Pacer;
}

/** Number of other databases with which a base is compared. */
const COMPARED_MAX = 2;
/** Number of common writes that prove the same history. A client may have repeated a single one after a restore. */
const ANCHORS_MIN = 2;

/** Returns the candidates from the newest to the oldest. */
export async function listCandidates(readable: ReadableInputs): Promise<BaseCandidate[]> {
  const { databases, wals, wal, version } = readable;
  const candidates: BaseCandidate[] = [];
  for (const database of databases)
    for (const tree of [database.live, database.older])
      if (tree?.index !== undefined && !tree.isOpenEnded && !repeatsEmptyBase(database, tree, wal))
        candidates.push(await buildCandidate(database, tree, readable));
  candidates.sort((a, b) => b.revision - a.revision || b.point.index - a.point.index);
  // A member's database has the same history as the WAL beside it, so it is the better base if the WAL leads as far.
  const [newest] = candidates;
  const own = candidates.findIndex(
    ({ ownWal, revision, point }) =>
      ownWal !== undefined &&
      ((ownWal.isRestored && revision === newest!.revision) ||
        (Math.max(ownWal.lastIndex, wal.continues(point) ? wal.reach(point) : 0) >= newest!.point.index &&
          wal.termAt(newest!.point.index) !== undefined &&
          !wal.contradicts(newest!.point))),
  );
  if (own > 0 && !newest!.ownWal) candidates.unshift(...candidates.splice(own, 1));
  if (wal.isFromStart) {
    const base = emptyBase(wals[0]!.path, version);
    candidates.push({ ...base, open: () => Promise.resolve(base) });
  }
  return candidates;
}

/** Returns whether an earlier result has no record to compare with a WAL, and that WAL leads to it on its own. */
function repeatsEmptyBase(
  { origin }: InputDatabase,
  { revision, index }: StateTree,
  wal: MergedWal,
): boolean {
  const isEmptyResult = origin !== undefined && !startsHistory(origin) && revision === EMPTY_STORE_REVISION;
  return isEmptyResult && wal.isFromStart && wal.reach({ index: 0, term: undefined }) >= index!;
}

/** Returns the state before the first entry. `path` names it in the report. */
export function emptyBase(path: string, version: Version): RecoveryBase & { point: AppliedPoint } {
  const rows = new BoltView(emptyDatabase(path, version).source);
  const state = { point: { index: 0, term: undefined }, revision: 1, compactRevision: -1 };
  return { ...state, kind: 'empty database', path, rows, losses: [] };
}

async function buildCandidate(
  database: InputDatabase,
  tree: StateTree,
  readable: ReadableInputs,
): Promise<BaseCandidate> {
  const { revision, compactRevision } = tree;
  const isRestoredFrom = await isRestoreSource(database, tree, readable);
  const mayReplaceTail =
    !isRestoredFrom && !database.member && tree === database.live && endsInTail(tree, readable.wals);
  if (mayReplaceTail && (await database.check(readable.pacer)) && database.digest === 'good')
    await findWalContradiction(database, tree, readable);
  const point = isRestoredFrom
    ? { index: 0, term: undefined }
    : { index: tree.index!, term: findLastTerm(database, tree, readable.wals) };
  const state = { point, revision, compactRevision };
  const open = async (): Promise<RecoveryBase | undefined> => {
    if (!(await isUsable(database, tree, { ...readable, wals: isRestoredFrom ? [] : readable.wals })))
      return undefined;
    // The base is read again without checks of its values, so a new read error must not yield zeros.
    const rows = database
      .treeFacts(tree)
      .view(tree === database.live ? database.file : database.strictOlder());
    const { wal } = readable;
    // A complete WAL shows the first outcome of the entries that this state would apply a second time.
    const isComplete = wal.isFromStart && wal.reach({ index: 0, term: undefined }) === wal.lastIndex;
    const isReapplied =
      isComplete && findReapplied(wal.entriesIn(point.index, wal.lastIndex), { rows, schema: tree.schema });
    if (isReapplied && (await hasCertainOutcome(readable))) return undefined;
    const base = { ...state, kind: classifyBase(database, tree), path: database.name, rows, losses: [] };
    if (isRestoredFrom) return asRestored(base);
    return database.isOffWal ? { ...base, point: { ...point, term: nextTerm(readable.wals) } } : base;
  };
  const ownWal = tree === database.live ? database.member?.wal?.wal : undefined;
  return {
    ...state,
    ownWal:
      (ownWal?.termAt(point.index) ?? ownWal?.termAt(point.index + 1)) === undefined ? undefined : ownWal,
    isLoneFile: !database.member,
    open: once(open),
  };
}

/** Returns whether a complete WAL leads from the empty database to the same state in every release. */
async function hasCertainOutcome({ wals, wal, version, pacer }: ReadableInputs): Promise<boolean> {
  const rows = new Overlay(emptyBase(wals[0]!.path, version).rows);
  const options = { version, hasTerm: false, passwordCost: THROWAWAY_PASSWORD_COST, pacer };
  const replay = await replayEntries(rows, () => wal.entriesIn(0, wal.lastIndex), options).catch(
    ignoreDamage,
  );
  return replay !== undefined && replay.ambiguous.length + replay.disputed.length === 0;
}

/** Returns the term of a tree's last entry. If the WAL of its directory leads to it, that term has a checksum. */
function findLastTerm(
  { member, isOffWal }: InputDatabase,
  { schema: { term }, index = 0, source, revision }: StateTree,
  wals: readonly InputWal[],
): number | undefined {
  const lastWrites = readLastWrites(new BoltView(source), revision);
  const isOn = (wal: EffectiveWal): boolean => leadsTo(wal, lastWrites, { index, term: undefined });
  const own = member?.wal?.wal;
  if (term === undefined) {
    // etcd 3.4 stores no term. Only a later leader can have applied other entries than those of an uncommitted tail.
    const mayBeReplaced = ({ wal }: InputWal): boolean => wal.commit < index && !isOn(wal);
    const isLater = !own && lastWrites.length > 0 && wals.length > 0 && wals.every(mayBeReplaced);
    return isLater || isOffWal ? nextTerm(wals) : undefined;
  }
  if (!own || (own.termAt(index) ?? term) === term || index <= own.lastForcedIndex) return term;
  return isOn(own) ? own.termAt(index) : term;
}

const nextTerm = (wals: readonly InputWal[]): number =>
  Math.max(...wals.map(({ wal }) => wal.reader.lastTerm)) + 1;

/** Returns whether a tree without a term ends at an index that no WAL has committed. */
const endsInTail = ({ schema, index = 0 }: StateTree, wals: readonly InputWal[]): boolean =>
  schema.term === undefined && wals.length > 0 && wals.every(({ wal }) => wal.commit < index);

function classifyBase({ live, member, digest, name }: InputDatabase, tree: StateTree): RecoveryBaseKind {
  if (tree !== live) return 'older meta page';
  if (member && parseReceivedName(basename(name)) !== undefined) return 'received database';
  return digest === 'good' ? 'backup' : 'database';
}

async function isUsable(
  database: InputDatabase,
  tree: StateTree,
  readable: ReadableInputs,
): Promise<boolean> {
  const { pacer } = readable;
  // A stale page can put the live tree behind the older one, which is then tried first.
  if (database.live && tree.revision > database.live.revision)
    await isUsable(database, database.live, readable);
  const isLiveIntact = await database.check(pacer);
  if (tree === database.live) {
    if (isLiveIntact) database.damage = await findDisagreement(database, tree, readable);
    return database.damage === undefined;
  }
  // A stale root page makes a valid tree of another time, whose last entry is not in the member's WAL.
  const ownWal = database.member?.wal?.wal;
  const isOnWal = ownWal?.termAt(tree.index!) !== undefined;
  const liveIndex = database.live?.index ?? 0;
  const isContinued = liveIndex > 0 && liveIndex + 1 === ownWal?.firstIndex;
  const mayBeStale = isOnWal && ownWal.termAt(liveIndex) === undefined && !isContinued;
  // The older tree shares almost all pages with the live one, so it has the same wrong values.
  if (
    (isLiveIntact && !mayBeStale) ||
    database.digest === 'wrong' ||
    (isContradiction(database.damage) && !isOnWal)
  )
    return false;
  if (await database.treeFacts(tree).findDamage()) return false;
  return (await findDisagreement(database, tree, readable)) === undefined;
}

/**
 * Returns whether two records of a key contradict each other. The earlier one may be the damaged one, and the tree of
 * the older meta page then holds it without a sign of damage.
 */
function isContradiction(damage: ToolError | undefined): boolean {
  return damage?.code === 'mvcc.history' || damage?.code === 'mvcc.tombstone';
}

/**
 * Compares a tree with its own WAL. If there is none, or it has a gap, one that holds its last entry is used too. A tree that
 * is disputed by another database is compared with all such WALs.
 */
async function findWalContradiction(
  database: InputDatabase,
  tree: StateTree,
  { wals, pacer }: ReadableInputs,
  { isDisputed = false } = {},
): Promise<CorruptError | undefined> {
  // A partial recovery lacks writes of the WAL, and its origin record says so.
  if (database.origin?.isLossy && !database.member) return undefined;
  // If the term does not fit, the consistent index may be the damaged field, which only the records show.
  const term = tree.index === undefined ? tree.schema.term : findLastTerm(database, tree, wals);
  const index = tree.schema.consistentIndex ?? 0;
  const own = database.member?.wal;
  const others = wals.filter(
    (input) => input !== own && input.wal.firstIndex <= index && index <= input.wal.lastIndex,
  );
  const isOwnEnough = own !== undefined && own.wal.spans().length <= 1;
  const usual = isOwnEnough ? [] : others.slice(0, 1);
  let findings: Finding[] = [];
  for (const input of [own, ...(isDisputed ? others : usual)]) {
    const wal = input?.wal.around(index);
    if (!wal?.spans().slice(-1).every(isCertainSpan)) continue;
    findings = findings.concat((await database.treeFacts(tree).compareWith(input!.wal, term)).findings);
    const subject = { rows: new BoltView(tree.source), wal, pacer };
    const isDoubted = findings.length > 0 && database.digest === 'good';
    database.isOffWal = isDoubted && (endsInTail(tree, wals) || (await precedesRestore(subject)));
    if (database.isOffWal) return undefined;
  }
  if (tree === database.live) database.walMisfit ??= findings.find(countsAsDamage);
  for (const { where } of findings) if (where.key !== undefined) database.contradictedKeys.add(where.key);
  const found = findings.find((finding) => affectedBy(finding) === 'base');
  return found && new CorruptError(found.code, found.message, { where: found.where });
}

/** Returns whether the WAL is that of a restored member, and the rows have none of its writes. */
async function precedesRestore({
  rows,
  wal,
  pacer,
}: Pick<Subject, 'rows' | 'wal' | 'pacer'>): Promise<boolean> {
  if (!wal.isRestored) return false;
  const entries = certainEntries([wal], { after: 0, upTo: Infinity });
  return (await findAnchors(rows, entries, pacer).catch(ignoreDamage))?.length === 0;
}

/**
 * Compares a tree with the WALs and with other undamaged databases. A WAL entry outweighs a SHA-256, which outweighs a
 * database without one, and a damaged archive has the least weight. Throws `agreement.cluster` for two histories.
 */
async function findDisagreement(
  database: InputDatabase,
  tree: StateTree,
  readable: ReadableInputs,
): Promise<ToolError | undefined> {
  const { databases, pacer } = readable;
  const contradiction =
    (await findRestoreBesideOldWal(database, pacer)) ??
    (await findWalContradiction(database, tree, readable));
  if (contradiction) return contradiction;
  const ownWal = databases.length > 1 ? database.member?.wal?.wal : undefined;
  const state = { rows: new BoltView(tree.source), schema: tree.schema, index: tree.index ?? 0 };
  if (ownWal?.termAt(state.index) !== undefined && (await hasAlteredTtl(state, ownWal, pacer)))
    return new CorruptError('agreement.state', 'a lease has another TTL than its grant in the WAL');
  const others = databases.filter(
    (other) => other !== database && other.live && !other.origin && other.member !== (database.member ?? 0),
  );
  const backup =
    database.digest === 'good' ? undefined : await findBackupWithOtherAccess(tree, others, readable);
  if (backup)
    return new CorruptError(
      'agreement.state',
      `its leases, users or roles differ from those of ${backup.name}`,
    );
  for (const other of others.slice(0, COMPARED_MAX)) {
    const { equal, different, differentAtEnd, altered } = await database
      .treeFacts(tree)
      .compareRecords(other.facts.live);
    const mayBeAncestor = readable.wals.length > 0 || shareMember(tree.schema, other.live!.schema);
    if ((different === 0 && (equal > 0 || mayBeAncestor)) || !(await other.check(pacer))) continue;
    const zeroed = await findZeroedObject(tree, other.live!, readable);
    if (zeroed) return zeroed;
    other.damage ??= await findZeroedObject(other.live!, tree, readable);
    if (other.damage) continue;
    if (database.hasDamagedArchive !== other.hasDamagedArchive) {
      const [loser, winner] = database.hasDamagedArchive ? [database, other] : [other, database];
      if (loser.digest !== 'good') loser.damage = differsFrom(winner);
      if (database.damage) return database.damage;
    }
    if (other.member?.wal) other.damage ??= await findWalContradiction(other, other.live!, readable);
    if (other.damage) continue;
    // After a restore, two undamaged files share their old records, and differ in all later ones.
    const isChecksummed = database.digest === 'good';
    const isNewer = tree.revision > other.live!.revision;
    const isFork =
      equal < Math.max(different, 1) ||
      (isChecksummed && other.digest === 'good' && readable.wals.length === 0) ||
      differentAtEnd >= (isChecksummed && isNewer ? 1 : 2);
    const isDamage = different === 1 && altered === 1 && isChecksummed;
    if (isFork && !isDamage) throw new DifferentHistories(database.name, other.name);
    other.damage = await findWalContradiction(other, other.live!, readable, { isDisputed: true });
    if (isChecksummed || other.damage) continue;
    if (!(await outvotes(tree, other, others, pacer))) return differsFrom(other, UndecidedDifference);
    other.damage = differsFrom(database);
  }
  return undefined;
}

/** Returns the damage if zeros have overwritten an object of the tree, and the other tree has another copy of that record. */
async function findZeroedObject(
  tree: StateTree,
  other: StateTree,
  { wals, pacer }: ReadableInputs,
): Promise<CorruptError | undefined> {
  const [rows, copies] = [new BoltView(tree.source), new BoltView(other.source)];
  const hasOtherCopy = ({ main, sub }: ZeroedValue): boolean => {
    const [own, copy] = [rows, copies].map((view) => view.get('key', encodeRevision(main, sub)));
    return copy !== undefined && damageBetween(copy, own!) === 'zeros';
  };
  const found = (
    await findZeroedValues(
      rows,
      wals.map(({ wal }) => wal),
      pacer,
    )
  ).find(hasOtherCopy);
  return (
    found &&
    new CorruptError('mvcc.zeros', `key ${showBytes(fromLatin1(found.key))} is partly overwritten with zeros`)
  );
}

/** A restore numbers the entries anew, so its database looks older than the WAL whose writes it has. */
async function findRestoreBesideOldWal(
  { member, live }: InputDatabase,
  pacer: Pacer,
): Promise<CorruptError | undefined> {
  const [wal, index] = [member?.wal?.wal, live?.index ?? 0];
  if (!wal || wal.isRestored || wal.termAt(index) !== RESTORE_TERM) return undefined;
  const rows = new BoltView(live!.source);
  const entries = certainEntries([wal], { after: index, upTo: Infinity });
  const anchors = (await findAnchors(rows, entries, pacer).catch(ignoreDamage)) ?? [];
  if (!areEvidence(anchors, rows, wal)) return undefined;
  return new CorruptError(
    'agreement.ahead',
    `it comes from a restore, and already has the writes of its WAL up to entry ${anchors.at(-1)!.index}`,
  );
}

/** Returns a backup of the same entry that has a valid SHA-256, agrees with the WALs, and has other leases, users or roles. */
async function findBackupWithOtherAccess(
  { source, schema, index, revision }: StateTree,
  databases: readonly InputDatabase[],
  readable: ReadableInputs,
): Promise<InputDatabase | undefined> {
  // etcd 3.4 changes these rows without advancing its consistent index.
  if (!schemaTraitsOf(schema).keepsBucketsCurrent) return undefined;
  for (const other of databases) {
    const live = other.live!;
    if (live.index !== index || live.revision !== revision || live.schema.term !== schema.term) continue;
    if (!(await other.check(readable.pacer)) || other.digest !== 'good') continue;
    const views = [new BoltView(source), new BoltView(live.source)] as const;
    if (!(await findDifferentRow(...views, ['lease', ...ACCOUNT_BUCKETS], readable.pacer))) continue;
    if (!(await findWalContradiction(other, live, readable))) return other;
  }
  return undefined;
}

/** Returns whether a third database agrees with the tree against a rival that no SHA-256 confirms. */
async function outvotes(
  tree: StateTree,
  rival: InputDatabase,
  databases: readonly InputDatabase[],
  pacer: Pacer,
): Promise<boolean> {
  const differ = async (a: StateTree, b: StateTree): Promise<boolean> =>
    (await compareRecords(new BoltView(a.source), new BoltView(b.source), pacer)).different > 0;
  for (const { live } of rival.digest === 'good' ? [] : databases.filter((database) => database !== rival))
    if ((await differ(live!, rival.live!)) && !(await differ(live!, tree))) return true;
  return false;
}

/** Two databases differ, and nothing shows which of them is damaged. */
export class UndecidedDifference extends CorruptError {}

function differsFrom({ name }: InputDatabase, Damage = CorruptError): CorruptError {
  return new Damage('agreement.content', `its records differ from those of ${name}`);
}

/** Returns whether the WAL's member was restored from this backup or a later one, and has lost all records since. */
async function isRestoreSource(
  { member, origin }: InputDatabase,
  { source, schema, revision }: StateTree,
  { databases, wals, wal, pacer }: ReadableInputs,
): Promise<boolean> {
  const point = { index: schema.consistentIndex ?? 0, term: schema.term };
  const restored = wals.find((input) => input.wal.isRestored && input.wal.spans()[0]?.firstIndex === 1)?.wal;
  if (member || !restored) return false;
  for (const { live } of databases.filter((database) => database.member && database.live)) {
    const isPart = live!.isOpenEnded && live!.revision <= revision;
    const views = [live!.source, source].map((file) => new BoltView(file));
    if (!isPart || (await compareRecords(views[0]!, views[1]!, pacer)).different > 0) return false;
  }
  // A backup is later than the restore if it holds writes of the WAL, or if an older one does.
  const older = databases.flatMap(({ live, member: owner }) =>
    !owner && live && live.revision < revision ? live.source : [],
  );
  const isLater = async (): Promise<boolean> => {
    for (const file of [source, ...older]) {
      const entries = certainEntries([restored], { after: 0, upTo: Infinity });
      const anchors = await findAnchors(new BoltView(file), entries, pacer).catch(ignoreDamage);
      if (anchors && areEvidence(anchors, new BoltView(file), restored)) return true;
    }
    return false;
  };
  if (origin?.isLossy && (await isLater())) return false;
  if (isForeignWal({ schema, wal: restored }) || wal.contradicts(point)) return true;
  if (point.index > wal.lastIndex)
    return !(await isLater()) || (await lacksWalEnd(restored, { source, revision }, pacer));
  // The restored cluster may have reached the same index in the same term.
  const lastWrites = readLastWrites(new BoltView(source), revision);
  return lastWrites.length > 0 && !wals.some((input) => leadsTo(input.wal, lastWrites, point));
}

/** Returns whether the common writes are unlikely to be repetitions: they have long values, or are most of the WAL. */
function areEvidence(anchors: readonly Anchor[], rows: BackendView, wal: EffectiveWal): boolean {
  const isDistinctive = ({ value }: Pair): boolean => valueOf(value).length >= DISTINCTIVE_BYTES;
  const distinctive = anchors.filter(({ revision }) => rowsAt(rows, revision)?.every(isDistinctive));
  if (distinctive.length >= ANCHORS_MIN) return true;
  const entries = certainEntries([wal], { after: 0, upTo: anchors.at(-1)?.index ?? 0 });
  return anchors.length >= Math.max(ANCHORS_MIN, countWrites(entries) / 2);
}

/**
 * Returns whether a tree is older than the end of a WAL, although they have common writes: a compare names a later revision,
 * or the tree lacks all the puts after the last common one. Clients repeat their first writes after a restore.
 */
async function lacksWalEnd(
  wal: EffectiveWal,
  { source, revision }: Pick<StateTree, 'source' | 'revision'>,
  pacer: Pacer,
): Promise<boolean> {
  const rows = new BoltView(source);
  const entries = (after: number): Iterable<WalEntry> => certainEntries([wal], { after, upTo: Infinity });
  if (highestSeenRevision(entries(0)) > revision) return true;
  const last = (await findAnchors(rows, entries(0), pacer).catch(ignoreDamage))?.at(-1);
  if (!last) return false;
  const keys = await MvccStore.open(new Overlay(rows), pacer);
  let absentCount = 0;
  for (const entry of entries(last.index)) {
    const key = requestIn(entry)?.put?.key;
    if (!key) continue;
    if ((keys.heads({ key, end: undefined })[0]?.modRevision ?? 0) > last.revision) return false;
    absentCount++;
  }
  return absentCount >= ANCHORS_MIN;
}

/** Returns the backup as `snapshot restore` leaves it before the first entry. */
function asRestored(base: RecoveryBase): RecoveryBase {
  const rows = new Overlay(base.rows);
  for (const bucket of ['members', 'members_removed'])
    for (const { key } of base.rows.scan(bucket)) rows.delete(bucket, key);
  rows.put('meta', Buffer.from('consistent_index'), encodeIndex(0));
  const message = `the result is right only if the member was restored from ${base.path}; a --bump-revision changes the revisions`;
  return { ...base, rows, losses: [{ kind: 'values', message }] };
}
