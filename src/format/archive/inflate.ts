/** Inflates one deflate stream with `node:zlib` on the thread pool, and finds where the stream ends. */
import { createInflateRaw } from 'node:zlib';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { Decoder } from './decoder.ts';

/** Size of an output chunk. Large chunks need fewer thread switches; with 64 KiB, inflating took 1.4 times as long. */
const OUTPUT_SIZE = 256 << 10;

/** Yields the content of one deflate stream and leaves `input` just after it. Throws `endError` if it is truncated. */
export async function* inflate(
  input: ChunkReader,
  archive: Archive,
  endError = (offset: number): Error => archive.truncated('in the middle of compressed data', offset),
): AsyncGenerator<Uint8Array> {
  const stream = createInflateRaw({ chunkSize: OUTPUT_SIZE });
  using decoder = new Decoder(stream);
  for (;;) {
    const offset = input.position;
    const chunk = await input.some();
    if (!chunk) throw endError(offset);
    const before = stream.bytesWritten;
    yield* decoder.decode(chunk, (cause) =>
      archive.corrupt('bundle.gzip', `the compressed data is damaged: ${cause.message}`, {
        where: { offset },
        cause,
      }),
    );
    const taken = stream.bytesWritten - before;
    if (taken === chunk.length) continue;
    input.unread(chunk.subarray(taken));
    return;
  }
}
