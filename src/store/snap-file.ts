/** Reads the raft snapshots of a member, and writes them in the format of a given etcd version. */
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Disk } from '../bytes/disk.ts';
import { ioError } from '../bytes/io-error.ts';
import { openFile } from '../bytes/source.ts';
import { stageFile, type WarningLog } from '../bytes/staging.ts';
import { CorruptError, ToolError } from '../errors.ts';
import type { Zeros } from '../format/proto/field.ts';
import type { ConfState } from '../format/proto/raftpb.ts';
import { encodeSnapFile, formatSnapName, readSnapFile } from '../format/snap/file.ts';
import { type DecodedV2Store, decodeV2Store, encodeV2Store, type V2Store } from '../format/snap/v2store.ts';
import type { Snap } from './member-state.ts';
import { compareVersions, type Version } from './schema/buckets.ts';

const SNAP_MODE = 0o644;

/** Returns whether an etcd version encodes fields whose value is zero. proto2 allows such fields to be omitted. */
export function zerosOf(version: Version): Zeros {
  return compareVersions(version, '3.7') < 0 ? 'write' : 'omit';
}

/** Encodes the v2 store as the given version does. */
export function v2StoreBytes(store: V2Store, version: Version): Uint8Array {
  return encodeV2Store(store, { style: compareVersions(version, '3.6') < 0 ? 'live' : 'rebuilt' });
}

export interface RaftSnapshot {
  term: number;
  index: number;
  confState: Partial<Pick<ConfState, 'voters' | 'learners' | 'autoLeave'>>;
  /** The v2 store. */
  data: Uint8Array;
}

/** Returns the path of a snapshot's file in `snapDir`. */
export function snapPath(snapDir: string, place: { term: number; index: number }): string {
  return join(snapDir, formatSnapName(place));
}

/** Encodes a `.snap` file. */
export function snapBytes({ term, index, confState, data }: RaftSnapshot, zeros: Zeros): Uint8Array {
  return encodeSnapFile({ data, metadata: { confState, index, term } }, { zeros });
}

/**
 * Writes a `.snap` file atomically and durably, without blocking the event loop on the sync. Replaces an existing file.
 */
export async function saveSnapFile(
  disk: Disk,
  path: string,
  { snapshot, zeros }: { snapshot: RaftSnapshot; zeros: Zeros },
): Promise<void> {
  // A server removes files that begin with `tmp` at startup.
  const temporary = join(dirname(path), `tmp-${snapshot.index}`);
  if (existsSync(temporary)) disk.remove(temporary);
  const staged = stageFile(disk, path, { mode: SNAP_MODE, temporary });
  try {
    staged.write(snapBytes(snapshot, zeros), 0);
    await disk.startSync(staged.fd);
    staged.commit();
  } finally {
    staged.discard();
  }
}

/**
 * Reads the .snap files, newest first. Skips a file that does not decode, as etcd does. Unlike etcd, this function does
 * not rename the file.
 */
export function readSnaps(paths: readonly string[], log: WarningLog): Snap[] {
  const snaps: Snap[] = [];
  for (const path of paths) {
    const name = path.slice(path.lastIndexOf('/') + 1);
    const source = openFile(path);
    try {
      const { data = new Uint8Array(), metadata } = readSnapFile(source);
      snaps.push({ ...metadata, name, store: readStore(data, path) });
    } catch (error) {
      if (!(error instanceof CorruptError)) throw error;
      log.warn({ path, error: error.message }, 'a .snap file does not decode; servers skip it');
    } finally {
      source.close();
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
