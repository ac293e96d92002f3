/** Derives one model of the cluster from the facts. No other file compares members. */
import { joinWithAnd } from '../../base/text/humanize.ts';
import type { DoctorFacts, ListedMember, MemberStatus, PeerFacts } from './facts.ts';

type LogPosition = Pick<MemberStatus, 'revision' | 'index' | 'term'>;
type Responder = Pick<PeerFacts, 'status'>;
export type ServingPeer = PeerFacts & { status: MemberStatus };

/**
 * The party against which a broken law speaks. `ahead` means that this member may have writes which the others lack,
 * and `duplicate` that it may run on another host.
 */
type Party = 'self' | 'ahead' | 'others' | 'duplicate';

export interface ClusterModel {
  facts: DoctorFacts;
  /** The answers of the cluster to which this host belongs, and its list of members. */
  peers: PeerFacts[];
  members: ListedMember[];
  /** The entry for this host in that list. */
  entry: ListedMember | undefined;
  /** The answers of any further cluster. */
  outsiders: PeerFacts[];
  /** The other voters that have not answered for this cluster. */
  absent: ListedMember[];
  /** The other voters that serve reads. */
  serving: ServingPeer[];
  quorum: number;
  /** The furthest position in that cluster, if its leader has answered. */
  latest: LogPosition | undefined;
  /** `foreign` data is of another cluster, and `copied` data of another member. */
  data: 'none' | 'own' | 'removed' | 'foreign' | 'copied';
  /** The evidence of a second history. */
  doubts: Record<Party, string[]>;
}

type Membership = Omit<ClusterModel, 'doubts'>;

/** Returns the entry of a peer in its own list of members. */
export const entryOfPeer = ({ url, members }: PeerFacts): ListedMember | undefined =>
  members.find(({ peerUrls }) => peerUrls.includes(url));

export const nameOfPeer = (peer: PeerFacts): string => entryOfPeer(peer)?.name || peer.url;
export const nameOfMember = ({ name, peerUrls, id }: ListedMember): string => name || peerUrls[0] || id;
export const hasLeader = ({ status }: Responder): boolean => (status?.role ?? 'none') !== 'none';
export const votersIn = (members: ListedMember[]): ListedMember[] => members.filter((one) => !one.isLearner);
export const haveCommonUrl = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((url) => b.includes(url));

/** Returns undefined if the hashes are not comparable. */
export function haveSameHash(a: Responder, b: Responder): boolean | undefined {
  const [first, second] = [a.status?.hash, b.status?.hash];
  return first && first.range === second?.range ? first.value === second.value : undefined;
}

/** Returns the answers of the client ports of the cluster. That of this member counts only with its own data. */
export function statusesOf({
  facts,
  peers,
  data,
}: Pick<Membership, 'facts' | 'peers' | 'data'>): MemberStatus[] {
  const responders = data === 'own' ? [facts, ...peers] : peers;
  return responders.flatMap(({ status }) => status ?? []);
}

/** Returns whether this member and all other voters have equal hashes. */
export function areAllEqual({ facts, serving, members, entry }: Membership): boolean {
  const otherCount = votersIn(members).filter((one) => one !== entry).length;
  return serving.length === otherCount && serving.every((peer) => haveSameHash(facts, peer));
}

/** Returns whether the quorum would survive the loss of any one voter. A hash can make a damaged member panic. */
export function canLoseVoter({ facts, data, entry, serving, quorum }: Membership): boolean {
  const servesToo = data === 'own' && facts.status?.reads === true && !entry?.isLearner;
  return serving.length + Number(servesToo) > quorum;
}

/** Returns whether the cluster waits for the first start of this host, and so may have no leader. */
export const isAwaited = ({ entry, absent, peers }: Membership): boolean =>
  entry?.name === '' && !entry.hasStarted && peers.length > 0 && absent.length === 0;

/**
 * Returns whether another member was added, has never started, and is silent. Only running members can show that, and
 * only if no quorum can have recorded a start without them.
 */
