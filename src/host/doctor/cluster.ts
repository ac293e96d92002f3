/** Derives from the answers of the peers which clusters exist, and what they know about this member. */
import { joinWithAnd } from '../../bytes/text/humanize.ts';
import { clusterId as clusterIdOf, formatId, memberId } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { ALARM_TYPE } from '../../format/proto/rpcpb.ts';
import { evidenceOfOtherEntries, isAbsentFounder } from '../../member/history.ts';
import type { RevisionHash } from '../../store/mvcc/hash.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { compareMinor, type MinorVersion, parseVersion } from '../../store/versions.ts';
import { isValidAt } from '../certificates.ts';
import { initialMembersOf, settingList, settingText } from '../settings/launch.ts';
import type { HostFacts } from './facts.ts';
import type { Peer } from './peers.ts';
import type { PeerAnswer } from './probes.ts';

/** A cluster, as its members other than this one describe it. */
export interface ClusterView {
  id: bigint;
  /** Whether it shares only its id with this member's cluster. */
  hasOtherHistory: boolean;
  members: Member[];
  /** The entry that has this member's peer URL, or its id. */
  own: Member | undefined;
  /** One trusted answer for each other member that has answered. */
  peers: Peer[];
}

export const quorumOf = (members: readonly Member[]): number =>
  Math.floor(members.filter(({ isLearner }) => !isLearner).length / 2) + 1;

/** A member publishes its client URLs at its first start. The members of a new cluster have their names before that. */
export const hasStarted = ({ clientUrls }: Member): boolean => clientUrls.length > 0;

export const nameOfMember = ({ name, id }: Member): string => name || formatId(id);

/** Returns the names of the members that have answered, as a phrase. */
export const peerNamesOf = ({ peers }: Pick<ClusterView, 'peers'>): string =>
  joinWithAnd(peers.map(({ member }) => nameOfMember(member!)));

/**
 * Returns the other members with names that fit into an `initial-cluster` beside this member. A cluster allows equal
 * names, but etcd reads them there as one member.
 */
export function withDistinctNames(facts: HostFacts, others: readonly Member[]): Member[] {
  const names = [ownNameOf(facts), ...others.map(({ name }) => name)];
  const isUsable = (name: string): boolean =>
    /^[\w.-]+$/.test(name) && names.indexOf(name) === names.lastIndexOf(name);
  return others.map((one) => (isUsable(one.name) ? one : { ...one, name: formatId(one.id) }));
}

/**
 * Returns whether a peer follows a leader that can only be of this member's cluster. A wiped member that has run alone
 * skips entries when it returns, so its list can lack members.
 */
function followsOwnCluster({ member, members, metrics }: Peer, { own, data, peers }: HostFacts): boolean {
  const isAlly = ({ id }: Member): boolean =>
    (own.peer?.members ?? data.schema?.members ?? []).some((one) => one.id === id) &&
    peers.every((one) => one.member?.id !== id || one.hasRemoved !== false);
  return metrics?.isLeader === false && members!.every((one) => one.id === member!.id || isAlly(one));
}

/**
 * Returns whether a peer has the id of this member's cluster, although one of the two has never known the other. The same
 * settings give the same id to a cluster that a wiped or restored member founds. A member without a leader may only be behind.
 */
function hasOtherHistory(peer: Peer, facts: HostFacts): boolean {
  const { clusterId, hasRemoved, member, members, metrics } = peer;
  const { data, own, peers, hasMissedJoin } = facts;
  if (hasRemoved === false)
    return metrics ? metrics.hasLeader && !followsOwnCluster(peer, facts) : members!.length === 1;
  if (!member || !data.schema || clusterId !== data.clusterId) return false;
  // After --force-new-cluster here, the removed members can elect a leader while this one is down.
  const isForcedOut = data.schema.members.length === 1 && data.schema.removedMembers.includes(member.id);
  if (hasMissedJoin || (isForcedOut && metrics?.hasLeader)) return true;
  if (!own.metrics?.hasLeader || !own.peer?.members) return false;
  const known = [...own.peer.members, ...data.schema.members].map(({ id }) => id);
  const knownToPeers = peers
    .filter((one) => one.clusterId === clusterId && one.member && known.includes(one.member.id))
    .flatMap(({ members }) => members!.map(({ id }) => id));
  return ![...known, ...knownToPeers, ...data.schema.removedMembers].includes(member.id);
}

