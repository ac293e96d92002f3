/**
 * A slab allocator for small byte strings. A separate buffer for each would cost far more in garbage collection than in
 * copying. A slab stays alive until all its allocations are unused.
 */

const PIECE_SIZE = 1 << 16;
/** Larger allocations get their own buffer, which limits the waste at the end of a slab. */
const SHARED_MAX = PIECE_SIZE / 8;

export class Slab {
  #piece = new ArrayBuffer(0);
  #used = 0;

  /** Allocates `size` zeroed bytes. */
  take(size: number): Uint8Array {
    if (size > SHARED_MAX) return new Uint8Array(size);
    if (this.#used + size > this.#piece.byteLength) {
      this.#piece = new ArrayBuffer(PIECE_SIZE);
      this.#used = 0;
    }
    const at = this.#used;
    this.#used += size;
    return new Uint8Array(this.#piece, at, size);
  }
}