export function hasNeverStarted(
  member: ListedMember,
  { facts, peers, entry, absent, quorum }: Membership,
): boolean {
  const isListed = facts.status !== undefined || facts.store.hasLiveMembers === true || peers.length > 0;
  const isSeen = isListed && absent.length < quorum;
  const entries = [facts.store, ...peers].flatMap(({ members }) =>
    members.filter(({ id }) => id === member.id),
  );
  const hasName = entries.some(({ name, hasStarted }) => name !== '' || hasStarted);
  const isSilent = facts.peers.every(
    ({ url, reach }) => reach === 'silent' || !member.peerUrls.includes(url),
  );
  return (
    member !== entry && isSeen && isSilent && !hasName && facts.store.namedIds?.includes(member.id) === false
  );
}

/** Returns whether the data is of the cluster that ran until the recorded stop, or that `member install` has checked. */
export const isExpectedData = ({ host, store }: DoctorFacts): boolean =>
  store.clusterId !== undefined && store.clusterId === host.stop?.clusterId;

/** Returns whether an unfinished install expects other data than this host has. */
export const isInstallPending = (facts: DoctorFacts): boolean =>
  facts.host.stop?.purpose === 'install' && !isExpectedData(facts);

/** Returns whether a peer runs a cluster that a restore has replaced on this host. */
export const isReplaced = ({ host }: DoctorFacts, { clusterId }: PeerFacts): boolean =>
  clusterId !== undefined && host.replacedIds?.includes(clusterId) === true;

/** Returns whether the data or an answer shows that the cluster has users. */
export const hasUsers = (model: Membership): boolean =>
  (model.data === 'own' && model.facts.store.hasUsers === true) ||
  statusesOf(model).some(({ needsLogin }) => needsLogin);

/** Returns whether the copy near the data is of another cluster than the peers, or else than the data in use. */
export function isCopyOfOtherCluster({ facts: { store }, peers }: Membership): boolean {
  const current = peers[0]?.clusterId ?? (store.hasKeys ? store.clusterId : undefined);
  return current !== undefined && (store.betterCopy?.clusterId ?? current) !== current;
}

/**
 * Returns the better copy of this member's data, unless the leader has reached its revision. If the leader of another
 * cluster has not, that cluster may have begun anew, so the operator must choose.
 */
export function findBetterCopy(model: Membership): string | undefined {
  const { facts, latest, peers } = model;
  const copy = facts.store.betterCopy;
  if (!copy) return undefined;
  if (copy.revision === 0) return `${copy.path} is not mounted`;
  const isSuperseded = peers.length > 0 && latest !== undefined && latest.revision >= copy.revision;
  if (isSuperseded) return undefined;
  return isCopyOfOtherCluster(model)
    ? `${copy.path} has data of another cluster, ${copy.clusterId}`
    : `${copy.path} has data at revision ${copy.revision}`;
}

/** Equal settings give equal ids, so a peer must also know this member, and be known to it. */
function isSameCluster({ store }: DoctorFacts, peer: PeerFacts): boolean {
  const hasRunAlone = store.members.length === 1 && store.wal === 'used';
  return peer.clusterId === store.clusterId && peer.knowsUs !== 'never' && !hasRunAlone;
}

/** Returns the answers of the cluster that lists this host, or else of the largest. This member's own one wins a tie. */
function chooseCluster(facts: DoctorFacts, answers: PeerFacts[]): PeerFacts[] {
  const keyOf = (peer: PeerFacts): string => `${peer.clusterId} ${isSameCluster(facts, peer)}`;
  const listsHost = ({ members }: PeerFacts): boolean =>
    members.some(({ peerUrls }) => haveCommonUrl(peerUrls, facts.settings.peerUrls));
  const keys = [...new Set(answers.map(keyOf))];
  const clusters = keys.map((key) => answers.filter((peer) => keyOf(peer) === key));
  clusters.sort(
    (a, b) =>
      Number(b.some(listsHost)) - Number(a.some(listsHost)) ||
      b.length - a.length ||
      Number(isSameCluster(facts, b[0]!)) - Number(isSameCluster(facts, a[0]!)),
  );
  return clusters[0] ?? [];
}

function classifyData(
  facts: DoctorFacts,
  peers: PeerFacts[],
  entry: ListedMember | undefined,
): Membership['data'] {
  const { wal, memberId, clusterId, removedIds, hasKeys } = facts.store;
  if (wal === 'absent') return 'none';
  if (clusterId && peers.some((peer) => !isSameCluster(facts, peer))) return 'foreign';
  if (removedIds.includes(memberId!) || peers.some(({ knowsUs }) => knowsUs === 'removed')) return 'removed';
  if (entry && memberId && entry.id !== memberId) return 'copied';
  // A failed start without data leaves a WAL that no leader has used.
  const isLeftOver = wal === 'unused' && !facts.isRunning && (!hasKeys || entry?.hasStarted);
  return isLeftOver ? 'none' : 'own';
}

