/** Collects the records of the keys that a reader shows during the walk of a tree, so that it needs no pass of its own. */
import { fromLatin1, latin1 } from '../../base/bytes/order.ts';
import type { NO_KEYS, ShownRecords } from '../../check/agreement/subject.ts';
import type { Page } from '../../format/bolt/page.ts';
import { type BackendView, layeringOf, readChanged, type ScanRange } from '../../store/backend/backend.ts';
import { RecordView } from '../../store/mvcc/record.ts';
import { keyFilter } from '../../store/mvcc/key-directory.ts';
import { isInRange } from '../../check/agreement/writes.ts';

/** The part of a member that a reader shows: a range of keys, or only the small buckets. */
export type ShownPart = ScanRange | typeof NO_KEYS;

/** Number of records from which one more pass is faster than looking each of them up. */
const RECORDS_MAX = 20_000;

export class ShownCollector {
  readonly #range: ScanRange;
  readonly #isWanted: ReturnType<typeof keyFilter>;
  readonly #rowKeys: string[] = [];
  readonly #record = new RecordView();

  constructor(range: ScanRange) {
    this.#range = range;
    this.#isWanted = keyFilter(range);
  }

  /** Takes an undamaged leaf of bucket `key`. */
  leaf(leaf: Page): void {
    const [{ bytes }, record] = [leaf, this.#record];
    for (let i = 0; i < leaf.count && this.#rowKeys.length <= RECORDS_MAX; i++) {
      const [keyStart, valueStart] = [leaf.keyStart(i), leaf.keyStart(i) + leaf.keySize(i)];
      record.decodeValue(bytes, valueStart, valueStart + leaf.valueSize(i));
      if (this.#isWanted(bytes, record.keyStart, record.keyEnd))
        this.#rowKeys.push(latin1(bytes, keyStart, valueStart));
    }
  }

  /** Undefined if there are too many. */
  get records(): ShownRecords | undefined {
    return this.#rowKeys.length > RECORDS_MAX ? undefined : { range: this.#range, rowKeys: this.#rowKeys };
  }
}

/** Returns a view whose scans of bucket `key` leave out the stored records of other keys. `rows` are the walked tree with changes. */
export function narrowView(rows: BackendView, { rowKeys }: ShownRecords): BackendView {
  const names = [...rowKeys, ...layeringOf(rows, 'key').changedKeys];
  return {
    get: (bucket, key) => rows.get(bucket, key),
    scan(bucket, range = {}) {
      if (bucket !== 'key') return rows.scan(bucket, range);
      return readChanged(
        rows,
        bucket,
        names.filter((name) => isInRange(fromLatin1(name), range)),
      );
    },
  };
}
