/**
 * Builds one state from the intact records of damaged databases.
 *
 * 1. The trees of all files provide the records that are reachable.
 * 2. If pages or revisions are missing, a scan of all other pages provides more.
 * 3. The WAL confirms these records, corrects them, and fills the remaining holes where it can.
 * 4. `repair-history.ts` makes the history consistent.
 * 5. `lost-writes.ts` estimates the last writes in the holes that remain.
 *
 * A tree that lacks writes of its WAL has a stale page, and is treated as if that page were lost. If pages are only
 * unreadable, just the entries that can reach a hole are replayed. Each entry adds at most one revision, so none has
 * written below the floor of the WAL (`walFloor`).
 */
import { collectGarbage } from '../../../base/bytes/garbage.ts';
import { latin1 } from '../../../base/bytes/order.ts';
import type { Pacer } from '../../../base/work/pacer.ts';
import { affectedBy, type ErrorCode } from '../../../errors.ts';
import type { PagedFile } from '../../../format/bolt/page-scan.ts';
import { keyValue } from '../../../format/proto/mvccpb.ts';
import type { EntryRange } from '../../../datadir/effective-wal.ts';
import {
  canFollow,
  findAnchors,
  type Anchor,
  anchorBefore,
  walFloor,
} from '../../evidence/rebuild/anchors.ts';
import { rebuildRecords } from '../../evidence/rebuild/records.ts';
import type { BackendView, Pair } from '../../../store/backend/backend.ts';
import { Overlay } from '../../../store/backend/overlay.ts';
import { SpilledValues } from '../../../store/backend/spilled-values.ts';
import { withoutValue } from '../../../store/mvcc/key-value.ts';
import { encodeMark, FINISHED_KEY, SCHEDULED_KEY } from '../../../store/mvcc/marks.ts';
import { RecordView } from '../../../store/mvcc/record.ts';
import { encodeIndex } from '../../../store/schema/rows.ts';
import { TRAITS, type Version } from '../../../store/versions.ts';
import type { InputDatabase } from '../inputs/database.ts';
import type { MergedWal } from '../inputs/merged-wal.ts';
import { type Loss, lossesIn } from '../../evidence/losses.ts';
import { type FoundRecord, newRecord, type RecordOrigin } from '../pages/found-record.ts';
import { scanRecords, scanRoots } from '../pages/page-scan.ts';
import { RecordList } from '../pages/record-list.ts';
import { COVERAGES_MAX, RecordSet } from '../pages/record-set.ts';
import { RecordsView } from '../pages/records-view.ts';
import { readLeaves } from '../pages/tree-leaves.ts';
import { byRecency, type StateTree, withStaleMark } from '../pages/tree.ts';
import {
  ALL_REVISIONS,
  appendRange,
  describeRanges,
  includesRevision,
  type RevisionRange,
  subtractRanges,
} from '../../evidence/ranges.ts';
import { estimateLostWrites, type LossyHistory, repairValues } from './lost-writes.ts';
import {
  lostRevisions,
  partialRevisions,
  repairHistory,
  type Repaired,
  type RepairJob,
  unknownRevisions,
} from './repair-history.ts';
import { assembleSmallBuckets, replaceLostLeases, liftLaterRestrictions } from './small-buckets.ts';

export interface SalvageJob {
  /** The databases, newest first. */
  databases: readonly InputDatabase[];
  wal: MergedWal;
  /** Name of the WAL in the report. */
  walPath: string;
  /** The records that the WAL adds to an undamaged older state. They are complete within `range`. */
  replayed: { rows: Iterable<Pair>; range: RevisionRange } | undefined;
  /** Highest revision to keep. */
  revisionMax: number;
  keepsGaps: boolean;
  /** The etcd version to assume if no tree names one. */
  version: Version;
  /** The etcd version whose rules apply the WAL. */
  targetVersion: Version;
  pacer: Pacer;
}

