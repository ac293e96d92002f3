/**
 * Prefetches a file sequentially into the page cache while another reader accesses it in random order. Sequential reads
 * are faster on a disk. This is only an optimization: the data is discarded and errors are ignored.
 */
import { open } from 'node:fs/promises';
import { locks } from 'node:worker_threads';

/** Size of the buffer that receives all data. It fits the CPU cache of one core. */
const CHUNK_SIZE = 256 << 10;
/** Size of one read. The next one can start only when the event loop runs, so it must outlast a turn of the reader. */
const READ_SIZE = 32 << 20;
/** Number of concurrent reads. It leaves threads of Node's pool to the syncs of the output. */
const READS_AT_A_TIME = 2;

export class ReadAhead {
  readonly #sizeBytes: number;
  /** Buffer that all parts of all reads share. Sharing is safe, because the data is never used. */
  readonly #chunk = new Uint8Array(CHUNK_SIZE);
  #offset = 0;
  #isStopped = false;
  /** Resolves when prefetching has finished or stopped and the descriptors are closed. */
  readonly done: Promise<unknown>;

  constructor(path: string, sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
    // Several threads may walk one file. A second prefetch would only take CPU time from them.
    this.done = locks.request(`etcdkit:read-ahead:${path}`, { ifAvailable: true }, async (lock) => {
      if (lock) await Promise.allSettled(Array.from({ length: READS_AT_A_TIME }, () => this.#read(path)));
    });
  }

  /** Uses a descriptor of its own, because Linux detects a sequential reader by its descriptor. */
  async #read(path: string): Promise<void> {
    await using file = await open(path, 'r');
    const parts = Array.from({ length: READ_SIZE / CHUNK_SIZE }, () => this.#chunk);
    while (!this.#isStopped && this.#offset < this.#sizeBytes) {
      const offset = this.#offset;
      this.#offset += READ_SIZE;
      await file.readv(parts, offset);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }
}
