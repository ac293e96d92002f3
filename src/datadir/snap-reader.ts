/**
 * Reads the raft snapshots of a member. etcd skips a .snap file that does not decode, and renames it. Nothing is
 * renamed here.
 */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { listNames } from '../base/fs/directory.ts';
import { ioError } from '../base/fs/io-error.ts';
import { openFile } from '../base/fs/source.ts';
import type { WarningLog } from '../base/fs/staging.ts';
import { CorruptError, ToolError } from '../errors.ts';
import type { ConfState } from '../format/proto/raftpb.ts';
import { parseSnapName, readSnapFile } from '../format/snap/file.ts';
import { type DecodedV2Store, decodeV2Store } from '../format/snap/v2store.ts';
import type { SnapPoint } from './start.ts';

/** A .snap file whose envelope decodes. */
export interface Snap extends SnapPoint {
  name: string;
  /** Raft configuration at this snapshot. */
  confState: ConfState;
  /** The v2 store; undefined if it does not decode. */
  store: DecodedV2Store | undefined;
  /** The reason why `store` is undefined. */
  storeError?: ToolError;
}

export interface BrokenSnap {
  name: string;
  error: ToolError;
}

/** The content of `member/snap`. All lists are in the order in which servers try them: newest name first. */
export interface SnapDirectory {
  snapNames: string[];
  snaps: Snap[];
  brokenSnaps: BrokenSnap[];
}

/** Reads one .snap file. Throws `CorruptError` if its envelope is damaged, and `io.` errors. */
export function readSnap(path: string): Snap {
  using source = openFile(path);
  const { data = new Uint8Array(), metadata } = readSnapFile(source);
  const snap = { ...metadata, name: basename(path) };
  try {
    return { ...snap, store: decodeV2Store(data, { file: path }) };
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    return { ...snap, store: undefined, storeError: error };
  }
}

/** Reads all .snap files of a directory. A missing directory is empty. Throws `io.` errors. */
export function readSnapDirectory(snapDir: string): SnapDirectory {
  const directory: SnapDirectory = { snapNames: listNames(snapDir).reverse(), snaps: [], brokenSnaps: [] };
  for (const name of directory.snapNames.filter((fileName) => parseSnapName(fileName))) {
    try {
      directory.snaps.push(readSnap(join(snapDir, name)));
    } catch (error) {
      // A server also skips a link without a target, and may have purged the file since it was listed.
      const isGone = error instanceof ToolError && error.code === 'io.not-found';
      if (!isGone && !(error instanceof CorruptError)) throw error;
      directory.brokenSnaps.push({ name, error });
    }
  }
  return directory;
}

/** Like {@link readSnapDirectory}, but logs each broken file, and throws `io.not-found` for a missing directory. */
export function readUsableSnaps(snapDir: string, log: WarningLog): SnapDirectory {
  try {
    readdirSync(snapDir);
  } catch (error) {
    throw ioError(error, { operation: 'open', path: snapDir });
  }
  const directory = readSnapDirectory(snapDir);
  for (const { name, error } of directory.brokenSnaps)
    log.warn(
      { path: join(snapDir, name), error: error.message },
      'a .snap file does not decode; servers skip it',
    );
  return directory;
}