export interface Salvaged extends Repaired {
  rows: Overlay;
  revision: number;
  /** Index of the last entry that the state reflects. Undefined if it is unknown, so that no entry can follow. */
  index: number | undefined;
  /** Term of that entry, if a tree names it. */
  term: number | undefined;
  /** Whether the newest records may be missing. */
  isOpenEnded: boolean;
  /** Whether the WAL has written some of the records, but has too few entries to reach the last one. */
  isPastWal: boolean;
  /** Whether common records show that the sources share a history. */
  isSameHistory: boolean;
  /** The entries that may have written the lost revisions. */
  unapplied: EntryRange[];
  /** The entries that may have written the lost records below the compaction. */
  uncovered: EntryRange[];
  losses: Loss[];
  warnings: string[];
}

/** Number of databases that are used. Each has up to two trees, and the WAL needs one coverage. */
const DATABASES_MAX = COVERAGES_MAX / 2 - 1;

const LARGE_FILE_BYTES = 256 << 20;

const ALL_HOLDERS = 2 ** COVERAGES_MAX - 1;

/** Codes of the findings that a stale page causes in a tree whose pages are valid. */
const HISTORY_CODES = new Set(['mvcc.gap', 'mvcc.history', 'mvcc.lost-record', 'mvcc.tombstone']);

/** The end of the salvaged history. */
interface HistoryEnd {
  revision: number;
  index: number | undefined;
  isOpenEnded: boolean;
}

/** Returns undefined if the databases hold no record and no tree. */
export async function salvage(job: SalvageJob): Promise<Salvaged | undefined> {
  using _ = job.pacer.step('salvaging records');
  const salvaged = await salvageRecords(job);
  // The records that the result does not keep are usually most of them.
  if (job.databases.some(({ file }) => file.size > LARGE_FILE_BYTES)) collectGarbage();
  return salvaged;
}

async function salvageRecords(job: SalvageJob): Promise<Salvaged | undefined> {
  const { version, pacer } = job;
  const { set, trees, historyEnd: foundEnd } = await collect(job);
  if (set.records.length === 0 && trees.length === 0) return undefined;
  const compactRevision = trees.reduce((highest, tree) => Math.max(highest, tree.compactRevision), -1);
  const leases = assembleSmallBuckets(trees, { index: undefined, version }).rows;
  const { confirmed, historyEnd, anchors } = await fillFromWal(job, {
    set,
    others: leases,
    compactRevision,
    historyEnd: foundEnd,
  });
  // The small buckets belong to the newest tree, even if the WAL has corrected its consistent index.
  const isTreeCurrent = foundEnd.index !== undefined && historyEnd.revision >= foundEnd.revision;
  const small = assembleSmallBuckets(trees, {
    index: isTreeCurrent ? foundEnd.index : historyEnd.index,
    version,
  });

  const revision =
    job.revisionMax >= compactRevision ? Math.min(historyEnd.revision, job.revisionMax) : historyEnd.revision;
  const repair = { set, revision, compactRevision, confirmed, keepsGaps: job.keepsGaps, pacer };
  const known = { others: small.rows, hasCurrentLeases: small.losses.length === 0, anchors, historyEnd };
  const repaired = await repairWithEstimates(repair, known, job);
  const rows = new Overlay(new RecordsView(repaired.records, small.rows));
  for (const mark of repaired.compactRevision > 0 ? [SCHEDULED_KEY, FINISHED_KEY] : [])
    rows.put('meta', Buffer.from(mark), encodeMark(repaired.compactRevision));
  rows.put('meta', Buffer.from('consistent_index'), encodeIndex(historyEnd.index ?? trees[0]?.index ?? 1));
  const term = historyEnd.index === trees[0]?.index ? trees[0]?.schema.term : undefined;
  const walTerm = job.wal.termAt(historyEnd.index ?? 0);
  if (
    TRAITS[version].storesTerm &&
    ((term === undefined && walTerm) || !rows.get('meta', Buffer.from('term')))
  )
    rows.put('meta', Buffer.from('term'), encodeIndex(walTerm || term || 1));
  const toEntryRange = ({ first, last }: RevisionRange): EntryRange => ({
    after: anchors.findLast((anchor) => anchor.revision < first)?.index ?? 0,
    upTo: anchors.find((anchor) => anchor.revision >= last)?.index ?? historyEnd.index ?? 0,
  });
  const isInWal = ({ last }: RevisionRange): boolean => last > findWalFloor(historyEnd, job);
  const isCut = revision < historyEnd.revision;
  // The small buckets are those of the tree, which may have applied entries whose records are lost.
  const [index, treeIndex = 0] = [historyEnd.index, trees[0]?.index];
  if (!isCut && index !== undefined && index < treeIndex)
    liftLaterRestrictions(rows, job.wal.entriesIn(index, treeIndex));
  const warnings = replaceLostLeases(rows, repaired.keys.leased());
  if (repaired.compactRevision > compactRevision)
    warnings.push(
      `the history is incomplete, so the result is compacted at revision ${repaired.compactRevision}`,
    );
  return {
    ...repaired,
    rows,
    revision,
    index: isCut ? undefined : historyEnd.index,
    term,
    isOpenEnded: historyEnd.isOpenEnded && !isCut,
    // The records of an earlier recovery can have other revisions than their entries had.
    isPastWal:
      job.databases.every(({ origin }) => !origin) &&
      anchors.slice(-1).some((last) => revision - last.revision > job.wal.lastIndex - last.index),
    isSameHistory: set.isSameHistory,
    unapplied: repaired.lost.filter(isInWal).map(toEntryRange),
    uncovered: repaired.unknown.filter(isInWal).map(toEntryRange),
    warnings,
    losses: [
      ...describeHoles(repaired, trees),
      ...small.losses,
      ...(trees[0]?.damaged.size ? describeUnconfirmed(job.databases[0]!) : []),
      ...(isCut || job.wal.lastIndex > 0 ? [] : describeUnreached(set, trees, historyEnd)),
    ],
  };
}

