/**
 * Chooses among the given endpoints. It asks no other member, and never for a hash: for that etcd reads every page, and
 * exits at a damaged one.
 */
import type { Client } from './client.ts';
import { type EndpointOptions, withClient } from './with-client.ts';
import { type ErrorCode, ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import { ALARM_TYPE } from '../format/proto/rpcpb.ts';
import type { Context } from '../context.ts';

/** A healthy member answers at once. The next one should not have to wait for the default of a minute. */
const ANSWER_TIMEOUT_MS = 10_000;

export interface HealthyMember {
  endpoint: string;
  clusterId: bigint;
  memberId: bigint;
  /** The members that it knows. A proxy lists none of them. */
  members: Array<{ id: bigint; name: string; clientUrls: string[] }>;
  /** Revision of the cluster. A later backup of this member has at least this revision. */
  revision: number;
  /** The alarms that etcd reports, in its words. */
  alarms: string[];
  /** Whether the alarm CORRUPT names this member. */
  isCorrupt: boolean;
}

/**
 * Returns the facts of a voting member that has a leader and has applied all committed writes. An alarm is no
 * obstacle: a full cluster needs its backup most, and the check of the backup finds CORRUPT. Throws `rpc.status` or
 * `backup.unhealthy`.
 */
function probeMember(server: EndpointOptions, signal: AbortSignal | undefined): Promise<HealthyMember> {
  const options = { timeoutMs: ANSWER_TIMEOUT_MS };
  return withClient({ ...server, fallbacks: [] }, signal, async (client) => {
    const { leader, isLearner, errors } = await client.call('Status', {}, options);
    if (leader === 0n || isLearner)
      throw new ToolError(
        'backup.unhealthy',
        `${server.endpoint} ${isLearner ? 'is a learner' : 'has no leader'}`,
        {
          hint: 'to save that member as it is, run etcdkit snapshot save backup.db with the same connection flags',
        },
      );
    // A linearizable read waits until the member has caught up with the leader. It is repeated after an election.
    const { header } = await client.call(
      'Range',
      { key: Uint8Array.of(0), countOnly: true },
      { ...options, failsFast: false },
    );
    const { clusterId = 0n, memberId = 0n, revision = 0 } = header ?? {};
    // A user may lack the permission for this.
    const active =
      errors.length > 0 ? await client.call('Alarm', {}, options).catch(failureOfMember) : undefined;
    const alarms = !active || active instanceof ToolError ? [] : active.alarms;
    const { members } = await client.call('MemberList', {}, options);
    return {
      isCorrupt: alarms.some((one) => one.alarm === ALARM_TYPE.corrupt && one.memberId === memberId),
      endpoint: server.endpoint,
      clusterId,
      memberId,
      members: members.some(({ id }) => id === memberId) ? members : [],
      revision,
      alarms: errors.map((text) => text.trim()),
    };
  });
}

/** Warns that a backup may be old, if its member reports that it has no leader. */
export async function warnWithoutLeader(server: EndpointOptions, { signal, notice }: Context): Promise<void> {
  const status = await withClient({ ...server, fallbacks: [] }, signal, (client) =>
    client.call('Status', {}, { timeoutMs: ANSWER_TIMEOUT_MS }),
  ).catch(failureOfMember);
  if ('leader' in status && status.leader === 0n)
    notice?.(`${server.endpoint} has no leader, so the backup may lack the last writes of its cluster`);
}

/** Passes `use` a new connection. Throws `backup.unhealthy` if a load balancer has sent it to another cluster. */
export function withMember<T>(
  server: EndpointOptions,
  { endpoint, clusterId }: HealthyMember,
  signal: AbortSignal | undefined,
  use: (client: Client) => Promise<T>,
): Promise<T> {
  return withClient({ ...server, endpoint, fallbacks: [] }, signal, async (client) => {
    const { header } = await client.call('Status', {}, { timeoutMs: ANSWER_TIMEOUT_MS });
    if (header?.clusterId === clusterId) return await use(client);
    const ids = `${formatId(clusterId)} and ${formatId(header?.clusterId ?? 0n)}`;
    throw new ToolError('backup.unhealthy', `${endpoint} leads to two clusters, ${ids}`, {
      hint: 'pass the endpoint of each member',
    });
  });
}

/** The errors after which another member may succeed. */
const MEMBER_FAILURES: readonly ErrorCode[] = [
  'rpc.status',
  'backup.unhealthy',
  'backup.short',
  'backup.digest',
  'backup.digest-missing',
];

/** Returns an error that concerns only one member, and rethrows any other. */
export function failureOfMember(error: unknown): ToolError {
  if (error instanceof ToolError && MEMBER_FAILURES.includes(error.code)) return error;
  throw error;
}

export interface MemberChoice {
  /** The healthy members of one history: the highest revision first, and a corrupt one last. */
  members: HealthyMember[];
  /** One error for each member that was passed over. */
  errors: ToolError[];
  /** One sentence for each healthy endpoint of another history. */
  splits: string[];
}

/** Asks all given endpoints. If they are of several histories, that of the first choice counts. */
export async function chooseMembers(server: EndpointOptions, { signal }: Context): Promise<MemberChoice> {
  const probe = (endpoint: string): Promise<HealthyMember | ToolError> =>
    probeMember({ ...server, endpoint }, signal).catch(failureOfMember);
  const answers = await Promise.all([server.endpoint, ...(server.fallbacks ?? [])].map(probe));
  const errors = answers.filter((answer) => answer instanceof ToolError);
  const [first, ...others] = answers
    .flatMap((answer) => (answer instanceof ToolError ? [] : answer))
    .sort((a, b) => Number(a.isCorrupt) - Number(b.isCorrupt) || b.revision - a.revision);
  if (!first) return { members: [], errors, splits: [] };
  const choice: MemberChoice = { members: [first], errors, splits: [] };
  // A write can fall between two answers, so a lower revision counts only in a later one.
  const later = others.map(async (other) =>
    other.revision < first.revision ? probe(other.endpoint) : other,
  );
  for (const other of await Promise.all(later)) {
    const difference = other instanceof ToolError ? undefined : describeSplit(first, other);
    if (other instanceof ToolError) errors.push(other);
    else if (difference) choice.splits.push(`${first.endpoint} and ${other.endpoint} ${difference}`);
    else choice.members.push(other);
  }
  return choice;
}

/** Returns what proves that two members have different histories. `later` has answered after `first`, if it is behind. */
export function describeSplit(first: HealthyMember, later: HealthyMember): string | undefined {
  if (first.clusterId !== later.clusterId)
    return `are of the clusters ${formatId(first.clusterId)} and ${formatId(later.clusterId)}`;
  const excludes = ({ members }: HealthyMember, other: HealthyMember): boolean =>
    members.length > 0 && other.members.length > 0 && members.every(({ id }) => id !== other.memberId);
  if (excludes(first, later) || excludes(later, first)) return 'do not both list the other as a member';
  // Copies of one cluster have the same ids, but their members publish other names or URLs.
  const [here, there] = [first, later].map(({ members }) => members.find(({ id }) => id === first.memberId));
  if (
    here &&
    there &&
    `${here.name} ${here.clientUrls.join()}` !== `${there.name} ${there.clientUrls.join()}`
  )
    return `have different members with the id ${formatId(first.memberId)}`;
  // The alarm already says that a corrupt member differs.
  if (later.revision < first.revision && !later.isCorrupt)
    return `are at the revisions ${first.revision} and ${later.revision}`;
  return undefined;
}
