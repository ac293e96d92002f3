/**
 * Prefetches a file sequentially into the page cache while another reader accesses it in random order. Sequential reads
 * are faster on a disk. This is only an optimization: the data is discarded and errors are ignored.
 */
import { close, open, read } from 'node:fs';

const CHUNK_SIZE = 4 << 20;
/** Number of concurrent reads. New reads can start only when the event loop runs, so several are kept in flight. */
const READS_AT_A_TIME = 4;

export class ReadAhead {
  readonly #sizeBytes: number;
  /** Buffer that all concurrent reads share. Sharing is safe, because the data is never used. */
  readonly #chunk = new Uint8Array(CHUNK_SIZE);
  #offset = 0;
  #running = 0;
  #isStopped = false;
  #settle: () => void = () => {};
  /** Resolves when prefetching has finished or stopped and the descriptor is closed. */
  readonly done: Promise<void>;

  constructor(path: string, sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
    this.done = new Promise((resolve) => {
      this.#settle = resolve;
    });
    open(path, 'r', (error, fd) => {
      if (error) this.#settle();
      else this.#fill(fd);
    });
  }

  /** Starts reads until `READS_AT_A_TIME` are in flight. Closes the file after the last read has completed. */
  #fill(fd: number): void {
    while (!this.#isStopped && this.#running < READS_AT_A_TIME && this.#offset < this.#sizeBytes) {
      this.#running++;
      read(fd, this.#chunk, 0, CHUNK_SIZE, this.#offset, (error) => {
        this.#running--;
        if (error) this.#isStopped = true;
        this.#fill(fd);
      });
      this.#offset += CHUNK_SIZE;
    }
    if (this.#running === 0) close(fd, () => this.#settle());
  }

  stop(): void {
    this.#isStopped = true;
  }
}
