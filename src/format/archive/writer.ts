/**
 * The entry point for writing tar, gzip and zstd. Times, owners, modes and the gzip header are fixed, so the
 * same files produce the same bytes.
 */
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { constants, zstdCompress } from 'node:zlib';
import { pack, type Pack } from 'tar-stream';
import { BLOCK_SIZE, compressBlocks } from './blocks.ts';
import { gzipChunks } from './gzip.ts';

/** 1980-01-01, the oldest time that all archivers accept. */
const TIME = new Date(315_532_800_000);
const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

/** Level 1 packs Kubernetes objects better than gzip does. The output buffer holds a whole block. */
const ZSTD = {
  params: { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 },
  chunkSize: BLOCK_SIZE + (BLOCK_SIZE >> 5),
};
const EMPTY_SKIPPABLE_FRAME = Uint8Array.of(0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0);

const compressFrame = promisify(zstdCompress);

/** The compressions, by their extension. The chunks that they take may share a buffer. */
export const COMPRESSORS = {
  gz: gzipChunks,
  zst: (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> =>
    compressBlocks(chunks, {
      compress: (block) => compressFrame(block, ZSTD),
      padding: EMPTY_SKIPPABLE_FRAME,
    }),
};

/** A file to archive. Directory entries are derived from the names. */
export interface ArchiveFile {
  name: string;
  sizeBytes: number;
  /** Yields exactly `sizeBytes` bytes. For tar, chunks must not share a buffer, because it keeps them. */
  chunks: () => AsyncIterable<Uint8Array>;
}

/** Receives the output in order. */
export type Write = (bytes: Uint8Array) => Promise<void> | void;

/** Output format. With `db`, it holds the content of a single file and does not store the file's name. */
export type ArchiveFormat = 'tar' | 'tar.gz' | 'tar.zst' | 'db.gz' | 'db.zst';

/**
 * Builds an archive of `files` and passes its bytes to the `write` callback in chunks. If reading a file or calling
 * `write` fails, the first error is thrown.
 */
export async function writeArchive(
  files: readonly ArchiveFile[],
  format: ArchiveFormat,
  write: Write,
): Promise<void> {
  const [content, extension] = format.split('.') as ['db' | 'tar', (keyof typeof COMPRESSORS)?];
  const bytes = content === 'db' ? files[0]!.chunks() : tarChunks(files);
  for await (const chunk of extension ? COMPRESSORS[extension](bytes) : bytes) await write(chunk);
}

/** Yields the files as tar. */
export async function* tarChunks(files: readonly ArchiveFile[]): AsyncGenerator<Uint8Array, void> {
  const tar = pack();
  let failure: unknown;
  const added = addEntries(tar, files).catch((error: unknown) => {
    failure = error;
    tar.destroy();
  });
  try {
    yield* tar as AsyncIterable<Uint8Array>;
  } catch (error) {
    await added;
    throw failure ?? error;
  } finally {
    tar.destroy();
    // Waits until the file that was being read is closed.
    await added;
  }
}

async function addEntries(tar: Pack, files: readonly ArchiveFile[]): Promise<void> {
  const common = { mtime: TIME, uid: 0, gid: 0 };
  const made = new Set<string>();
  for (const { name, sizeBytes, chunks } of files) {
    for (const directory of parentsOf(name).filter((parent) => !made.has(parent))) {
      made.add(directory);
      // Errors of the directory entry are ignored here, because the file entry that follows fails as well.
      tar
        .entry({ ...common, name: directory, type: 'directory', mode: DIRECTORY_MODE })
        .on('error', () => {});
    }
    await pipeline(chunks(), tar.entry({ ...common, name, type: 'file', mode: FILE_MODE, size: sizeBytes }));
  }
  tar.finalize();
}

/** Returns the parent directories: `member/` and `member/snap/` for `member/snap/db`. */
function parentsOf(name: string): string[] {
  const parts = name.split('/');
  return parts.slice(1).map((_, i) => `${parts.slice(0, i + 1).join('/')}/`);
}