/** Repairs the history, together with the estimated writes of its lost revisions. */
async function repairWithEstimates(
  repair: RepairJob,
  {
    historyEnd,
    ...known
  }: Pick<LossyHistory, 'others' | 'hasCurrentLeases' | 'anchors'> & { historyEnd: HistoryEnd },
  job: SalvageJob,
): Promise<Repaired> {
  const { set, revision } = repair;
  const { index } = historyEnd;
  const repaired = await repairHistory(repair);
  if (index === undefined || revision < historyEnd.revision || known.anchors.length === 0) return repaired;
  const rows = [
    ...repairValues(collectContradictedKeys(job), repaired, job.wal.entriesIn(0, index)),
    ...(await estimateLostWrites(
      { ...known, found: set.records, repaired, index, floor: findWalFloor(historyEnd, job) },
      job,
    )),
  ];
  if (rows.length === 0) return repaired;
  const origin: RecordOrigin = { path: job.walPath, by: 'WAL' };
  set.add(RecordList.of(rows.map((row) => ({ ...recordOfRow(row, origin), doubt: 'replayed' }))));
  return await repairHistory(repair);
}

/** Returns a revision up to which no entry of the WALs has written. */
function findWalFloor({ index, revision, isOpenEnded }: HistoryEnd, { wal }: SalvageJob): number {
  return isOpenEnded || index === undefined ? 0 : walFloor({ index, revision }, wal.firstIndex);
}

function collectContradictedKeys({ databases }: SalvageJob): Set<string> {
  return new Set(databases.flatMap(({ contradictedKeys }) => [...contradictedKeys]));
}

/**
 * Returns a loss for signs of writes after the end. A stale last leaf and a commit that never finished both leave later records
 * in pages outside of the tree. A tree that has lost its last leaves can rank below an earlier one whose index is unknown.
 */
