/** Drives a decompressor of `node:zlib`, which runs on the thread pool, one chunk at a time. */
import type { Transform } from 'node:stream';

export class Decoder implements Disposable {
  readonly #stream: Transform;
  #wake = (): void => {};
  #failure: Error | undefined;

  constructor(stream: Transform) {
    this.#stream = stream;
    stream.on('readable', () => this.#wake());
    stream.on('error', (error) => {
      this.#failure = error;
      this.#wake();
    });
  }

  /** Yields the content that `chunk` completes. Throws the result of `toError` if the decompressor fails. */
  async *decode(chunk: Uint8Array, toError: (failure: Error) => Error): AsyncGenerator<Uint8Array> {
    let isTaken = false;
    this.#stream.write(chunk, () => {
      isTaken = true;
      this.#wake();
    });
    for (;;) {
      const output = this.#stream.read() as Uint8Array | null;
      if (output) {
        yield output;
        continue;
      }
      if (this.#failure) throw toError(this.#failure);
      if (isTaken) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  [Symbol.dispose](): void {
    this.#stream.destroy();
  }
}
