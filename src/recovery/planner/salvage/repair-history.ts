/**
 * Turns salvaged records into a history that etcd accepts. A history with a gap would mislead watchers, so it is
 * compacted at the last revision that a loss affects. The newest record of every key is kept.
 */
import type { Pacer } from '../../../base/work/pacer.ts';
import { KeyIndex } from '../../../store/mvcc/key-index.ts';
import { RecordView } from '../../../store/mvcc/record.ts';
import { malformedRecord } from '../../../store/mvcc/records.ts';
import type { FoundRecord } from '../pages/found-record.ts';
import { RecordList } from '../pages/record-list.ts';
import type { RecordSet } from '../pages/record-set.ts';
import { FoundValueReader, storedValueSize } from '../pages/records-view.ts';
import { appendRange, type RevisionRange, subtractRanges } from '../../evidence/ranges.ts';

const RECORDS_PER_PACER_CHECK = 256;
/** Marks of a record: it does not count, or it is the value of its key at the compaction. */
const [IGNORED, CURRENT] = [1, 2];
const DISCARD = { add() {} };

export interface RepairJob {
  set: RecordSet;
  /** Revision of the result. Later records are dropped. */
  revision: number;
  /** Revision of the cluster's last compaction, or −1. */
  compactRevision: number;
  /** Revisions that the WAL has confirmed to be complete. */
  confirmed: readonly RevisionRange[];
  /** Adds no compaction. */
  keepsGaps: boolean;
  pacer: Pacer;
}

export interface Repaired {
  records: RecordList;
  /** Index of `records`. */
  keys: KeyIndex;
  /** The newest record of each key, by its id in `keys`. */
  newest: RecordList;
  /** Revision at which the result is compacted, or −1. */
  compactRevision: number;
  /** Revisions above the cluster's compaction of which records are missing. */
  lost: RevisionRange[];
  /** Revisions above the cluster's compaction whose last changes may be missing. */
  partial: RevisionRange[];
  /** Revisions at or below the cluster's compaction that no source covers. */
  unknown: RevisionRange[];
  /** Last revision whose record contradicts the history although nothing is missing before it, or 0. */
  contradictedRevision: number;
}

/** Returns the revisions at or below the compaction that no source covers. */
export function unknownRevisions(
  { coverages }: RecordSet,
  compactRevision: number,
  confirmed: readonly RevisionRange[],
): RevisionRange[] {
  const covered = [...coverages.map(({ ranges }) => ranges), confirmed];
  return covered.reduce<RevisionRange[]>(
    subtractRanges,
    compactRevision < 2 ? [] : [{ first: 2, last: compactRevision }],
  );
}

/** Returns the revisions in `(after, upTo]` that lack a record. */
export function lostRevisions(records: RecordList, after: number, upTo: number): RevisionRange[] {
  const lost: RevisionRange[] = [];
  let expected = Math.max(after, 1) + 1;
  for (let i = records.partitionPoint(({ main }) => main <= after); i < records.length; i++) {
    const { main, sub, isRevisionEnd } = records.get(i)!;
    if (main > upTo) break;
    const previous = records.get(i - 1);
    appendRange(lost, expected, main - 1);
    const isInSequence = sub === (previous?.main === main ? previous.sub + 1 : 0);
    if (!isInSequence || (isRevisionEnd === false && records.get(i + 1)?.main !== main))
      appendRange(lost, main, main);
    expected = main + 1;
  }
  appendRange(lost, expected, upTo);
  return lost;
}

/**
 * Returns the revisions in `(after, upTo]` whose last changes may be missing: a branch names a further record, or the
 * revision ends with a leaf whose successor is missing.
 */
export function partialRevisions(set: RecordSet, after: number, upTo: number): RevisionRange[] {
  const { records } = set;
  const unfinished = new Set(
    set.continuations.flatMap((position) => (set.has(position) ? [] : position.main)),
  );
  const partial: RevisionRange[] = [];
  for (let i = records.partitionPoint(({ main }) => main <= after); i < records.length; i++) {
    const { main, isRevisionEnd } = records.get(i)!;
    const next = records.get(i + 1);
    if (main > upTo) break;
    if (next?.main === main) continue;
    const isFollowed = next?.main === main + 1 && next.sub === 0;
    if (unfinished.has(main) || !(isRevisionEnd ?? isFollowed)) appendRange(partial, main, main);
  }
  return partial;
}

