/** The content of one part of a stream. It can be read once; unread bytes are skipped. */
import { CorruptError } from '../../errors.ts';
import { hintSteps } from '../../base/text/step.ts';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import type { Part } from './part.ts';

export class PartContent implements Part {
  readonly #input: ChunkReader;
  readonly #archive: Archive;
  readonly name: string;
  /** Undefined if the part extends to the end of the input. */
  readonly sizeBytes: number | undefined;
  readonly chunks = this.#chunks();
  #doneBytes = 0;
  #failure: unknown;

  constructor(
    input: ChunkReader,
    options: { archive: Archive; name: string; sizeBytes: number | undefined },
  ) {
    this.#input = input;
    this.#archive = options.archive;
    this.name = options.name;
    this.sizeBytes = options.sizeBytes;
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const chunk = await this.#next();
      if (!chunk) return;
      yield chunk;
    }
  }

  /** Skips the unread bytes. Rethrows an earlier error of `chunks`. */
  async passOver(): Promise<void> {
    while (await this.#next());
  }

  async #next(): Promise<Uint8Array | undefined> {
    if (this.#failure !== undefined) throw this.#failure;
    const left = (this.sizeBytes ?? Infinity) - this.#doneBytes;
    if (left === 0) return undefined;
    try {
      const chunk = await this.#input.some(left);
      this.#doneBytes += chunk?.length ?? 0;
      if (!chunk && this.sizeBytes !== undefined) {
        const { offset } = this.#archive.at(this.#input.position);
        throw this.#archive.truncated('in the middle of an entry', offset!);
      }
      return chunk;
    } catch (error) {
      this.#failure = this.#placed(error);
      throw this.#failure;
    }
  }

  /** Adds the part's name and the number of bytes read to an error. */
  #placed(error: unknown): unknown {
    if (!(error instanceof CorruptError) || error.where?.part !== undefined) return error;
    const size = this.sizeBytes === undefined ? '' : ` of ${this.sizeBytes}`;
    return new CorruptError(
      error.code,
      `${error.message}; read ${this.#doneBytes}${size} bytes of ${this.name}`,
      {
        where: { ...error.where, part: this.name },
        cause: error,
        hint: hintSteps(error),
      },
    );
  }
}
