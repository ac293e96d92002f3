/** Lists and reads the raft snapshots of a member. */
import { readdirSync } from 'node:fs';
import { ioError } from '../bytes/disk/io-error.ts';
import { openFile } from '../bytes/disk/source.ts';
import type { WarningLog } from '../bytes/disk/staging.ts';
import { CorruptError, ToolError } from '../errors.ts';
import { readSnapFile } from '../format/snap/file.ts';
import { type DecodedV2Store, decodeV2Store } from '../format/snap/v2store.ts';
import type { Snap } from './member-state.ts';

/**
 * Reads the .snap files, newest first. Skips a file that does not decode, as etcd does. Unlike etcd, this function does
 * not rename the file.
 */
export function readSnaps(paths: readonly string[], log: WarningLog): Snap[] {
  const snaps: Snap[] = [];
  for (const path of paths) {
    const name = path.slice(path.lastIndexOf('/') + 1);
    using source = openFile(path);
    try {
      const { data = new Uint8Array(), metadata } = readSnapFile(source);
      snaps.push({ ...metadata, name, store: readStore(data, path) });
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      log.warn({ path, error: error.message }, 'a .snap file does not decode; servers skip it');
    }
  }
  return snaps;
}

function readStore(data: Uint8Array, file: string): DecodedV2Store | undefined {
  try {
    return decodeV2Store(data, { file });
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

/** Lists the snap directory, newest .snap file first. */
export function listSnapDir(snapDir: string): string[] {
  try {
    return readdirSync(snapDir).sort().reverse();
  } catch (error) {
    throw ioError(error, { operation: 'open', path: snapDir });
  }
}
