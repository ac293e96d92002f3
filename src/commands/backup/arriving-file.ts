/** A file that is read while it is still written. Its writer never waits, because etcd holds a transaction open for it. */
import { extentChunks } from '../../base/fs/chunks.ts';
import { openFile } from '../../base/fs/source.ts';
import type { BulkOutput } from '../../format/bolt/bulk.ts';

/** A reader is woken once this many bytes are new. */
const BATCH_SIZE = 1 << 20;

export class ArrivingFile {
  readonly path: string;
  /** Bytes written so far. */
  size = 0;
  /** Resolves when the writing has ended. */
  readonly ended: Promise<void>;
  #resolveEnded!: () => void;
  #hasEnded = false;
  #waiter: { sizeBytes: number; wake: () => void } | undefined;

  constructor(path: string) {
    this.path = path;
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve));
  }

  /** Returns an output that appends through `output`, and wakes the reader. */
  observe(output: BulkOutput): BulkOutput {
    return {
      write: (bytes, position) => {
        output.write(bytes, position);
        this.size = position + bytes.length;
        if (this.#waiter && this.size >= this.#waiter.sizeBytes) this.#waiter.wake();
      },
    };
  }

  /** Marks the end of the writing, also after a failure. */
  end(): void {
    this.#hasEnded = true;
    this.#resolveEnded();
    this.#waiter?.wake();
  }

  /** Resolves when the file has this size, or has ended. */
  async #until(sizeBytes: number): Promise<void> {
    if (this.#hasEnded || this.size >= sizeBytes) return;
    await new Promise<void>((wake) => (this.#waiter = { sizeBytes, wake }));
  }

  /** Yields the content up to its end, for one reader. Each chunk overwrites the previous one. */
  async *chunks(): AsyncGenerator<Uint8Array, void> {
    for (let from = 0; ;) {
      await this.#until(from + BATCH_SIZE);
      const to = this.size;
      if (to === from) return;
      using source = openFile(this.path);
      yield* extentChunks(source, { from, to });
      from = to;
    }
  }
}
