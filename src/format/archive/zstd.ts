/**
 * Decompresses zstd (RFC 8878) with `node:zlib`. This module reads the frames itself and passes on one block at a time,
 * so that all content before a damaged block or a wrong checksum is kept.
 */
import { createZstdDecompress } from 'node:zlib';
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
/** Size of an output buffer. One that a block fills exactly would cost a second call on the thread pool. */
const OUTPUT_SIZE = 8 * BLOCK_SIZE_MAX;
const RLE_BLOCK = 1;
/** The limit of the zstd program without `--long`. */
const WINDOW_SIZE_MAX = 128 << 20;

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

async function* frameContent(
  input: ChunkReader,
  archive: Archive,
  magic: Buffer,
): AsyncGenerator<Uint8Array> {
  const damage = (what: string, cause?: unknown): Error =>
    archive.corrupt('bundle.zstd', what, { where: { offset: input.position }, cause });
  const toError = (failure: NodeJS.ErrnoException): Error => {
    if (failure.code === 'ZSTD_error_memory_allocation') return failure;
    const isChecksum = failure.code === 'ZSTD_error_checksum_wrong';
    return damage(
      isChecksum ? 'the content does not match its XXH64 checksum' : 'the compressed data is damaged',
      failure,
    );
  };

  const { header, hasChecksum } = await readFrameHeader(input, archive);
  using decoder = new Decoder(createZstdDecompress({ chunkSize: OUTPUT_SIZE }));
  yield* decoder.decode(Buffer.concat([magic, header]), toError);
  for (let isLast = false; !isLast;) {
    const blockHeader = await takeExactly(input, archive, BLOCK_HEADER_SIZE);
    const word = blockHeader.readUIntLE(0, BLOCK_HEADER_SIZE);
    const size = word >>> 3;
    if (size > BLOCK_SIZE_MAX) throw damage(`a block has ${size} bytes, but zstd allows ${BLOCK_SIZE_MAX}`);
    const content = await takeExactly(input, archive, ((word >>> 1) & 3) === RLE_BLOCK ? 1 : size);
    isLast = (word & 1) === 1;
    yield* decoder.decode(Buffer.concat([blockHeader, content]), toError);
  }
  if (hasChecksum) yield* decoder.decode(await takeExactly(input, archive, WORD_SIZE), toError);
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
