/**
 * Decompresses zstd (RFC 8878) with fzstd. This module reads the frames itself and passes on one block at a time,
 * because fzstd ignores the checksum and limits neither its window nor the output of one call.
 */
import { Decompress } from 'fzstd';
import xxhash from 'xxhash-wasm';
import { argument, sh } from '../../base/text/shell.ts';
import type { UnsupportedError } from '../../errors.ts';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { unreadableWrapper } from './foreign-compression.ts';
import { passCompressedTail, takeExactly } from './tail.ts';

const MAGIC = 0xfd2fb528;
/** The magic number of a skippable frame, without its lowest four bits. */
const SKIPPABLE = 0x184d2a5;
const WORD_SIZE = 4;
const BLOCK_HEADER_SIZE = 3;
const BLOCK_SIZE_MAX = 128 << 10;
const RLE_BLOCK = 1;
/** The limit of the zstd program without `--long`. */
const WINDOW_SIZE_MAX = 128 << 20;
/**
 * The longest reference that is left to fzstd. It reads only 25 bits of an offset after the leading one, so it misreads
 * offsets from 96 MiB on. A reference is no longer than the window, or than the content so far. Beyond this length, only
 * the checksum of the frame shows that the content was read correctly.
 */
const REACH_MAX = 95 << 20;
const FAR_REACH = `a window and a content above ${REACH_MAX >> 20} MiB`;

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
  const hash = (await xxhash()).create64();
  const blocks: Uint8Array[] = [];
  let contentBytes = 0;
  const decoder = new Decompress((block) => {
    hash.update(block);
    blocks.push(block);
    contentBytes += block.length;
  });
  const decode = (bytes: Uint8Array, isLast = false): Uint8Array[] => {
    try {
      decoder.push(bytes, isLast);
    } catch (error) {
      throw damage('the compressed data is damaged', error);
    }
    return blocks.splice(0);
  };

  const { header, hasChecksum, windowSize, statedBytes } = await readFrameHeader(input, archive);
  const isFar = (sizeBytes: number): boolean => Math.min(windowSize, sizeBytes) > REACH_MAX;
  if (!hasChecksum && isFar(statedBytes)) throw unsupported(archive, FAR_REACH);
  const outerDoubt = archive.doubt.error;
  decode(Buffer.concat([magic, header]));
  for (let isLast = false; !isLast;) {
    const blockHeader = await takeExactly(input, archive, BLOCK_HEADER_SIZE);
    const word = blockHeader.readUIntLE(0, BLOCK_HEADER_SIZE);
    const size = word >>> 3;
    if (size > BLOCK_SIZE_MAX) throw damage(`a block has ${size} bytes, but zstd allows ${BLOCK_SIZE_MAX}`);
    const content = await takeExactly(input, archive, ((word >>> 1) & 3) === RLE_BLOCK ? 1 : size);
    isLast = (word & 1) === 1;
    yield* decode(Buffer.concat([blockHeader, content]));
    if (!isFar(contentBytes)) continue;
    if (!hasChecksum) throw unsupported(archive, FAR_REACH);
    archive.doubt.error ??= unsupported(archive, FAR_REACH);
  }
  const checksum = await takeExactly(input, archive, hasChecksum ? WORD_SIZE : 0);
  yield* decode(checksum, true);
  if (hasChecksum && BigInt(checksum.readUInt32LE()) !== BigInt.asUintN(32, hash.digest()))
    throw damage('the content does not match its XXH64 checksum');
  if (isFar(contentBytes)) archive.doubt.error = outerDoubt;
}

/** Reads the header after the magic number. Throws `bundle.compression` for a dictionary or a large window. */
async function readFrameHeader(
  input: ChunkReader,
  archive: Archive,
): Promise<{ header: Buffer; hasChecksum: boolean; windowSize: number; statedBytes: number }> {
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
  return { header, hasChecksum: (descriptor & 4) !== 0, windowSize, statedBytes };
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
