/** Collects the Kubernetes groups, the busiest keys and the writes by revision while `du` walks the records. */
import { parseRegistryKey } from '../../format/kube/registry.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import type { RecordView } from '../../store/mvcc/record.ts';
import type { SpaceObserver } from '../inspect/du.ts';
import { kindGroupOf, namespaceGroupOf } from '../inspect/space/grouping.ts';
import { bytesOf, LargestRows, type OtherRows, type SpaceRow, sumsOf } from '../inspect/space/rows.ts';
import type { State } from '../inspect/state.ts';

/** Number of rows in a table of groups. */
export const ROWS_SHOWN = 20;
const KEYS_SHOWN = 10;
const PAIRS_SHOWN = 200;
const BINS_MAX = 60;

export interface Groups {
  rows: SpaceRow[];
  others: OtherRows;
}

/** The writes of an inclusive range of revisions. */
export interface WriteBin {
  from: number;
  to: number;
  putCount: number;
  deleteCount: number;
  bytes: number;
}

export interface ObjectGroups {
  kinds: Groups;
  namespaces: Groups;
  /** The largest combinations of kind and namespace. */
  pairs: Array<{ kind: string; namespace: string; bytes: number }>;
}

export interface Usage {
  /** Undefined if no key is of a built-in Kubernetes kind, or if there are too many groups for exact sums. */
  objects: ObjectGroups | undefined;
  /** The keys with the most stored records. */
  busiest: SpaceRow[];
  /** The writes since the last compaction. */
  writes: WriteBin[];
}

const bySize = (limit: number): LargestRows => new LargestRows({ limit, weigh: bytesOf, isOnce: false });

export class UsageTally implements SpaceObserver {
  readonly #registryPrefix: string;
  readonly #kinds = bySize(ROWS_SHOWN);
  readonly #namespaces = bySize(ROWS_SHOWN);
  /** Rows named `KIND/NAMESPACE`. Neither part contains a slash. */
  readonly #pairs = bySize(PAIRS_SHOWN);
  readonly #busiest = new LargestRows({ limit: KEYS_SHOWN, weigh: (sums) => sums.recordCount, isOnce: true });
  readonly #bins: WriteBin[] = [];
  #first = 0;
  #binWidth = 1;
  #isKubernetes = false;

  constructor(registryPrefix: string) {
    this.#registryPrefix = registryPrefix;
  }

  readonly begin = ({ revision, compactRevision }: State): void => {
    // The first write to an empty store has revision 2.
    this.#first = Math.max(compactRevision, 1) + 1;
    this.#binWidth = Math.max(1, Math.ceil((revision - this.#first + 1) / BINS_MAX));
    for (let from = this.#first; from <= revision; from += this.#binWidth) {
      const to = Math.min(from + this.#binWidth - 1, revision);
      this.#bins.push({ from, to, putCount: 0, deleteCount: 0, bytes: 0 });
    }
  };

  readonly record = ({ main, isTombstone }: RecordView, size: number): void => {
    if (main < this.#first) return;
    const bin = this.#bins[Math.floor((main - this.#first) / this.#binWidth)];
    if (!bin) return;
    bin.bytes += size;
    if (isTombstone) bin.deleteCount++;
    else bin.putCount++;
  };

  readonly key = (entry: KeyEntry): void => {
    const sums = sumsOf(entry);
    const object = parseRegistryKey(entry.key, this.#registryPrefix);
    const [kind, namespace] = [kindGroupOf(object), namespaceGroupOf(object)];
    if (object?.kind !== undefined) this.#isKubernetes = true;
    this.#busiest.add(entry.key, sums);
    this.#kinds.add(kind, sums);
    this.#namespaces.add(namespace, sums);
    this.#pairs.add(`${kind}/${namespace}`, sums);
  };

  finish(): Usage {
    return { objects: this.#objects(), busiest: this.#busiest.finish().rows, writes: this.#bins };
  }

  #objects(): ObjectGroups | undefined {
    if (!this.#isKubernetes || this.#kinds.isCrowded || this.#namespaces.isCrowded) return undefined;
    const pairs = (this.#pairs.isCrowded ? [] : this.#pairs.finish().rows).map((row) => {
      const [kind = '', namespace = ''] = row.name.split('/');
      return { kind, namespace, bytes: bytesOf(row) };
    });
    return { kinds: this.#kinds.finish(), namespaces: this.#namespaces.finish(), pairs };
  }
}
