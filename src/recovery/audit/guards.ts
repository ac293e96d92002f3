/**
 * Compares a replay with the mod revisions that clients saw. A guard that names a revision which its key never had shows that
 * the source is wrong, or that the client has made the number up. One such guard is therefore only a doubt, unless the source
 * has the record under a damaged key. A second one is proof, unless a guard in between confirms the numbering.
 */
import { compareBytes } from '../../bytes/memory/order.ts';
import { damageBetween, expectedRevisionOf } from '../../check/agreement/writes.ts';
import { keyValue } from '../../format/proto/mvccpb.ts';
import type { WalEntry } from '../../member/effective-wal.ts';
import type { PlacedState } from '../../state/comparison.ts';
import { requestIn, rowsAt } from '../../state/shared-history.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import type { MvccStore } from '../../store/mvcc/store.ts';

/** A guard whose key never had the revision that it names. */
export interface ImpossibleGuard {
  index: number;
  key: Uint8Array;
  named: number;
  /** Revision of the replay before the entry. */
  revision: number;
  /** The key of the record at the named revision, if it differs from `key` as only damage does. */
  damagedKey: Uint8Array | undefined;
}

/** Number of different revisions from which clients have not just made them up. */
const UNMATCHED_REVISIONS_MIN = 8;

export class GuardCheck {
  /** The guards that no later one has refuted, in the order of their entries. */
  impossible: ImpossibleGuard[] = [];
  readonly #source: PlacedState;
  /** The first revisions that guards have named. Undefined once a guard has held. */
  #unmatched: Set<number> | undefined = new Set();

  constructor(source: PlacedState) {
    this.#source = source;
  }

  /** Whether the guards prove that the replay differs from what the cluster did. */
  get isRefuted(): boolean {
    const { impossible } = this;
    return impossible.some(({ named, damagedKey }) => damagedKey || named !== impossible[0]!.named);
  }

  /** Whether no guard has held, although many have named a revision. The cluster then had other revisions than the replay. */
  get isRenumbered(): boolean {
    return (this.#unmatched?.size ?? 0) >= UNMATCHED_REVISIONS_MIN;
  }

  /** Judges the guards of an entry. Call it before the entry is applied to `keys` and `rows`. */
  add(entry: WalEntry, keys: MvccStore, rows: BackendView): void {
    const { index } = entry;
    const revisionMax = this.#source.revision + index - this.#source.index - 1;
    for (const guard of requestIn(entry)?.txn?.compare ?? []) {
      const { key } = guard;
      const named = expectedRevisionOf(guard) ?? 0;
      // No record has revision 1, and each entry adds at most one revision.
      if (named <= 1) continue;
      const stored = keys.heads({ key, end: undefined })[0]?.modRevision;
      if (stored === named) this.#unmatched = undefined;
      else if (!this.isRenumbered) this.#unmatched?.add(named);
      if (named > revisionMax) continue;
      if (stored === named) this.impossible = this.impossible.filter(({ revision }) => revision >= named);
      if (named <= (stored ?? 0)) continue;
      const written = (rowsAt(rows, named) ?? []).map(({ value }) => keyValue.decode(value).key);
      if (written.some((other) => compareBytes(other, key) === 0)) continue;
      const damagedKey = stored ? undefined : written.find((other) => damageBetween(key, other));
      // An absent key may have been deleted, and its history compacted.
      if (!stored && !damagedKey && named <= keys.compactRevision) continue;
      this.impossible.push({ index, key: Uint8Array.from(key), named, revision: keys.revision, damagedKey });
    }
  }
}
