/** Reads a tar archive. Entries other than regular files with safe names are reported and skipped. */
import type { Archive } from './archive.ts';
import type { ChunkReader } from './chunk-reader.ts';
import { normalName, problemOfName } from './entry-name.ts';
import { partWithin } from './inner-part.ts';
import { PartContent } from './part-content.ts';
import type { Part } from './part.ts';
import { passTail } from './tail.ts';
import { readTarEntry, TAR_BLOCK_SIZE, type TarEntry } from './tar-header.ts';
import { expandHoles } from './tar-sparse.ts';

/** Yields the files of a tar archive. Throws `bundle.tar` or `bundle.truncated` when it reaches damage. */
export async function* tarParts(input: ChunkReader, archive: Archive): AsyncGenerator<Part> {
  for (;;) {
    const where = archive.at(input.position);
    const entry = await readTarEntry(input, archive);
    if (!entry) break;
    archive.countEntry();
    const name = normalName(entry.name);
    const content = new PartContent(input, { archive, name, sizeBytes: entry.sizeBytes });
    // GNU tar stores a file that was named twice as a hard link to itself.
    const isSelfLink = entry.type === 'link' && normalName(entry.linkName ?? '') === name;
    const isIgnored = entry.type === 'metadata' || (isSelfLink && archive.has(name));
    const file = entry.sparse ? await expandHoles(content, entry.sparse, archive) : { content, input };
    const problem = file
      ? problemOf(entry)
      : 'its map of holes is not understood; unpack the archive with tar first';
    const refusal = isIgnored ? undefined : problem;
    const isPart = file && refusal === undefined && FILE_TYPES.has(entry.type ?? '');
    const part = isPart ? await partWithin(file.content, { input: file.input, archive }) : undefined;
    if (refusal !== undefined) archive.leaveOut(entry.name, refusal, where, { isLink: holdsNoData(entry) });
    else if (entry.type === 'directory') archive.onDirectory?.(name);
    else if (part && archive.admit({ name: entry.name, partName: part.name }, where)) yield part;
    await content.passOver();
    await passPadding(input, archive, entry);
  }
  await passEnd(input, archive);
}

const FILE_TYPES = new Set(['file', 'contiguous-file']);
const SPECIAL_TYPES = new Set(['link', 'symlink', 'fifo', 'character-device', 'block-device']);
const MEMBER_PART = /(?:^|\/)(?:member|snap|wal)$/;

/** Returns the reason why an entry must be skipped, or undefined if it can be read. */
function problemOf(entry: TarEntry): string | undefined {
  const problem = problemOfName(entry.name);
  if (problem) return problem;
  if (entry.type === 'directory') return entry.sizeBytes > 0 ? 'it is a directory with content' : undefined;
  if (!FILE_TYPES.has(entry.type ?? '')) return `it is not a regular file (${entry.type ?? 'unknown type'})`;
  return normalName(entry.name) === '' ? 'it has no name' : undefined;
}

/** Returns whether an entry is a link or a device. A directory of a member may link to files of the same archive. */
function holdsNoData({ name, type = '', linkName }: TarEntry): boolean {
  const isInnerDirectory = MEMBER_PART.test(normalName(name)) && linkName?.startsWith('/') === false;
  return SPECIAL_TYPES.has(type) && !isInnerDirectory && problemOfName(name) === undefined;
}

async function passPadding(input: ChunkReader, archive: Archive, { sizeBytes }: TarEntry): Promise<void> {
  const where = archive.at(input.position);
  const length = -sizeBytes & (TAR_BLOCK_SIZE - 1);
  const padding = await input.take(length);
  if (padding.length < length)
    throw archive.truncated('without the blocks that end a tar archive', archive.at(input.position).offset!);
  if (padding.some((byte) => byte !== 0)) {
    archive.note({
      code: 'bundle.tar',
      severity: 'note',
      message: 'the space between two entries is not empty',
      where,
    });
  }
}

/**
 * Consumes the second zero block and any padding at the end of the archive. For a `.tar.gz`, reading to the end causes
 * the gzip trailer to be checked.
 */
async function passEnd(input: ChunkReader, archive: Archive): Promise<void> {
  const began = input.position;
  await passTail(input, archive, {
    message: `the archive ends at ${began - TAR_BLOCK_SIZE}, but something follows that is not read`,
    hint: 'a second archive may have been appended',
    whereOf: (position) => archive.at(position),
  });
  if (input.position - began < TAR_BLOCK_SIZE)
    throw archive.truncated('without the blocks that end a tar archive', archive.at(input.position).offset!);
}
