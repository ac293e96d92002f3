/** Copies the part of a file that a running member no longer changes. */
import { extentChunks } from '../../base/fs/chunks.ts';
import { openFile } from '../../base/fs/source.ts';
import type { Context } from '../../context.ts';

const FILE_MODE = 0o600;

/** Copies the first `sizeBytes` bytes, or the whole file. Returns the number of bytes omitted, which are zeros with `keepsSize`. */
export async function copyStart(
  from: string,
  to: string,
  { sizeBytes, keepsSize }: { sizeBytes?: number | undefined; keepsSize?: boolean },
  { disk, signal }: Context,
): Promise<number> {
  using source = openFile(from);
  const size = sizeBytes ?? source.size;
  const fd = disk.create(to, FILE_MODE);
  try {
    let at = 0;
    for await (const chunk of extentChunks(source, { to: size, signal })) {
      disk.write(fd, chunk, at);
      at += chunk.length;
    }
    if (keepsSize && source.size > size) disk.truncate(fd, source.size);
  } finally {
    disk.close(fd);
  }
  return Math.max(0, source.size - size);
}
