/** Defragments the members of a running cluster one at a time, so that at most one of them is blocked. */
import { ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { MemberMessage } from '../format/proto/cluster-service.ts';
import { ALARM_ACTION, ALARM_NAMES } from '../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import { step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';
import type { Client } from './client.ts';

/** Default time in which a member must serve reads again. */
const RECOVERY_MS = 60_000;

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

/**
 * Defragments every member once, the leader last. An unreachable member is reported and skipped. Throws if a member
 * does not serve reads afterwards, because it may still be blocked. `timeoutMs` limits each defragmentation and each
 * wait; without it, a defragmentation may take any time.
 */
export async function* defragMembers(client: Client, timeoutMs?: number): AsyncGenerator<MemberDefrag, void> {
  for await (const { member, found } of leaderLast(client, await listMembers(client))) {
    if ('error' in found) yield found;
    else yield* defragMember(client, member, found, timeoutMs);
  }
}

/** Like {@link defragMembers} for some members, but calls {@link assertHealthy} before each, and stops at a failure. */
export async function* defragWhileHealthy(
  client: Client,
  members: readonly MemberMessage[],
  timeoutMs?: number,
): AsyncGenerator<MemberDefrag, void> {
  for await (const { member, found } of leaderLast(client, members)) {
    if ('error' in found) return yield found;
    await assertHealthy(client);
    for await (const outcome of defragMember(client, member, found, timeoutMs)) {
      yield outcome;
      if (outcome.error) return;
    }
  }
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
    const cause = 'error' in found ? found.error : await tryRead(client.at(found.endpoint));
    // Permissions are checked after the quorum has confirmed the read.
    const isDenied = cause instanceof RpcError && cause.status === STATUS.permissionDenied;
    if (cause === undefined || isDenied) continue;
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

/** Yields the outcome, and then waits for the member. */
async function* defragMember(
  client: Client,
  { isLearner }: MemberMessage,
  { endpoint, leader }: Reached,
  timeoutMs: number | undefined,
): AsyncGenerator<MemberDefrag, void> {
  const outcome = await defragEndpoint(client, endpoint, timeoutMs ?? Infinity);
  yield outcome;
  // A learner rejects linearizable reads, and a member that was already cut off cannot serve them.
  const serializable = isLearner || leader === 0n;
  await untilServing(client.at(endpoint), { serializable }, outcome, timeoutMs ?? RECOVERY_MS);
}

/** Returns the first client URL at which the member itself answers, or the failure. */
async function reach(
  client: Client,
  { id, clientUrls }: MemberMessage,
): Promise<Reached | Required<MemberDefrag>> {
  const began = performance.now();
  let error: Error = new ToolError('rpc.status', 'the member has not started');
  for (const endpoint of clientUrls) {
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
  { endpoint, error }: MemberDefrag,
  timeoutMs: number,
): Promise<void> {
  const cause = isUnanswered(error) ? error : await tryRead(client, serializable, timeoutMs);
  if (!isUnanswered(cause)) return;
  throw new ToolError('rpc.status', `${endpoint} may still be blocked, ${STOPPED}`, {
    cause,
    hint: WAIT_HINT,
  });
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.status === STATUS.deadlineExceeded || error.status === STATUS.unavailable);