function findLatest(statuses: MemberStatus[]): LogPosition | undefined {
  if (statuses.every(({ role }) => role !== 'leader')) return undefined;
  const highest = (key: keyof LogPosition): number => Math.max(...statuses.map((status) => status[key]));
  return { revision: highest('revision'), index: highest('index'), term: highest('term') };
}

const isLeader = ({ status }: Responder): boolean => status?.role === 'leader';

const isServingVoter = (peer: PeerFacts): peer is ServingPeer =>
  hasLeader(peer) && peer.status!.reads && entryOfPeer(peer)?.isLearner === false;

function membershipOf(facts: DoctorFacts): Membership {
  const { store, settings } = facts;
  const answers = facts.peers.filter(({ reach }) => reach === 'answers');
  const peers = chooseCluster(
    facts,
    answers.filter((peer) => !isReplaced(facts, peer)),
  );
  const leader = peers.find(isLeader);
  const { members } = leader ?? peers.find(hasLeader) ?? peers[0] ?? store;
  const entry =
    members.find(({ peerUrls }) => haveCommonUrl(peerUrls, settings.peerUrls)) ??
    members.find(({ id }) => id === store.memberId);
  const data = classifyData(facts, peers, entry);
  const hasAnswered = ({ peerUrls }: ListedMember): boolean =>
    peers.some(({ url }) => peerUrls.includes(url));
  // This member is compared with a leader, so it counts only if no other member leads.
  const compared = leader ? peers.flatMap(({ status }) => status ?? []) : statusesOf({ facts, peers, data });
  return {
    facts,
    peers,
    members,
    entry,
    outsiders: answers.filter((peer) => !peers.includes(peer)),
    absent: votersIn(members).filter((one) => one !== entry && !hasAnswered(one)),
    serving: peers.filter(isServingVoter),
    quorum: Math.floor(votersIn(members).length / 2) + 1,
    latest: findLatest(compared),
    data,
  };
}

/** Returns a founding member that has started according to `seen`, and never according to `unseen`. */
function findUnseenStart({
  seen,
  unseen,
}: Record<'seen' | 'unseen', ListedMember[]>): ListedMember | undefined {
  const isUnseen = (id: string): boolean =>
    unseen.some((one) => one.id === id && one.name && !one.hasStarted);
  return seen.find(({ id, hasStarted }) => hasStarted && isUnseen(id));
}

interface Law {
  party: Party;
  /** Returns the evidence if the law is broken. */
  check(membership: Membership): string | false | undefined;
}