/** Returns the answer with the best list of members. That is the leader, or else the follower that most members agree with. */
function findBestList(answers: readonly Peer[], own: PeerAnswer | undefined): Peer {
  const textOf = ({ members = [] }: PeerAnswer): string =>
    members
      .map(({ id }) => formatId(id))
      .toSorted()
      .join();
  const sharerCount = (peer: Peer): number =>
    [...answers, own].filter((one) => one && textOf(one) === textOf(peer)).length;
  return answers.toSorted(
    (a, b) =>
      Number(!a.metrics?.hasLeader) - Number(!b.metrics?.hasLeader) ||
      Number(!a.metrics?.isLeader) - Number(!b.metrics?.isLeader) ||
      sharerCount(b) - sharerCount(a),
  )[0]!;
}

/** Returns the clusters that have answered, the one with the most answers first. */
export function clustersOf(facts: HostFacts): ClusterView[] {
  const { peers, ownUrls, data } = facts;
  const trusted = peers.filter(({ member, distrust }) => member && distrust === undefined);
  const keyOf = (peer: Peer): string => `${peer.clusterId} ${hasOtherHistory(peer, facts)}`;
  const views = [...new Set(trusted.map(keyOf))].map((key) => {
    const answers = new Map(
      trusted.filter((peer) => keyOf(peer) === key).map((peer) => [peer.member!.id, peer]),
    );
    const best = findBestList([...answers.values()], facts.own.peer);
    const [id, members] = [best.clusterId!, best.members!];
    const own =
      members.find(({ id: one }) => one === data.memberId && id === data.clusterId) ??
      members.find(({ peerUrls }) => peerUrls.some((url) => ownUrls.includes(url)));
    const others = [...answers.values()].filter(
      ({ member }) => member!.id !== own?.id && members.some((one) => one.id === member!.id),
    );
    return { id, hasOtherHistory: hasOtherHistory(best, facts), members, own, peers: others };
  });
  return views
    .filter((view) => view.peers.length > 0)
    .sort((a, b) => b.peers.length - a.peers.length || b.members.length - a.members.length);
}

/** Returns the cluster of this member's WAL, if another member of it has answered. */
export const ownClusterOf = (facts: HostFacts): ClusterView | undefined =>
  clustersOf(facts).find(
    (one) => one.id === (facts.data.clusterId ?? facts.own.peer?.clusterId) && !one.hasOtherHistory,
  );

/** Returns the cluster that lists this host, or else the largest one that has answered. */
export const clusterToJoin = (facts: HostFacts): ClusterView | undefined =>
  clustersOf(facts).find(({ own }) => own) ?? clustersOf(facts)[0];

/** Returns the best known members of this member's own cluster. */
export function knownMembersOf(facts: HostFacts): Member[] {
  if (facts.own.peer?.members) return facts.own.peer.members;
  const [cluster, stored] = [ownClusterOf(facts), facts.data.schema?.members ?? []];
  if (!cluster) return stored;
  if (ledVotersOf(cluster).length > 0) return cluster.members;
  // A peer without a leader may have been wiped, and then lists no member as started.
  return cluster.members.map((one) =>
    hasStarted(one) ? one : (stored.find((old) => old.id === one.id && hasStarted(old)) ?? one),
  );
}

/** Returns whether this host needs its peer certificate, in its own cluster or in one that lists it. */
export function hasPeers(facts: HostFacts): boolean {
  if (clustersOf(facts).some(({ own }) => own)) return true;
  const members = knownMembersOf(facts);
  return members.length > 0 ? members.length > 1 : initialMembersOf(facts.host.settings).size > 1;
}

export const ownIdOf = ({ data, own }: HostFacts): bigint | undefined => own.metrics?.id ?? data.memberId;

/** Returns the revision of this member, or 0 if it is unknown. */
export const ownRevisionOf = ({ data, own }: HostFacts): number =>
  own.metrics?.revision ?? data.revision ?? 0;

export const hasNeverHadKeys = ({ data }: HostFacts): boolean =>
  data.hasKeyWrites === false && (data.revision ?? Infinity) <= EMPTY_STORE_REVISION;

/** Returns the name of this member in its settings. */
export const ownNameOf = ({ host }: HostFacts): string => settingText(host.settings, 'name');

