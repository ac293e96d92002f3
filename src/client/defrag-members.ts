/** Defragments the members of a running cluster one at a time, so that at most one of them is blocked. */
import { setTimeout } from 'node:timers/promises';
import { ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { MemberMessage } from '../format/proto/cluster-service.ts';
import { ALARM_ACTION, ALARM_NAMES } from '../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import { step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';
import { atHostOf } from '../format/urls.ts';
import type { Client } from './client.ts';

/** Default time in which a member must serve reads again. */
const RECOVERY_MS = 300_000;
const RETRY_MS = 200;

const STOPPED = 'so no further member is defragmented';
const WAIT_HINT = 'wait until `endpoint health --cluster` passes, then try again';

/** The outcome for one member. */
export interface MemberDefrag {
  /** Client URL of the member, or its id if it has never started. */
  endpoint: string;
  tookMs: number;
  error?: Error;
}

/** A member that has answered. */
interface Reached {
  endpoint: string;
  leader: bigint;
  /** Size of the database file. */
  sizeBytes: number;
  /** Size of its free pages, which a defragmentation returns. */
  freeBytes: number;
}

/** A member with its sizes, or with the error for which they are unknown. */
export type MemberSize = { member: MemberMessage } & (Reached | Required<MemberDefrag>);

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

export interface ClusterDefragOptions {
  /** The members to defragment. Defaults to all voters, because etcd rejects the request at a learner. */
  members?: readonly MemberMessage[] | undefined;
  /** Whether to call {@link assertHealthy} before each member, and to stop at the first failure. */
  isStrict?: boolean | undefined;
  /** Limit of each defragmentation and each wait. Without it, a defragmentation may take any time. */
  timeoutMs?: number | undefined;
  /** Enables the move of the leadership. Receives the endpoint of the new leader, or undefined if no voter is fit. */
  onLeaderTurn?: ((successor: string | undefined) => void) | undefined;
  /** Receives the endpoint of each learner that is skipped by default. */
  onLearner?: ((endpoint: string) => void) | undefined;
}

/**
 * Defragments each member once, the leader last. An unreachable member is reported and skipped. Throws if a member does
 * not catch up afterwards, because it may still be blocked, or if the leadership cannot be moved to a fit voter.
 */
export async function* defragMembers(
  client: Client,
  { members, isStrict, timeoutMs, onLeaderTurn, onLearner }: ClusterDefragOptions = {},
): AsyncGenerator<MemberDefrag, void> {
  const all = await listMembers(client);
  const voters = all.filter(({ isLearner }) => !isLearner);
  const skipped = members ? [] : all.filter(({ isLearner }) => isLearner);
  for (const { id, clientUrls } of skipped) onLearner?.(clientUrls[0] ?? formatId(id));
  const unfinished = new Set((members ?? voters).map(({ id }) => id));
  for await (const { member, found } of leaderLast(client, members ?? voters)) {
    if ('error' in found) {
      yield found;
      if (isStrict) return;
      continue;
    }
    if (isStrict) await assertHealthy(client);
    if (onLeaderTurn && found.leader === member.id && voters.length > 1) {
      const finished = voters.filter(({ id }) => !unfinished.has(id));
      onLeaderTurn(await moveLeader(client, found.endpoint, finished, timeoutMs ?? RECOVERY_MS));
    }
    const outcome = await defragEndpoint(client, found.endpoint, timeoutMs ?? Infinity);
    yield outcome;
    if (outcome.error && isStrict) return;
    // A member that was already cut off cannot serve a linearizable read.
    const read = { serializable: found.leader === 0n };
    await untilServing(client.at(found.endpoint), read, outcome, timeoutMs ?? RECOVERY_MS);
    if (!outcome.error) unfinished.delete(member.id);
  }
}

/**
 * Moves the leadership to the first candidate that is current, and returns its endpoint. Only the leader renews leases,
 * and not while it is blocked, so the clients of all members would lose theirs.
 */
async function moveLeader(
  client: Client,
  leader: string,
  candidates: readonly MemberMessage[],
  timeoutMs: number,
): Promise<string | undefined> {
  for (const candidate of candidates) {
    const found = await reach(client, candidate);
    if ('error' in found || (await findQuorumFault(client.at(found.endpoint)))) continue;
    await client
      .at(leader)
      .call('MoveLeader', { targetId: candidate.id }, { timeoutMs })
      .catch((cause: Error) => {
        const message = `cannot move the leadership from ${leader} (${cause.message}), so it is not defragmented`;
        throw new ToolError('rpc.status', message, { cause, hint: WAIT_HINT });
      });
    await untilServing(client.at(found.endpoint), { serializable: false }, found, timeoutMs);
    return found.endpoint;
  }
  return undefined;
}

/** Returns why a member cannot read through the quorum. Permissions are checked after the quorum has confirmed the read. */
async function findQuorumFault(client: Client): Promise<Error | undefined> {
  const cause = await tryRead(client);
  return cause instanceof RpcError && cause.status === STATUS.permissionDenied ? undefined : cause;
}

/** Returns the size of every member. */
export async function measureMembers(client: Client): Promise<MemberSize[]> {
  const members = await listMembers(client);
  return Promise.all(members.map(async (member) => ({ member, ...(await reach(client, member)) })));
}

/**
 * Throws unless the cluster can spare a member: every voter reads through the quorum, and CORRUPT is not active.
 * NOSPACE is no obstacle, because a defragmentation is part of its cure.
 */
export async function assertHealthy(client: Client): Promise<void> {
  const { alarms } = await client.call('Alarm', { action: ALARM_ACTION.get });
  const corrupt = alarms.find(({ alarm }) => ALARM_NAMES[alarm] === 'CORRUPT');
  if (corrupt)
    throw new ToolError(
      'rpc.status',
      `the alarm CORRUPT is active for member ${formatId(corrupt.memberId)}, ${STOPPED}`,
      { hint: step('to find the damaged member, run on each host', sh`etcdkit doctor`) },
    );
  for (const member of await listMembers(client)) {
    if (member.isLearner) continue;
    const found = await reach(client, member);
    const cause = 'error' in found ? found.error : await findQuorumFault(client.at(found.endpoint));
    if (cause === undefined) continue;
    const message = `${found.endpoint} cannot read through the quorum (${cause.message}), ${STOPPED}`;
    throw new ToolError('rpc.status', message, { cause, hint: WAIT_HINT });
  }
}

async function listMembers(client: Client): Promise<MemberMessage[]> {
  return (await client.call('MemberList', { linearizable: true })).members;
}

/** Yields each member once. The leader can change at any time, so each member is asked just before its turn. */
async function* leaderLast(
  client: Client,
  members: readonly MemberMessage[],
): AsyncGenerator<{ member: MemberMessage; found: Reached | Required<MemberDefrag> }, void> {
  const pending = [...members];
  const postponed = new Set<MemberMessage>();
  for (let member = pending.shift(); member; member = pending.shift()) {
    const found = await reach(client, member);
    if ('leader' in found && found.leader === member.id && !postponed.has(member)) {
      postponed.add(member);
      pending.push(member);
    } else yield { member, found };
  }
}

/** Returns the first client URL at which the member itself answers, or the failure. */
async function reach(
  client: Client,
  { id, clientUrls, peerUrls: [peerUrl = ''] }: MemberMessage,
): Promise<Reached | Required<MemberDefrag>> {
  const began = performance.now();
  let error: Error = new ToolError('rpc.status', 'the member has not started');
  for (const endpoint of new Set(clientUrls.flatMap((url) => [url, atHostOf(peerUrl, url)]))) {
    try {
      const { header, leader, dbSize, dbSizeInUse } = await client.at(endpoint).call('Status', {});
      // etcd reads the two sizes one after the other.
      const freeBytes = Math.max(0, dbSize - dbSizeInUse);
      if (header?.memberId === id) return { endpoint, leader, sizeBytes: dbSize, freeBytes };
      error = new ToolError('rpc.status', `member ${formatId(id)} advertises the URL of another member`);
    } catch (cause) {
      error = cause as Error;
    }
  }
  return { endpoint: clientUrls[0] ?? formatId(id), tookMs: performance.now() - began, error };
}

/** Reads a key, and returns the error or undefined. */
function tryRead(client: Client, serializable = false, timeoutMs?: number): Promise<Error | undefined> {
  const read = { key: Buffer.from('health'), countOnly: true, serializable };
  return client.call('Range', read, { timeoutMs }).then(
    () => undefined,
    (error: unknown) => error as Error,
  );
}

/** Waits until the member has applied the entries that it missed. Throws if it may still be blocked. */
async function untilServing(
  client: Client,
  { serializable }: { serializable: boolean },
  { endpoint, error }: Pick<MemberDefrag, 'endpoint' | 'error'>,
  timeoutMs: number,
): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  let cause = isUnanswered(error) ? error : await tryRead(client, serializable, timeoutMs);
  // etcd gives up on a read after some seconds, and a member can need longer for the entries that it has missed.
  while (!isUnanswered(error) && isUnanswered(cause) && performance.now() + RETRY_MS < endMs) {
    await setTimeout(RETRY_MS);
    cause = await tryRead(client, serializable, Math.max(RETRY_MS, endMs - performance.now()));
  }
  if (!isUnanswered(cause)) return;
  throw new ToolError('rpc.status', `${endpoint} may still be blocked, ${STOPPED}`, {
    cause,
    hint: WAIT_HINT,
  });
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.status === STATUS.deadlineExceeded || error.status === STATUS.unavailable);
