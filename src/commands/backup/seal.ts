/** Computes the size and the digest that the name of a backup carries. */
import { createHash } from 'node:crypto';
import { type Seal, shortenDigest } from '../../backups/name.ts';

export async function computeSeal(chunks: AsyncIterable<Uint8Array>): Promise<Seal> {
  const hash = createHash('sha256');
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    sizeBytes += chunk.length;
  }
  return { sizeBytes, digest: shortenDigest(hash.digest()) };
}
