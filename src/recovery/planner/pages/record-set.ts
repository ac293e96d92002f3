/**
 * Merges the records that a salvage finds in trees, free pages and WALs. A record never changes after it was written,
 * so any intact copy of a revision is as good as the original.
 */
import type { Source } from '../../../base/fs/source.ts';
import { compareBytes } from '../../../base/bytes/order.ts';
import { recoverCommand } from '../../../check/advice.ts';
import { RefusedError } from '../../../errors.ts';
import { includesRevision, type RevisionRange, subtractRanges } from '../../evidence/ranges.ts';
import { step } from '../../../base/text/step.ts';
import { type FoundRecord, type MainAndSub, readRecord } from './found-record.ts';
import type { ScanFilter } from './page-scan.ts';
import { RecordList } from './record-list.ts';
import type { TreeLeaves } from './tree-leaves.ts';
import type { StateTree } from './tree.ts';

/** The revisions for which one source holds every record that it had before the damage. */
export interface RecordCoverage {
  ranges: RevisionRange[];
  /** Revision of the source's last compaction, or −1. Records up to it may have been deleted on purpose. */
  compactRevision: number;
  /** A record that the source holds was still live at this revision. */
  survivedRevision: number;
  /** Whether a stale page may hide records, although the ranges look complete. */
  mayBeStale?: boolean;
}

/** Maximum number of coverages. `FoundRecord.holders` has one bit for each. */
export const COVERAGES_MAX = 30;
/** Number of differing records from which two files count as different histories, unless more records are equal. */
const DIFFERENCES_MAX = 3;

/** Copies of a record, from the most trusted. An altered file is one whose SHA-256 does not match. */
const RANK = { checksummed: 0, tree: 1, scan: 2, alteredTree: 3, alteredScan: 4, zeroSector: 5 };

export class RecordSet {
  /** The best copy of each record, in revision order. */
  records = new RecordList();
  readonly coverages: RecordCoverage[] = [];
  /** The positions at which a branch or a leaf shows that a transaction continues in a damaged page. */
  continuations: TreeLeaves['continuations'] = [];
  /** Whether a tree may have led to a leaf of an older commit. */
  mayHaveStaleLeaf = false;
  /** Number of records that were compared between different files, by outcome. */
  readonly #compared = { equal: 0, different: 0 };
  /** Highest revision with each outcome. */
  #lastEqual = 0;
  #lastDifferent = 0;

  /** Whether different sources have records in common, and these end with an equal one. */
  get isSameHistory(): boolean {
    return this.#lastEqual > this.#lastDifferent;
  }

  /** Adds the records of a tree's intact leaves. */
  addTree(
    tree: StateTree,
    { records, holes, continuations, hasStalePage = false }: TreeLeaves,
    mayBeStale: boolean,
  ): void {
    this.mayHaveStaleLeaf ||= hasStalePage;
    this.continuations = this.continuations.concat(continuations);
    const { revision, compactRevision, finishedRevision } = tree;
    const ranges = subtractRanges([{ first: 1, last: revision }], holes);
    // Without the marks, a record that is absent may have been compacted at any revision.
    if (tree.index === undefined) ranges.length = 0;
    // Only the revisions of an unfinished compaction can hold a tombstone whose key still has an earlier record.
    const mayLackTombstone = holes.some(
      ({ first, last }) => last > finishedRevision && first <= compactRevision,
    );
    const survivedRevision = mayLackTombstone ? finishedRevision : compactRevision;
    this.addCovered(records, { ranges, compactRevision, mayBeStale, survivedRevision });
  }

  /** Adds the result of a page scan. */
  addScan({ records, continuations }: Pick<TreeLeaves, 'records' | 'continuations'>): void {
    this.continuations = this.continuations.concat(continuations);
    this.add(records);
  }

  /** Adds the records of a source that is known to be complete within some ranges. */
  addCovered(records: RecordList, coverage: RecordCoverage): void {
    const bit = 1 << this.coverages.length;
    this.coverages.push(coverage);
    for (let at = 0; at < records.length; at++) {
      const record = records.get(at)!;
      record.holders = bit;
      records.set(at, record);
    }
    this.add(records);
  }

  /** Adds records in any order. Throws `agreement.cluster` if most of them contradict those of another file. */
  add(records: RecordList): void {
    this.records = this.records.mergedWith(records, (copies) => {
      const [best, ...others] = copies.sort((a, b) => distrustRank(a) - distrustRank(b));
      for (const other of others) this.#merge(best!, other);
      return best!;
    });
  }

  has(position: MainAndSub): boolean {
    return this.records.indexOf(position) !== -1;
  }