/** Returns the directory nearby with the data of this member, if its own directory has none. */
export function misplacedDataDirOf(facts: HostFacts): string | undefined {
  const cluster = clustersOf(facts).find(({ own }) => own && hasStarted(own));
  if (cluster && facts.data.wal !== 'used')
    return facts.siblingMembers.find(
      ({ id, clusterId }) => id === cluster.own!.id && clusterId === cluster.id,
    )?.dataDir;
  const {
    data,
    peers,
    nested,
    siblingMembers: [sibling, ...others],
  } = facts;
  const isEmpty = data.wal === 'absent' && data.isDatabaseMissing && !nested;
  const isOwn = peers.length + others.length === 0 && sibling?.names.join() === ownNameOf(facts);
  return isEmpty && isOwn ? sibling.dataDir : undefined;
}

/** Another member of this member's cluster that does not take part in it. */
export interface Absentee {
  member: Member;
  /** Whether that is proven. Otherwise the member may only have rejected the credentials of this process. */
  isCertain: boolean;
  /** Whether it runs, but one of the two rejects the certificate of the other. */
  isUntrusted: boolean;
  /** Whether its peer port has answered with a trusted certificate, for another cluster. */
  hasAnswered: boolean;
  /** A sentence with its name, its URL and the reason. */
  text: string;
}

const DISTRUST: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'its certificate has expired',
  CERT_NOT_YET_VALID: 'its certificate is not yet valid',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate is not for that address',
};

/** Returns a clause for Node's code of a rejected certificate. */
export const describeDistrust = (code: string): string =>
  DISTRUST[code] ?? 'its certificate is not from the CA of this member';

/** Returns why a client on this host cannot use the client port of a peer, although that answers. */
export const clientDistrustOf = ({ metrics }: Peer): string | undefined =>
  metrics?.distrust && `clients reject ${metrics.clientUrl}: ${describeDistrust(metrics.distrust)}`;

/** Returns whether the etcd at the URL of a member is another one of this cluster. One that is catching up can lack its entry too. */
function isCopyAt({ peers, own, data }: HostFacts, { id, peerUrls }: Member): boolean {
  const isUnlisted = ({ member, members = [] }: Peer): boolean =>
    !member && members.length > 0 && members.every((one) => one.id !== id);
  return (
    ![own, ...peers].some(({ metrics }) => metrics?.activePeerIds?.includes(id)) &&
    peers.some((one) => peerUrls.includes(one.url) && one.clusterId === data.clusterId && isUnlisted(one))
  );
}

/** Returns the started members and the voters that have not answered for this cluster. */
export function absenteesOf(facts: HostFacts): Absentee[] {
  const clusterId = facts.own.peer?.clusterId ?? facts.data.clusterId;
  const isOwn = ({ id, peerUrls }: Member): boolean =>
    id === ownIdOf(facts) || peerUrls.some((url) => facts.ownUrls.includes(url));
  const others = knownMembersOf(facts).filter(
    (one) => !isOwn(one) && (hasStarted(one) || !one.isLearner || isCopyAt(facts, one)),
  );
  const isAcceptedElsewhere = facts.peers.some(({ members, failure }) => members && !failure);
  const lacksLeader = facts.own.metrics?.hasLeader === false;
  return others.flatMap((member) => {
    const answers = facts.peers.filter(({ url }) => member.peerUrls.includes(url));
    const isPresent = ({ clusterId: id, distrust }: Peer): boolean =>
      id !== undefined && id === (clusterId ?? id) && distrust === undefined;
    const isCopy = isCopyAt(facts, member);
    if (!isCopy && answers.some((one) => isPresent(one) && !hasOtherHistory(one, facts))) return [];
    const ofSameId = isCopy
      ? 'it does not list itself, as with a copy of the data of another member'
      : 'it has never known this member, so it has begun another cluster with the same id';
    const { url = member.peerUrls[0], failure, distrust, clusterId: other } = answers[0] ?? {};
    const reason =
      distrust !== undefined
        ? describeDistrust(distrust)
        : other === undefined
          ? (failure?.reason ?? 'it was not asked')
          : other === clusterId
            ? ofSameId
            : `it is a member of another cluster, ${formatId(other)}`;
    return {
      member,
      isCertain:
        other !== undefined ||
        failure?.kind !== 'rejected' ||
        isAcceptedElsewhere ||
        (failure.isAboutCertificate && lacksLeader),
      isUntrusted: distrust !== undefined || (other === undefined && failure?.isAboutCertificate === true),
      hasAnswered: other !== undefined && distrust === undefined,
      text: `${nameOfMember(member)} at ${url}${hasStarted(member) ? '' : ', whose first start this member has not seen'}: ${reason}`,
    };
  });
}

