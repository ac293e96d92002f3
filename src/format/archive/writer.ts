/**
 * The entry point for writing `.tar`, `.tar.gz` and `.gz`. Times, owners, modes and the gzip header are fixed, so the
 * same files produce the same bytes.
 */
import { pipeline } from 'node:stream/promises';
import { pack, type Pack } from 'tar-stream';
import { gzipChunks } from './gzip.ts';

/** 1980-01-01, the oldest time that all archivers accept. */
const TIME = new Date(315_532_800_000);
const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

/** A file to archive. Directory entries are derived from the names. */
export interface ArchiveFile {
  name: string;
  sizeBytes: number;
  /** Yields exactly `sizeBytes` bytes. Except for `db.gz`, chunks must not share a buffer, because tar keeps them. */
  chunks: () => AsyncIterable<Uint8Array>;
}

/** Receives the output in order. */
export type Write = (bytes: Uint8Array) => Promise<void> | void;

/** Output format. `db.gz` holds the content of a single file and does not store the file's name. */
export type ArchiveFormat = 'tar.gz' | 'tar' | 'db.gz';

/**
 * Builds an archive of `files` and passes its bytes to the `write` callback in chunks. If reading a file or calling
 * `write` fails, the first error is thrown.
 */
export async function writeArchive(
  files: readonly ArchiveFile[],
  format: ArchiveFormat,
  write: Write,
): Promise<void> {
  const bytes = format === 'db.gz' ? files[0]!.chunks() : tarChunks(files);
  for await (const chunk of format === 'tar' ? bytes : gzipChunks(bytes)) await write(chunk);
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
