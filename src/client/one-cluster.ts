/** Checks that a list of endpoints leads to one cluster. A wiped first node founds its own, and keeps its endpoint. */
import type { Client } from './client.ts';
import { type ErrorCode, ToolError, UsageError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { MemberMessage } from '../format/proto/cluster-service.ts';

const STATUS_TIMEOUT_MS = 5000;

/** Throws `usage` for the list of `etcd grpc-proxy`, which has the proxy with the id 0 in place of the members. */
export function assertNoProxy(members: readonly MemberMessage[]): void {
  const proxy = members.find(({ id }) => id === 0n);
  if (!proxy) return;
  throw new UsageError('usage', `${proxy.clientUrls.join()} is a gRPC proxy, which hides the members`, {
    hint: 'pass the endpoint of a member',
  });
}

/**
 * Returns for each endpoint that answers whether it has a leader. Throws `code` if they are of several clusters.
 * `action` begins that message, as in `cannot write to`.
 */
export async function assertOneCluster(
  client: Client,
  { code, action }: { code: ErrorCode; action: string },
): Promise<Array<{ hasLeader: boolean }>> {
  const answers = await Promise.allSettled(
    client.endpoints.map(async (endpoint) => {
      const { leader, header } = await client
        .at(endpoint)
        .call('Status', {}, { timeoutMs: STATUS_TIMEOUT_MS });
      return { endpoint, hasLeader: leader !== 0n, cluster: formatId(header?.clusterId ?? 0n) };
    }),
  );
  const answered = answers.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  if (new Set(answered.map(({ cluster }) => cluster)).size <= 1) return answered;
  const list = answered.map(({ endpoint, cluster }) => `${endpoint} is of ${cluster}`).join(', ');
  throw new ToolError(code, `${action} several clusters: ${list}`, {
    hint: 'pass the endpoints of one cluster; etcdkit doctor on each host shows why they differ',
  });
}
