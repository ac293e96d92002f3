/**
 * Decompresses zstd (RFC 8878) with `node:zlib`. This module reads the frames itself. A short, intact frame is decoded in
 * one call. Any other is passed on one block at a time, so that all content before a damaged block or a wrong checksum is kept.
 */
import { promisify } from 'node:util';
import { createZstdDecompress, zstdDecompress } from 'node:zlib';
import { argument, sh } from '../../base/text/shell.ts';
import type { UnsupportedError } from '../../errors.ts';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { Decoder } from './decoder.ts';
import { unreadableWrapper } from './foreign-compression.ts';
import { passCompressedTail, takeExactly } from './tail.ts';

const MAGIC = 0xfd2fb528;
/** The magic number of a skippable frame, without its lowest four bits. */
const SKIPPABLE = 0x184d2a5;
const WORD_SIZE = 4;
const BLOCK_HEADER_SIZE = 3;
const BLOCK_SIZE_MAX = 128 << 10;
/** Size of an output buffer. It holds one of our own frames. If that filled it exactly, a second call would follow. */
const OUTPUT_SIZE = 9 * BLOCK_SIZE_MAX;
/** Most parts of a frame that is decoded in one call. Its content is then at most 4 MiB. */
const WHOLE_PARTS_MAX = 33;
const RLE_BLOCK = 1;
/** The limit of the zstd program without `--long`. */
const WINDOW_SIZE_MAX = 128 << 20;

const decompressFrame = promisify(zstdDecompress);

/** Yields the content of all frames and reports trailing data. Throws `bundle.zstd` or `bundle.truncated`. */
export async function* decompressZstd(input: ChunkReader, archive: Archive): AsyncGenerator<Uint8Array> {
  do {
    const magic = await takeExactly(input, archive, WORD_SIZE);
    if (magic.readUInt32LE() === MAGIC) yield* frameContent(input, archive, magic);
    else await skipFrame(input, archive);
  } while (isFrameStart(Buffer.from(await input.peek(WORD_SIZE))));
  await passCompressedTail(input, archive);
}

function isFrameStart(word: Buffer): boolean {
  return (
    word.length === WORD_SIZE && (word.readUInt32LE() === MAGIC || word.readUInt32LE() >>> 4 === SKIPPABLE)
  );
}

async function skipFrame(input: ChunkReader, archive: Archive): Promise<void> {
  let left = (await takeExactly(input, archive, WORD_SIZE)).readUInt32LE();
  while (left > 0) left -= (await takeExactly(input, archive, Math.min(left, BLOCK_SIZE_MAX))).length;
}

/** The header, a block or the checksum of a frame. */
interface Part {
  bytes: Buffer;
  /** Offset of its end in the input. */
  end: number;
}

async function* frameContent(
  input: ChunkReader,
  archive: Archive,
  magic: Buffer,
): AsyncGenerator<Uint8Array> {
  const parts = frameParts(input, archive, magic);
  const held: Part[] = [];
  try {
    for (let next = await parts.next(); !next.done; next = await parts.next())
      if (held.push(next.value) > WHOLE_PARTS_MAX) break;
  } catch (error) {
    yield* decodeEach(archive, held);
    throw error;
  }
  const whole = held.length > WHOLE_PARTS_MAX ? undefined : await decodeWhole(held);
  if (!whole) yield* decodeEach(archive, held, parts);
  else if (whole.length > 0) yield whole;
}

/** Returns undefined on any failure, which {@link decodeEach} then locates. */
function decodeWhole(parts: readonly Part[]): Promise<Buffer | undefined> {
  const frame = Buffer.concat(parts.map(({ bytes }) => bytes));
  return decompressFrame(frame, { chunkSize: OUTPUT_SIZE }).catch(() => undefined);
}

async function* decodeEach(
  archive: Archive,
  ...lists: Array<Iterable<Part> | AsyncIterable<Part>>
): AsyncGenerator<Uint8Array> {
  using decoder = new Decoder(createZstdDecompress({ chunkSize: OUTPUT_SIZE }));
  for (const list of lists)
    for await (const { bytes, end } of list)
      yield* decoder.decode(bytes, (failure) => toError(failure, archive, end));
}

function toError(failure: NodeJS.ErrnoException, archive: Archive, offset: number): Error {
  if (failure.code === 'ZSTD_error_memory_allocation') return failure;
  const message =
    failure.code === 'ZSTD_error_checksum_wrong'
      ? 'the content does not match its XXH64 checksum'
      : 'the compressed data is damaged';
  return archive.corrupt('bundle.zstd', message, { where: { offset }, cause: failure });
}

async function* frameParts(input: ChunkReader, archive: Archive, magic: Buffer): AsyncGenerator<Part> {
  const part = (...pieces: Buffer[]): Part => ({ bytes: Buffer.concat(pieces), end: input.position });
  const { header, hasChecksum } = await readFrameHeader(input, archive);
  yield part(magic, header);
  for (let isLast = false; !isLast;) {
    const blockHeader = await takeExactly(input, archive, BLOCK_HEADER_SIZE);
    const word = blockHeader.readUIntLE(0, BLOCK_HEADER_SIZE);
    const size = word >>> 3;
    if (size > BLOCK_SIZE_MAX) {
      const message = `a block has ${size} bytes, but zstd allows ${BLOCK_SIZE_MAX}`;
      throw archive.corrupt('bundle.zstd', message, { where: { offset: input.position } });
    }
    const content = await takeExactly(input, archive, ((word >>> 1) & 3) === RLE_BLOCK ? 1 : size);
    isLast = (word & 1) === 1;
    yield part(blockHeader, content);
  }
  if (hasChecksum) yield part(await takeExactly(input, archive, WORD_SIZE));
}

/** Reads the header after the magic number. Throws `bundle.compression` for a dictionary or a large window. */
async function readFrameHeader(
  input: ChunkReader,
  archive: Archive,
): Promise<{ header: Buffer; hasChecksum: boolean }> {
  const [descriptor = 0] = await input.peek(1);
  const isOneSegment = (descriptor & 0x20) !== 0;
  const dictionarySize = [0, 1, 2, 4][descriptor & 3]!;
  const lengthSize = [Number(isOneSegment), 2, 4, 8][descriptor >>> 6]!;
  const header = await takeExactly(input, archive, 1 + Number(!isOneSegment) + dictionarySize + lengthSize);
  // The length of the content is the last field. It is also the window of a single segment.
  const statedBytes = header
    .subarray(header.length - lengthSize)
    .reduceRight((sum, byte) => sum * 256 + byte, 0);
  const windowSize = isOneSegment ? statedBytes : 2 ** (10 + (header[1]! >>> 3)) * (1 + (header[1]! & 7) / 8);
  if (dictionarySize > 0) throw unsupported(archive, 'a dictionary', sh`-D DICTIONARY`);
  if (windowSize > WINDOW_SIZE_MAX) throw unsupported(archive, `a window above ${WINDOW_SIZE_MAX >> 20} MiB`);
  return { header, hasChecksum: (descriptor & 4) !== 0 };
}

/** Returns the error for a frame that only the zstd program reads, with `flags`. */
function unsupported(archive: Archive, feature: string, flags = sh`--long=31`): UnsupportedError {
  const path = archive.path ?? archive.entryName;
  const command = sh`zstd -dc ${flags}${path === undefined ? '' : sh` ${argument(path)} > NEW`}`;
  return unreadableWrapper(archive, {
    state: `compressed with zstd, with ${feature}`,
    verb: 'unpack',
    command,
  });
}
