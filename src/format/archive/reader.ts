/**
 * The entry point for reading `.gz`, `.tar`, `.tar.gz`, `.zip` and plain files. The format is detected from the first
 * bytes. Memory use is constant, and nothing is written except a scratch file for a zip from standard input.
 */
import { basename } from 'node:path';
import { onAsyncDispose } from '../../bytes/closing.ts';
import { extentChunks, STDIN, stdinChunks } from '../../bytes/disk/chunks.ts';
import { type Disk, realDisk } from '../../bytes/disk/disk.ts';
import { ScratchFile } from '../../bytes/disk/scratch-file.ts';
import { FileSource } from '../../bytes/disk/source.ts';
import type { ProgressSink } from '../../bytes/work/pacer.ts';
import type { FindingSink } from '../../errors.ts';
import { Archive, type ArchiveLimits, type ArchiveUsage } from './archive.ts';
import { ChunkReader } from './chunk-reader.ts';
import { containerOfName, containerOfStart, START_SIZE } from './container.ts';
import { nameWithin, problemOfName } from './entry-name.ts';
import { foreignCompression, foreignProgramOf } from './foreign-compression.ts';
import { gunzipMembers } from './gunzip.ts';
import { decodeGzipHeader } from './gzip-header.ts';
import { PartContent } from './part-content.ts';
import type { Part } from './part.ts';
import { isTarStart } from './tar-header.ts';
import { tarParts } from './tar-parts.ts';
import { zipParts } from './zip-parts.ts';

export type { ArchiveLimits } from './archive.ts';
export { nameWithin } from './entry-name.ts';
export type { Part } from './part.ts';

export interface ReadPartsOptions {
  /**
   * Receives findings that do not stop reading: skipped entries (links, devices, unsafe paths), nonzero padding and
   * trailing data.
   */
  report: FindingSink;
  /** Selects the skipped entries that are reported. Defaults to all. */
  isWanted?: ((name: string) => boolean) | undefined;
  /** Receives the name of each directory entry. */
  onDirectory?: ((name: string) => void) | undefined;
  limits?: Partial<ArchiveLimits> | undefined;
  /** The amounts so far, if this archive lies in another one. Reading adds to them. */
  usage?: ArchiveUsage | undefined;
  signal?: AbortSignal | undefined;
  progress?: ProgressSink | undefined;
  /** A stream to read instead of a file. `path` is then its name in messages. */
  input?: AsyncIterable<Uint8Array> | undefined;
  /** Disk for the scratch copy of a zip from standard input. Defaults to the real disk. */
  disk?: Disk;
}

/**
 * Yields the parts of a file; `-` is standard input. A part that is a `.gz` is decompressed. Read each part before
 * requesting the next. Throws `CorruptError` with a `bundle.` code on damage, possibly after the last part, so the
 * archive is known to be intact only at the end. Throws `RefusedError` `bundle.bomb` if a limit is exceeded.
 */
export async function* readParts(path: string, options: ReadPartsOptions): AsyncGenerator<Part> {
  const source = path === STDIN || options.input ? undefined : new FileSource(path);
  const archive: Archive = new Archive({
    file: path === STDIN ? 'standard input' : path,
    sizeBytes: () => source?.size ?? input.position,
    report: options.report,
    limits: options.limits,
    usage: options.usage,
    onDirectory: options.onDirectory,
    isWanted: options.isWanted,
  });
  const input = new ChunkReader(
    archive.limited(source ? extentChunks(source, options) : (options.input ?? stdinChunks(options))),
  );
  const name = source ? basename(path) : 'stdin';
  try {
    const start = await input.peek(START_SIZE);
    const container = containerOfStart(start);
    if (container === 'gzip') {
      archive.packedOffset = 0;
      const content = gunzipMembers(input, archive);
      yield* gzipParts(archive.counted(content), { archive, name, start: start.slice() });
    } else if (container === 'zip')
      yield* source ? zipParts(source, archive, options) : heldZipParts(input, archive, options);
    else if (container === 'tar') yield* tarParts(input, archive);
    else if (container === 'foreign')
      throw foreignCompression(source ? path : STDIN, archive.file, foreignProgramOf(start)!);
    else {
      noteName(archive, name);
      yield* onlyPart(input, { archive, name, sizeBytes: source?.size });
    }
  } finally {
    await input.close();
    source?.close();
  }
}

/** Reports a note if a plain file has an archive's extension, since its first bytes may be damaged. */
function noteName(archive: Archive, name: string): void {
  const named = containerOfName(name);
  if (!named) return;
  const { code, what } = named;
  archive.note({
    code,
    severity: 'note',
    message: `its name suggests ${what}, but its first bytes do not; it is read as a plain file`,
    where: { offset: 0 },
  });
}

/** Copies a streamed zip to a scratch file and reads it there, because its central directory is at the end. */
async function* heldZipParts(
  input: ChunkReader,
  archive: Archive,
  options: ReadPartsOptions,
): AsyncGenerator<Part> {
  using file = new ScratchFile(options.disk ?? realDisk());
  for (let chunk = await input.some(); chunk; chunk = await input.some()) file.append(chunk);
  yield* zipParts(file, archive, options);
}

async function* gzipParts(
  chunks: AsyncIterable<Uint8Array>,
  { archive, name, start }: { archive: Archive; name: string; start: Uint8Array },
): AsyncGenerator<Part> {
  const input = new ChunkReader(chunks);
  await using _ = onAsyncDispose(() => input.close());
  if (isTarStart(await input.peek(START_SIZE))) yield* tarParts(input, archive);
  else yield* onlyPart(input, { archive, name: nameOfContent(name, start), sizeBytes: undefined });
}

/** Returns the name that gunzip would use: the name without `.gz`, or else the name in the header. */
function nameOfContent(name: string, start: Uint8Array): string {
  const stem = nameWithin(name);
  if (stem !== name) return stem;
  const header = decodeGzipHeader(start);
  const stored = typeof header === 'object' ? header.name : undefined;
  const isSafe = stored !== undefined && stored === basename(stored) && !problemOfName(stored);
  return isSafe && stored !== '' && stored !== '.' ? stored : name;
}

async function* onlyPart(
  input: ChunkReader,
  { archive, name, sizeBytes }: { archive: Archive; name: string; sizeBytes: number | undefined },
): AsyncGenerator<Part> {
  const content = new PartContent(input, { archive, name, sizeBytes });
  yield content;
  await content.passOver();
}