/** Returns whether this member has a leader, and the other voters that have answered are not a quorum without it. */
export function hasBareQuorum(facts: HostFacts): boolean {
  const { members = knownMembersOf(facts), peers = [] } = ownClusterOf(facts) ?? {};
  const isLearner = members.some((one) => one.id === ownIdOf(facts) && one.isLearner);
  if (isLearner || !facts.own.metrics?.hasLeader) return false;
  const voters = peers.filter(
    ({ member, metrics, stall }) => !member!.isLearner && metrics?.hasLeader !== false && !stall,
  );
  return members.filter((one) => !one.isLearner).length > 1 && voters.length < quorumOf(members);
}

/** Returns whether a quorum of the voters has current certificates, and rejects this host or has a CA that it lacks. */
export function isRejectedByQuorum(facts: HostFacts): boolean {
  const members = knownMembersOf(facts);
  const rejecting = facts.peers.flatMap(({ url, failure, certificate = failure?.certificate, distrust }) =>
    (failure?.kind === 'rejected' || distrust) && certificate && isValidAt(certificate, facts.nowMs)
      ? url
      : [],
  );
  const voters = members.filter(
    ({ isLearner, peerUrls }) => !isLearner && peerUrls.some((url) => rejecting.includes(url)),
  );
  return voters.length >= quorumOf(members);
}

/** Returns the stalled voters that the quorum needs. They can confirm a read, and still store no write. */
export function findNeededStalls(facts: HostFacts): Peer[] {
  const { members = [], peers = [] } = ownClusterOf(facts) ?? {};
  const stalled = peers.filter(({ member, stall }) => stall && !member!.isLearner);
  const absent = absenteesOf(facts).filter(({ member }) => !member.isLearner);
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters.length - absent.length - stalled.length < quorumOf(members) ? stalled : [];
}

/** A hash reads every page, so it can stall a member with unnoticed damage. A degraded cluster that serves is spared. */
export const isHashUnsafe = (facts: HostFacts): boolean =>
  facts.own.health?.isHealthy === true &&
  hasBareQuorum(facts) &&
  (absenteesOf(facts).length > 0 || facts.peers.some(({ stall }) => stall));

/** Describes a peer that has stalled. */
export const STALLS = {
  read: 'has not served a read in time',
  hash: 'has failed at the request for its hash, so its database may be damaged and it may hang now',
} as const;

/** Returns the version of the oldest other member that has reported one. The cluster takes it once this member is removed. */
export function oldestVersionOf({ peers }: ClusterView): MinorVersion | undefined {
  return peers.flatMap(({ metrics }) => parseVersion(metrics?.release ?? '') ?? []).sort(compareMinor)[0];
}

export const hasAnsweringLeader = ({ peers }: ClusterView): boolean =>
  peers.some(({ metrics }) => metrics?.isLeader);

/**
 * Returns why this member must not be replaced now, or undefined if it may be. All other voters must have answered with
 * a leader, and must be a quorum without this member.
 */
export function obstacleToReplacing(cluster: ClusterView | undefined): string | undefined {
  if (!cluster) return 'no other member has answered';
  const voters = cluster.members.filter(({ id, isLearner }) => id !== cluster.own?.id && !isLearner);
  for (const voter of voters) {
    const peer = cluster.peers.find(({ member }) => member!.id === voter.id);
    if (!peer) return `${nameOfMember(voter)} has not answered for this cluster`;
    if (!peer.metrics)
      return peer.hasRejectedClient
        ? `the client port of ${nameOfMember(voter)} rejects this host, and may need ETCDCTL_CERT and ETCDCTL_KEY`
        : `${nameOfMember(voter)} has not answered on its client port`;
    if (!peer.metrics.hasLeader) return `${nameOfMember(voter)} has no leader`;
    if (peer.stall) return `${nameOfMember(voter)} ${STALLS[peer.stall]}`;
  }
  const distrusted = cluster.peers.flatMap((peer) => clientDistrustOf(peer) ?? []);
  if (distrusted.length > 0 && endpointsOfOthers(cluster).length === 0) return distrusted.join('; ');
  const learner = cluster.members.find((one) => one.isLearner && one !== cluster.own);
  // A second voter that fails to start ends the quorum, and by default a cluster admits only one learner.
  if (learner && voters.length === 1 && !cluster.own)
    return `the learner ${nameOfMember(learner)} must first be promoted or removed`;
  return voters.length < quorumOf(cluster.members)
    ? 'the others are not a quorum without this member'
    : undefined;
}

