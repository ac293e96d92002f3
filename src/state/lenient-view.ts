/**
 * A lenient view of a bbolt file: it reports damage and continues with the readable rows. Each row carries the file
 * offset of its value.
 */
import type { Source } from '../base/fs/source.ts';
import { compareBytes } from '../base/bytes/order.ts';
import { CorruptError, type Finding, findingOf, type FindingSink } from '../errors.ts';
import type { KeyBounds } from '../format/bolt/check.ts';
import { BoltFile } from '../format/bolt/file.ts';
import type { BackendView, Pair, ScanRange } from '../store/backend/backend.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { RecordView } from '../store/mvcc/record.ts';
import { STALE_KEYS } from '../store/mvcc/records.ts';

export class LenientView implements BackendView {
  readonly #source: Source;
  readonly #report: FindingSink;
  readonly #rows: BoltView;

  /** Throws if `source` is not a bbolt file. Does not close `source`. */
  constructor(source: Source, report: FindingSink) {
    this.#source = source;
    this.#report = report;
    this.#rows = new BoltView(source);
  }

  /** Returns the value of a row, or undefined if the row does not exist or was lost to damage. */
  get(bucket: string, key: Uint8Array): Uint8Array | undefined {
    try {
      return this.#rows.get(bucket, key);
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      this.#report(findingOf(error));
      return undefined;
    }
  }

  *scan(label: string, { from, to }: ScanRange = {}): Generator<Pair, void> {
    // Each scan has its own page buffers, so that several can run at once.
    const bolt = new BoltFile(this.#source, { report: this.#report, isReread: true });
    const bucket = bolt.bucket(label);
    if (!bucket) return;
    const onLost = (range: KeyBounds): void => this.#report(lostRevisions(range, this.#source.name));
    const leaves = bolt.leaves(bucket, { from, onLost: label === 'key' ? onLost : undefined });
    let isBehind = false;
    for (let leaf = leaves.next(); leaf; leaf = isBehind ? undefined : leaves.next()) {
      for (let i = from ? leaf.lowerBound(from) : 0; i < leaf.count; i++) {
        const key = leaf.key(i);
        isBehind = to !== undefined && compareBytes(key, to) >= 0;
        if (isBehind) break;
        yield { key, value: leaf.value(i), at: leaf.fileOffset(leaf.keyStart(i) + key.length) };
      }
    }
    bolt.pages.release();
  }
}

/** Describes the consequence of a lost page of bucket `key`. The range of revisions comes from its parent page. */
function lostRevisions({ low, high }: KeyBounds, file: string): Finding {
  const record = new RecordView();
  const first = low && !record.decodeRevision(low, 0, low.length) ? record.main : 1;
  const hasEnd = high && !record.decodeRevision(high, 0, high.length);
  const end = hasEnd ? `to ${record.sub > 0 ? record.main : record.main - 1}` : 'and later';
  const message = `a lost page held revisions ${first} ${end}: ${STALE_KEYS}`;
  return { code: 'mvcc.gap', severity: 'lossy', where: { file }, message };
}
