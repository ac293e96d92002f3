/** Checks the end of an archive or a compressed stream. Zeros after it are accepted as padding. */
import { findNonzeroByte } from '../../base/fs/chunks.ts';
import type { Where } from '../../errors.ts';
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';

/** Consumes the rest of `input` and reports its first nonzero byte. */
export async function passTail(
  input: ChunkReader,
  archive: Archive,
  told: { message: string; hint: string; whereOf: (position: number) => Where },
): Promise<void> {
  let isTold = false;
  for (;;) {
    const { position } = input;
    const chunk = await input.some();
    if (!chunk) return;
    const odd = isTold ? -1 : findNonzeroByte(chunk);
    if (odd === -1) continue;
    isTold = true;
    const { message, hint, whereOf } = told;
    archive.note({
      code: 'bundle.trailing',
      severity: 'lossy',
      message,
      where: whereOf(position + odd),
      hint,
    });
  }
}

/** Like {@link passTail}, at the end of compressed data. */
export function passCompressedTail(input: ChunkReader, archive: Archive): Promise<void> {
  return passTail(input, archive, {
    message: `the compressed data ends at ${input.position}, but other data follows`,
    hint: 'it may be more compressed data whose first bytes are damaged',
    whereOf: (offset) => ({ offset }),
  });
}

/** Consumes `size` bytes of compressed data and returns a copy. Throws `bundle.truncated` if there are fewer. */
export async function takeExactly(input: ChunkReader, archive: Archive, size: number): Promise<Buffer> {
  const bytes = await input.take(size);
  if (bytes.length < size) throw archive.truncated('in the middle of compressed data', input.position);
  return Buffer.from(bytes);
}