/**
 * Returns whether a quorum of the other voters, or all that have answered, have this hash. Returns undefined if too few
 * hashes are comparable. A learner is only a copy of a leader, so it confirms nothing.
 */
function isConfirmedByVoters(
  wanted: RevisionHash | undefined,
  hashes: ReadonlyMap<bigint, RevisionHash>,
  cluster: ClusterView,
): boolean | undefined {
  const voters = ledVotersOf(cluster);
  const comparable = voters
    .flatMap(({ member }) => hashes.get(member!.id) ?? [])
    .filter(({ compactRevision }) => compactRevision === wanted?.compactRevision);
  const sharerCount = comparable.filter(({ hash }) => hash === wanted!.hash).length;
  if (sharerCount > 0 && sharerCount >= Math.min(voters.length, quorumOf(cluster.members))) return true;
  return sharerCount < comparable.length ? false : undefined;
}

/** Returns whether the other voters confirm the data of the leader, or undefined if their hashes do not show that. */
export function isLeaderConfirmed(
  hashes: ReadonlyMap<bigint, RevisionHash>,
  cluster: ClusterView,
): boolean | undefined {
  const voters = ledVotersOf(cluster);
  const leader = voters.find(({ metrics }) => metrics!.isLeader);
  // If this member leads, any other one can follow it.
  const results = (leader ? [leader] : voters).map(({ member }) =>
    isConfirmedByVoters(hashes.get(member!.id), hashes, cluster),
  );
  if (results.includes(false)) return false;
  return results.includes(undefined) ? undefined : true;
}

/** Returns whether the other voters confirm the data of this member, or undefined if their hashes do not show that. */
export function hasHashOfVoters(facts: HostFacts): boolean | undefined {
  const [cluster, { hashes }] = [ownClusterOf(facts), facts];
  return cluster && hashes && isConfirmedByVoters(hashes.get(ownIdOf(facts)!), hashes, cluster);
}

/**
 * Returns the evidence that the remaining entries cannot bring this member to the revision of the others, because each
 * adds at most one. It covers a member that is behind their compaction, where no hashes are comparable.
 */
export function evidenceOfLostRevisions(facts: HostFacts, cluster: ClusterView): string | undefined {
  const { wal, revision, schema } = facts.data;
  const applied = schema?.consistentIndex;
  if (wal !== 'used' || revision === undefined || !applied) return undefined;
  const own = Math.max(revision, EMPTY_STORE_REVISION);
  const theirs = ledVotersOf(cluster).map(({ metrics }) => metrics!);
  const isOutOfReach = theirs.every(
    ({ commitIndex, compactRevision }) =>
      commitIndex >= applied && compactRevision - own > commitIndex - applied,
  );
  const [first] = theirs;
  return first && isOutOfReach
    ? `it has revision ${own} at entry ${applied}, and they already have ${first.revision} at entry ${first.commitIndex}`
    : undefined;
}

/** Returns the URL at which another process answers as this member, as after a copy of its settings or its disk. */
export function urlOfNamesake(
  facts: HostFacts,
  { id, own }: Pick<ClusterView, 'id' | 'own'>,
): string | undefined {
  const { machine, isRunning, registered, host } = facts;
  const mayBeThis = isRunning ? (facts.own.peer?.clusterId ?? id) === id : machine?.portHolders.length !== 0;
  const listened = settingList(host.settings, 'listen-peer-urls').filter(
    (url) => isRunning || !machine?.unboundUrls.includes(url),
  );
  const isOther = ({ url, clusterId, isOtherMember }: PeerAnswer): boolean =>
    clusterId === id && !isOtherMember && own?.peerUrls.includes(url) === true && !listened.includes(url);
  return registered.find((one) => isOther(one) && (one.isOtherProcess || !mayBeThis))?.url;
}

