/** A key prepared for output. Values are split into parts so that a large value need not fit in memory. */

/** Size of a part in bytes. It is a multiple of three, so that parts can be base64-encoded independently. */
export const PART_SIZE = 3 << 14;

export interface ShownKey {
  /** The key, decoded as `latin1`. */
  key: string;
  createRevision: number;
  modRevision: number;
  version: number;
  /** Lease id, or 0 for none. */
  lease: bigint;
  valueSize: number;
  /** The value in parts of {@link PART_SIZE} bytes. Each part is valid until the next is read. */
  value: Iterable<Uint8Array>;
}

/** Splits an in-memory value into parts. */
export function* shownKeyParts(value: Uint8Array): Generator<Uint8Array, void> {
  for (let at = 0; at < value.length; at += PART_SIZE) yield value.subarray(at, at + PART_SIZE);
}
