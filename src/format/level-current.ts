/** Recognizes a LevelDB by its CURRENT file, without loading the code that reads one. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { ioError } from '../base/fs/io-error.ts';
import { readResolved } from '../base/fs/resolution.ts';

const CURRENT = /^(MANIFEST-\d+)\n$/;
/** Maximum size of a CURRENT file in bytes. A longer file cannot be just the name of a manifest. */
const CURRENT_SIZE_MAX = 64;

/** Returns the content of CURRENT, or undefined if it does not exist. Throws `ToolError`. */
export function readCurrent(directory: string): string | undefined {
  const path = join(directory, 'CURRENT');
  try {
    if (statSync(path).size > CURRENT_SIZE_MAX) return '';
    return readResolved(path).toString('latin1');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw ioError(error, { operation: 'open', path });
  }
}

/** Returns the manifest name in the content of a CURRENT file, or undefined if it has none. */
export function manifestNameIn(current: string | undefined): string | undefined {
  return CURRENT.exec(current ?? '')?.[1];
}

/** Returns the path of the manifest that CURRENT names, or undefined if there is none. */
export function manifestAt(directory: string): string | undefined {
  const name = manifestNameIn(readCurrent(directory));
  return name === undefined ? undefined : join(directory, name);
}

/** Returns whether `path` is a directory. Returns false if the path does not exist or one of its parents is a file. */
function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return false;
    throw ioError(error, { operation: 'stat', path });
  }
}

/** Returns whether the directory has a CURRENT file that names a manifest. Throws `ToolError` on I/O errors. */
export function isLevelDirectory(path: string): boolean {
  if (!isDirectory(path)) return false;
  return manifestAt(path) !== undefined;
}
