/**
 * Reuses the buffers of large replies. A new buffer for each reply would cause a full garbage collection every few
 * replies. Spare buffers are held weakly, so the next collection frees them.
 */

/** Size below which a new buffer is cheaper. */
const REUSED_SIZE_MIN = 256 * 1024;
const SPARES_MAX = 16;

const lent = new WeakSet<ArrayBufferLike>();
const spares: Array<WeakRef<ArrayBufferLike>> = [];

/** Returns a buffer for a reply to one call. It may hold an earlier reply, so the caller must overwrite every byte. */
export function takeReplyBuffer(size: number): Uint8Array {
  if (size < REUSED_SIZE_MIN) return new Uint8Array(size);
  // The margin lets a range that has grown slightly use the same buffer.
  const margin = size >>> 4;
  const at = spares.findIndex((spare) => {
    const excess = (spare.deref()?.byteLength ?? 0) - size;
    return excess >= 0 && excess <= 2 * margin;
  });
  const buffer = at === -1 ? new ArrayBuffer(size + margin) : spares.splice(at, 1)[0]!.deref()!;
  lent.add(buffer);
  return new Uint8Array(buffer, 0, size);
}

/** Allows the reuse of a reply that has been written to the socket. Ignores buffers of other origin. */
export function releaseReplyBuffer({ buffer }: Uint8Array): void {
  if (lent.delete(buffer) && spares.push(new WeakRef(buffer)) > SPARES_MAX) spares.shift();
}
