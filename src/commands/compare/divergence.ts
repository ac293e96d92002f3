/**
 * Finds the first revision at which two members have different records, and the keys that differ there. Both files are
 * read once, side by side. They are read from the newest record to the oldest, because that order shows which records
 * survive a compaction. Memory use is 16 bytes for each key that was not written since the compaction.
 */
import type { Source } from '../../base/fs/source.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { KeyTable, RECORD_START } from '../../store/mvcc/key-table.ts';
import { type RecordChange, type RecordRange, RecordsBack } from './records.ts';

/** Maximum number of keys to report. */
const KEYS_MAX = 100;
const RECORDS_A_LOOK = 256;

export interface DivergentKey {
  /** The key, decoded as `latin1`. */
  key: string;
  /** The change that each member recorded. Undefined if the member has no record of the key at this revision. */
  ours: RecordChange | undefined;
  theirs: RecordChange | undefined;
}

export interface Divergence {
  revision: number;
  /** Whether the revision is compacted. If so, the members may have diverged earlier. */
  isCompacted: boolean;
  keys: DivergentKey[];
  /** Whether `keys` was truncated. */
  hasMoreKeys: boolean;
  /** Number of records, from this revision on, that differ or exist on only one side. */
  recordCount: number;
}

/** Returns the first divergence in the range, or undefined if there is none. Throws on damage. */
export async function findDivergence(
  sources: { ours: Source; theirs: Source },
  range: RecordRange,
  pacer: Pacer,
): Promise<Divergence | undefined> {
  const ours = new RecordsBack(sources.ours, range);
  const theirs = new RecordsBack(sources.theirs, range);
  const differences = new Differences(range);
  let [isOurs, isTheirs] = [ours.next(), theirs.next()];
  for (let count = 1; isOurs || isTheirs; count++) {
    const order = !isTheirs ? 1 : !isOurs ? -1 : compareRevisions(ours, theirs);
    if (order !== 0 || !ours.equals(theirs)) {
      if (order >= 0) differences.add(ours, 'ours');
      if (order <= 0) differences.add(theirs, 'theirs');
      differences.recordCount++;
    }
    if (order >= 0) isOurs = ours.next();
    if (order <= 0) isTheirs = theirs.next();
    if (count % RECORDS_A_LOOK === 0 && pacer.isDue()) await pacer.yieldIfDue();
  }
  return differences.first();
}

const compareRevisions = ({ record: a }: RecordsBack, { record: b }: RecordsBack): number =>
  a.main - b.main || a.sub - b.sub;

/** Collects the differences at the oldest revision seen so far. */
class Differences {
  recordCount = 0;
  readonly #range: RecordRange;
  readonly #keys = new Map<string, DivergentKey>();
  /** Keys for which a difference was found at or below the compaction revision. */
  readonly #compacted = new KeyTable(RECORD_START);
  #revision = 0;
  #hasMore = false;

  constructor(range: RecordRange) {
    this.#range = range;
  }

  add(records: RecordsBack, side: 'ours' | 'theirs'): void {
    const { record, key } = records;
    if (record.main !== this.#revision || !this.#keys.has(key)) {
      if (record.main <= this.#range.compactRevision) {
        // At or below the compaction revision, only the newest difference of a key counts. If one member has a newer
        // record of the key, its compaction may have removed the older record that the other member still has.
        records.findIn(this.#compacted);
        if (!this.#compacted.isNew) return;
      }
      if (record.main !== this.#revision) this.#begin(record.main);
      if (this.#keys.size >= KEYS_MAX) {
        this.#hasMore = true;
        return;
      }
    }
    const parted = this.#keys.getOrInsert(key, { key, ours: undefined, theirs: undefined });
    parted[side] ??= records.change();
  }

  #begin(revision: number): void {
    this.#revision = revision;
    this.#keys.clear();
    this.#hasMore = false;
  }

  first(): Divergence | undefined {
    if (this.recordCount === 0) return undefined;
    return {
      revision: this.#revision,
      isCompacted: this.#revision <= this.#range.compactRevision,
      keys: [...this.#keys.values()],
      hasMoreKeys: this.#hasMore,
      recordCount: this.recordCount,
    };
  }
}
