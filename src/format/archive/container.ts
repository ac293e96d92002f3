/** Detects an archive from its first bytes, without loading the code that reads it. */
import { FileSource } from '../../base/fs/source.ts';
import { type ErrorCode, ToolError } from '../../errors.ts';
import { foreignProgramOf } from './foreign-compression.ts';
import { isTarStart } from './tar-header.ts';
import { type WrapperName, wrapperOf } from './wrappers.ts';

/** Number of bytes needed to recognize a tar archive. */
export const START_SIZE = 512;

/** `foreign` is a recognized but unsupported format. */
type Container = WrapperName | 'tar' | 'zip' | 'foreign';

const DISK_FAILURES = new Set<ErrorCode>(['io.failed', 'io.short-read']);

/** A zip begins with an entry, or with its end record if it is empty. */
const ZIP_STARTS = ['PK\u0003\u0004', 'PK\u0005\u0006'];

/** Returns the format that the first 512 bytes of a file indicate, or undefined for a plain file. */
export function containerOfStart(start: Uint8Array): Container | undefined {
  if (ZIP_STARTS.includes(Buffer.from(start.subarray(0, 4)).toString('latin1'))) return 'zip';
  // A tar archive begins with a name, which can look like a short magic number.
  if (isTarStart(start) && wrapperOf(start) !== 'gzip') return 'tar';
  return wrapperOf(start) ?? (foreignProgramOf(start) ? 'foreign' : undefined);
}

/**
 * Returns the archive format of a file, or undefined if the file is not an archive or cannot be opened. A read error is
 * thrown, because ignoring a transient error would cause an archive to be mistaken for a damaged database.
 */
export function containerOf(path: string): Container | undefined {
  try {
    using source = new FileSource(path);
    const start = new Uint8Array(Math.min(START_SIZE, source.size));
    source.readInto(0, start);
    return containerOfStart(start);
  } catch (error) {
    if (error instanceof ToolError && !DISK_FAILURES.has(error.code)) return undefined;
    throw error;
  }
}

const EXTENSIONS = [
  { pattern: /\.t?gz$/i, code: 'bundle.gzip', what: 'gzip' },
  { pattern: /\.zst$/i, code: 'bundle.zstd', what: 'zstd' },
  { pattern: /\.tar$/i, code: 'bundle.tar', what: 'a tar archive' },
  { pattern: /\.zip$/i, code: 'bundle.zip', what: 'a zip archive' },
] as const;

/** Returns the format that a file name suggests: the code of its damage, and its name in messages. */
export function containerOfName(name: string): { code: ErrorCode; what: string } | undefined {
  return EXTENSIONS.find(({ pattern }) => pattern.test(name));
}
