/**
 * Decompresses the output of Go's `compress/lzw`, which gardener names `.Z`: the code stream of GIF for 8-bit literals,
 * without a header or a checksum. It is not the format of compress(1).
 */
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { passCompressedTail } from './tail.ts';

const CLEAR = 256;
const END = 257;
const WIDTH_MIN = 9;
const WIDTH_MAX = 12;
const CODE_COUNT = 1 << WIDTH_MAX;
const OUTPUT_SIZE = 256 << 10;

/** The table of strings. Each string is an earlier one plus one byte. */
class Dictionary {
  /** Number of bits in the next code. */
  width = WIDTH_MIN;
  readonly #parents = new Uint16Array(CODE_COUNT);
  readonly #lengths = new Uint16Array(CODE_COUNT).fill(1);
  readonly #lastBytes = Uint8Array.from({ length: CODE_COUNT }, (_, code) => code);
  readonly #firstBytes = this.#lastBytes.slice();
  #count = END + 1;
  #previous: number | undefined;

  clear(): void {
    this.width = WIDTH_MIN;
    this.#count = END + 1;
    this.#previous = undefined;
  }

  /** Writes the string of `code` to `output` at `at`. Returns its length, or 0 if the code is undefined. */
  expand(code: number, output: Uint8Array, at: number): number {
    const previous = this.#previous;
    if (previous !== undefined && this.#count < CODE_COUNT) {
      const added = this.#count++;
      this.#parents[added] = previous;
      this.#lengths[added] = this.#lengths[previous]! + 1;
      this.#firstBytes[added] = this.#firstBytes[previous]!;
      this.#lastBytes[added] = this.#firstBytes[code]!;
      if (this.#count === 1 << this.width && this.width < WIDTH_MAX) this.width++;
    }
    if (code >= this.#count) return 0;
    this.#previous = code;
    const length = this.#lengths[code]!;
    for (let i = length - 1, part = code; i >= 0; i--, part = this.#parents[part]!)
      output[at + i] = this.#lastBytes[part]!;
    return length;
  }
}

/** Yields the content and reports trailing data. Throws `bundle.lzw` or `bundle.truncated`. */
export async function* decompressLzw(input: ChunkReader, archive: Archive): AsyncGenerator<Uint8Array> {
  const dictionary = new Dictionary();
  const output = new Uint8Array(OUTPUT_SIZE + CODE_COUNT);
  let size = 0;
  let bits = 0;
  let bitCount = 0;
  for (let chunk = await input.some(); chunk; chunk = await input.some()) {
    for (let at = 0; at < chunk.length; at++) {
      bits |= chunk[at]! << bitCount;
      bitCount += 8;
      const { width } = dictionary;
      if (bitCount < width) continue;
      const code = bits & ((1 << width) - 1);
      bits >>>= width;
      bitCount -= width;
      if (code === END) {
        yield output.subarray(0, size);
        input.unread(chunk.subarray(at + 1));
        return await passCompressedTail(input, archive);
      }
      if (code === CLEAR) {
        dictionary.clear();
        continue;
      }
      const length = dictionary.expand(code, output, size);
      if (length === 0) {
        const where = { offset: input.position - chunk.length + at };
        throw archive.corrupt('bundle.lzw', 'the compressed data is damaged', { where });
      }
      size += length;
      if (size < OUTPUT_SIZE) continue;
      yield output.subarray(0, size);
      size = 0;
    }
  }
  yield output.subarray(0, size);
  throw archive.truncated('in the middle of compressed data', input.position);
}
