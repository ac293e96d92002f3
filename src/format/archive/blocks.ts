/** Compresses blocks of one size on the thread pool. The result depends on neither the chunks nor the cores. */
import { availableParallelism } from 'node:os';
import { packedBytesMin } from './archive.ts';

export const BLOCK_SIZE = 1 << 20;
/** The default size of Node's thread pool, and one block that waits for a thread. */
const BLOCKS_MAX = 5;
/** The limit counts the content of all layers of an archive, so the padding leaves room for them. */
const RATIO_MARGIN = 2;

interface BlockCodec {
  /** Receives the blocks in order. The last one is short, and may be empty. */
  compress(block: Uint8Array): Promise<Uint8Array>;
  /** Bytes without content, which can stand before any block, and can be repeated. */
  padding: Uint8Array;
}

/**
 * Yields the compressed blocks, and rethrows the error of the chunks, which may share a buffer. Gigabytes of zeros, such as
 * the free pages of a backup, are padded, because a reader would refuse their compression ratio.
 */
export async function* compressBlocks(
  chunks: AsyncIterable<Uint8Array>,
  codec: BlockCodec,
): AsyncGenerator<Uint8Array, void> {
  const { padding } = codec;
  const pendingMax = Math.min(BLOCKS_MAX, availableParallelism() + 2);
  const pending: Array<Promise<Uint8Array>> = [];
  let blockCount = 0;
  let packedBytes = 0;
  function* padded(compressed: Uint8Array): Generator<Uint8Array> {
    const missingBytes = packedBytesMin(RATIO_MARGIN * ++blockCount * BLOCK_SIZE) - packedBytes;
    const paddingSize = Math.max(0, Math.ceil(missingBytes / padding.length)) * padding.length;
    packedBytes += paddingSize + compressed.length;
    if (paddingSize > 0) yield Buffer.alloc(paddingSize, padding);
    yield compressed;
  }
  for await (const block of toBlocks(chunks, pendingMax)) {
    const compressed = codec.compress(block);
    // Avoids an unhandled rejection when the caller stops early.
    compressed.catch(() => {});
    pending.push(compressed);
    if (pending.length === pendingMax) yield* padded(await pending.shift()!);
  }
  for (const compressed of pending) yield* padded(await compressed);
}

/** Yields full blocks, and then a shorter one, which may be empty. The blocks take turns in `bufferCount` buffers. */
async function* toBlocks(
  chunks: AsyncIterable<Uint8Array>,
  bufferCount: number,
): AsyncGenerator<Uint8Array, void> {
  const buffers: Uint8Array[] = [];
  let blockCount = 0;
  const nextBuffer = (): Uint8Array =>
    (buffers[blockCount++ % bufferCount] ??= Buffer.allocUnsafeSlow(BLOCK_SIZE));
  let block = nextBuffer();
  let size = 0;
  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length;) {
      const piece = chunk.subarray(at, at + BLOCK_SIZE - size);
      block.set(piece, size);
      at += piece.length;
      size += piece.length;
      if (size < BLOCK_SIZE) continue;
      yield block;
      block = nextBuffer();
      size = 0;
    }
  yield block.subarray(0, size);
}
