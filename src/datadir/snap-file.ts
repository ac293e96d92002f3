/** Encodes and writes raft snapshots in the format of a given etcd version. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Disk } from '../base/fs/disk.ts';
import { stageFile } from '../base/fs/staging.ts';
import type { Zeros } from '../format/proto/field.ts';
import type { ConfState } from '../format/proto/raftpb.ts';
import { encodeSnapFile, formatSnapName } from '../format/snap/file.ts';
import { encodeV2Store, type V2Store } from '../format/snap/v2store.ts';
import { TRAITS, type Version } from '../store/versions.ts';

const SNAP_MODE = 0o644;

/** Encodes the v2 store as the given version does. */
export function v2StoreBytes(store: V2Store, version: Version): Uint8Array {
  return encodeV2Store(store, { style: TRAITS[version].usesV2Store ? 'live' : 'rebuilt' });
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
  using staged = stageFile(disk, path, { mode: SNAP_MODE, temporary });
  staged.write(snapBytes(snapshot, zeros), 0);
  await disk.startSync(staged.fd);
  staged.commit();
}
