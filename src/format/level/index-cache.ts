/** An LRU cache of table indexes. Without it, a lookup would read hundreds of kilobytes to find a 4 KB block. */
import type { Source } from '../../base/fs/source.ts';
import { BlockReader } from './block-reader.ts';
import { type Footer, readFooter } from './footer.ts';
import { FOOTER_SIZE } from './layout.ts';

const SIZE_MAX = 16 << 20;

export interface IndexBlock {
  footer: Footer;
  /** Buffer that holds the table's index at `[start, end)`. Callers must not modify it. */
  bytes: Uint8Array;
  start: number;
  end: number;
}

export class IndexCache {
  /** Cached indexes, ordered from least to most recently used. */
  readonly #blocks = new Map<Source, IndexBlock>();
  #sizeBytes = 0;

  /** Returns the index of a table, reading it from the file if it is not cached. Throws `CorruptError` on damage. */
  read(source: Source): IndexBlock {
    let block = this.#blocks.get(source);
    if (block) this.#blocks.delete(source);
    else {
      block = readIndex(source);
      this.#sizeBytes += block.bytes.length;
    }
    this.#blocks.set(source, block);
    for (const [oldest, { bytes }] of this.#blocks) {
      if (this.#sizeBytes <= SIZE_MAX || oldest === source) break;
      this.#blocks.delete(oldest);
      this.#sizeBytes -= bytes.length;
    }
    return block;
  }
}

function readIndex(source: Source): IndexBlock {
  const footer = readFooter(source);
  const reader = new BlockReader();
  reader.read(source, footer.index, source.size - FOOTER_SIZE);
  const { bytes, start, end } = reader;
  return { footer, bytes, start, end };
}
