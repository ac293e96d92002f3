/** Defragments the members of a running cluster one at a time, so that at most one of them is blocked. */
import { ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { MemberMessage } from '../format/proto/cluster-service.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import type { Client } from './client.ts';

/** Default time in which a member must serve reads again. */
const RECOVERY_MS = 60_000;

/** The outcome for one member. */
export interface MemberDefrag {
  /** Client URL of the member, or its id if it has never started. */
  endpoint: string;
  tookMs: number;
  error?: Error;
}

/** Defragments the client's endpoints in their order, each within the client's deadline. Continues after a failure. */
export async function* defragEndpoints(client: Client): AsyncGenerator<MemberDefrag, void> {
  for (const endpoint of client.endpoints) yield await defragEndpoint(client, endpoint);
}

async function defragEndpoint(client: Client, endpoint: string, timeoutMs?: number): Promise<MemberDefrag> {
  const began = performance.now();
  try {
    await client.at(endpoint).call('Defragment', {}, { timeoutMs });
    return { endpoint, tookMs: performance.now() - began };
  } catch (error) {
    return { endpoint, tookMs: performance.now() - began, error: error as Error };
  }
}

/**
 * Defragments every member once, the leader last. An unreachable member is reported and skipped. Throws if a member
 * does not serve reads afterwards, because it may still be blocked. `timeoutMs` limits each defragmentation and each
 * wait; without it, a defragmentation may take any time.
 */
export async function* defragMembers(client: Client, timeoutMs?: number): AsyncGenerator<MemberDefrag, void> {
  const { members: pending } = await client.call('MemberList', { linearizable: true });
  const postponed = new Set<MemberMessage>();
  for (let member = pending.shift(); member; member = pending.shift()) {
    const found = await reach(client, member);
    if ('tookMs' in found) yield found;
    // The leader can change at any time, so each member is asked just before its turn.
    else if (found.leader === member.id && !postponed.has(member)) {
      postponed.add(member);
      pending.push(member);
    } else {
      const { endpoint } = found;
      const outcome = await defragEndpoint(client, endpoint, timeoutMs ?? Infinity);
      yield outcome;
      // A learner rejects linearizable reads, and a member that was already cut off cannot serve them.
      const serializable = member.isLearner || found.leader === 0n;
      await untilServing(client.at(endpoint), { serializable }, outcome, timeoutMs ?? RECOVERY_MS);
    }
  }
}

/** Returns the first client URL at which the member itself answers, or the failure. */
async function reach(
  client: Client,
  { id, clientUrls }: MemberMessage,
): Promise<{ endpoint: string; leader: bigint } | MemberDefrag> {
  const began = performance.now();
  let error: Error = new ToolError('rpc.status', 'the member has not started');
  for (const endpoint of clientUrls) {
    try {
      const { header, leader } = await client.at(endpoint).call('Status', {});
      if (header?.memberId === id) return { endpoint, leader };
      error = new ToolError('rpc.status', `member ${formatId(id)} advertises the URL of another member`);
    } catch (cause) {
      error = cause as Error;
    }
  }
  return { endpoint: clientUrls[0] ?? formatId(id), tookMs: performance.now() - began, error };
}

/** Waits until the member has applied the entries that it missed. Throws if it may still be blocked. */
async function untilServing(
  client: Client,
  { serializable }: { serializable: boolean },
  { endpoint, error }: MemberDefrag,
  timeoutMs: number,
): Promise<void> {
  let cause: unknown = error;
  if (!isUnanswered(cause)) {
    const read = { key: Buffer.from('health'), countOnly: true, serializable };
    cause = await client.call('Range', read, { timeoutMs }).then(
      () => undefined,
      (failure: unknown) => failure,
    );
  }
  if (!isUnanswered(cause)) return;
  throw new ToolError(
    'rpc.status',
    `${endpoint} may still be blocked, so no further member is defragmented`,
    {
      cause,
      hint: 'wait until `endpoint health --cluster` passes, then try again',
    },
  );
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.status === STATUS.deadlineExceeded || error.status === STATUS.unavailable);
