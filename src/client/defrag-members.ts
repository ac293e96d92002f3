/** Defragments the members of a running cluster one at a time, so that at most one of them is blocked. */
import { setTimeout } from 'node:timers/promises';
import { ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import type { MemberMessage } from '../format/proto/cluster-service.ts';
import { ALARM_ACTION, ALARM_NAMES } from '../format/proto/rpcpb.ts';
import { RpcError, STATUS } from '../rpc/status.ts';
import { type Hint, hintSteps, type Step, step } from '../base/text/step.ts';
import { sh, type ShellText } from '../base/text/shell.ts';
import { atHostOf } from '../format/urls.ts';
import type { Client } from './client.ts';
import { assertNoProxy, assertOneCluster } from './one-cluster.ts';

/** Default time in which a member must serve reads again. */
const RECOVERY_MS = 300_000;
const RETRY_MS = 200;

const STOPPED = 'so no further member is defragmented';
const waitHint = (endpoint: string): Step =>
  step(`try again once ${endpoint} serves reads; if it does not, run on its host`, sh`etcdkit doctor`);

/** A wiped or restored member can keep its id, so only both ids identify it. */
type ListedMember = MemberMessage & { clusterId: bigint | undefined };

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
export type MemberSize = { member: ListedMember } & (Reached | Required<MemberDefrag>);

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

/** The check before each member. */
export interface DefragGuard {
  /** Whether every voter must serve, also in a cluster of one or two, and the run stops at the first failure. */
  isStrict: boolean;
  /** Returns the command that defragments one endpoint without a check. */
  commandFor: (endpoint: string) => ShellText;
}

export interface ClusterDefragOptions {
  /** The members to defragment. Defaults to all voters, because etcd rejects the request at a learner. */
  members?: readonly ListedMember[] | undefined;
  /** Without it, nothing is checked, as in etcdctl. */
  guard?: DefragGuard | undefined;
  /** Limit of each defragmentation and each wait. Without it, a defragmentation may take any time. */
  timeoutMs?: number | undefined;
  /** Enables the move of the leadership. Receives the endpoint of the new leader, or undefined if no voter is fit. */
  onLeaderTurn?: ((successor: string | undefined) => void) | undefined;
  /** Receives the endpoint of each learner that is skipped by default. */
  onLearner?: ((endpoint: string) => void) | undefined;
  /** Receives the endpoint of a member that must catch up before the run goes on. */
  onWait?: ((endpoint: string) => void) | undefined;
}

/**
 * Defragments each member once, the leader last. An unreachable member is reported and skipped. Throws if the cluster
 * cannot spare the next member, if one may still be blocked, or if the leadership cannot be moved to a fit voter.
 */
export async function* defragMembers(
  client: Client,
  { members, guard, timeoutMs, onLeaderTurn, onLearner, onWait }: ClusterDefragOptions = {},
): AsyncGenerator<MemberDefrag, void> {
  const wait = { timeoutMs: timeoutMs ?? RECOVERY_MS, onWait };
  if (guard && client.endpoints.length > 1)
    await assertOneCluster(client, { code: 'rpc.status', action: 'cannot defragment' });
  const all = await listMembers(client);
  const voters = all.filter(({ isLearner }) => !isLearner);
  const skipped = members ? [] : all.filter(({ isLearner }) => isLearner);
  for (const { id, clientUrls } of skipped) onLearner?.(clientUrls[0] ?? formatId(id));
  const unfinished = new Set((members ?? voters).map(({ id }) => id));
  for await (const { member, found } of leaderLast(client, members ?? voters, all)) {
    if ('error' in found) {
      yield found;
      if (guard?.isStrict) return;
      continue;
    }
    // One or two voters have none to spare at any time.
    if (guard && (guard.isStrict || voters.length > 2)) await assertCanSpare(client, member, guard);
    if (onLeaderTurn && found.leader === member.id && voters.length > 1) {
      const finished = voters.filter(({ id }) => !unfinished.has(id));
      onLeaderTurn(await moveLeader(client, found.endpoint, { finished, all }, wait));
    }
    const outcome = await defragEndpoint(client, found.endpoint, timeoutMs ?? Infinity);
    yield outcome;
    if (outcome.error && guard?.isStrict) return;
    // A member that was already cut off cannot serve a linearizable read.
    const read = { serializable: found.leader === 0n };
    await untilServing(client.at(found.endpoint), read, outcome, wait);
    if (!outcome.error) unfinished.delete(member.id);
  }
}

/**
 * Moves the leadership to the first finished voter that is current, and returns its endpoint. Only the leader renews leases,
 * and not while it is blocked, so the clients of all members would lose theirs.
 */
async function moveLeader(
  client: Client,
  leader: string,
  { finished, all }: Record<'finished' | 'all', readonly ListedMember[]>,
  wait: Wait,
): Promise<string | undefined> {
  for (const candidate of finished) {
    const found = await reach(client, candidate, all);
    if ('error' in found || (await findQuorumFault(client.at(found.endpoint)))) continue;
    await client
      .at(leader)
      .call('MoveLeader', { targetId: candidate.id }, { timeoutMs: wait.timeoutMs })
      .catch((cause: Error) => {
        const message = `cannot move the leadership from ${leader} (${cause.message}), so it is not defragmented`;
        throw new ToolError('rpc.status', message, { cause, hint: waitHint(found.endpoint) });
      });
    await untilServing(client.at(found.endpoint), { serializable: false }, found, wait);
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
  return Promise.all(members.map(async (member) => ({ member, ...(await reach(client, member, members)) })));
}

/**
 * Throws unless the voters other than `next` are a quorum that serves reads, and CORRUPT is not active. A member with a
 * damaged page does not survive its defragmentation. NOSPACE is no obstacle, because that is part of its cure.
 */
export async function assertCanSpare(client: Client, next: ListedMember, guard: DefragGuard): Promise<void> {
  const { alarms } = await client.call('Alarm', { action: ALARM_ACTION.get });
  const corrupt = alarms.find(({ alarm }) => ALARM_NAMES[alarm] === 'CORRUPT');
  if (corrupt)
    throw new ToolError(
      'rpc.status',
      `the alarm CORRUPT is active for member ${formatId(corrupt.memberId)}, ${STOPPED}`,
      { hint: step('to find the damaged member, run on each host', sh`etcdkit doctor`) },
    );
  const voters = await checkVoters(client);
  const failed = voters.find(({ cause }) => cause);
  if (!failed) return;
  const serving = voters.filter(({ cause }) => !cause);
  const hasQuorum = serving.filter(({ id }) => id !== next.id).length > voters.length / 2;
  if (hasQuorum && !guard.isStrict) return;
  const { endpoint, cause } = failed;
  const isFull = alarms.some(({ alarm }) => ALARM_NAMES[alarm] === 'NOSPACE');
  let hint: Hint = waitHint(endpoint);
  if (cause instanceof ToolError && cause.hint) hint = hintSteps(cause);
  else if (isFull && serving.length > 0) {
    const ordered = serving.toSorted((a, b) => Number(a.isLeader) - Number(b.isLeader));
    hint = step(
      'waiting does not cure NOSPACE. If that voter cannot return, defragment the others without this check. That can end the quorum: during each pause, and for good if the member has a damaged page',
      ordered.map((voter) => guard.commandFor(voter.endpoint)),
    );
  }
  const message = `${endpoint} cannot read through the quorum (${cause!.message}), ${STOPPED}`;
  throw new ToolError('rpc.status', message, { cause, hint });
}

interface CheckedVoter {
  id: bigint;
  endpoint: string;
  isLeader: boolean;
  /** The reason why it does not read through the quorum. */
  cause: Error | undefined;
}

async function checkVoters(client: Client): Promise<CheckedVoter[]> {
  const checked: CheckedVoter[] = [];
  for (const { member, ...found } of await measureMembers(client)) {
    if (member.isLearner) continue;
    const cause = 'error' in found ? found.error : await findQuorumFault(client.at(found.endpoint));
    const isLeader = 'leader' in found && found.leader === member.id;
    checked.push({ id: member.id, endpoint: found.endpoint, isLeader, cause });
  }
  return checked;
}

async function listMembers(client: Client): Promise<ListedMember[]> {
  const { members, header } = await client.call('MemberList', { linearizable: true });
  assertNoProxy(members);
  return members.map((member) => ({ ...member, clusterId: header?.clusterId }));
}

/** Yields each member once. The leader can change at any time, so each member is asked just before its turn. */
async function* leaderLast(
  client: Client,
  members: readonly ListedMember[],
  all: readonly ListedMember[],
): AsyncGenerator<{ member: ListedMember; found: Reached | Required<MemberDefrag> }, void> {
  const pending = [...members];
  const postponed = new Set<ListedMember>();
  for (let member = pending.shift(); member; member = pending.shift()) {
    const found = await reach(client, member, all);
    if ('leader' in found && found.leader === member.id && !postponed.has(member)) {
      postponed.add(member);
      pending.push(member);
    } else yield { member, found };
  }
}

/**
 * Returns the first URL at which the member itself answers, or the failure. A URL that several of `all` advertise, such as
 * that of a service, leads to any of them, so the client's endpoints come first.
 */
async function reach(
  client: Client,
  { id, clusterId, clientUrls, peerUrls: [peerUrl = ''] }: ListedMember,
  all: readonly ListedMember[],
): Promise<Reached | Required<MemberDefrag>> {
  const began = performance.now();
  let error: Error = new ToolError('rpc.status', 'the member has not started');
  const isShared = all.some(
    (other) => other.id !== id && other.clientUrls.some((url) => clientUrls.includes(url)),
  );
  const advertised = clientUrls.flatMap((url) => [url, atHostOf(peerUrl, url)]);
  for (const endpoint of new Set([...(isShared ? client.endpoints : []), ...advertised])) {
    try {
      const { header, leader, dbSize, dbSizeInUse } = await client.at(endpoint).call('Status', {});
      // etcd reads the two sizes one after the other.
      const freeBytes = Math.max(0, dbSize - dbSizeInUse);
      if (header?.clusterId !== clusterId)
        throw new ToolError('rpc.status', 'it is of another cluster, as after a wipe or a restore', {
          hint: step('run on its host', sh`etcdkit doctor`),
        });
      if (header?.memberId === id) return { endpoint, leader, sizeBytes: dbSize, freeBytes };
      error = new ToolError('rpc.status', `member ${formatId(id)} advertises the URL of another member`, {
        hint: 'pass the own address of every member as the endpoints, and start any that is down',
      });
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

type Wait = { timeoutMs: number } & Pick<ClusterDefragOptions, 'onWait'>;

/** Waits until the member has applied the entries that it missed. Throws if it may still be blocked. */
async function untilServing(
  client: Client,
  { serializable }: { serializable: boolean },
  { endpoint, error }: Pick<MemberDefrag, 'endpoint' | 'error'>,
  { timeoutMs, onWait }: Wait,
): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  let cause = isUnanswered(error) ? error : await tryRead(client, serializable, timeoutMs);
  if (!isUnanswered(error) && isUnanswered(cause)) onWait?.(endpoint);
  // etcd gives up on a read after some seconds, and a member can need longer for the entries that it has missed.
  while (!isUnanswered(error) && isUnanswered(cause) && performance.now() + RETRY_MS < endMs) {
    await setTimeout(RETRY_MS);
    cause = await tryRead(client, serializable, Math.max(RETRY_MS, endMs - performance.now()));
  }
  if (!isUnanswered(cause)) return;
  throw new ToolError('rpc.status', `${endpoint} may still be blocked, ${STOPPED}`, {
    cause,
    hint: waitHint(endpoint),
  });
}

const isUnanswered = (error: unknown): boolean =>
  error instanceof RpcError &&
  (error.status === STATUS.deadlineExceeded || error.status === STATUS.unavailable);
