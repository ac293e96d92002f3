/** Judges two clusters that claim the same hosts, as after a restore for a lost quorum. */
import { isLoopbackUrl } from '../../format/urls.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { dialUrlOf } from '../certificates.ts';
import { describeMissingMount } from '../mounts.ts';
import { hostOfUrl } from '../readers/static-pod.ts';
import { initialMembersOf, settingList, settingText } from '../settings/launch.ts';
import {
  absenteesOf,
  clustersOf,
  clusterToJoin,
  type ClusterView,
  hasAnsweringLeader,
  hasStarted,
  knownMembersOf,
  ledVotersOf,
  nameOfMember,
  ownClusterOf,
  ownNameOf,
  ownRevisionOf,
  peerNamesOf,
  quorumOf,
} from './cluster.ts';
import type { HostFacts } from './facts.ts';
import { listensForPeersAt } from './listeners.ts';
import { type Peer, urlsOf } from './peers.ts';

/**
 * Returns the running members of a cluster that this one has replaced. That cluster lists hosts of this one, cannot
 * elect a leader, and shows no later data. A cluster that was founded empty replaces none.
 */
export function findOldMembers(facts: HostFacts): Peer[] {
  const { own, data, host, peers, guessed } = facts;
  const members = knownMembersOf(facts);
  const isFounder = members.length === 1 || settingText(host.settings, 'initial-cluster-state') === 'new';
  if (!own.health?.isHealthy || (data.isBootstrapped !== false && isFounder)) return [];
  const taken = [...urlsOf(members), ...facts.ownUrls];
  const answers = [...new Map<string, Peer>([...guessed, ...peers].map((one) => [one.url, one])).values()];
  const isDown = (url: string): boolean =>
    answers.some((one) => one.url === url && one.failure?.kind === 'silent');
  return answers.filter(({ url, clusterId, members: listed = [] }) => {
    if (
      clusterId === (own.peer?.clusterId ?? data.clusterId) ||
      taken.includes(url) ||
      !urlsOf(listed).some((one) => taken.includes(one))
    )
      return false;
    const running = answers.filter((one) => one.clusterId === clusterId);
    const mayVote = (at: string): boolean =>
      running.some((one) => one.url === at) || !(taken.includes(at) || isDown(at));
    return (
      listed.filter(({ isLearner, peerUrls }) => !isLearner && peerUrls.some(mayVote)).length <
        quorumOf(listed) &&
      !running.some(
        ({ metrics }) => metrics && (metrics.hasLeader || metrics.revision > ownRevisionOf(facts)),
      )
    );
  });
}

/** Returns the members of other clusters that answer at the peer URLs of a cluster without a leader. */
export function findRivals(facts: HostFacts, cluster: ClusterView): Peer[] {
  if (ledVotersOf(cluster).length > 0) return [];
  return clustersOf(facts)
    .filter(({ id, hasOtherHistory }) => id !== cluster.id || hasOtherHistory !== cluster.hasOtherHistory)
    .flatMap(({ peers }) => peers)
    .filter(({ url }) => urlsOf(cluster.members).includes(url));
}

/**
 * Returns another cluster with a leader that may have writes which this one lacks. Either it lists a host of this one,
 * or it runs in the place of a member at a higher revision. A member that has begun anew after a wipe does neither.
 */
export function findServingRival(facts: HostFacts): ClusterView | undefined {
  const urls = urlsOf(knownMembersOf(facts).filter(hasStarted));
  const claimsHost = ({ members, peers }: ClusterView): boolean =>
    urlsOf(members).some((url) => urls.includes(url) && peers.every((one) => one.url !== url));
  const isAhead = ({ url, metrics }: Peer): boolean =>
    urls.includes(url) && metrics!.revision > ownRevisionOf(facts);
  return clustersOf(facts)
    .filter((one) => one.id !== (facts.own.peer?.clusterId ?? facts.data.clusterId) || one.hasOtherHistory)
    .find((one) => ledVotersOf(one).some((peer) => claimsHost(one) || isAhead(peer)));
}

/** Returns whether a stopped single member has the settings to join exactly this cluster, as in the middle of its replacement. */
export function isSetToJoin(facts: HostFacts, { members }: ClusterView): boolean {
  const { settings } = facts.host;
  if (facts.isRunning || knownMembersOf(facts).length !== 1 || members.length === 1) return false;
  const named = [...initialMembersOf(settings).values()].flat().filter((url) => !facts.ownUrls.includes(url));
  return (
    settingText(settings, 'initial-cluster-state') === 'existing' &&
    named.toSorted().join() === urlsOf(members).toSorted().join()
  );
}

/** Returns the names of the members whose hosts run another cluster, if this member could bring its own back beside that. */
export function findDisplaced(facts: HostFacts): string[] {
  const { own, data, peers } = facts;
  if ([own, ...(ownClusterOf(facts)?.peers ?? [])].some(({ metrics }) => metrics?.hasLeader)) return [];
  // Even an untrusted answer is a reason to wait.
  const foreign = peers.filter(
    ({ clusterId }) => clusterId && data.clusterId && clusterId !== data.clusterId,
  );
  return absenteesOf(facts)
    .filter(
      ({ hasAnswered, member }) => hasAnswered || foreign.some(({ url }) => member.peerUrls.includes(url)),
    )
    .map(({ member }) => nameOfMember(member));
}

