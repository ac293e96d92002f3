/**
 * Checks that a protobuf row is encoded as etcd encodes it: fields in ascending order, no unknown fields, no explicit
 * zeros. A decoder skips unknown fields, so it would not notice a damaged tag.
 */
import { compareBytes } from '../base/bytes/order.ts';
import { ToolError } from '../errors.ts';

interface Codec<V> {
  decode(bytes: Uint8Array): V;
  encode(value: V): Uint8Array;
}

/** Returns whether `bytes` can be decoded, and encoding the known fields again produces the same bytes. */
export function isCanonical<V>(message: Codec<V>, bytes: Uint8Array): boolean {
  try {
    // Cloning drops the symbol properties in which the decoder keeps unknown fields.
    const known = structuredClone(message.decode(bytes));
    return compareBytes(message.encode(known), bytes) === 0;
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    return false;
  }
}
