/**
 * Checks a replay against the mod revisions that clients saw. A compare that names a revision which its key never had shows that
 * the source is wrong, that the WAL had lost writes at a restart, or that the client has made the number up. One such compare is
 * therefore only a doubt, unless the source has the record under a damaged key. A second one is proof, unless a compare confirms
 * the numbering.
 *
 * If a SHA-256 or a complete WAL covers the source, only the compares after a restart count.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import { damageBetween, expectedModRevision } from '../../check/agreement/writes.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import type { WalEntry } from '../../datadir/effective-wal.ts';
import type { PlacedState } from '../evidence/comparison.ts';
import { requestIn, rowsAt } from '../evidence/shared-history.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import type { MvccStore } from '../../store/mvcc/store.ts';

/** A compare whose key never had the revision that it names. */
export interface ImpossibleCompare {
  index: number;
  key: Uint8Array;
  named: number;
  /** Revision of the replay before the entry. */
  revision: number;
  /** The key of the record at the named revision, if it differs from `key` as only damage does. */
  damagedKey: Uint8Array | undefined;
}

/** A point at which etcd may have started on a database with writes that its WAL had lost. */
export interface Restart {
  /** The first entry after it. */
  index: number;
  /** Revision of the replay before that entry. */
  revision: number;
  /** The first of the later revisions that compares have named for a key which never had them. */
  unmatched: Set<number>;
}

/** Number of different revisions from which clients have not just made them up, even if no entry can have made them. */
const UNMATCHED_REVISIONS_MAX = 8;

export class CompareCheck {
  /** The compares that no later one has refuted, in the order of their entries. */
  impossible: ImpossibleCompare[] = [];
  readonly #source: PlacedState;
  /** The restarts after which no compare has confirmed a revision. Any new term can be a restart. */
  #restarts: Restart[] = [];
  #term: number | undefined;
  #hasRun: boolean;

  /** `term` is that of the last entry of the source. */
  constructor(source: PlacedState, term: number | undefined) {
    this.#source = source;
    this.#term = term;
    this.#hasRun = source.index > 0;
    if (!this.#hasRun) this.#restarts.push({ index: 1, revision: source.revision, unmatched: new Set() });
  }

  /** Whether the compares prove that the replay differs from what the cluster did. */
  get isRefuted(): boolean {
    const { impossible } = this;
    return impossible.some(({ named, damagedKey }) => damagedKey || named !== impossible[0]!.named);
  }

  /** Whether no compare has held since entry 1, although many have named a revision. */
  get isRenumbered(): boolean {
    const [first] = this.#restarts;
    return first?.index === 1 && first.unmatched.size >= UNMATCHED_REVISIONS_MAX;
  }

  /** Returns the first restart after entry `index` from which the compares name other revisions than the replay has. */
  findRestart(index: number): Restart | undefined {
    return this.#restarts.find((restart) => restart.index > Math.max(index, 1) && restart.unmatched.size > 0);
  }

  /** Judges the compares of an entry. Call it before the entry is applied to `keys` and `rows`. */
  add(entry: WalEntry, keys: MvccStore, rows: BackendView): void {
    const { index, term } = entry;
    if (this.#hasRun && term !== this.#term)
      this.#restarts.push({ index, revision: keys.revision, unmatched: new Set() });
    const request = requestIn(entry);
    this.#term = term;
    this.#hasRun ||= request !== undefined;
    const revisionMax = this.#source.revision + index - this.#source.index - 1;
    for (const compare of request?.txn?.compare ?? []) {
      const { key } = compare;
      const named = expectedModRevision(compare) ?? 0;
      // No record has revision 1, and each entry adds at most one revision.
      if (named <= 1) continue;
      const stored = keys.heads({ key, end: undefined })[0]?.modRevision;
      if (stored === named) {
        this.#restarts = this.#restarts.filter(({ revision }) => revision >= named);
        this.impossible = this.impossible.filter(({ revision }) => revision >= named);
        continue;
      }
      const written = (rowsAt(rows, named) ?? []).map(({ value }) => keyValue.decode(value).key);
      if (written.some((other) => compareBytes(other, key) === 0)) continue;
      const damagedKey = stored ? undefined : written.find((other) => damageBetween(key, other));
      // The key may have been overwritten or deleted, and its history compacted.
      if (named < (stored ?? Infinity) && !damagedKey && named <= keys.compactRevision) continue;
      for (const restart of this.#restarts) {
        const isExplained = restart.revision < named && (named <= revisionMax || restart.index === 1);
        if (isExplained && restart.unmatched.size < UNMATCHED_REVISIONS_MAX) restart.unmatched.add(named);
      }
      if ((stored ?? 0) < named && named <= revisionMax)
        this.impossible.push({
          index,
          key: Uint8Array.from(key),
          named,
          revision: keys.revision,
          damagedKey,
        });
    }
  }
}
