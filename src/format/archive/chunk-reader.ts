/** Reads pieces of a given size from a sequence of chunks. A result is valid until the next call. */

const NONE = new Uint8Array(0);

export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  /** Buffered bytes that have not been consumed. */
  #rest: Uint8Array = NONE;
  #isAtEnd = false;
  #failure: unknown;
  /** Offset of the next byte. */
  position: number;

  /** `position` is the offset of the first byte. */
  constructor(chunks: AsyncIterable<Uint8Array>, position = 0) {
    this.#chunks = chunks[Symbol.asyncIterator]();
    this.position = position;
  }

  /** Returns the next nonempty chunk. After a failure, every call throws the same error. */
  async #next(): Promise<Uint8Array | undefined> {
    if (this.#failure !== undefined) throw this.#failure;
    while (!this.#isAtEnd) {
      try {
        const { done, value } = await this.#chunks.next();
        if (done) this.#isAtEnd = true;
        else if (value.length > 0) return value;
      } catch (error) {
        this.#failure = error;
        throw error;
      }
    }
    return undefined;
  }

  /** Returns the next `size` bytes without consuming them, or fewer at the end of the input. */
  async peek(size: number): Promise<Uint8Array> {
    if (this.#rest.length < size && !this.#isAtEnd) await this.#gather(size);
    return this.#rest.subarray(0, size);
  }

  /** Buffers at least `size` bytes. Bytes read before a failure are kept. */
  async #gather(size: number): Promise<void> {
    // Copies the buffered bytes, because the source may reuse their buffer for the next chunk.
    const parts: Uint8Array[] = [Buffer.from(this.#rest)];
    let length = this.#rest.length;
    try {
      while (length < size) {
        const chunk = await this.#next();
        if (!chunk) break;
        length += chunk.length;
        parts.push(Buffer.from(chunk));
      }
    } finally {
      this.#rest = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
    }
  }

  /** Consumes and returns `size` bytes, or fewer at the end of the input. */
  async take(size: number): Promise<Uint8Array> {
    const bytes = await this.peek(size);
    this.#advance(bytes.length);
    return bytes;
  }

  /** Consumes and returns up to `sizeMax` bytes without copying. Returns undefined at the end of the input. */
  async some(sizeMax = Infinity): Promise<Uint8Array | undefined> {
    if (this.#rest.length === 0) this.#rest = (await this.#next()) ?? NONE;
    if (this.#rest.length === 0) return undefined;
    const bytes = this.#rest.subarray(0, sizeMax);
    this.#advance(bytes.length);
    return bytes;
  }

  /** Consumes and yields all remaining bytes. */
  async *rest(): AsyncGenerator<Uint8Array> {
    for (let chunk = await this.some(); chunk; chunk = await this.some()) yield chunk;
  }

  /** Puts `bytes` back so that they are read again. They must be the end of the most recently returned bytes. */
  unread(bytes: Uint8Array): void {
    this.position -= bytes.length;
    this.#rest = this.#rest.length === 0 ? bytes : Buffer.concat([bytes, this.#rest]);
  }

  #advance(size: number): void {
    this.position += size;
    this.#rest = this.#rest.subarray(size);
  }

  /** Closes the underlying iterator. */
  async close(): Promise<void> {
    this.#isAtEnd = true;
    await this.#chunks.return?.();
  }
}
