/** Finds the other members, and asks them. Only an answer leads to further requests. */
import { isDeepStrictEqual } from 'node:util';
import { createLookup } from '../../client/lookup.ts';
import { isExpiry } from '../../client/retry.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { isLoopbackUrl } from '../../format/urls.ts';
import type { RaftPosition } from '../../member/history.ts';
import type { MemberSummary } from '../../member/summary.ts';
import type { RevisionHash } from '../../store/mvcc/hash.ts';
import { clientPairsOf, dialUrlOf, type PairFile, serverTrustOf } from '../certificates.ts';
import type { Host } from '../host.ts';
import { initialMembersOf, settingText } from '../settings/launch.ts';
import {
  askClientPort,
  askDowngrade,
  askHash,
  askMetrics,
  askPeer,
  askRelation,
  askService,
  type HashPoint,
  type MemberMetrics,
  type PeerAnswer,
  type ProbeAccess,
  type ProbeFailure,
} from './probes.ts';

/** Limit on the guessed URLs that are asked. */
const GUESSES_MAX = 32;

export interface Peer extends PeerAnswer {
  /** Its entry in its own list of members. */
  member?: Member | undefined;
  /** Set only if a client URL of that entry has answered with the id of the entry. */
  metrics?: (MemberMetrics & { clientUrl: string }) | undefined;
  /** The request at which it has stalled. Its metrics still show a leader if its disk or its database hangs. */
  stall?: 'read' | 'hash' | undefined;
  /** Its active alarms in lower case, if it has listed them. */
  alarms?: string[] | undefined;
  position?: RaftPosition | undefined;
  isDowngrading?: boolean | undefined;
  /** Whether its client port has rejected the credentials of this process. */
  hasRejectedClient?: boolean;
  /** Set if it has the id of this member's cluster, but does not accept this member. False if it has never known it. */
  hasRemoved?: boolean | undefined;
}

export const urlsOf = (members: readonly Member[] = []): string[] =>
  members.flatMap(({ peerUrls }) => peerUrls);

type Access = Record<'peer' | 'client', ProbeAccess>;

/** Returns the credentials for the peer ports and for the client ports. */
export function accessOf(
  pairs: readonly PairFile[],
  options: Pick<ProbeAccess, 'timeoutMs' | 'signal'>,
): Access {
  const clients = clientPairsOf(pairs, Date.now());
  const own = pairs.find(({ role }) => role === 'peer client') ?? pairs.find(({ role }) => role === 'peer');
  const [authorities, trust] = [own?.authorities, serverTrustOf(pairs, Date.now())].map((file) =>
    file?.certificates.length ? file : undefined,
  );
  // With one CA for both sides, a client's pair opens the peer port too.
  const forPeers = [...new Set([...(own?.pem ? [own] : []), ...clients.slice(0, 2)])];
  const lookup = createLookup(options.timeoutMs);
  return {
    peer: { ...options, lookup, pairs: forPeers, authorities },
    client: { ...options, lookup, pairs: clients.slice(0, 3), authorities: trust },
  };
}

interface Known {
  host: Host;
  data: MemberSummary;
  ownUrls: readonly string[];
  /** The URLs that certainly lead to the listeners of this member. */
  listenUrls: readonly string[];
  /** The listen URLs at which the cluster may list this member, because its advertised URLs are out of date. */
  movedUrls: readonly string[];
  storedUrls: readonly string[];
  /** URLs at which former peers may listen. */
  guessedUrls: readonly string[];
  /** Whether the data names no peers. */
  isAlone: boolean;
  ownPeer: Promise<PeerAnswer> | undefined;
}

