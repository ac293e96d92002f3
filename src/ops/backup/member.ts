/** Chooses the members from which a backup may be taken. */
import { ConnectionError } from '../../client/client-stream.ts';
import type { Client } from '../../client/client.ts';
import { usesTls } from '../../client/pool.ts';
import { isExpiry } from '../../client/retry.ts';
import { type EndpointOptions, withClient } from '../../client/with-client.ts';
import { CorruptError, type ErrorCode, ToolError } from '../../errors.ts';
import { formatId } from '../../format/ids.ts';
import { ALARM_TYPE } from '../../format/proto/rpcpb.ts';
import type { Context } from '../../input/context.ts';
import { hashCopy, type MemberHash } from './copy-hash.ts';

/** A healthy member answers at once. The next one should not have to wait for the default of a minute. */
const ANSWER_TIMEOUT_MS = 10_000;
const SAMPLES_MAX = 5;
/** A balancer that chooses at random among five members misses one of them this often once in 7,500 runs. */
const CONNECTIONS_MAX = 40;
const BALANCER_HINT = 'pass the endpoint of each member';

export interface HealthyMember {
  endpoint: string;
  clusterId: bigint;
  memberId: bigint;
  /** Revision of the cluster. A later backup of this member has at least this revision. */
  revision: number;
  /** The alarms that etcd reports, in its words. */
  alarms: string[];
  /** Whether the alarm CORRUPT names this member. */
  isCorrupt: boolean;
}

/** The state that a member reports of itself, with or without a leader. */
export type MemberPosition = Pick<HealthyMember, 'endpoint' | 'clusterId' | 'memberId' | 'revision'>;

/**
 * Returns the facts of a voting member that has a leader and has applied all committed writes. An alarm is no
 * obstacle: a full cluster needs its backup most, and the check of the backup finds CORRUPT. Throws `rpc.status` or
 * `backup.unhealthy`. Adds every member that answers to `positions`.
 */
