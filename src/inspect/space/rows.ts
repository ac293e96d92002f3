/**
 * Sums space usage by name in bounded memory. The largest rows are kept and the rest are merged into one, so the totals
 * stay exact.
 */
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import { NameMap } from '../../base/text/name-map.ts';

/** Usage totals. Byte counts include the key and the value of each database row. */
export interface SpaceSums {
  /** Number of live keys. */
  keyCount: number;
  /** Number of stored records, including tombstones. */
  recordCount: number;
  /** Size of the newest records of live keys. */
  liveBytes: number;
  /** Size of older records, including those of deleted keys. */
  historyBytes: number;
  tombstoneBytes: number;
}

export interface SpaceRow extends SpaceSums {
  name: string;
}

export const emptySums = (): SpaceSums => ({
  keyCount: 0,
  recordCount: 0,
  liveBytes: 0,
  historyBytes: 0,
  tombstoneBytes: 0,
});

export function measureKey(entry: KeyEntry): SpaceSums {
  const { isDeleted, putCount, putBytes, newestBytes, tombstoneCount, tombstoneBytes } = entry;
  return {
    keyCount: isDeleted ? 0 : 1,
    recordCount: putCount + tombstoneCount,
    liveBytes: newestBytes,
    historyBytes: putBytes - newestBytes,
    tombstoneBytes,
  };
}

export function addSums(to: SpaceSums, sums: SpaceSums): void {
  to.keyCount += sums.keyCount;
  to.recordCount += sums.recordCount;
  to.liveBytes += sums.liveBytes;
  to.historyBytes += sums.historyBytes;
  to.tombstoneBytes += sums.tombstoneBytes;
}

export const sumBytes = ({ liveBytes, historyBytes, tombstoneBytes }: SpaceSums): number =>
  liveBytes + historyBytes + tombstoneBytes;

/** Totals of the rows that are not listed individually. */
export interface OtherRows extends SpaceSums {
  rowCount: number;
}

/** Maximum number of row names tracked at once: ten times the number of namespaces that Kubernetes supports. */
const NAMES_MAX = 100_000;
/** Limit used instead of `NAMES_MAX` if every name is added only once. */
const KEYS_MAX = 4096;

export class LargestRows {
  readonly #rows = new NameMap<SpaceRow>();
  readonly #others: OtherRows = { rowCount: 0, ...emptySums() };
  readonly #limit: number;
  #namesMax: number;
  readonly #weigh: (sums: SpaceSums) => number;

  /** Keeps the `limit` largest rows as measured by `weigh`. Set `isOnce` if every name is added only once. */
  constructor(options: { limit: number; weigh: (sums: SpaceSums) => number; isOnce: boolean }) {
    this.#limit = options.limit;
    this.#weigh = options.weigh;
    this.#namesMax = Math.max(options.isOnce ? KEYS_MAX : NAMES_MAX, 2 * options.limit);
  }

  /**
   * Whether the name limit was reached, so that small rows were merged before all entries were added. In that case, the
   * result is correct only if all entries with the same name were added consecutively.
   */
  isCrowded = false;

  add(name: string, sums: SpaceSums): void {
    const row = this.#rows.get(name);
    if (row) {
      addSums(row, sums);
      return;
    }
    if (this.#rows.weight >= this.#namesMax) {
      this.isCrowded = true;
      this.#prune();
    }
    this.#rows.add(name, (stored) => ({ name: stored, ...sums }));
  }

  /** Returns the largest rows in descending order, and the totals of the rest. */
  finish(): { rows: SpaceRow[]; others: OtherRows } {
    this.#prune();
    return { rows: this.#rows.values(), others: this.#others };
  }

  #prune(): void {
    const sorted = this.#rows.values().sort((a, b) => this.#weigh(b) - this.#weigh(a));
    this.#rows.clear();
    for (const row of sorted.slice(0, this.#limit)) this.#rows.add(row.name, (name) => ({ ...row, name }));
    this.#namesMax = Math.max(this.#namesMax, 2 * this.#rows.weight);
    for (const row of sorted.slice(this.#limit)) {
      addSums(this.#others, row);
      this.#others.rowCount++;
    }
  }
}