  /** Returns whether a compaction has deleted the record: a source lacks it, although that source is intact there. */
  isCompacted(record: FoundRecord): boolean {
    return this.#lacking(record).some(
      ({ compactRevision, mayBeStale }) => !mayBeStale || !this.hasSurvived(record, compactRevision),
    );
  }

  /** Returns whether one source has kept the record in a compaction, and a damaged one has not. */
  isDisputed(record: FoundRecord): boolean {
    return this.#lacking(record).length > 0 && !this.isCompacted(record);
  }

  #lacking({ main, holders }: FoundRecord): RecordCoverage[] {
    return this.coverages.filter(
      ({ ranges, compactRevision }, bit) =>
        main <= compactRevision && (holders & (1 << bit)) === 0 && includesRevision(ranges, main),
    );
  }

  /** Returns the records that a scan of the free pages of `source` can ignore. */
  scanFilter(source: Source): ScanFilter {
    // A record below this compaction that is not in the set was deleted, because a source holds all that were kept.
    const covered = this.coverages.reduce(
      (highest, { ranges: [range], compactRevision }) =>
        range?.first === 1 && range.last >= compactRevision ? Math.max(highest, compactRevision) : highest,
      0,
    );
    const firstOpen = this.records.find(
      ({ origin, doubt }) => doubt !== undefined || origin.source !== source || origin.by !== 'tree',
    );
    return {
      settledRevision: Math.min(covered, firstOpen?.main ?? Infinity),
      isObsolete: ({ main, sub }) => main < covered && !this.has({ main, sub }),
    };
  }

  /** Returns whether a source shows that the record was still live at a revision, because it survived a compaction. */
  hasSurvived({ holders }: FoundRecord, revision: number): boolean {
    return this.coverages.some(
      ({ survivedRevision }, bit) => survivedRevision >= revision && (holders & (1 << bit)) !== 0,
    );
  }

  #merge(best: FoundRecord, other: FoundRecord): void {
    const isReplayed = best.holders !== 0;
    best.holders |= other.holders;
    best.isRevisionEnd = best.isRevisionEnd || (other.isRevisionEnd ?? best.isRevisionEnd);
    // A replay of the WAL has the exact records, unlike those that were rebuilt.
    if (!best.origin.source && other.origin.by === 'tree' && isReplayed)
      this.#count(compareBytes(readRecord(best), readRecord(other)) === 0, best, other);
    if (!best.origin.source || !other.origin.source) return;
    // A leaf that was rewritten has many old copies in its file. They are compared only if no tree holds the record.
    if (best.origin.source === other.origin.source && best.origin.by === 'tree') return;
    const isEqual =
      best.isTombstone === other.isTombstone && compareBytes(readRecord(best), readRecord(other)) === 0;
    const [rank, otherRank] = [distrustRank(best), distrustRank(other)];
    const isUndecided =
      rank === otherRank || otherRank === RANK.tree || (rank === RANK.scan && otherRank === RANK.alteredTree);
    if (!isEqual && isUndecided) best.doubt = 'conflict';
    // A failing disk does not zero the same part of two copies.
    if (isEqual && best.doubt === 'zero-sector' && best.origin.source !== other.origin.source)
      best.doubt = undefined;
    if (best.origin.source !== other.origin.source) this.#count(isEqual, best, other);
  }

  #count(isEqual: boolean, { origin: a, main }: FoundRecord, { origin: b }: FoundRecord): void {
    if (isEqual) this.#lastEqual = Math.max(this.#lastEqual, main);
    else this.#lastDifferent = Math.max(this.#lastDifferent, main);
    const compared = this.#compared;
    compared[isEqual ? 'equal' : 'different']++;
    if (compared.different > Math.max(DIFFERENCES_MAX, compared.equal))
      throw new DifferentHistories(a.path, b.path);
  }
}

/** The error for two files that do not come from one cluster. */
export class DifferentHistories extends RefusedError {
  readonly paths: readonly [string, string];

  constructor(a: string, b: string, message = `${a} and ${b} hold different histories`) {
    const inputs = toDataDir(a) === toDataDir(b) ? [a, b] : [a, b].map(toDataDir);
    super('agreement.cluster', message, {
      hint: step('recover each with its own files', ...inputs.map((path) => recoverCommand(path, undefined))),
    });
    this.paths = [a, b];
  }
}

/** Returns how little a copy is trusted. */
function distrustRank({ origin, doubt }: FoundRecord): number {
  if (doubt === 'zero-sector') return RANK.zeroSector;
  if (origin.by === 'WAL' || origin.digest === 'good') return RANK.checksummed;
  if (origin.digest === 'wrong') return origin.by === 'tree' ? RANK.alteredTree : RANK.alteredScan;
  return origin.by === 'tree' ? RANK.tree : RANK.scan;
}

const toDataDir = (path: string): string => path.replace(/\/member\/(?:snap\/[^/]+|wal)$/, '');