function probeMember(
  server: EndpointOptions,
  positions: MemberPosition[],
  signal: AbortSignal | undefined,
): Promise<HealthyMember> {
  const options = { timeoutMs: ANSWER_TIMEOUT_MS };
  return withClient({ ...server, fallbacks: [] }, signal, async (client) => {
    const { header: own, leader, isLearner, errors } = await client.call('Status', {}, options);
    if (own) positions.push({ ...own, endpoint: server.endpoint });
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
    return {
      isCorrupt: alarms.some((one) => one.alarm === ALARM_TYPE.corrupt && one.memberId === memberId),
      endpoint: server.endpoint,
      clusterId,
      memberId,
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

/**
 * Passes `use` a connection to this very member. A load balancer can send each connection to another one, whose data
 * was not compared. Throws `backup.unhealthy` if no connection leads there.
 */
export async function withMember<T extends object>(
  server: EndpointOptions,
  { endpoint, clusterId, memberId }: MemberPosition,
  signal: AbortSignal | undefined,
  use: (client: Client) => Promise<T>,
): Promise<T> {
  for (let count = 0; count < CONNECTIONS_MAX; count++) {
    const result = await withClient({ ...server, endpoint, fallbacks: [] }, signal, async (client) => {
      const { header } = await client.call('Status', {}, { timeoutMs: ANSWER_TIMEOUT_MS });
      if (header?.clusterId === clusterId)
        return header.memberId === memberId ? await use(client) : undefined;
      const ids = `${formatId(clusterId)} and ${formatId(header?.clusterId ?? 0n)}`;
      throw new ToolError('backup.unhealthy', `${endpoint} leads to two clusters, ${ids}`, {
        hint: BALANCER_HINT,
      });
    });
    if (result) return result;
  }
  throw new ToolError('backup.unhealthy', `${endpoint} no longer leads to member ${formatId(memberId)}`, {
    hint: BALANCER_HINT,
  });
}

/** Returns the members of a cluster, or undefined if the request fails. */
async function listMembers(
  server: EndpointOptions,
  known: MemberPosition,
  signal: AbortSignal | undefined,
): Promise<Array<{ id: bigint; clientUrls: string[]; isLearner: boolean }> | undefined> {
  const list = await withMember(server, known, signal, (client) =>
    client.call('MemberList', {}, { timeoutMs: ANSWER_TIMEOUT_MS }),
  ).catch(failureOfMember);
  return list instanceof ToolError ? undefined : list.members;
}

/**
 * Returns the other healthy members of a cluster, at the URLs that they advertise. One member alone
 * cannot show that its data is wrong. These URLs were not asked for, so their failures are not reported.
 */
async function probeOthers(
  server: EndpointOptions,
  known: MemberPosition,
  signal: AbortSignal | undefined,
): Promise<HealthyMember[]> {
  // The password of a user must not leave TLS.
  const scheme = usesTls(known.endpoint, server) ? 'https://' : 'http://';
  const urls = ((await listMembers(server, known, signal)) ?? [])
    .filter(({ id }) => id !== known.memberId)
    .flatMap(({ clientUrls }) => clientUrls.filter((url) => url.startsWith(scheme)));
  const answers = await Promise.all(
    urls.map((endpoint) => probeMember({ ...server, endpoint }, [], signal).catch(failureOfMember)),
  );
  return answers.flatMap((one) => (one instanceof ToolError || one.clusterId !== known.clusterId ? [] : one));
}

/** Returns whether the healthy members are known to be a quorum without any one of them. */
async function hasSpareVoter(
  server: EndpointOptions,
  members: HealthyMember[],
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const voters = (await listMembers(server, members[0]!, signal))?.filter((one) => !one.isLearner);
  return (
    voters !== undefined && new Set(members.map(({ memberId }) => memberId)).size - 1 > voters.length / 2
  );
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

interface MemberChoice {
  /** The healthy members in the order of the endpoints, with a corrupt one last. */
  members: HealthyMember[];
  /** One error for each member that was passed over. */
  errors: ToolError[];
  /** The members that have answered, but could not be compared with the others because they are not healthy. */
  unhealthy: MemberPosition[];
  /** Set if the members differ without a majority, or could not be compared. Any of their backups can then be the wrong one. */
  dispute?: ToolError;
}

/**
 * Asks all endpoints. A wiped member can start a cluster of its own, so only the cluster with the most members counts,
 * or else the one with more writes.
 */
export async function chooseMembers(server: EndpointOptions, context: Context): Promise<MemberChoice> {
  const { signal } = context;
  const endpoints = [server.endpoint, ...(server.fallbacks ?? [])];
  const positions: MemberPosition[] = [];
  const answers = await Promise.all(
    endpoints.map((endpoint) =>
      probeMember({ ...server, endpoint }, positions, signal).catch(failureOfMember),
    ),
  );
  const healthy = answers.flatMap((answer) => (answer instanceof ToolError ? [] : answer));
  const errors = answers.filter((answer) => answer instanceof ToolError);
  const unhealthy = positions.filter(({ endpoint }) => healthy.every((one) => one.endpoint !== endpoint));
  if (positions[0] && endpoints.length === 1)
    healthy.push(...(await probeOthers(server, positions[0], signal)));
  const peersOf = (member: HealthyMember): HealthyMember[] =>
    healthy.filter((one) => one.clusterId === member.clusterId);
  const [best] = healthy.toSorted((a, b) => peersOf(b).length - peersOf(a).length || b.revision - a.revision);
  const members = best ? peersOf(best).sort((a, b) => Number(a.isCorrupt) - Number(b.isCorrupt)) : [];
  for (const { endpoint, clusterId } of healthy.filter((one) => !members.includes(one)))
    errors.push(
      new ToolError('backup.unhealthy', `${endpoint} is of another cluster, ${formatId(clusterId)}`),
    );
  if (new Set(members.map(({ memberId }) => memberId)).size <= 1) return { members, errors, unhealthy };
  const { samples, dropped } = await sampleMembers(server, members, context);
  const { ranked, rivals, confirmed } = rankByAgreement(samples);
  if (dropped)
    errors.push(
      new ToolError(
        'backup.unhealthy',
        `${dropped.endpoint} has not answered the request for its hash, so its database may be damaged`,
      ),
    );
  for (const { endpoint } of members.filter((one) => one !== dropped && !ranked.includes(one)))
    errors.push(new ToolError('backup.unhealthy', `${endpoint} has other data than most members`));
  const hint = 'run etcdkit doctor on the host of each member';
  if (rivals.length === 0 && confirmed.length > 0) return { members: confirmed, errors, unhealthy };
  if (rivals.length === 0) {
    const unknown = `the hash of ${ranked[0]!.endpoint} could not be compared with that of another member, so nothing was pruned`;
    return {
      members: ranked,
      errors,
      unhealthy,
      dispute: new ToolError('backup.unhealthy', unknown, { hint }),
    };
  }
  const message = `${rivals[0]!.endpoint} has other data than ${ranked[0]!.endpoint}, and no majority shows which is right, so nothing was pruned`;
  return {
    members: ranked,
    errors,
    unhealthy,
    dispute: new CorruptError('backup.unhealthy', message, { hint }),
  };
}

/** The answers of a member after all have been probed. Each is undefined if its request has failed. */
interface Sample {
  member: HealthyMember;
  /** Revision of a linearizable read, which cannot be below that of any probe. */
  revision: number | undefined;
  hashed: MemberHash | undefined;
}

/** Returns `unknown` if a request has failed, or a compaction has come between the hashes. */
function compareSamples(a: Sample, b: Sample): 'same' | 'different' | 'unknown' {
  if ((a.revision ?? Infinity) < b.member.revision || (b.revision ?? Infinity) < a.member.revision)
    return 'different';
  if (!a.hashed || a.hashed.compactRevision !== b.hashed?.compactRevision) return 'unknown';
  if (a.hashed.revision !== b.hashed.revision) return 'unknown';
  return a.hashed.hash === b.hashed.hash ? 'same' : 'different';
}

/**
 * Asks for the revisions and the hashes. A hash reads every page, and etcd exits at a damaged one. So the members are asked
 * one at a time, and only while the quorum can spare one and none has `dropped` the request. Otherwise their backups are hashed.
 */
async function sampleMembers(
  server: EndpointOptions,
  members: HealthyMember[],
  context: Context,
): Promise<{ samples: Sample[]; dropped: HealthyMember | undefined }> {
  let dropped: HealthyMember | undefined;
  const { signal } = context;
  const hasSpare = await hasSpareVoter(server, members, signal);
  let commonRevision = BigInt(Math.min(...members.map(({ revision }) => revision)));
  const sampleOf = async (member: HealthyMember): Promise<Sample> => {
    const sample: Sample = { member, revision: undefined, hashed: undefined };
    await withMember(server, member, signal, async (client) => {
      sample.revision = (
        await client.call('Range', { key: Uint8Array.of(0), countOnly: true })
      ).header?.revision;
      const onFailure = (error: unknown): void => {
        if (error instanceof ConnectionError || isExpiry(error)) dropped = member;
      };
      // For the revision of a compaction, etcd returns the hash from that time. Only 0, the latest, reads the keys again.
      const asked = sample.revision === Number(commonRevision) ? 0n : commonRevision;
      if (!hasSpare || dropped) {
        sample.hashed = await hashCopy(client, asked, context);
        return sample;
      }
      const { hash, compactRevision, header } = await client
        .call('HashKV', { revision: asked }, { onFailure, failsFast: true })
        .catch((error: unknown) => {
          onFailure(error);
          throw error;
        });
      sample.hashed = {
        hash,
        compactRevision,
        revision: asked || BigInt(header?.revision ?? commonRevision),
      };
      return sample;
    }).catch(failureOfMember);
    return sample;
  };
  const sampleAll = async (): Promise<Sample[]> => {
    const all: Sample[] = [];
    for (const member of members) {
      if (member === dropped) continue;
      all.push(await sampleOf(member));
      // Only hashes of one origin are comparable, because the versions of etcd differ in theirs.
      if (member === dropped) return await sampleAll();
    }
    return all;
  };
  let samples = await sampleAll();
  const endMs = performance.now() + ANSWER_TIMEOUT_MS;
  // A compaction can come between the hashes, or remove their revision.
  for (
    let count = 1;
    count < SAMPLES_MAX &&
    performance.now() < endMs &&
    samples.some((one) => compareSamples(one, samples[0]!) === 'unknown');
    count++
  ) {
    const revisions = samples.map(({ revision, member }) => revision ?? member.revision);
    commonRevision = BigInt(Math.min(...revisions));
    samples = await sampleAll();
  }
  return { samples, dropped };
}

/**
 * Returns the members that most others confirm first. Drops one that differs from a majority, unless all do. `rivals` are
 * the remaining members that differ from the first, and `confirmed` those that have the hash of a majority.
 */
function rankByAgreement(
  samples: readonly Sample[],
): Record<'ranked' | 'rivals' | 'confirmed', HealthyMember[]> {
  const distinct = [...new Map(samples.map((one) => [one.member.memberId, one])).values()];
  const countOf = (own: Sample, wanted: 'same' | 'different'): number =>
    distinct.filter(
      (one) => one.member.memberId !== own.member.memberId && compareSamples(own, one) === wanted,
    ).length;
  const supported = samples.filter((one) => countOf(one, 'different') <= distinct.length / 2);
  const kept = (supported.length > 0 ? supported : samples).toSorted(
    (a, b) =>
      Number(a.member.isCorrupt) - Number(b.member.isCorrupt) ||
      countOf(b, 'same') - countOf(a, 'same') ||
      (compareSamples(a, b) === 'different' ? b.member.revision - a.member.revision : 0),
  );
  const rivals = kept.filter((one) => compareSamples(one, kept[0]!) === 'different');
  return {
    ranked: kept.map(({ member }) => member),
    rivals: rivals.map(({ member }) => member),
    confirmed: kept
      .filter((one) => countOf(one, 'same') + 1 > distinct.length / 2)
      .map(({ member }) => member),
  };
}
