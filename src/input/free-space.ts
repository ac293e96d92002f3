/** Checks that the temporary directory has enough free space to unpack an archive. */
import { tmpdir } from 'node:os';
import { FileSource, readAt } from '../base/fs/source.ts';
import { freeTemporaryBytes, MORE_ROOM_HINT } from '../base/fs/temporary-directory.ts';
import { humanizeBytes } from '../base/text/humanize.ts';
import { ToolError } from '../errors.ts';
import { containerOfStart } from '../format/archive/container.ts';

/** Size of the last field of a gzip file, which holds the uncompressed size modulo 4 GiB. */
const SIZE_FIELD = 4;
/** Highest compression ratio of deflate. If the size field implies a higher ratio, the gzip file is truncated. */
const RATIO_MAX = 1032;

/** Returns a lower bound for the uncompressed size of a gzip file, or 0 for other files. */
export function sizeAtLeast(path: string): number {
  using source = new FileSource(path);
  if (source.size < SIZE_FIELD || containerOfStart(readAt(source, 0, SIZE_FIELD)) !== 'gzip') return 0;
  const end = readAt(source, source.size - SIZE_FIELD, SIZE_FIELD);
  const size = new DataView(end.buffer).getUint32(0, true);
  return size > RATIO_MAX * source.size ? 0 : size;
}

/** Throws `io.no-space` if the temporary directory has less than `neededBytes` free. */
export function assertFreeSpace(path: string, neededBytes: number): void {
  const freeBytes = freeTemporaryBytes();
  if (neededBytes <= freeBytes) return;
  throw noRoom(
    path,
    `at least ${humanizeBytes(neededBytes)} are needed, and ${humanizeBytes(freeBytes)} are free`,
  );
}

/** Returns an `io.no-space` error whose hint names TMPDIR. */
export function noRoom(path: string, why: string, cause?: unknown): ToolError {
  return new ToolError('io.no-space', `${path} cannot be unpacked to ${tmpdir()}: ${why}`, {
    where: { file: path },
    hint: MORE_ROOM_HINT,
    cause,
  });
}
