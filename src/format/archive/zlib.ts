/** Decompresses a zlib stream (RFC 1950): two bytes of header, deflate data, and the Adler-32 of the content. */
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { inflate } from './inflate.ts';
import { passCompressedTail, takeExactly } from './tail.ts';

const HEADER_SIZE = 2;
const TRAILER_SIZE = 4;
const MODULUS = 65_521;
/** Number of bytes after which both sums still fit into 31 bits. */
const RUN_SIZE = 3800;

/** Yields the content and reports trailing data. Throws `bundle.gzip` or `bundle.truncated`. */
export async function* inflateZlib(input: ChunkReader, archive: Archive): AsyncGenerator<Uint8Array> {
  await input.take(HEADER_SIZE);
  let checksum = 1;
  for await (const chunk of inflate(input, archive)) {
    checksum = adler32(chunk, checksum);
    yield chunk;
  }
  const where = { offset: input.position };
  const trailer = await takeExactly(input, archive, TRAILER_SIZE);
  if (trailer.readUInt32BE() !== checksum)
    throw archive.corrupt('bundle.gzip', 'the content does not match its Adler-32 checksum', { where });
  await passCompressedTail(input, archive);
}

function adler32(bytes: Uint8Array, before: number): number {
  let low = before & 0xffff;
  let high = before >>> 16;
  for (let at = 0; at < bytes.length;) {
    for (const end = Math.min(at + RUN_SIZE, bytes.length); at < end; at++) {
      low += bytes[at]!;
      high += low;
    }
    low %= MODULUS;
    high %= MODULUS;
  }
  return high * 0x10000 + low;
}
