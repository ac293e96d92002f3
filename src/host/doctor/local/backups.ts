/** The check of a member against the names of this host's backups. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { catalog, type Series } from '../../../backups/catalog.ts';
import { isFall } from '../../../backups/falls.ts';
import { describeOpenFall } from '../../../backups/warnings.ts';
import { findBackupDir } from '../../backups.ts';
import { listVisibleNames } from '../../root.ts';
import type { LocalCheck } from './check.ts';

interface RunningCluster {
  clusterId: bigint | undefined;
  revision: number;
}

interface LossSign {
  text: string;
  /** The last backup from before the loss. */
  path: string;
}

/** A wiped member founds its cluster again, so only the backups show the loss. */
export const checkBackupAhead: LocalCheck = ({ host, data, own: { status }, beganMs }) => {
  const folder = findBackupDir(host);
  // Only a read through the quorum proves that the member is not merely behind.
  if (folder === undefined || !status?.reads) return undefined;
  const files = listVisibleNames(folder).flatMap((name) => {
    const path = join(folder, name);
    const stats = statSync(path, { throwIfNoEntry: false });
    // A backup that has appeared since the member answered can be ahead of that answer.
    return stats && stats.mtimeMs < beganMs ? { path, sizeBytes: stats.size } : [];
  });
  const losses = listLosses(catalog(files), { clusterId: data.clusterId, revision: status.revision });
  const [first] = losses;
  return {
    proof: losses.map(({ text }) => text),
    ...(first && { fix: { kind: 'restore', path: first.path } }),
  };
};

/** Returns the signs of a loss in the series of this cluster. If there is only one series, any id may continue it. */
export function listLosses(all: readonly Series[], cluster: RunningCluster): LossSign[] {
  const own = all.filter(
    ({ past }) => all.length === 1 || past.some(({ clusterId }) => clusterId === cluster.clusterId),
  );
  return own.flatMap((series) => {
    const { newest, openFall } = series;
    if (openFall && !isBack(series, cluster))
      return { text: describeOpenFall(series)!, path: openFall.before.path };
    if (!newest || !isFall({ before: newest, after: cluster })) return [];
    const { path, revision } = newest;
    return { text: `${path} has revision ${revision}, and this member only ${cluster.revision}`, path };
  });
}

/** Returns whether the cluster was restored since its newest backup. Its keys are not counted, so a deletion needs a new id. */
function isBack({ openFall, newest }: Series, cluster: RunningCluster): boolean {
  const { before } = openFall!;
  const wasRestored = cluster.clusterId !== newest!.clusterId || newest!.revision < before.revision;
  return wasRestored && !isFall({ before, after: cluster });
}
