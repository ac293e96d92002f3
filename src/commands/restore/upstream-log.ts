/** The log lines that etcdutl writes during a restore. */
import { formatId } from '../../format/ids.ts';
import type { Context } from '../../context.ts';
import type { RestoredCluster } from '../../datadir/cluster-plan.ts';
import type { Version } from '../../store/versions.ts';
import type { Bump } from './bump.ts';
import type { SnapshotFacts } from './write/source.ts';
import { type MemberTarget, locateSnapDir, locateWalDir } from '../../output/member-target.ts';

/** Default mmap size of etcdutl, which it logs. */
const UPSTREAM_MAP_SIZE = 10 * 2 ** 30;

/** Logs etcdutl's first or last message, with the same fields. */
export function logPaths(
  stage: 'restoring' | 'restored',
  path: string,
  locals: ReadonlyArray<{ target: MemberTarget }>,
  { initialMemoryMapSizeBytes }: { initialMemoryMapSizeBytes?: number | undefined },
  { log }: Context,
): void {
  for (const { target } of locals) {
    const fields = {
      path,
      'wal-dir': locateWalDir(target),
      'data-dir': target.dataDir,
      'snap-dir': locateSnapDir(target),
      'initial-memory-map-size': initialMemoryMapSizeBytes ?? UPSTREAM_MAP_SIZE,
    };
    log.info(fields, `${stage} snapshot`);
  }
  if (initialMemoryMapSizeBytes !== undefined && stage === 'restoring') {
    log.info(
      { 'initial-memory-map-size': initialMemoryMapSizeBytes },
      'this size is ignored because nothing is mapped into memory',
    );
  }
}

interface RestoreChanges {
  cluster: RestoredCluster;
  bump: Bump | undefined;
  targetVersion: Version;
  facts: SnapshotFacts;
}

/** Logs the same steps as etcdutl. Operators compare these lines between members. */
export function logChanges({ cluster, bump, targetVersion, facts }: RestoreChanges, { log }: Context): void {
  log.info({}, 'Trimming membership information from the backend...');
  if (bump) {
    const { revision, amount, newRevision } = bump;
    const fields = { 'latest-revision': revision, 'bump-amount': amount, 'new-latest-revision': newRevision };
    log.info(fields, 'bumping latest revision');
    log.info({ revision: newRevision }, 'marking revision compacted');
  }
  if (targetVersion !== facts.version)
    log.info({ 'new-storage-version': `${targetVersion}.0` }, 'updated storage version');
  for (const member of cluster.members) {
    const fields = {
      'cluster-id': formatId(cluster.id),
      'local-member-id': '0',
      'added-peer-id': formatId(member.id),
      'added-peer-peer-urls': member.peerUrls,
      'added-peer-is-learner': member.isLearner,
    };
    log.info(fields, 'added member');
  }
}
