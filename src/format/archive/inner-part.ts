/** Decompresses archive entries that are themselves gzip files. Only one level is decompressed. */
import type { Archive } from './archive.ts';
import { ChunkReader } from './chunk-reader.ts';
import { isIncludedFile, nameWithin } from './entry-name.ts';
import { gunzipMembers } from './gunzip.ts';
import { decodeGzipHeader } from './gzip-header.ts';
import type { Part } from './part.ts';

/** Number of bytes examined to detect gzip. It is enough for any gzip header without a long comment. */
const START_SIZE = 512;
const MEMBER_FILE = /(?:^|\/)member\/(?:snap|wal)\/[^/]+$/;

/** Returns the decompressed `part` if it is gzip, else `part` itself. `input` must be at its first byte. */
export async function partWithin(
  part: Part,
  { input, archive }: { input: ChunkReader; archive: Archive },
): Promise<Part> {
  // The files of a member or a host are used as they are.
  if (MEMBER_FILE.test(part.name) || isIncludedFile(part.name)) return part;
  let start: Uint8Array;
  try {
    start = await input.peek(Math.min(part.sizeBytes ?? START_SIZE, START_SIZE));
  } catch {
    // The error can be ignored here, because `input` throws it again when the caller reads the content.
    return part;
  }
  if (typeof decodeGzipHeader(start) !== 'object') return part;
  const inner = gunzipMembers(new ChunkReader(part.chunks), archive.inside(part.name));
  return { name: nameWithin(part.name), sizeBytes: undefined, chunks: archive.counted(inner) };
}