/** The laws that hold within one history. */
export const LAWS = {
  noMemberIsPastItsLeader: {
    party: 'ahead',
    check({ facts: { store }, latest, data }) {
      if (!latest || !store.hasKeys) return false;
      const keys = data === 'foreign' ? (['revision'] as const) : (['revision', 'index', 'term'] as const);
      const key = keys.find((one) => latest[one] > 0 && store[one] > latest[one]);
      return key && `it is at ${key} ${store[key]}, and its leader only at ${latest[key]}`;
    },
  },
  theOthersRememberStarts: {
    party: 'ahead',
    check({ facts: { store }, members, data }) {
      const forgotten = findUnseenStart({ seen: store.members, unseen: members });
      return (
        data === 'own' && store.hasKeys && forgotten && `the others have never seen ${forgotten.name} start`
      );
    },
  },
  thisMemberRemembersStarts: {
    party: 'self',
    check({ facts, peers, latest, data }) {
      // The token of an installed restore is random, so no other history has its cluster id.
      if (isExpectedData(facts) && facts.host.stop!.purpose === 'install') return false;
      const seen = peers.flatMap((peer) => entryOfPeer(peer) ?? []);
      const forgotten = findUnseenStart({ seen, unseen: facts.store.members });
      // A leader brings a member that is merely behind up to date.
      return data === 'own' && !latest && forgotten && `it has never seen ${forgotten.name} start`;
    },
  },
  membersLeaveOneAtATime: {
    party: 'ahead',
    check({ facts: { store }, members, data }) {
      const gone = store.members.filter(({ id }) => members.every((one) => one.id !== id));
      const names = joinWithAnd(gone.map(nameOfMember));
      return data === 'removed' && gone.length > 1 && `${names} were all removed, as by --force-new-cluster`;
    },
  },
  anEntryAddsAtMostOneRevision: {
    party: 'self',
    check({ facts: { store }, serving: [peer], data }) {
      if (data !== 'own' || store.index === 0 || store.damage || !peer) return false;
      const { compactRevision, index, revision } = peer.status;
      const isOutOfReach = compactRevision - Math.max(store.revision, 1) > Math.abs(index - store.index);
      return (
        isOutOfReach &&
        `it is at revision ${store.revision}, and its missing entries cannot reach ${revision}`
      );
    },
  },
  thisMemberHasTheHashOfTheOthers: {
    party: 'self',
    check({ facts, peers }) {
      const results = peers.map((peer) => haveSameHash(facts, peer));
      return results.includes(false) && !results.includes(true) && 'its hash differs from that of the others';
    },
  },
  theOthersHaveOneHash: {
    party: 'others',
    check: ({ peers }) =>
      peers.some((a) => peers.some((b) => haveSameHash(a, b) === false)) &&
      'the hashes of the other members differ',
  },
  aReadEndsTheLagOfThisMember: {
    party: 'self',
    check: ({ facts }) => facts.status?.staysBehind && 'it stays below the revision of another member',
  },
  aReadEndsTheLagOfTheOthers: {
    party: 'others',
    check({ peers }) {
      const behind = peers.find(({ status }) => status?.staysBehind);
      return behind && `${nameOfPeer(behind)} stays below the revision of another member`;
    },
  },
  theHostsRunOneCluster: {
    party: 'others',
    check: ({ outsiders }) =>
      outsiders.length > 0 && `a further cluster runs on ${joinWithAnd(outsiders.map(nameOfPeer))}`,
  },
  aPeerUrlHasOneProcess: {
    party: 'duplicate',
    check: ({ facts }) => facts.duplicateUrl && `another process answers at ${facts.duplicateUrl}`,
  },
  aStoppedMemberHasNoConnections: {
    party: 'duplicate',
    check({ facts, peers, entry }) {
      const isDown = !facts.isRunning && facts.unobserved === undefined;
      const isConnected = entry && peers.some(({ status }) => status?.connectedIds.includes(entry.id));
      return isDown && isConnected && 'its peers are connected to it, although it is down here';
    },
  },
} satisfies Record<string, Law>;

export function modelOf(facts: DoctorFacts): ClusterModel {
  const membership = membershipOf(facts);
  const doubts: ClusterModel['doubts'] = { self: [], ahead: [], others: [], duplicate: [] };
  for (const law of Object.values<Law>(LAWS)) {
    const evidence = law.check(membership);
    if (evidence) doubts[law.party].push(evidence);
  }
  return { ...membership, doubts };
}

/** Returns why the other voters may not have the same data. This needs no hash. */
export function findDisagreement(model: ClusterModel): string | undefined {
  const { serving, doubts } = model;
  const [first] = serving;
  if (doubts.others.length > 0 || !first) return doubts.others[0];
  const leaderCount = statusesOf(model).filter(({ role }) => role === 'leader').length;
  if (leaderCount !== 1) return 'the other members do not have one leader';
  const idsOf = ({ members }: PeerFacts): string => String(members.map(({ id }) => id).sort());
  const isOneList = serving.every((peer) => idsOf(peer) === idsOf(first));
  return isOneList ? undefined : 'the other members list different members';
}

/** Returns whether another voter may have caused the alarm CORRUPT, and no equal hashes clear them all. */
export function isOtherVoterBlamed({ serving }: ClusterModel): boolean {
  const otherIds = serving.map((peer) => entryOfPeer(peer)!.id);
  const isBlamed = serving
    .flatMap(({ status }) => status.alarms)
    .some(({ type, memberId }) => type === 'corrupt' && (!memberId || otherIds.includes(memberId)));
  return isBlamed && !serving.every((peer) => haveSameHash(serving[0]!, peer));
}
