/** Inflates one deflate stream with `node:zlib` on the thread pool, and finds where the stream ends. */
import { createInflateRaw } from 'node:zlib';
import { onDispose } from '../../base/closing.ts';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';

/** Size of an output chunk. Large chunks need fewer thread switches; with 64 KiB, inflating took 1.4 times as long. */
const OUTPUT_SIZE = 256 << 10;

/** Yields the content of one deflate stream and leaves `input` just after it. Throws `endError` if it is truncated. */
export async function* inflate(
  input: ChunkReader,
  archive: Archive,
  endError = (offset: number): Error => archive.truncated('in the middle of compressed data', offset),
): AsyncGenerator<Uint8Array> {
  const stream = createInflateRaw({ chunkSize: OUTPUT_SIZE });
  let wake = (): void => {};
  let failure: Error | undefined;
  stream.on('readable', () => wake());
  stream.on('error', (error) => {
    failure = error;
    wake();
  });
  using _ = onDispose(() => stream.destroy());
  for (;;) {
    const offset = input.position;
    const chunk = await input.some();
    if (!chunk) throw endError(offset);
    const before = stream.bytesWritten;
    let isTaken = false;
    stream.write(chunk, () => {
      isTaken = true;
      wake();
    });
    for (;;) {
      const output = stream.read() as Uint8Array | null;
      if (output) {
        yield output;
        continue;
      }
      if (failure) {
        throw archive.corrupt('bundle.gzip', `the compressed data is damaged: ${failure.message}`, {
          where: { offset },
          cause: failure,
        });
      }
      if (isTaken) break;
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
    const taken = stream.bytesWritten - before;
    if (taken === chunk.length) continue;
    input.unread(chunk.subarray(taken));
    return;
  }
}