export async function askPeers(
  { host, data, ownUrls, movedUrls, listenUrls, storedUrls, guessedUrls, isAlone, ownPeer }: Known,
  access: Access,
  givenUrls: readonly string[],
): Promise<{ peers: Peer[]; registered: PeerAnswer[]; guessed: PeerAnswer[]; ownUrls: string[] }> {
  const knownUrls = new Set(ownUrls);
  const addMovedUrls = (answer: PeerAnswer): PeerAnswer => {
    const named = answer.members?.filter(({ name }) => name === settingText(host.settings, 'name'));
    for (const url of urlsOf(named)) if (movedUrls.includes(url)) knownUrls.add(url);
    return answer;
  };
  const asked = new Map<string, Promise<Peer>>();
  // The cluster can have another URL for this member than its files, as after a move to a new host.
  const isOwn = ({ url, clusterId, members = [] }: PeerAnswer): boolean =>
    knownUrls.has(url) ||
    (clusterId === data.clusterId && urlsOf(members.filter(({ id }) => id === data.memberId)).includes(url));
  const ask = (url: string): Promise<Peer> =>
    asked.get(url) ??
    asked
      .set(
        url,
        askPeer(url, access.peer).then((answer) =>
          isOwn(addMovedUrls(answer))
            ? askIdentity(answer, { listenUrls, data, ownPeer }, access.peer)
            : askFurther(answer, data, access),
        ),
      )
      .get(url)!;
  const askListed = async (answer: PeerAnswer | undefined): Promise<unknown> =>
    Promise.all(urlsOf(answer?.members).map((url) => asked.get(url) ?? ask(url).then(askListed)));
  // k3s and RKE2 drop the setting after their first start. Its default is not a peer.
  const initial = host.settings.values.has('initial-cluster')
    ? [...initialMembersOf(host.settings).values()].flat()
    : ownUrls;
  const seeds = [...storedUrls, ...(isAlone ? initial : []), ...givenUrls];
  const guessed: PeerAnswer[] = [];
  const askGuessed = async (url: string): Promise<unknown> => {
    const answer = addMovedUrls(await askPeer(dialUrlOf(url), access.peer));
    guessed.push(answer);
    const mayBeRival = ownPeer !== undefined && answer.clusterId !== data.clusterId;
    return (
      (isAlone || mayBeRival) && urlsOf(answer.members).some((one) => knownUrls.has(one)) && askListed(answer)
    );
  };
  await Promise.all([
    ...seeds.map((url) => ask(url).then(askListed)),
    ...[...new Set([...initial, ...guessedUrls])]
      .filter((url) => !seeds.includes(url))
      .slice(0, GUESSES_MAX)
      .map(askGuessed),
    ownPeer?.then(askListed),
  ]);
  const all = await Promise.all(asked.values());
  return {
    peers: all.filter((peer) => !isOwn(peer)),
    registered: all.filter(isOwn),
    guessed,
    ownUrls: [...knownUrls],
  };
}

export async function findAnswering(urls: readonly string[], access: ProbeAccess): Promise<string[]> {
  const failures = await Promise.all(urls.map((url) => askClientPort(url, access)));
  return urls.filter((_, at) => !failures[at]);
}

/** Asks the client ports of the stored members. They can be open although the peer ports are blocked. */
export async function askClientPorts(
  { schema, memberId }: MemberSummary,
  access: ProbeAccess,
): Promise<{ ledMembers: Member[]; occupiedIds: bigint[] }> {
  const others = schema?.members.filter(({ id }) => id !== memberId) ?? [];
  const answers = await Promise.all(
    others.flatMap(({ id: askedId, clientUrls, peerUrls: [peerUrl = ''] }) =>
      clientUrls.map(async (url) => ({ askedId, ...(await askMetrics(atHostOf(peerUrl, url), access)) })),
    ),
  );
  return {
    ledMembers: others.filter(
      ({ id, isLearner }) =>
        !isLearner && answers.some((one) => 'id' in one && one.id === id && one.hasLeader),
    ),
    occupiedIds: answers.flatMap((one) =>
      ('id' in one ? one.id !== memberId : one.kind === 'rejected') ? one.askedId : [],
    ),
  };
}

/** Moves a client URL that is valid only on the member's own host, such as one with 0.0.0.0, to the host of its peer URL. */
function atHostOf(peerUrl: string, clientUrl: string): string {
  const [host, clientHost = ''] = [peerUrl, clientUrl].map((url) => URL.parse(url)?.hostname);
  return host && isLoopbackUrl(dialUrlOf(clientUrl)) && !isLoopbackUrl(dialUrlOf(peerUrl))
    ? clientUrl.replace(clientHost, host)
    : clientUrl;
}