/** Returns whether this member has a leader, or that of its cluster has answered. */
export function reachesLeader(facts: HostFacts): boolean {
  const cluster = ownClusterOf(facts);
  return facts.own.metrics?.hasLeader === true || (cluster !== undefined && hasAnsweringLeader(cluster));
}

/**
 * Returns the members that could have another history, as after a restore or a start without their data. A leader of
 * this cluster or a hash would show that. `isRunning` is set if such a member answers, unless it is still starting.
 */
export function findUncompared(facts: HostFacts): Array<{ name: string; isRunning: boolean }> {
  const { data, peers, occupiedIds } = facts;
  if (data.wal !== 'used' || reachesLeader(facts)) return [];
  const answering = peers.filter(({ failure, distrust }) => failure?.kind === 'rejected' || distrust);
  const absent = absenteesOf(facts).map(({ member }) => ({
    name: nameOfMember(member),
    isRunning: occupiedIds.includes(member.id) || answering.some(({ url }) => member.peerUrls.includes(url)),
  }));
  const present = facts.isRunning ? [] : (ownClusterOf(facts)?.peers ?? []);
  const unhashed = present
    .filter((peer) => !hasComparableHash(facts, peer))
    .map(({ member, metrics }) => ({ name: nameOfMember(member!), isRunning: metrics !== undefined }));
  return [...absent, ...unhashed];
}

/** All histories have the same hash before their first key. */
function hasComparableHash({ hashes, data }: HostFacts, { member, metrics }: Peer): boolean {
  const [own, other] = [hashes?.get(data.memberId!), hashes?.get(member!.id)];
  if (!own || own.compactRevision !== other?.compactRevision) return false;
  return (
    own.hashRevision > EMPTY_STORE_REVISION ||
    Math.max(data.revision ?? 0, metrics?.revision ?? 0) <= EMPTY_STORE_REVISION
  );
}

/** Returns a client URL on another host that this member has last published. */
function findOtherHostUrl(facts: HostFacts): string | undefined {
  const {
    host: { settings },
    data,
  } = facts;
  if (!settings.values.has('advertise-client-urls')) return undefined;
  const hosts = settingList(settings, 'advertise-client-urls').map(hostOfUrl);
  const published = knownMembersOf(facts).find(({ id }) => id === data.memberId)?.clientUrls ?? [];
  // Every host has the loopback address.
  const urls = published.filter((url) => !isLoopbackUrl(dialUrlOf(url)));
  return urls.some((url) => hosts.includes(hostOfUrl(url))) ? undefined : urls[0];
}

/** Returns a sign that this member has its place on another host. The data here may then be a clone or an old copy. */
export function signOfOtherHost(facts: HostFacts): string | undefined {
  const { machine, isRunning, registered, own } = facts;
  const cluster = ownClusterOf(facts) ?? clusterToJoin(facts);
  const peers = (cluster?.peers ?? []).filter(({ metrics }) =>
    metrics?.activePeerIds?.some((id) => id === cluster!.own?.id),
  );
  const mayRunHere =
    isRunning || machine?.portHolders.some(({ isMember, pid }) => isMember || pid === undefined);
  if (!mayRunHere && peers.length > 0)
    return `it is connected to ${peerNamesOf({ peers })}, although etcd is down here`;
  // An original rejects the certificate of its clone. Behind NAT, the server can be this member too.
  const rejection = registered.find(({ failure: { serverAddress: address } = {} }) => {
    const isRemote = address && !address.startsWith('127.') && !machine?.addresses.includes(address);
    return isRemote && !own.health?.isHealthy;
  });
  if (rejection)
    return `its peer URL leads to a server at ${rejection.failure!.serverAddress}, which is not an address of this host`;
  const url = isRunning && reachesLeader(facts) ? undefined : findOtherHostUrl(facts);
  return url && `it has last run at ${url}`;
}

/** Returns a sign that the current data of this member lies on this host, but not where etcd finds it. */
export function signOfOtherDirectory(facts: HostFacts): string | undefined {
  const { unmounted, laterData, nested, siblingMembers } = facts;
  if (unmounted) return describeMissingMount(unmounted);
  if (laterData && laterData.revision > ownRevisionOf(facts))
    return `${laterData.memberDir} has its revision ${laterData.revision}`;
  const pastRestore = siblingMembers.find(
    ({ names, revision = 0 }) => nested && revision > nested.revision && names.includes(ownNameOf(facts)),
  );
  return pastRestore && `${pastRestore.dataDir} has its revision ${pastRestore.revision}`;
}

/**
 * Returns a sign that the data is not that of this member's last run. With its vote, a peer that is behind can become the
 * leader, and erase committed writes.
 */
export function signOfOldData(facts: HostFacts): string | undefined {
  const { data, host, own } = facts;
  if (own.health?.isHealthy || own.metrics?.hasLeader) return undefined;
  const local = signOfOtherDirectory(facts);
  if (local) return local;
  const members = ownClusterOf(facts)?.members ?? knownMembersOf(facts);
  if (members.length <= 1) return undefined;
  const urls = urlsOf(members.filter(({ id }) => id === data.memberId));
  const isElsewhere =
    urls.length > 0 &&
    host.settings.values.has('listen-peer-urls') &&
    !urls.some((url) => listensForPeersAt(facts, url));
  // That is also true behind NAT, so it counts only while an election is due.
  if (isElsewhere && !reachesLeader(facts))
    return `its peer URL ${urls[0]} is not one on which this host listens`;
  return signOfOtherHost(facts);
}