function describeUnreached({ records }: RecordSet, trees: readonly StateTree[], end: HistoryEnd): Loss[] {
  const { revision, index = 0 } = end;
  const lost = (reason: string): Loss[] => [
    { kind: 'later-writes', message: `writes after revision ${revision} may be lost: ${reason}` },
  ];
  const last = lastCredibleRevision(records);
  if (last > revision) return lost(`a page outside of the tree has revision ${last}`);
  const later = trees.find((tree) => tree.isOpenEnded && (tree.index ?? 0) > index);
  return later && !end.isOpenEnded ? lost(`the records up to entry ${later.index} are unreadable`) : [];
}

/** Returns a loss for a backup with a damaged small bucket. Its SHA-256 would have shown any other damage, and now cannot. */
function describeUnconfirmed({ name, hasDigest, digest }: InputDatabase): Loss[] {
  const message = `a value may be wrong or old: the SHA-256 of ${name} does not confirm its records`;
  return hasDigest && digest !== 'good' ? [{ kind: 'values', message, isOfAnyKey: true }] : [];
}

function describeHoles(
  { lost, partial, unknown, contradictedRevision }: Repaired,
  trees: readonly StateTree[],
): Loss[] {
  const losses: Loss[] = [];
  if (lost.length > 0) {
    const state = trees.some(({ index }) => index !== undefined) ? 'lost' : 'lost or compacted';
    losses.push({ kind: 'revisions', message: `${describeRanges(lost)}: ${state}`, revisions: lost });
  }
  if (partial.length > 0) {
    const message = `${describeRanges(partial)}: may be incomplete, because a transaction can continue in a lost page`;
    losses.push({ kind: 'partial-revisions', message, revisions: partial });
  }
  const finished = Math.max(...trees.map(({ finishedRevision }) => finishedRevision));
  const unfinished = unknown.filter(({ last }) => last > finished);
  losses.push(...lossesIn('compacted-keys', subtractRanges(unknown, unfinished)));
  losses.push(...lossesIn('lost-pages', unfinished));
  if (contradictedRevision > 0) {
    const message = `revision ${contradictedRevision} contradicts the history of its key, so a record is damaged`;
    losses.push({ kind: 'values', message });
  }
  return losses;
}

/** Reads the trees and, if pages or revisions are missing, all other pages. */
async function collect(
  job: SalvageJob,
): Promise<{ set: RecordSet; trees: StateTree[]; historyEnd: HistoryEnd }> {
  const { replayed, pacer } = job;
  const set = new RecordSet();
  const files = [];
  let hasSkippedPage = false;
  for (const database of job.databases.slice(0, DATABASES_MAX)) {
    const paged = { source: database.lenient, pageSize: database.pageSize, pacer };
    const { trees, by } = await findTrees(database, paged);
    const known = database.takeLeaves(trees[0]);
    const usedPages = known?.usedPages ?? database.newPageSet();
    // A tree without its compaction marks cannot show which records are missing, so the previous one is read too.
    for (const tree of trees.slice(0, trees[0]?.index === undefined && database.older ? 2 : 1)) {
      const cached = tree === trees[0] ? known : undefined;
      const leaves = cached ?? (await readLeaves(tree, database.newOrigin(by), usedPages, pacer));
      set.addTree(tree, leaves, database.damage !== undefined);
      hasSkippedPage ||= leaves.hasSkippedPage;
    }
    files.push({ database, paged, usedPages, trees });
  }
  if (replayed) {
    const origin: RecordOrigin = { path: job.walPath, by: 'WAL' };
    const records = new RecordList();
    const values = new SpilledValues();
    for (const row of replayed.rows)
      records.push({ ...recordOfRow(row, origin), bytes: values.add(row.value) });
    set.addCovered(records, { ranges: [replayed.range], compactRevision: -1, survivedRevision: -1 });
  }

  const trees = files.flatMap((file) => file.trees).sort(byRecency);
  const [newest] = trees;
  const { revision = 1, compactRevision = -1 } = newest ?? {};
  const isEndCertain =
    newest?.isOpenEnded === false &&
    newest.index !== undefined &&
    files.every(({ database }) => database.isRootCertain);
  const hasHoles =
    hasSkippedPage ||
    lostRevisions(set.records, compactRevision, revision).length +
      unknownRevisions(set, compactRevision, []).length >
      0;
  // A file with a wrong SHA-256 may have filled a hole with a wrong record, of which another file has a good copy.
  const isAltered = files.length > 1 && files.some(({ database }) => database.digest === 'wrong');
  for (const { database, paged, usedPages } of hasHoles || isAltered || !isEndCertain ? files : [])
    set.addScan(
      await scanRecords(paged, database.newOrigin('page scan'), usedPages, set.scanFilter(database.file)),
    );

  // After an intact tree, free pages can only hold a commit that never finished.
  const last = isEndCertain ? revision : Math.max(revision, lastCredibleRevision(set.records));
  const isOpenEnded = !newest || newest.isOpenEnded || last > revision;
  const index = newest?.isOpenEnded || last === revision ? newest?.index : undefined;
  return { set, trees, historyEnd: { revision: last, index, isOpenEnded } };
}

