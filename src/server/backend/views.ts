/** Views of a committed state, backed by a database file or by the rows of any backend. */
import type { Source } from '../../base/fs/source.ts';
import { compareBytes } from '../../base/bytes/order.ts';
import type { Pacer } from '../../base/work/pacer.ts';
import { type BulkOutput, BulkWriter } from '../../format/bolt/bulk.ts';
import { BoltFile } from '../../format/bolt/file.ts';
import type { BackendView, DurableView, FileStream } from '../../store/backend/backend.ts';
import { GatheredLeaves, type GatheredLeavesOptions } from '../../store/backend/gathered-leaves.ts';
import type { LeafSource } from '../../store/backend/leaf-source.ts';
import { changedWhileRead } from '../../store/database.ts';

const CHUNK_SIZE = 128 << 10;

/** A database file without a trailer. */
export class FileView implements DurableView {
  readonly source: Source;

  /** Takes ownership of `source`, which is closed together with the view. */
  constructor(source: Source) {
    this.source = source;
  }

  leaves(): LeafSource {
    return new BoltFile(this.source);
  }

  async openFile(): Promise<FileStream> {
    return { sizeBytes: this.source.size, chunks: chunksOf(this.source) };
  }

  close(): void {
    this.source.close();
  }
}

function* chunksOf(source: Source): Generator<Uint8Array, void> {
  const chunk = new Uint8Array(CHUNK_SIZE);
  for (let at = 0; at < source.size; at += CHUNK_SIZE) {
    const next = chunk.subarray(0, Math.min(CHUNK_SIZE, source.size - at));
    source.readInto(at, next);
    yield next;
  }
}

export interface RowsViewOptions extends GatheredLeavesOptions {
  pageSize?: number | undefined;
  close: () => void;
}

/** A view of immutable rows. `openFile` needs no temporary file: a first pass computes the size and the meta pages. */
export class RowsView implements DurableView {
  readonly close: () => void;
  readonly #rows: BackendView;
  readonly #options: RowsViewOptions;

  constructor(rows: BackendView, options: RowsViewOptions) {
    this.#rows = rows;
    this.#options = options;
    this.close = options.close;
  }

  leaves(): LeafSource {
    return new GatheredLeaves(this.#rows, this.#options);
  }

  async openFile(pacer: Pacer): Promise<FileStream> {
    let metas = new Uint8Array();
    let sizeBytes = 0;
    const output = {
      write(bytes: Uint8Array, at: number): void {
        if (at === 0) metas = bytes.slice();
        sizeBytes = Math.max(sizeBytes, at + bytes.length);
      },
    };
    for (const _ of packPages(this.leaves(), output, this.#options))
      if (pacer.isDue()) await pacer.yieldIfDue();
    return { sizeBytes, chunks: this.#chunks(metas) };
  }

  /**
   * Yields the contents of the file in a second pass over the rows. Throws if this pass produces different meta pages
   * than the first pass (`metas`), because the rows must then have changed in between.
   */
  *#chunks(metas: Uint8Array): Generator<Uint8Array, void> {
    yield metas;
    let written: Uint8Array[] = [];
    const output = {
      write: (bytes: Uint8Array, at: number): void => {
        if (at > 0) written.push(bytes.slice());
        else if (compareBytes(bytes, metas) !== 0) throw changedWhileRead({ source: this.#options });
      },
    };
    for (const _ of packPages(this.leaves(), output, this.#options)) {
      yield* written;
      written = [];
    }
  }
}

/**
 * Writes the rows as a bbolt file. Pages are written sequentially, except that the meta pages at offset 0 are written
 * last. Yields after each leaf so that the caller can pause.
 */
export function* packPages(
  file: LeafSource,
  output: BulkOutput,
  { pageSize }: { pageSize?: number | undefined },
): Generator<void, void> {
  const writer = new BulkWriter(output, { pageSize, outputSize: CHUNK_SIZE });
  for (const bucket of file.buckets()) {
    writer.beginBucket(bucket.name);
    const leaves = file.leaves(bucket);
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) {
      for (let i = 0; i < leaf.count; i++)
        writer.add(leaf.bytes, leaf.keyStart(i), leaf.keySize(i), leaf.valueSize(i));
      yield;
    }
    writer.endBucket();
  }
  writer.finish();
  yield;
}
