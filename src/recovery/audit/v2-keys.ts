/**
 * Reports the keys of the v2 API, which a backup cannot hold.
 *
 * v2 requests are not replayed, so one that may have stored a key counts too, until the next raft snapshot.
 */
import { ToolError } from '../../errors.ts';
import { formatRequest, isV2Write } from '../../datadir/cluster-log.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import { readSnapDirectory } from '../../datadir/snap-reader.ts';
import { describeV2Keys } from '../../datadir/v2-data.ts';
import { TRAITS } from '../../store/versions.ts';
import { lastWithoutGap } from '../../datadir/wal-reading.ts';
import { type AuditCase, reportLoss, type LossOrLimit } from './case.ts';
import type { Scans } from './scans.ts';

export function* auditV2Keys({ scans, result }: AuditCase): Iterable<LossOrLimit> {
  // Pieces continue a backup, and promise no more than that holds.
  const first = scans.wals.find(({ isOfPieces }) => !isOfPieces);
  // A new member stores its storage version only some seconds after its cluster version.
  const { usesV2Store } = TRAITS[detectDataVersion(result.schema, first?.wal)];
  if (usesV2Store && first && !showsV2Store(scans, result.index)) {
    const message = `any keys of the v2 API may be lost: ${first.member?.name ?? first.name} lacks entries that no .snap file covers`;
    yield reportLoss('bucket', message);
  }
  for (const { name, wal, member } of scans.wals) {
    const message = findV2Keys({ name: member?.name ?? name, snapDir: member?.snapDir, wal });
    if (message) yield reportLoss('bucket', `${message}; etcd --force-new-cluster keeps them`);
  }
}

/** Returns whether the files show the whole v2 store: a raft snapshot or the empty store, and all entries since. */
function showsV2Store({ members, wals }: Scans, upTo: number): boolean {
  const snaps = members.flatMap(({ snapDir }) => readSnapDirectory(snapDir).snaps);
  const start = Math.max(0, ...snaps.map(({ store, index }) => (store ? index : 0)));
  return (
    lastWithoutGap(
      wals.map(({ wal }) => wal),
      start,
    ) >= Math.min(upTo, Math.max(...wals.map(({ wal }) => wal.lastIndex)))
  );
}

function findV2Keys({
  name,
  snapDir,
  wal,
}: {
  name: string;
  snapDir: string | undefined;
  wal: EffectiveWal;
}): string | undefined {
  try {
    if (snapDir !== undefined) return describeV2Keys({ name, snapDir, wal }, { warn() {} });
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
  }
  // Without a readable raft snapshot, only the WAL can show them.
  const first = wal.cluster.customRequests.find(isV2Write);
  return first && `${name} may have keys of the v2 API (${formatRequest(first)})`;
}