/** Returns the highest revision, ignoring a tombstone far above its predecessor, which may have a damaged key. */
function lastCredibleRevision(records: RecordList): number {
  for (let at = records.length - 1; at >= 0; at--) {
    const { main, isTombstone } = records.get(at)!;
    if (!isTombstone || main <= (records.get(at - 1)?.main ?? 1) + 1) return main;
  }
  return 1;
}

/** Returns the trees of a file, newest first, and how the newest one was found. */
async function findTrees(
  database: InputDatabase,
  paged: PagedFile,
): Promise<{ trees: StateTree[]; by: RecordOrigin['by'] }> {
  const { live, older, isRootCertain, damage } = database;
  const isDisputed =
    live !== undefined &&
    damage !== undefined &&
    (affectedBy(damage) === 'base' || HISTORY_CODES.has(damage.code));
  const lacksWrites =
    isDisputed &&
    (damage.code === 'agreement.lost-write' ||
      (await database.facts.lastPosition()).revision > live.revision);
  const hasWrongKeys = isDisputed && damage.where?.key !== undefined && live.compactRevision > 0;
  const marked = live && damage ? withStaleMark(live, older, { lacksWrites, hasWrongKeys }) : live;
  const brokenHistory = hasWrongKeys && damage.code === 'mvcc.history' ? damage.where : undefined;
  if (brokenHistory) database.contradictedKeys.add(brokenHistory.key!);
  // The previous commit shares most pages with the live one. If it ends at the same record, it has the same stale page.
  const isOlderStale = marked !== live && older?.revision === live?.revision;
  const previous =
    older && isOlderStale ? { ...older, isOpenEnded: true, revision: marked!.revision } : older;
  const reachable = [brokenHistory ? { ...marked!, brokenHistory } : marked, previous].filter(
    (tree) => tree !== undefined,
  );
  if (isRootCertain && live!.damaged.size === 0) return { trees: reachable, by: 'tree' };
  const scanned = await scanRoots(paged);
  const isNewer = !isRootCertain && (scanned[0]?.index ?? -1) > (reachable[0]?.index ?? -1);
  // The pages of an old root may have been reused, so only its small buckets are used, and only as a last resort.
  return isNewer
    ? { trees: [scanned[0]!, ...reachable], by: 'page scan' }
    : { trees: [...reachable, ...scanned.slice(0, 1)], by: 'tree' };
}

function recordOfRow({ key, value }: Pair, origin: RecordOrigin): FoundRecord {
  const view = new RecordView();
  view.decodeRevision(key, 0, key.length);
  const record = newRecord(view, origin, value);
  // The WAL yields whole revisions, so no record is missing after this one.
  record.isRevisionEnd = true;
  return record;
}

interface Found {
  set: RecordSet;
  others: BackendView;
  compactRevision: number;
  historyEnd: HistoryEnd;
}

