/**
 * Reads a truncated zip by its local headers, because its central directory is missing. Local headers hold less
 * information than the central directory. As a result, a link is read as a file that contains the link's target, and an
 * uncompressed entry without a size is lost.
 */
import { crc32 } from 'node:zlib';
import { layout, u16, u32 } from '../../base/bytes/layout.ts';
import type { Archive } from './archive.ts';
import { ChunkReader } from './chunk-reader.ts';
import { normalName, problemOfName } from './entry-name.ts';
import { inflate } from './inflate.ts';
import { PartContent } from './part-content.ts';
import type { Part } from './part.ts';

const HEADER = layout('zip entry', 30, {
  signature: u32(0),
  version: u16(4),
  flags: u16(6),
  method: u16(8),
  time: u16(10),
  date: u16(12),
  checksum: u32(14),
  packedBytes: u32(18),
  sizeBytes: u32(22),
  nameBytes: u16(26),
  extraBytes: u16(28),
});
const SIGNATURE = 0x04034b50;
const ENCRYPTED = 1;
/** Flag for a data descriptor: streaming writers store the checksum and sizes after the content. */
export const HAS_DESCRIPTOR = 8;
const STORED = 0;
const DEFLATED = 8;

type Header = ReturnType<typeof HEADER.decode>;

/** Yields the readable files and then always throws `bundle.truncated`. `input` must be at the start of the archive. */
export async function* zipRemains(input: ChunkReader, archive: Archive): AsyncGenerator<Part> {
  for (;;) {
    const offset = input.position;
    const start = await input.take(HEADER.size);
    const header = start.length < HEADER.size ? undefined : HEADER.decode(start);
    if (!header || !isReadable(header))
      throw archive.truncated('without the directory that ends a zip archive', archive.sizeBytes());
    const fullName = Buffer.from(await input.take(header.nameBytes))
      .toString()
      .replaceAll('\\', '/');
    await input.take(header.extraBytes);
    archive.countEntry();
    const name = normalName(fullName);
    const chunks = new ChunkReader(archive.counted(contentOf(input, archive, header)));
    const content = new PartContent(chunks, { archive, name, sizeBytes: undefined });
    const isDirectory = fullName.endsWith('/') || name === '';
    const problem = problemOfName(fullName);
    if (problem) archive.leaveOut(fullName, problem, { offset });
    else if (!isDirectory && archive.admit({ name: fullName, partName: name }, { offset })) yield content;
    await content.passOver();
  }
}

/** Returns whether the header belongs to an entry whose end can be found. */
function isReadable({ signature, flags, method }: Header): boolean {
  if (signature !== SIGNATURE || (flags & ENCRYPTED) !== 0) return false;
  return method === DEFLATED || (method === STORED && (flags & HAS_DESCRIPTOR) === 0);
}

async function* contentOf(input: ChunkReader, archive: Archive, header: Header): AsyncGenerator<Uint8Array> {
  let checksum = 0;
  const chunks = header.method === DEFLATED ? inflate(input, archive) : storedChunks(input, archive, header);
  for await (const chunk of chunks) {
    checksum = crc32(chunk, checksum);
    yield chunk;
  }
  const where = { offset: input.position };
  const isInHeader = (header.flags & HAS_DESCRIPTOR) === 0;
  if (checksum !== (isInHeader ? header.checksum : await takeChecksum(input)))
    throw archive.corrupt('bundle.zip', 'the CRC-32 of an entry does not match its content', { where });
}

async function* storedChunks(
  input: ChunkReader,
  archive: Archive,
  { packedBytes }: Header,
): AsyncGenerator<Uint8Array> {
  for (let left = packedBytes; left > 0;) {
    const chunk = await input.some(left);
    if (!chunk) throw archive.truncated('in the middle of an entry', input.position);
    left -= chunk.length;
    yield chunk;
  }
}

export const DESCRIPTOR_SIGNATURE = 'PK\u0007\u0008';

/**
 * Consumes a data descriptor and returns its checksum. The descriptor has an optional signature, the checksum, and two
 * sizes of 4 bytes (8 in zip64).
 */
async function takeChecksum(input: ChunkReader): Promise<number | undefined> {
  const start = Buffer.from(await input.peek(4)).toString('latin1');
  if (start === DESCRIPTOR_SIGNATURE) await input.take(4);
  const trailer = Buffer.from(await input.peek(24));
  if (trailer.length < 12) return undefined;
  const isNext = (at: number): boolean => trailer.toString('latin1', at, at + 2) === 'PK';
  await input.take(!isNext(12) && isNext(20) ? 20 : 12);
  return trailer.readUInt32LE();
}
