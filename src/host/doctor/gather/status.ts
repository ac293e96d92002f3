/** Asks the client port of a member for its status, and compares the members by their revisions and their hashes. */
import { isExpiry } from '../../../client/retry.ts';
import { formatId } from '../../../format/ids.ts';
import { isSupportedVersion, knownVersion, parseVersion } from '../../../store/versions.ts';
import { isKnownTo } from '../../settings/known-flags.ts';
import { type EtcdSettings, isSwitchedOn } from '../../settings/launch.ts';
import type { MemberStatus } from '../facts.ts';
import {
  askCurrentRevision,
  askHash,
  askHealth,
  askMetrics,
  askService,
  type MemberMetrics,
  type ProbeAccess,
} from './probes.ts';

/** Speed of a hash on a slow disk, 10 MB/s. It extends the timeout of that request. */
const HASHED_BYTES_PER_MS = 10_000;
/** A compaction makes the hashes incomparable, and changes those of some versions while it runs. */
const HASH_ROUNDS_MAX = 4;

export interface StatusAnswer {
  status?: MemberStatus;
  metrics?: MemberMetrics;
  /** The reason why there is no status, or why the member has a leader and serves no read. */
  problem?: string | undefined;
}

interface StatusQuestion {
  clientUrl: string;
  /** A port of the metrics answers even while the client port waits for a quorum. */
  metricsUrl?: string | undefined;
  /** The settings of this host, if it has a member. The other members are assumed to have the same APIs. */
  settings: EtcdSettings | undefined;
}

/** With the v2 API, `/health` sends a request through raft, at which a later etcd can panic. etcd 3.4 always does that. */
function mayHealthWrite({ release = '' }: MemberMetrics, settings: EtcdSettings | undefined): boolean {
  const version = knownVersion(release);
  if (!version || !isSupportedVersion(version)) return true;
  return isKnownTo(version, 'enable-v2') && (!settings || isSwitchedOn(settings, 'enable-v2'));
}

export async function askStatus(question: StatusQuestion, access: ProbeAccess): Promise<StatusAnswer> {
  const { clientUrl, metricsUrl = clientUrl, settings } = question;
  const metrics = await askMetrics(metricsUrl, access);
  if ('kind' in metrics)
    return metricsUrl === clientUrl
      ? { problem: metrics.reason }
      : await askStatus({ clientUrl, settings }, access);
  const service = metrics.hasLeader ? await askService(clientUrl, access) : undefined;
  const isStalled = isExpiry(service?.failure);
  // A learner rejects the read, and a cluster with users can reject the call Status.
  const needsHealth = metrics.hasLeader && !isStalled && (!service?.state || service.failure);
  const health =
    needsHealth && !mayHealthWrite(metrics, settings) ? await askHealth(metricsUrl, access) : undefined;
  const alarms = service?.state?.alarms ?? health?.alarms ?? [];
  // Under the alarm CORRUPT, a member rejects a read after the quorum has confirmed it.
  const isCorrupt = alarms.some(({ type }) => type === 'corrupt');
  const reads =
    service !== undefined && !isStalled && (!service.failure || isCorrupt || health?.isHealthy === true);
  const role = metrics.isLeader ? 'leader' : 'follower';
  const status: MemberStatus = {
    role: metrics.hasLeader ? role : 'none',
    reads,
    staysBehind: false,
    revision: Math.max(metrics.revision, service?.state?.revision ?? 0),
    index: Math.max(metrics.commitIndex, service?.state?.index ?? 0),
    term: service?.state?.term ?? 0,
    compactRevision: Math.max(metrics.compactRevision, 0),
    clientUrl,
    minor: parseVersion(metrics.release ?? '')?.minor ?? 0,
    sizeBytes: metrics.sizeBytes,
    quotaBytes: Number.isSafeInteger(metrics.quotaBytes) ? Math.max(metrics.quotaBytes, 0) : 0,
    connectedIds: metrics.activePeerIds.map(formatId),
    alarms,
    needsLogin: service?.needsLogin || undefined,
    timings: metrics.timings,
  };
  const failure = service
    ? `a read fails: ${service.failure?.message}`
    : `${clientUrl} accepts no client of this host`;
  return { status, metrics, problem: metrics.hasLeader && !reads ? failure : undefined };
}

/** Marks the members of one cluster that stay behind another one. A read through the quorum ends a mere lag, also under load. */
export async function markLaggards(statuses: readonly MemberStatus[], access: ProbeAccess): Promise<void> {
  const highest = Math.max(...statuses.map(({ revision }) => revision));
  const behind = statuses.filter(({ reads, revision }) => reads && revision < highest);
  await Promise.all(
    behind.map(async (status) => {
      const revision = await askCurrentRevision(status.clientUrl, access);
      status.staysBehind = revision !== undefined && revision < highest;
      status.revision = revision ?? status.revision;
    }),
  );
}

/** A member to ask for its hash. */
export interface HashSource {
  peerUrl: string;
  status: MemberStatus;
  access: ProbeAccess;
}

/**
 * Stores the hash of each member in its status. A damaged page makes a member drop the request and stall. So they are
 * asked one at a time, and none after the first that does not answer. Returns that one.
 */
export async function addHashes(
  sources: readonly HashSource[],
  { clusterId, clientAccess }: { clusterId: bigint; clientAccess: ProbeAccess },
): Promise<HashSource | undefined> {
  let hasDiffered = false;
  for (let round = 0; round < HASH_ROUNDS_MAX; round++) {
    const revisions = await Promise.all(
      sources.map(
        async ({ status }) => (await askCurrentRevision(status.clientUrl, clientAccess)) ?? status.revision,
      ),
    );
    const point = { clusterId, revision: Math.min(...revisions), isLatest: new Set(revisions).size === 1 };
    for (const source of sources) {
      const { peerUrl, status, access } = source;
      const timeoutMs = access.timeoutMs + Math.ceil(status.sizeBytes / HASHED_BYTES_PER_MS);
      const answer = await askHash(peerUrl, point, { ...access, timeoutMs });
      if (answer && 'kind' in answer) return source;
      status.hash = answer && {
        range: `${Math.max(answer.compactRevision, 0)}-${answer.hashRevision}`,
        value: answer.hash,
      };
    }
    const differIn = (key: 'range' | 'value'): boolean =>
      new Set(sources.map(({ status }) => status.hash?.[key])).size > 1;
    if (differIn('range')) continue;
    // A difference counts only if it is seen again.
    if (!differIn('value') || hasDiffered) break;
    hasDiffered = true;
  }
  return undefined;
}
