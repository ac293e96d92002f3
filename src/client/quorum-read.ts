/** Shows whether a member serves reads through its quorum, without a user and without a raft entry. */
import { RpcError, STATUS } from '../rpc/status.ts';
import type { Channel } from './channel.ts';
import { ConnectionError } from './call.ts';
import { callOnce } from './client.ts';
import { PROBE_READ } from './pool.ts';

/** The statuses for a missing user or permission. etcd checks those only after the quorum has confirmed the read. */
const AFTER_READ: readonly number[] = [STATUS.invalidArgument, STATUS.permissionDenied];

export interface QuorumRead {
  /** The error of a read that the quorum has not confirmed. */
  failure: RpcError | undefined;
  /** Whether the cluster has users, and gives this client no access. */
  needsLogin: boolean;
}

/** Throws `ConnectionError`. */
export async function tryQuorumRead(channel: Channel, timeoutMs: number): Promise<QuorumRead> {
  try {
    await callOnce(channel, 'Range', PROBE_READ, timeoutMs);
    return { failure: undefined, needsLogin: false };
  } catch (error) {
    if (!(error instanceof RpcError) || error instanceof ConnectionError) throw error;
    const needsLogin = AFTER_READ.includes(error.status);
    return { failure: needsLogin ? undefined : error, needsLogin };
  }
}
