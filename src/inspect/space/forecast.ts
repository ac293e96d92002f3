/**
 * Forecasts the size of a database after a defragmentation, with and without a prior compaction. The forecast is based
 * on a sample of the rows. If all remaining rows fit in the sample, the forecast for etcdkit's defrag is exact.
 * Otherwise it is extrapolated.
 */
import type { Bucket } from '../../format/bolt/file.ts';
import { ELEMENT_BUCKET } from '../../format/bolt/layout.ts';
import { packedFileSize, PackedTree, PACKINGS } from '../../format/bolt/packing.ts';
import type { Page } from '../../format/bolt/page.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';
import { encodeRevision, RecordView, REVISION_SIZE, TOMBSTONE_SIZE } from '../../store/mvcc/record.ts';
import { RowSample } from './row-sample.ts';

/**
 * File sizes in bytes after a defragmentation by etcdkit and by etcd. The sizes differ because etcd leaves unused space
 * in its pages.
 */
export type PackedSizes = Record<Writer, number>;

type Writer = keyof typeof PACKINGS;
type Trees = Record<Writer, PackedTree>;

export interface Forecast {
  compactRevision: number;
  defragmented: PackedSizes;
  /** Sizes after a compaction followed by a defragmentation. */
  compacted: PackedSizes;
}

interface BucketTrees {
  label: string;
  nameSize: number;
  trees: Trees;
}

export class SizeForecast {
  readonly #pageSize: number;
  readonly #compactRevision: number;
  /** Key of the first record above the compaction revision. */
  readonly #untouched: Uint8Array;
  readonly #buckets: BucketTrees[] = [];
  readonly #kept = new RowSample();
  readonly #record = new RecordView();
  #isPossible = true;

  constructor({ pageSize, compactRevision }: { pageSize: number; compactRevision: number }) {
    this.#pageSize = pageSize;
    this.#compactRevision = compactRevision;
    this.#untouched = encodeRevision(compactRevision + 1, 0);
  }

  /** Receives every leaf of the file, grouped by bucket. */
  readonly observe = (bucket: Bucket, leaf: Page): void => {
    const { trees } = this.#findTrees(bucket);
    for (let i = 0; i < leaf.count; i++) {
      if (leaf.elementFlags(i) === ELEMENT_BUCKET) this.#isPossible = false;
      trees.ours.add(leaf.keySize(i), leaf.valueSize(i));
      trees.etcds.add(leaf.keySize(i), leaf.valueSize(i));
    }
    if (bucket.label === 'key') this.#keepUntouched(leaf);
  };

  #findTrees({ label, name }: Bucket): BucketTrees {
    const last = this.#buckets.at(-1);
    if (last?.label === label) return last;
    const next = { label, nameSize: name.length, trees: this.#newTrees() };
    this.#buckets.push(next);
    return next;
  }

  #newTrees(): Trees {
    const tree = (writer: Writer): PackedTree => new PackedTree(PACKINGS[writer], this.#pageSize);
    return { ours: tree('ours'), etcds: tree('etcds') };
  }

  #keepUntouched(leaf: Page): void {
    const record = this.#record;
    for (let i = leaf.lowerBound(this.#untouched); i < leaf.count; i++) {
      const keySize = leaf.keySize(i);
      if (record.decodeRevision(leaf.bytes, leaf.keyStart(i), keySize)) continue;
      this.#kept.add({ revision: record.main, sub: record.sub, keySize, valueSize: leaf.valueSize(i) });
    }
  }

  /**
   * Adds the records of a key that would survive the compaction. The argument describes the key as of the compaction
   * revision. A compaction keeps the newest record of the key. If that record is a tombstone, it is kept only if it was
   * written at exactly the compaction revision (etcd v3.6 server/storage/mvcc/key_index.go).
   */
  keep({ modRevision, sub, isDeleted, newestBytes, tombstoneBytes, tombstoneCount }: KeyEntry): void {
    if (isDeleted && modRevision !== this.#compactRevision) return;
    const keySize = isDeleted ? TOMBSTONE_SIZE : REVISION_SIZE;
    const rowSize = isDeleted ? tombstoneBytes / tombstoneCount : newestBytes;
    this.#kept.add({ revision: modRevision, sub, keySize, valueSize: rowSize - keySize });
  }

  /** Returns the forecast. Returns undefined if the file has nested buckets, because an etcd database has none. */
  finish(): Forecast | undefined {
    if (!this.#isPossible) return undefined;
    const kept = this.#newTrees();
    for (const { keySize, valueSize } of this.#kept.rows()) {
      kept.ours.add(keySize, valueSize);
      kept.etcds.add(keySize, valueSize);
    }
    const [ours, etcds] = [this.#sizesBy('ours', kept), this.#sizesBy('etcds', kept)];
    return {
      compactRevision: this.#compactRevision,
      defragmented: { ours: ours.now, etcds: etcds.now },
      compacted: { ours: ours.compacted, etcds: etcds.compacted },
    };
  }

  #sizesBy(writer: Writer, kept: Trees): { now: number; compacted: number } {
    const options = { packing: PACKINGS[writer], pageSize: this.#pageSize };
    const now = this.#buckets.map(({ nameSize, trees }) => ({ nameSize, ...trees[writer].finish() }));
    const { pageCount, valueSize } = kept[writer].finish();
    const records = { pageCount: Math.round(pageCount * this.#kept.factor), valueSize };
    const compacted = now.map((packed, i) =>
      this.#buckets[i]!.label === 'key' ? { ...packed, ...records } : packed,
    );
    return { now: packedFileSize(now, options), compacted: packedFileSize(compacted, options) };
  }
}