/** Adds the records that the WAL can rebuild. Returns the revisions that it confirmed, and the corrected end. */
async function fillFromWal(
  job: SalvageJob,
  found: Found,
): Promise<{ confirmed: RevisionRange[]; historyEnd: HistoryEnd; anchors: Anchor[] }> {
  const { wal, pacer } = job;
  const { set, compactRevision } = found;
  const confirmed: RevisionRange[] = [];
  if (wal.lastIndex === 0) return { confirmed, historyEnd: found.historyEnd, anchors: [] };
  const stored = set.records.filter(
    (record) => record.main <= found.historyEnd.revision && !set.isCompacted(record),
  );
  const rows = new RecordsView(stored, found.others);
  const doubtful = new Set<number>();
  for (const record of stored)
    if (record.main <= compactRevision && !set.hasSurvived(record, compactRevision))
      doubtful.add(record.main);
  const { floor, wanted } = planReplay(job, found, { stored, doubtful });
  if (wanted.length === 0) return { confirmed, historyEnd: found.historyEnd, anchors: [] };
  const allAnchors = await findAnchors(rows, wal.entriesIn(0, wal.lastIndex), pacer, floor);
  const historyEnd = placeEnd(found.historyEnd, allAnchors, job);
  const { index = wal.lastIndex, revision, isOpenEnded } = historyEnd;
  const end = historyEnd.index === undefined || isOpenEnded ? [] : [{ index, revision }];
  const anchors = [
    ...allAnchors.filter((anchor) => anchor.index <= index && end.every((last) => canFollow(anchor, last))),
    ...end,
  ];
  const firstAnchored = anchors[0]?.revision ?? 0;
  const unknown = unknownRevisions(set, compactRevision, []);
  const [hole] = [
    ...unknown.filter(({ first }) => first < firstAnchored),
    ...lostRevisions(set.records, compactRevision, firstAnchored),
    ...partialRevisions(set, compactRevision, firstAnchored),
  ].sort((a, b) => a.first - b.first);
  if (hole)
    anchors.unshift(...anchorBefore(anchors[0]!, hole.first - 1, wal.entriesIn(0, anchors[0]!.index)));
  const origin: RecordOrigin = { path: job.walPath, by: 'WAL' };
  const added = new RecordList();
  const values = new SpilledValues();
  // The absence of such a record does not show that a compaction has deleted it.
  const contradicted = collectContradictedKeys(job);
  let reached: Anchor | undefined = anchors.at(-1);
  const windows = rebuildRecords({
    rows,
    entries: (after) => wal.entriesIn(after, index),
    wanted,
    anchors,
    openEnd: isOpenEnded ? historyEnd.index : undefined,
    compactRevision,
    hasCompactedHoles: unknown.length > 0 || doubtful.size > 0,
    isDoubtful: (main) => doubtful.has(main),
    pacer,
  });
  for await (const { steps, records, isExact } of windows) {
    appendRange(confirmed, steps[0]!.revision + 1, steps.at(-1)!.revision);
    if (steps.at(-1)!.index === index) reached = steps.at(-1);
    for (const row of records) {
      const record = recordOfRow(row, origin);
      const at = set.records.indexOf(record);
      const old = set.records.get(at);
      if (row.isStored && old?.doubt) set.records.set(at, { ...old, doubt: undefined });
      if (row.isStored) continue;
      if (!isExact) record.doubt = 'rebuilt';
      // A record that the compaction deleted only serves to make the earlier records of its key obsolete.
      const isMissing =
        !old && contradicted.size > 0 && contradicted.has(latin1(keyValue.decode(row.value).key));
      if (isMissing && set.isCompacted(record)) record.holders = ALL_HOLDERS;
      const isNeeded =
        old || isMissing || record.main > compactRevision || includesRevision(unknown, record.main);
      if (!isNeeded && unknown.length === 0) continue;
      record.bytes = values.add(new Uint8Array(isNeeded ? row.value : withoutValue(row.value)));
      added.push(record);
    }
  }
  set.add(added);
  const isClosed = isOpenEnded && historyEnd.index !== undefined && reached?.index === historyEnd.index;
  if (isClosed) return { confirmed, anchors, historyEnd: { ...reached!, isOpenEnded: false } };
  // The entries after the last record were applied, but their records are lost. They must be applied again.
  const last = isOpenEnded ? anchors.at(-1) : undefined;
  const isResumed = last && wal.reach({ ...last, term: undefined }) - last.index >= revision - last.revision;
  return { confirmed, anchors, historyEnd: isResumed ? { ...last, isOpenEnded: false } : historyEnd };
}

