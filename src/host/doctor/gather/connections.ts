/**
 * Tests whether the peers of a stopped member really talk to it. Their gauge of active peers is no proof: a member that
 * has joined the cluster lists its first leader until it restarts, and dropped packets end no connection.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberStatus } from '../facts.ts';
import { askMetrics, type MemberMetrics, type ProbeAccess } from './probes.ts';

/** The samples span five seconds, which is ten heartbeats of k3s, and fifty of etcd. */
const SAMPLING = { count: 5, intervalMs: 1000 };

/**
 * Removes a member from the `connectedIds` of its peers if they receive nothing from it. A running member exchanges
 * heartbeats with the leader. So the id stays if a peer does not answer, or if their leader is not among them.
 */
export async function dropSilentConnection(
  id: string,
  peers: readonly Pick<MemberStatus, 'clientUrl' | 'connectedIds'>[],
  access: ProbeAccess,
  { count, intervalMs } = SAMPLING,
): Promise<void> {
  if (!peers.some(({ connectedIds }) => connectedIds.includes(id))) return;
  const sample = async (): Promise<MemberMetrics[] | undefined> => {
    const answers = await Promise.all(peers.map(({ clientUrl }) => askMetrics(clientUrl, access)));
    const metrics = answers.flatMap((one) => ('kind' in one || !one.receivedBytes ? [] : [one]));
    return metrics.length === peers.length ? metrics : undefined;
  };
  const bytesIn = (metrics: readonly MemberMetrics[]): string =>
    metrics.map(({ receivedBytes }) => receivedBytes!.get(id) ?? 0).join();

  const first = await sample();
  if (!first) return;
  let last: MemberMetrics[] | undefined = first;
  for (let round = 0; round < count; round++) {
    await sleep(intervalMs);
    last = await sample();
    if (!last || bytesIn(last) !== bytesIn(first)) return;
  }
  if (last.some(({ hasLeader }) => hasLeader) && !last.some(({ isLeader }) => isLeader)) return;
  for (const peer of peers) peer.connectedIds = peer.connectedIds.filter((other) => other !== id);
}
