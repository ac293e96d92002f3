/** A growable byte buffer. Use `patchU32` for lengths that are known only later. */

const TWO_32 = 2 ** 32;
const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

export class Writer {
  #bytes: Uint8Array;
  #view: DataView;
  /** Bytes written so far. */
  size = 0;

  /** `space` is the initial capacity, or the buffer to write to. */
  constructor(space: number | Uint8Array = 256) {
    this.#bytes = typeof space === 'number' ? new Uint8Array(space) : space;
    this.#view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset);
  }

  /** Number of bytes that fit without growing. */
  get capacity(): number {
    return this.#bytes.length;
  }

  /**
   * Reserves `count` bytes and returns the index of the first. It may replace the `#bytes` array, so read that field
   * only after the call.
   */
  #grow(count: number): number {
    const at = this.size;
    if (at + count > this.#bytes.length) {
      const bytes = new Uint8Array(Math.max(at + count, this.#bytes.length * 2));
      bytes.set(this.#bytes.subarray(0, at));
      this.#bytes = bytes;
      this.#view = new DataView(bytes.buffer);
    }
    this.size = at + count;
    return at;
  }

  u8(value: number): this {
    const at = this.#grow(1);
    this.#bytes[at] = value;
    return this;
  }

  u16(value: number): this {
    const at = this.#grow(2);
    this.#view.setUint16(at, value, true);
    return this;
  }

  u32(value: number): this {
    const at = this.#grow(4);
    this.#view.setUint32(at, value, true);
    return this;
  }

  u64(value: bigint | number): this {
    const at = this.#grow(8);
    this.#view.setBigUint64(at, BigInt(value), true);
    return this;
  }

  u64be(value: bigint | number): this {
    const at = this.#grow(8);
    this.#view.setBigUint64(at, BigInt(value), false);
    return this;
  }

  bytes(value: Uint8Array): this {
    const at = this.#grow(value.length);
    this.#bytes.set(value, at);
    return this;
  }

  zeros(count: number): this {
    const at = this.#grow(count);
    this.#bytes.fill(0, at, at + count);
    return this;
  }

  /** Writes an unsigned varint. A negative bigint is written as its 64-bit two's complement. */
  varint(value: bigint | number): this {
    if (typeof value === 'bigint') return this.#varint64(BigInt.asUintN(64, value));
    let rest = value;
    while (rest >= 0x80) {
      this.u8((rest >= TWO_32 ? rest % 128 : rest & 0x7f) | 0x80);
      rest = Math.floor(rest / 128);
    }
    return this.u8(rest);
  }

  /** Writes a bigint as a varint. It computes on two 32-bit halves, because every bigint operation allocates. */
  #varint64(value: bigint): this {
    if (value <= SAFE_MAX) return this.varint(Number(value));
    let low = Number(value & 0xffff_ffffn);
    let high = Number(value >> 32n);
    for (; high > 0; low = ((low >>> 7) | (high << 25)) >>> 0, high >>>= 7) this.u8((low & 0x7f) | 0x80);
    return this.varint(low);
  }

  /** Inserts a varint at `start` with the number of bytes written since `start`. */
  prefixLength(start: number): this {
    const length = this.size - start;
    let prefixSize = 1;
    for (let rest = length; rest >= 0x80; rest = Math.floor(rest / 128)) prefixSize++;
    const end = this.size;
    this.#grow(prefixSize);
    this.#bytes.copyWithin(start + prefixSize, start, end);
    this.size = start;
    this.varint(length);
    this.size = end + prefixSize;
    return this;
  }

  patchU32(at: number, value: number): void {
    this.#view.setUint32(at, value, true);
  }

  /** Returns a view of the written bytes, valid until the next write. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.size);
  }

  /** Returns a copy of the written bytes. */
  finish(): Uint8Array {
    return this.#bytes.slice(0, this.size);
  }

  clear(): void {
    this.size = 0;
  }
}

/** Writes an integer up to 2^53 as a big-endian u64, without allocating a `DataView`. */
export function setU64be(bytes: Uint8Array, at: number, value: number): void {
  let high = Math.floor(value / TWO_32);
  let low = value >>> 0;
  for (let i = 3; i >= 0; i--) {
    bytes[at + i] = high;
    bytes[at + 4 + i] = low;
    high >>>= 8;
    low >>>= 8;
  }
}