/** The damage that makes a page unreadable, and casts no doubt on other pages. */
const UNREADABLE_PAGE: ReadonlySet<ErrorCode> = new Set([
  'bolt.page.bounds',
  'bolt.page.id',
  'bolt.page.flags',
  'bolt.page.overflow',
  'bolt.page.element',
]);

/**
 * Returns the revisions to replay. If only pages are unreadable, those are the holes and the doubtful records that an entry
 * can reach. After any other damage, every record may be wrong.
 */
function planReplay(
  job: SalvageJob,
  { set, compactRevision, historyEnd }: Found,
  { stored, doubtful }: { stored: RecordList; doubtful: ReadonlySet<number> },
): { floor: number; wanted: RevisionRange[] } {
  const { revision, index, isOpenEnded } = historyEnd;
  const isLocal = job.databases.every(({ damage }) => !damage || UNREADABLE_PAGE.has(damage.code));
  if (!isLocal || isOpenEnded || index === undefined) return { floor: 0, wanted: [ALL_REVISIONS] };
  const floor = findWalFloor(historyEnd, job);
  const needed = [
    ...unknownRevisions(set, compactRevision, []),
    ...lostRevisions(set.records, compactRevision, revision),
    ...partialRevisions(set, compactRevision, revision),
  ].filter(({ last }) => last > floor);
  for (const { main, doubt } of stored)
    if ((doubt || doubtful.has(main)) && Math.max(main, compactRevision) > floor)
      needed.push({ first: main, last: main });
  const wanted: RevisionRange[] = [];
  // Below the compaction, any entry can have made a record, or replaced it.
  for (const { first, last } of needed.sort((a, b) => a.first - b.first))
    appendRange(wanted, first > compactRevision ? first : 0, Math.max(last, compactRevision));
  return { floor, wanted };
}

/** Moves the end back to the last anchor if its index is unknown or wrong, so that the WAL can continue from there. */
function placeEnd(
  historyEnd: HistoryEnd,
  anchors: readonly Anchor[],
  { databases, wal }: SalvageJob,
): HistoryEnd {
  const last = anchors.at(-1);
  if (!last) return historyEnd;
  // Records after the end of a tree show that a stale page has lost the write, and that the index is right.
  const isStale = ({ damage, live }: InputDatabase): boolean =>
    damage?.code === 'agreement.lost-write' &&
    live?.index === historyEnd.index &&
    historyEnd.revision > live!.revision;
  const isContradicted = databases.some(
    (database) => database.damage && WRONG_INDEX_CODES.has(database.damage.code) && !isStale(database),
  );
  // One anchor can be false, unless the index is in doubt anyway.
  const anchor = anchors.at(databases[0]!.endsBeforeWal ? -1 : -2);
  const isOvertaken = historyEnd.index !== undefined && (anchor?.index ?? 0) > historyEnd.index;
  // The free pages of a restored database hold the roots of the cluster before, with their higher indexes.
  const isRenumbered = (historyEnd.index ?? 0) > wal.lastIndex && last.revision === historyEnd.revision;
  if (historyEnd.index !== undefined && !isContradicted && !isOvertaken && !isRenumbered) return historyEnd;
  const isContinued =
    wal.reach({ ...last, term: undefined }) - last.index >= historyEnd.revision - last.revision;
  return isContinued ? { ...last, isOpenEnded: false } : { ...historyEnd, index: undefined };
}

/** Codes of the findings which show that the consistent index does not match the records. */
const WRONG_INDEX_CODES = new Set(['agreement.ahead', 'agreement.no-entry', 'agreement.lost-write']);