export async function repairHistory(job: RepairJob): Promise<Repaired> {
  const { set, revision, confirmed, keepsGaps, pacer } = job;
  using _ = pacer.step('repairing the history');
  const { records } = set;
  const end = records.partitionPoint(({ main }) => main <= revision);
  const lost = subtractRanges(lostRevisions(records, job.compactRevision, revision), confirmed);
  const partial = [confirmed, lost].reduce<RevisionRange[]>(
    subtractRanges,
    partialRevisions(set, job.compactRevision, revision),
  );
  const unknown = unknownRevisions(set, job.compactRevision, confirmed);
  const firstHole = Math.min(...[unknown, lost, partial].map(([range]) => range?.first ?? Infinity));
  const isProvenLive = proofOfLife(job);
  const hasSurvived = (record: FoundRecord): boolean => set.hasSurvived(record, job.compactRevision);
  const isKept = (record: FoundRecord): boolean => hasSurvived(record) && !set.isCompacted(record);
  let compactRevision = keepsGaps
    ? job.compactRevision
    : Math.max(job.compactRevision, lost.at(-1)?.last ?? -1);
  let contradictedRevision = 0;

  const keys = new KeyIndex();
  const marks = new Uint8Array(end);
  /** Position of the newest record of each key in `records`, by its id. */
  const newestAt: number[] = [];
  const [view, reader] = [new RecordView(), new FoundValueReader(records, end)];
  for (let at = 0; at < end; at++) {
    if (at % RECORDS_PER_PACER_CHECK === 0 && pacer.isDue()) await pacer.yieldIfDue(at, end, 'records');
    const record = records.get(at)!;
    const doubtBefore = record.doubt;
    decodeRecord(record, view, reader, at);
    const id = keys.find(reader.bytes, view.keyStart, view.keyEnd);
    const isOld = record.main <= job.compactRevision;
    // A record that the compaction deleted shows that the earlier records of its key are obsolete too.
    if (set.isCompacted(record)) view.isTombstone = true;
    else if (isOld && set.isDisputed(record)) record.doubt = 'may-be-deleted';
    // An estimate, or a stale or damaged page, must not override a record that is known to have survived the compaction.
    const isUnproven = record.origin.by !== 'WAL' || record.doubt !== undefined;
    const mayBeWrong = record.doubt === 'replayed' || (isUnproven && !set.mayHaveStaleLeaf);
    const previous = isOld && id !== -1 ? records.get(newestAt[id]!) : undefined;
    const followsSurvivor = previous && !previous.isTombstone && hasSurvived(previous);
    if (followsSurvivor && mayBeWrong && !hasSurvived(record)) {
      marks[at] = IGNORED;
      if (record.doubt !== doubtBefore) records.set(at, record);
      continue;
    }
    if (isOld && !isProvenLive(record) && record.doubt !== 'page-scan') record.doubt ??= 'may-be-deleted';
    // A compaction deletes the records of a key from the oldest, so those that it has left are consecutive.
    const isSuccessor = previous && isKept(record) && isKept(previous);
    if (isSuccessor && !followsHistory(view, keys, id))
      [record.doubt, contradictedRevision] = ['history', record.main];
    if (!isOld && !followsHistory(view, keys, id)) {
      if (!keepsGaps) compactRevision = Math.max(compactRevision, record.main);
      if (record.main < firstHole && !view.isEmpty)
        [record.doubt, contradictedRevision] = ['history', record.main];
    }
    if (record.doubt !== doubtBefore) records.set(at, record);
    if (id === -1) {
      keys.add(view, reader.bytes, view.keyStart, view.keyEnd);
      newestAt.push(at);
      continue;
    }
    keys.append(view, id);
    newestAt[id] = at;
    // The result will be compacted at least here, so the index need not hold the earlier revisions until then.
    if (record.main <= compactRevision && !view.isTombstone) keys.compact(id, record.main, DISCARD);
  }

  const newest = new RecordList();
  for (let id = 0; id < keys.idCount; id++) {
    if (id % RECORDS_PER_PACER_CHECK === 0 && pacer.isDue()) await pacer.yieldIfDue(id, keys.idCount, 'keys');
    newest.push(records.get(newestAt[id]!)!);
    if (keys.seek(id, compactRevision))
      marks[keys.isNewest ? newestAt[id]! : records.indexOf(keys)] = CURRENT;
    keys.compact(id, compactRevision, DISCARD);
  }
  const kept = records.filter((record, at) => {
    if (record.main > compactRevision) return at < end;
    if (!record.isTombstone) return marks[at] === CURRENT;
    return at < end && marks[at] !== IGNORED && record.main === compactRevision && !set.isCompacted(record);
  });
  return { records: kept, keys, newest, compactRevision, lost, partial, unknown, contradictedRevision };
}

/** Decodes the record at `index` into `view`, whose positions then refer to the bytes of the reader. */
function decodeRecord(record: FoundRecord, view: RecordView, reader: FoundValueReader, index: number): void {
  const start = reader.load(record, index);
  const problem = view.decodeValue(reader.bytes, start, start + storedValueSize(record));
  if (problem) throw malformedRecord(problem);
  view.main = record.main;
  view.sub = record.sub;
  view.isTombstone = record.isTombstone;
}

/** Returns whether a record continues the earlier records of its key, which has `id` in the index or is new. */
function followsHistory(record: RecordView, keys: KeyIndex, id: number): boolean {
  if (record.isEmpty) return false;
  if (id === -1 || !keys.isLive(id)) return !record.isTombstone && record.version === 1;
  if (record.isTombstone) return true;
  return record.createRevision === keys.createRevisionOf(id) && record.version === keys.versionOf(id) + 1;
}

/**
 * Returns a test for a record at or below the compaction. It fails if only older inputs hold the record, and a later change
 * of its key may be unknown. The key may then have been deleted, and the compaction may have removed the tombstone.
 */
function proofOfLife({ set, compactRevision, confirmed }: RepairJob): (record: FoundRecord) => boolean {
  const uncompacted = set.coverages.map(({ ranges, compactRevision: last }) =>
    subtractRanges(ranges, [{ first: 0, last }]),
  );
  const blind = [...uncompacted, confirmed].reduce<RevisionRange[]>(subtractRanges, [
    { first: 1, last: compactRevision },
  ]);
  const lastBlind = blind.at(-1)?.last ?? 0;
  return ({ main, holders }) =>
    main > lastBlind ||
    set.coverages.some((coverage, bit) => coverage.compactRevision >= lastBlind && holders & (1 << bit));
}
