/**
 * Changes on top of a read-only backend. Used to apply a WAL without modifying the database. Memory grows with the
 * number of changed rows, but not with the size of the records.
 */
import { latin1 } from '../../base/bytes/order.ts';
import type { Edits } from '../rewrite.ts';
import {
  type Backend,
  type BackendView,
  type Layering,
  layeringOf,
  type Pair,
  type ScanRange,
} from './backend.ts';
import { Changes } from './changes.ts';
import { type HeldValue, readHeld, SpilledValues } from './spilled-values.ts';

export class Overlay implements Backend {
  readonly #base: BackendView;
  readonly #changes = new Changes<HeldValue>();
  readonly #records = new SpilledValues();

  constructor(base: BackendView) {
    this.#base = base;
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    const rows = this.#changes.rowsOf(bucket);
    const name = rows && latin1(key);
    return name !== undefined && rows!.has(name) ? readHeld(rows!.get(name)) : this.#base.get(bucket, key);
  }

  put(bucket: string, key: Uint8Array, value: Uint8Array): void {
    this.#changes.set(bucket, latin1(key), bucket === 'key' ? this.#records.add(value) : value);
  }

  delete(bucket: string, key: Uint8Array): void {
    this.#changes.set(bucket, latin1(key), undefined);
  }

  /** Returns the changes as edits for a rewrite. */
  edits(): Edits {
    return this.#changes.edits();
  }

  layering(bucket: string): Layering {
    const { stored, changedKeys } = layeringOf(this.#base, bucket);
    return { stored, changedKeys: [...changedKeys, ...(this.#changes.rowsOf(bucket)?.keys() ?? [])] };
  }

  scan(bucket: string, range: ScanRange = {}): Iterable<Pair> {
    return this.#changes.over(this.#base.scan(bucket, range), bucket, range);
  }
}
