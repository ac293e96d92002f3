/** Checks the bytes after the end of an archive or gzip stream. Zeros are accepted as padding. */
import { oddByteOf } from '../../bytes/disk/chunks.ts';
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
    const odd = isTold ? -1 : oddByteOf(chunk);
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
