/**
 * Decompresses gzip with `node:zlib`, including concatenated members, and reports the offset of any damage. This module
 * parses member headers and trailers itself, because Node's gunzip reports trailing garbage as a damaged header.
 */
import { crc32 } from 'node:zlib';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { decodeGzipHeader, GZIP_MAGIC } from './gzip-header.ts';
import { inflate } from './inflate.ts';
import { passCompressedTail } from './tail.ts';

const TRAILER_SIZE = 8;
/** Maximum size of a gzip header. The extra field takes up to 64 KiB, and real names and comments are much shorter. */
const HEADER_SIZE_MAX = 128 << 10;
const HEADER_SIZE_USUAL = 512;

/** Yields the content of all members and reports trailing data. Throws `bundle.gzip` or `bundle.truncated`. */
export async function* gunzipMembers(input: ChunkReader, archive: Archive): AsyncGenerator<Uint8Array> {
  do {
    await passHeader(input, archive);
    let checksum = 0;
    let sizeBytes = 0;
    for await (const chunk of inflate(input, archive)) {
      checksum = crc32(chunk, checksum);
      sizeBytes += chunk.length;
      yield chunk;
    }
    await checkTrailer(input, archive, { checksum, sizeBytes });
  } while (await isAtMember(input));
  await passCompressedTail(input, archive);
}

async function passHeader(input: ChunkReader, archive: Archive): Promise<void> {
  const where = { offset: input.position };
  for (let size = HEADER_SIZE_USUAL; ; size *= 2) {
    const bytes = await input.peek(size);
    const header = decodeGzipHeader(bytes);
    if (typeof header === 'string') throw archive.corrupt('bundle.gzip', header, { where });
    if (header) {
      await input.take(header.sizeBytes);
      return;
    }
    if (bytes.length < size) throw archive.truncated('within a gzip header', input.position + bytes.length);
    if (size >= HEADER_SIZE_MAX)
      throw archive.corrupt('bundle.gzip', 'the gzip header does not end', { where });
  }
}

async function checkTrailer(
  input: ChunkReader,
  archive: Archive,
  found: { checksum: number; sizeBytes: number },
): Promise<void> {
  const where = { offset: input.position };
  const bytes = await input.take(TRAILER_SIZE);
  if (bytes.length < TRAILER_SIZE)
    throw archive.truncated('before the checksum of its content', input.position);
  const view = new DataView(bytes.buffer, bytes.byteOffset, TRAILER_SIZE);
  const checksum = view.getUint32(0, true);
  const sizeBytes = view.getUint32(4, true);
  if (checksum !== found.checksum) {
    const hex = (value: number): string => value.toString(16).padStart(8, '0');
    throw archive.corrupt(
      'bundle.gzip',
      `the CRC-32 of the content is ${hex(found.checksum)}, but the file says ${hex(checksum)}`,
      { where },
    );
  }
  if (sizeBytes !== found.sizeBytes % 2 ** 32) {
    throw archive.corrupt(
      'bundle.gzip',
      `the content has ${found.sizeBytes} bytes, but the file says ${sizeBytes} (modulo 4 GiB)`,
      { where },
    );
  }
}

async function isAtMember(input: ChunkReader): Promise<boolean> {
  const start = await input.peek(GZIP_MAGIC.length);
  return start.length === GZIP_MAGIC.length && GZIP_MAGIC.every((byte, index) => start[index] === byte);
}
