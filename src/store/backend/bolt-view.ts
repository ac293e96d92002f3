/** A read-only view of a bbolt file. Every page is checked when it is read. */
import type { Source } from '../../base/fs/source.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import { TreeReader } from '../../format/bolt/tree-reader.ts';
import type { BackendView, Layering, Pair, ScanRange } from './backend.ts';

const RECORDS = 'key';

export class BoltView implements BackendView {
  readonly source: Source;
  readonly #tree: object;
  readonly #bolt: BoltFile;
  readonly #reader: TreeReader;

  /**
   * Opens a view that caches up to `cacheBytes` of pages. Throws if `source` is not a bbolt file. Later reads throw if
   * they find damage. The caller remains responsible for closing `source`. Views with the same `tree` have the same rows.
   */
  constructor(source: Source, options: { cacheBytes?: number; tree?: object } = {}) {
    this.#tree = options.tree ?? this;
    this.source = source;
    this.#bolt = new BoltFile(source, { isReread: true });
    this.#reader = new TreeReader(this.#bolt.pages, this.#bolt.checker, options.cacheBytes);
  }

  get(label: string, key: Uint8Array, reading?: 'once'): Uint8Array | undefined {
    const bucket = this.#bolt.bucket(label);
    if (!bucket) return undefined;
    return reading === 'once' ? this.#reader.getOnce(bucket, key) : this.#reader.get(bucket, key);
  }

  layering(): Layering {
    return { stored: this.#tree, changedKeys: [] };
  }

  scan(label: string, { from, to }: ScanRange = {}): Iterable<Pair> {
    const bucket = this.#bolt.bucket(label);
    if (!bucket) return [];
    // The rows of bucket `key` are not copied, because there are so many. The caller must copy any row that it keeps.
    return label === RECORDS
      ? this.#reader.passingRows(bucket, from, to)
      : this.#reader.rows(bucket, from, to);
  }
}
