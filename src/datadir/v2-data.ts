/** Finds the keys of the v2 API in a member. They lie in its raft snapshot and its WAL, and no backup holds them. */
import type { WarningLog } from '../base/fs/staging.ts';
import { ToolError } from '../errors.ts';
import { formatRequest, isV2Write } from './cluster-log.ts';
import type { EffectiveWal } from './effective-wal.ts';
import { readUsableSnaps, type Snap } from './snap-reader.ts';
import { findStartSnap } from './start.ts';

export interface V2Data {
  /** The .snap file that a server starts from, if any. */
  snap: Snap | undefined;
  /** The first few paths of v2 data in that file. */
  storePaths: string[];
  /** Number of later requests in the WAL that etcd 3.6 cannot read, and a description of the first. */
  requestCount: number;
  firstRequest: string | undefined;
}

/** Returns the v2 data of a member. Throws `snap.malformed` if the v2 store does not decode, and `io.` errors. */
export function findV2Data(snapDir: string, wal: EffectiveWal, log: WarningLog): V2Data {
  const snap = findStartSnap(readUsableSnaps(snapDir, log).snaps, wal);
  if (snap && !snap.store)
    throw new ToolError(
      'snap.malformed',
      `failed to recover v2store from snapshot: ${snap.name} does not decode`,
    );
  const requests = wal.cluster.customRequests.filter(({ index }) => index > (snap?.index ?? 0));
  return {
    snap,
    storePaths: snap?.store?.customPaths ?? [],
    requestCount: requests.length,
    firstRequest: requests[0] && formatRequest(requests[0]),
  };
}

/** Returns a sentence on the v2 keys of the member `name`, or undefined if it has none. Throws like `findV2Data`. */
export function describeV2Keys(
  { name, snapDir, wal }: { name: string; snapDir: string; wal: EffectiveWal },
  log: WarningLog,
): string | undefined {
  const { snap, requestCount } = findV2Data(snapDir, wal, log);
  const stored = snap?.store?.examplePath;
  const write = wal.cluster.customRequests.filter(isV2Write).find(({ index }) => index > (snap?.index ?? 0));
  const example = stored ?? (write && formatRequest(write));
  // A later request may have deleted the keys.
  const verb = stored && requestCount === 0 ? 'has' : 'may have';
  return example && `${name} ${verb} keys of the v2 API (${example}), which a backup cannot hold`;
}