/** Returns the evidence that --force-new-cluster has removed this member. The cluster may then lack its last writes. */
function evidenceOfForce(
  { hashes, data, storedUrls }: HostFacts,
  { id, members }: ClusterView,
): string | undefined {
  if (id !== data.clusterId || data.memberId === undefined || members.some((one) => one.id === data.memberId))
    return undefined;
  const own = hashes?.get(data.memberId);
  const comparable = [...(hashes?.values() ?? [])].filter(
    (one) => one !== own && one.compactRevision === own?.compactRevision,
  );
  if (comparable.length > 0 && comparable.every(({ hash }) => hash !== own!.hash))
    return 'its keys differ from those of the others, as after --force-new-cluster there';
  const gone = data.schema?.members.length
    ? data.schema.members.filter((old) => members.every((one) => one.id !== old.id)).map(nameOfMember)
    : storedUrls.filter((url) => members.every(({ peerUrls }) => !peerUrls.includes(url)));
  const isProvenPrefix = comparable.length > 0 && own!.hashRevision >= (data.revision ?? Infinity);
  return gone.length > 1 && !isProvenPrefix
    ? `${joinWithAnd(gone)} were all removed, as by --force-new-cluster`
    : undefined;
}

/** Returns the evidence that this member is ahead of the leader of its cluster in raft. */
export function evidenceOfBeingAhead(facts: HostFacts, cluster: ClusterView): string | undefined {
  const { data, own, walCommitIndex } = facts;
  // A database beside a new WAL is ahead of that too, and raft goes by the WAL.
  const committed = own.metrics?.commitIndex || (walCommitIndex ?? Infinity);
  const hasNewWal = data.isBootstrapped && committed < (data.schema?.consistentIndex ?? 0);
  const { peers } = cluster;
  const term = Math.max(...peers.map(({ position }) => position?.term ?? 0));
  const index = Math.max(
    ...peers.flatMap((one) => [one.position?.index ?? 0, one.metrics?.commitIndex ?? 0]),
  );
  if (cluster.id !== data.clusterId || !hasAnsweringLeader(cluster) || (hasNewWal && committed <= index))
    return undefined;
  return evidenceOfOtherEntries(data, { term, index });
}

/**
 * Returns a sign that either this member or a peer was wiped or restored without the other. Without a leader, that looks
 * like a lag, and proves nothing.
 */
export function signOfReplacedData(facts: HostFacts): string | undefined {
  const { wal, memberId, revision = 0, schema } = facts.data;
  const cluster = ownClusterOf(facts);
  if (wal !== 'used' || !schema || !cluster || hasAnsweringLeader(cluster)) return undefined;
  const own = {
    id: memberId,
    name: 'this member',
    members: schema.members,
    index: schema.consistentIndex ?? 0,
    revision,
  };
  const compare = (restored: typeof own, old: typeof own): string | undefined => {
    const [seen, actual] = [restored, old].map(({ members }) => members.find(({ id }) => id === old.id));
    if (seen && actual && isAbsentFounder(seen) && hasStarted(actual))
      return `${restored.name} has never seen ${old.name} start`;
    // Only a restore gives more revisions than entries.
    return restored.index > 0 && restored.revision > restored.index && 2 * restored.index < old.index
      ? `${restored.name} has revision ${restored.revision} at entry ${restored.index}, and ${old.name} is at entry ${old.index}`
      : undefined;
  };
  return cluster.peers.flatMap(({ member, members = [], metrics }) => {
    const { commitIndex: index = 0, revision: theirs = 0 } = metrics ?? {};
    const peer = { id: member!.id, name: nameOfMember(member!), members, index, revision: theirs };
    return compare(peer, own) ?? compare(own, peer) ?? [];
  })[0];
}