/** Another member can have taken over the address. etcd logs a warning for the request, so a listen URL is not asked. */
async function askIdentity(
  answer: PeerAnswer,
  { listenUrls, data, ownPeer }: Pick<Known, 'listenUrls' | 'data' | 'ownPeer'>,
  access: ProbeAccess,
): Promise<PeerAnswer> {
  const { url, members = [] } = answer;
  const id = data.memberId ?? members.find(({ peerUrls }) => peerUrls.includes(url))?.id;
  if (listenUrls.includes(url) || members.every((one) => one.id !== id)) return answer;
  return {
    ...answer,
    isOtherMember: members.length > 1 && (await askRelation(answer, id!, access)) === 'peer',
    isOtherProcess: await haveDifferentLists(answer, await ownPeer, access),
  };
}

/** Both URLs are asked again, because the list of one process can change between two requests. */
async function haveDifferentLists(
  a: PeerAnswer,
  b: PeerAnswer | undefined,
  access: ProbeAccess,
): Promise<boolean> {
  if (!b?.members || isDeepStrictEqual(a.members, b.members)) return false;
  const isUnchanged = async ({ url, members }: PeerAnswer): Promise<boolean> =>
    isDeepStrictEqual((await askPeer(url, access)).members, members);
  return (await Promise.all([a, b].map(isUnchanged))).every(Boolean);
}

/** Asks the client port of a member that has answered on its peer port. */
export async function askFurther(
  answer: PeerAnswer,
  { clusterId, memberId, schema }: MemberSummary,
  access: Access,
): Promise<Peer> {
  const member = answer.members?.find(({ peerUrls }) => peerUrls.includes(answer.url));
  const isInDoubt =
    answer.clusterId === clusterId &&
    (answer.members?.every(({ id }) => id !== memberId) || schema?.removedMembers.includes(memberId!));
  const [relation, ...all] = await Promise.all([
    isInDoubt && memberId !== undefined ? askRelation(answer, memberId, access.peer) : undefined,
    ...(member?.clientUrls ?? [])
      .map((url) => atHostOf(answer.url, url))
      .map(async (clientUrl) => ({
        ...(await askMetrics(clientUrl, access.client)),
        clientUrl,
      })),
  ]);
  const ofMember = all.flatMap((one) => ('id' in one && one.id === member!.id ? one : []));
  const metrics = ofMember.find(({ distrust }) => distrust === undefined) ?? ofMember[0];
  const hasRejectedClient = all.some((one) => 'kind' in one && one.kind === 'rejected');
  const [service, isDowngrading] = metrics?.hasLeader
    ? await Promise.all([askService(metrics.clientUrl, access.client), askDowngrade(answer.url, access.peer)])
    : [];
  const isStalled = metrics
    ? service?.failure && isExpiry(service.failure)
    : all.some((one) => 'kind' in one && one.kind === 'silent' && one.sourceAddress);
  return {
    ...answer,
    member,
    metrics,
    hasRejectedClient,
    hasRemoved: relation && relation !== 'peer' ? relation === 'removed' : undefined,
    isDowngrading,
    alarms: service?.alarms,
    position: service?.position,
    stall: isStalled ? 'read' : undefined,
  };
}

/** A member to ask for its hash. */
interface HashSource {
  id: bigint;
  /** Its peer URL. */
  url: string;
  access: ProbeAccess;
}

/**
 * Asks for the hashes. A damaged page makes a member drop the request and stall. So they are asked one at a time, and none
 * after the first that does not answer. `failure` describes that one.
 */
export async function askHashes(
  members: readonly HashSource[],
  point: HashPoint,
): Promise<{ hashes: Map<bigint, RevisionHash>; failure?: ProbeFailure & { url: string } }> {
  const hashes = new Map<bigint, RevisionHash>();
  for (const { id, url, access } of members) {
    const answer = await askHash(url, point, access);
    if (answer && 'kind' in answer) return { hashes, failure: { ...answer, url } };
    if (answer) hashes.set(id, answer);
  }
  return { hashes };
}
