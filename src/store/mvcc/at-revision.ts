/**
 * A view of a backend at an older revision. It hides the newer records of bucket `key`. The other buckets have no
 * history, so the view shows their current rows.
 */
import { compareBytes } from '../../base/bytes/order.ts';
import type { BackendView, Pair, ScanRange } from '../backend/backend.ts';
import { encodeRevision } from './record.ts';

const RECORDS = 'key';

export class AtRevision implements BackendView {
  readonly #base: BackendView;
  /** The first record key that is hidden. */
  readonly #end: Uint8Array;

  constructor(base: BackendView, revision: number) {
    this.#base = base;
    this.#end = encodeRevision(revision + 1, 0);
  }

  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    if (bucket === RECORDS && compareBytes(key, this.#end) >= 0) return undefined;
    return this.#base.get(bucket, key);
  }

  scan(bucket: string, { from, to }: ScanRange = {}): Iterable<Pair> {
    if (bucket !== RECORDS) return this.#base.scan(bucket, { from, to });
    const isBeyond = to === undefined || compareBytes(to, this.#end) > 0;
    return this.#base.scan(bucket, { from, to: isBeyond ? this.#end : to });
  }
}
