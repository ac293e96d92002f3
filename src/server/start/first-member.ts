/**
 * Plans the single member of a new data directory. As in etcd, the flags determine the member id and the cluster id.
 * Settings that need a second member are rejected.
 */
import { RefusedError } from '../../errors.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { planCluster } from '../../datadir/cluster-plan.ts';
import type { ServerConfig } from '../config.ts';

/**
 * Plans the member and cluster id of a new data directory. Throws `restore.membership` if the flags contradict each
 * other, and `server.config` if they list several members or ask to join an existing cluster.
 */
export async function planFirstMember(
  config: Pick<ServerConfig, 'name' | 'peerUrls' | 'firstStart'>,
): Promise<{ clusterId: bigint; member: Member }> {
  const { initialCluster, token, state } = config.firstStart;
  const plan = await planCluster({
    initialCluster,
    token,
    local: { name: config.name, peerUrls: config.peerUrls.join(',') },
    learners: [],
  });
  if (plan.members.length > 1) {
    const names = plan.members.map((member) => member.name).join(', ');
    throw new RefusedError(
      'server.config',
      `--initial-cluster has ${plan.members.length} members (${names}); this server is one member and has no peers`,
      { hint: 'list only this member, or use etcd for a cluster of several members' },
    );
  }
  if (state === 'existing') {
    throw new RefusedError(
      'server.config',
      '--initial-cluster-state existing joins a running cluster, ' +
        'and the directory holds no member; this server has no peers',
      {
        hint: 'omit the flag to start a new cluster, or pass an existing data directory',
      },
    );
  }
  return { clusterId: plan.id, member: plan.locals[0]! };
}
