/**
 * The entry point for reading tar, zip and plain files, with any wrappers around them. The format is detected from the
 * first bytes. Memory use is constant, and nothing is written except a scratch file for a zip from a stream.
 */
import { basename } from 'node:path';
import { onAsyncDispose } from '../../base/closing.ts';
import { extentChunks, STDIN, stdinChunks } from '../../base/fs/chunks.ts';
import { type Disk, realDisk } from '../../base/fs/disk.ts';
import { ScratchFile } from '../../base/fs/scratch-file.ts';
import { FileSource } from '../../base/fs/source.ts';
import type { ProgressSink } from '../../base/work/pacer.ts';
import { type FindingSink, ToolError } from '../../errors.ts';
import { type AgeIdentity, Archive, type ArchiveLimits, type ArchiveUsage } from './archive.ts';
import { ChunkReader } from './chunk-reader.ts';
import { containerOfName, containerOfStart, START_SIZE } from './container.ts';
import { nameWithin, problemOfName } from './entry-name.ts';
import { foreignCompression, foreignProgramOf } from './foreign-compression.ts';
import { decodeGzipHeader } from './gzip-header.ts';
import { PartContent } from './part-content.ts';
import type { Part } from './part.ts';
import { isTarStart } from './tar-header.ts';
import { tarParts } from './tar-parts.ts';
import { wrapperOf, WRAPPERS } from './wrappers.ts';
import { zipParts } from './zip-parts.ts';

export type { ArchiveLimits } from './archive.ts';
export { nameWithin } from './entry-name.ts';
export type { Part } from './part.ts';

/** Limit on nested archives, and on nested wrappers. A zip inside a tar is common; deep nesting suggests an attack. */
export const NESTING_MAX = 4;

export interface ReadPartsOptions {
  /**
   * Receives findings that do not stop reading: skipped entries (links, devices, unsafe paths), nonzero padding and
   * trailing data.
   */
  report: FindingSink;
  /** Selects the skipped entries that are reported. Defaults to all. */
  isWanted?: ((name: string) => boolean) | undefined;
  /** Selects the names under which a skipped link is data, besides those of a member's files. */
  isData?: ((name: string) => boolean) | undefined;
  /** Receives the name of each directory entry. */
  onDirectory?: ((name: string) => void) | undefined;
  limits?: Partial<ArchiveLimits> | undefined;
  /** Secret keys for files that are encrypted with age. */
  identities?: readonly AgeIdentity[] | undefined;
  /** The amounts so far, if this archive lies in another one. Reading adds to them. */
  usage?: ArchiveUsage | undefined;
  /** The name of this archive in the other one. */
  entryName?: string | undefined;
  signal?: AbortSignal | undefined;
  progress?: ProgressSink | undefined;
  /** A stream to read instead of a file. `path` is then its name in messages. */
  input?: AsyncIterable<Uint8Array> | undefined;
  /** Whether the name of the stream ends with the name of a file, as a URL does. */
  hasName?: boolean | undefined;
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
    // An archive in another one is a temporary file, which no hint can name.
    path: options.usage?.packedBytes ? undefined : source && path,
    entryName: options.entryName,
    sizeBytes: () => source?.size ?? input.position,
    report: options.report,
    limits: options.limits,
    usage: options.usage,
    identities: options.identities,
    onDirectory: options.onDirectory,
    isWanted: options.isWanted,
    isData: options.isData,
  });
  const input = new ChunkReader(
    archive.limited(source ? extentChunks(source, options) : (options.input ?? stdinChunks(options))),
  );
  const name = source || options.hasName ? basename(path) : 'stdin';
  try {
    const start = await input.peek(START_SIZE);
    const container = containerOfStart(start);
    if (container === 'zip')
      yield* source ? zipParts(source, archive, options) : heldZipParts(input, archive, options);
    else if (container === 'tar') yield* tarParts(input, archive);
    else if (container === 'foreign') throw foreignCompression(archive, foreignProgramOf(start)!);
    else if (container) yield* wrappedParts(input, { archive, name: nameOfContent(name, start), depth: 0 });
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
  for await (const chunk of input.rest()) file.append(chunk);
  yield* zipParts(file, archive, options);
}

/** Removes the wrapper at the start of `outer` and the wrappers in it, and yields the parts of the content. */
async function* wrappedParts(
  outer: ChunkReader,
  { archive, name, depth }: { archive: Archive; name: string; depth: number },
): AsyncGenerator<Part> {
  if (depth === NESTING_MAX)
    throw new ToolError('kind.unknown', `${archive.file} is packed more than ${NESTING_MAX} times`);
  const wrapper = wrapperOf(await outer.peek(START_SIZE))!;
  const unwrap = await WRAPPERS[wrapper].load();
  async function* content(): AsyncGenerator<Uint8Array> {
    for await (const chunk of unwrap(outer, depth === 0 ? archive : archive.inside(`inner ${wrapper}`))) {
      if (depth === 0) archive.packedOffset = outer.position;
      yield chunk;
    }
  }
  archive.packedOffset ??= 0;
  const input = new ChunkReader(archive.counted(content()));
  await using _ = onAsyncDispose(() => input.close());
  const start = await input.peek(START_SIZE);
  if (isTarStart(start)) yield* tarParts(input, archive);
  else if (wrapperOf(start)) yield* wrappedParts(input, { archive, name, depth: depth + 1 });
  else yield* onlyPart(input, { archive, name, sizeBytes: undefined });
}

/** Returns the name that gunzip would use: the name without `.gz` and `.age`, or else the name in the header. */
function nameOfContent(name: string, start: Uint8Array): string {
  const stem = nameWithin(name.replace(/(?<=[^.])\.age(?=\.|$)/gi, ''));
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
