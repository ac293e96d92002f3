/** A few bits of a SHA-256, for a word that a person pastes. */
import { hash } from 'node:crypto';

/** Returns the first bits of the SHA-256, at most 32. */
export function shortDigest(content: string | Uint8Array, bitCount: number): number {
  return hash('sha256', content, 'buffer').readUInt32BE(0) >>> (32 - bitCount);
}