/** Returns the evidence that this member may have writes which the cluster lacks, if there is any. */
export function evidenceOfLaterWrites(facts: HostFacts, cluster: ClusterView): string | undefined {
  if (hasNeverHadKeys(facts)) return undefined;
  const { data } = facts;
  const revision = Math.max(ownRevisionOf(facts), facts.scannedRevision ?? 0);
  const revisions = cluster.peers.flatMap(({ metrics }) => metrics?.revision ?? []);
  if (revisions.length > 0 && revision > Math.max(...revisions))
    return `it is at revision ${revision}, and the others only at ${Math.max(...revisions)}`;
  // The WAL still shows the writes if the database is unreadable.
  const committed = cluster.id === data.clusterId ? (facts.walCommitIndex ?? 0) : 0;
  const reached = Math.max(...cluster.peers.flatMap(({ metrics }) => metrics?.commitIndex || []));
  if (reached > 0 && committed > reached)
    return `its WAL has committed entry ${committed}, and the others only ${reached}`;
  const forced = evidenceOfForce(facts, cluster);
  if (forced !== undefined) return forced;
  if (facts.isConfirmedByWal) return 'their hashes differ, although its own WAL confirms each of its keys';
  // The same settings give a cluster that is created again the same ids.
  const isForgotten = data.wal === 'used' && cluster.own !== undefined && isAbsentFounder(cluster.own);
  return isForgotten
    ? 'the others have never seen it start, so their cluster is newer than its data'
    : undefined;
}

/** Returns whether the data is of another cluster. Without a WAL, only the members in the database show that. */
export function isOfOtherCluster({ data }: HostFacts, cluster: ClusterView): boolean {
  if (data.clusterId !== undefined) return data.clusterId !== cluster.id || cluster.hasOtherHistory;
  const stored = data.schema?.members ?? [];
  return stored.length > 0 && cluster.peers.some(({ member }) => stored.every(({ id }) => id !== member!.id));
}

/**
 * Returns whether this member has taken writes in another cluster that an operator may have meant to keep. A member that
 * has founded an empty cluster alone is not one: the first node of kubeadm does that whenever it lacks its data.
 */
export function hasWritesOfOtherCluster(facts: HostFacts, cluster: ClusterView): boolean {
  const { hasKeyWrites = ownRevisionOf(facts) > EMPTY_STORE_REVISION, isBootstrapped } = facts.data;
  const wasAlwaysAlone = knownMembersOf(facts).length === 1 && !facts.data.schema?.removedMembers.length;
  return isOfOtherCluster(facts, cluster) && hasKeyWrites && !(isBootstrapped && wasAlwaysAlone);
}

/** Returns whether a cluster is what a wiped first node founds: one member, with the id that its settings give it. */
export function mayBeFoundedEmpty({ host }: HostFacts, { id, members }: ClusterView): boolean {
  const token = settingText(host.settings, 'initial-cluster-token');
  return members.length === 1 && id === clusterIdOf([memberId({ peerUrls: members[0]!.peerUrls, token })]);
}

/** Returns whether this member runs beside a leader, and has no entry yet. A leader would have ended one that has lost entries. */
export function isJoining(facts: HostFacts): boolean {
  const { isRunning, data } = facts;
  const cluster = ownClusterOf(facts);
  const isEmpty = data.wal === 'unused' && data.isBootstrapped === true;
  return isRunning && isEmpty && cluster !== undefined && ledVotersOf(cluster).length > 0;
}

/** Returns the other voters that have answered with a leader. */
export const ledVotersOf = ({ peers }: ClusterView): Peer[] =>
  peers.filter(({ member, metrics }) => metrics?.hasLeader && !member!.isLearner);

/**
 * Returns the client URLs at which the other voters have answered with a leader and a trusted certificate. That of the leader is first, because
 * etcd 3.4 forwards a promotion without its user.
 */
export function endpointsOfOthers(cluster: ClusterView): string[] {
  const rankOf = ({ metrics }: Peer): number => (metrics?.isLeader ? 0 : 1);
  return ledVotersOf(cluster)
    .sort((a, b) => rankOf(a) - rankOf(b))
    .flatMap(({ metrics }) => (metrics!.distrust ? [] : metrics!.clientUrl));
}

/** Returns whether an alarm is active. A running member knows better than its file. */
export function hasAlarm({ own: { health }, data }: HostFacts, name: 'nospace' | 'corrupt'): boolean {
  if (health?.isHealthy) return false;
  return (
    health?.alarm === name || (data.schema?.alarms.some(({ alarm }) => alarm === ALARM_TYPE[name]) ?? false)
  );
}

/** Returns the names of the members that have answered only on their peer ports, or an empty text. */
export function namesWithoutClientPort(facts: HostFacts, { needsTrust = false } = {}): string {
  const silent = (ownClusterOf(facts)?.peers ?? []).filter(
    ({ metrics }) => !metrics || (needsTrust && metrics.distrust),
  );
  return peerNamesOf({ peers: silent });
}
