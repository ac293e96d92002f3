/** Finds the other members, and asks them. Only an answer leads to further requests, so silent peers cost one timeout. */
import { createLookup } from '../../../client/lookup.ts';
import { formatId } from '../../../format/ids.ts';
import type { Member } from '../../../format/proto/member-json.ts';
import type { MemberSummary } from '../../../datadir/summary.ts';
import { clientPairsOf, dialUrlOf, type PairFile, serverTrustOf } from '../../certificates.ts';
import type { EtcdSettings } from '../../settings/launch.ts';
import type { ListedMember, PeerFacts } from '../facts.ts';
import { haveCommonUrl } from '../model.ts';
import { atHostOf } from '../../../format/urls.ts';
import {
  askDowngrade,
  askPeer,
  askRelation,
  describeDistrust,
  type PeerAnswer,
  type ProbeAccess,
} from './probes.ts';
import { askStatus, type StatusAnswer } from './status.ts';

/** Limit on the guessed URLs that are asked. */
const GUESSES_MAX = 32;

export const peerUrlsIn = (members: readonly Member[] = []): string[] =>
  members.flatMap(({ peerUrls }) => peerUrls);

/** A member publishes its client URLs at its first start. The founders of a cluster have their names before that. */
export const toListedMember = ({ id, name, peerUrls, clientUrls, isLearner }: Member): ListedMember => ({
  id: formatId(id),
  name,
  peerUrls,
  isLearner,
  hasStarted: clientUrls.length > 0,
});

export type PortAccess = Record<'peer' | 'client', ProbeAccess>;

/** Returns the credentials for the peer ports and for the client ports. */
export function accessOf(
  pairs: readonly PairFile[],
  options: Pick<ProbeAccess, 'timeoutMs' | 'signal' | 'connectTo'>,
): PortAccess {
  const clients = clientPairsOf(pairs, Date.now());
  const own = pairs.find(({ role }) => role === 'peer client') ?? pairs.find(({ role }) => role === 'peer');
  // Without a CA, this host can check no certificate but its own.
  const [authorities, trust] = [own?.authorities, serverTrustOf(pairs, Date.now())].map((file) =>
    file?.certificates.length && !('role' in file) ? file : undefined,
  );
  // With one CA for both sides, a client's pair opens the peer port too.
  const forPeers = [...new Set([...(own?.pem ? [own] : []), ...clients.slice(0, 2)])];
  const shared = {
    timeoutMs: options.timeoutMs,
    signal: options.signal,
    connectTo: options.connectTo,
    lookup: createLookup(options.timeoutMs),
  };
  return {
    peer: { ...shared, pairs: forPeers, authorities },
    client: { ...shared, pairs: clients.slice(0, 3), authorities: trust },
  };
}

export interface PeerSearch {
  settings: EtcdSettings;
  data: MemberSummary;
  /** The URLs under which a cluster may list this member. */
  ownUrls: readonly string[];
  /** The URLs of known members. */
  seedUrls: readonly string[];
  /** URLs at which former peers may listen. A cluster there counts only if it lists this host, or is a replaced one. */
  guessedUrls: readonly string[];
  replacedIds: readonly string[];
  /** The answer of this member's own peer port, whose list can be later than its files. */
  ownAnswer: Promise<PeerAnswer> | undefined;
}

export interface PeerResults {
  peers: PeerFacts[];
  /** The answers of their peer ports, with the details of TLS. */
  answers: PeerAnswer[];
  /** The answers at the URLs of this member. */
  atOwnUrls: PeerAnswer[];
}

export async function askPeers(search: PeerSearch, access: PortAccess): Promise<PeerResults> {
  const { data, ownUrls, seedUrls, guessedUrls, ownAnswer } = search;
  // The cluster can have another URL for this member than its files, as after a move to a new host.
  const isOwn = ({ url, clusterId, members = [] }: PeerAnswer): boolean => {
    const entry =
      members.find(({ peerUrls }) => haveCommonUrl(peerUrls, ownUrls)) ??
      members.find(({ id }) => id === data.memberId);
    return ownUrls.includes(url) || (clusterId === data.clusterId && entry?.peerUrls.includes(url) === true);
  };
  const asked = new Map<string, Promise<{ answer: PeerAnswer; peer: PeerFacts | undefined }>>();
  const askUrl = async (url: string): Promise<unknown> => {
    if (asked.has(url)) return undefined;
    const asking = askPeer(url, access.peer);
    const described = asking.then(async (answer) => ({
      answer,
      peer: isOwn(answer) ? undefined : await describePeer(answer, search, access),
    }));
    asked.set(url, described);
    return await Promise.all([asking.then(askListed), described]);
  };
  const askListed = (answer: PeerAnswer): Promise<unknown> =>
    Promise.all(peerUrlsIn(answer.members).map(askUrl));
  const askGuessed = async (url: string): Promise<unknown> => {
    const answer = await askPeer(dialUrlOf(url), access.peer);
    const isReplaced =
      answer.clusterId !== undefined && search.replacedIds.includes(formatId(answer.clusterId));
    const listsHost = peerUrlsIn(answer.members).some((one) => ownUrls.includes(one));
    return (isReplaced || listsHost) && (await askListed(answer));
  };
  const guesses = [...new Set(guessedUrls)].filter((url) => !seedUrls.includes(url)).slice(0, GUESSES_MAX);
  await Promise.all([...seedUrls.map(askUrl), ...guesses.map(askGuessed), ownAnswer?.then(askListed)]);
  const results = await Promise.all(asked.values());
  return {
    peers: withoutAliases(results.flatMap(({ peer }) => peer ?? [])),
    answers: results.flatMap(({ answer, peer }) => (peer ? answer : [])),
    atOwnUrls: results.flatMap(({ answer, peer }) => (peer ? [] : answer)),
  };
}

/** Keeps one answer of each member, which can have several URLs, and further names that its cluster does not list. */
function withoutAliases(peers: PeerFacts[]): PeerFacts[] {
  const urlsOf = ({ url, members }: PeerFacts): string[] =>
    members.find(({ peerUrls }) => peerUrls.includes(url))?.peerUrls ?? [];
  const listed = peers.filter((peer) => urlsOf(peer).length > 0);
  const originalOf = (peer: PeerFacts): PeerFacts | undefined =>
    peer.members.length > 0 && !listed.includes(peer)
      ? listed.find(({ clusterId }) => clusterId === peer.clusterId)
      : listed.find((one) => urlsOf(one).includes(peer.url));
  return peers
    .filter((peer) => (originalOf(peer) ?? peer) === peer)
    .sort((a, b) => a.url.localeCompare(b.url));
}

/** Returns the answer of the best client URL at which that member answers. */
export async function askClientUrls(
  member: Pick<Member, 'id' | 'peerUrls' | 'clientUrls'>,
  settings: EtcdSettings | undefined,
  access: ProbeAccess,
): Promise<StatusAnswer> {
  const urls = member.clientUrls.map((url) => atHostOf(member.peerUrls[0] ?? '', url));
  const answers = await Promise.all(urls.map((clientUrl) => askStatus({ clientUrl, settings }, access)));
  const own = answers.filter(({ metrics }) => metrics?.id === member.id);
  const best = own.find(({ metrics }) => metrics!.distrust === undefined) ?? own[0];
  if (!best) return { problem: `its client port: ${answers[0]?.problem ?? 'no answer as this member'}` };
  const { distrust } = best.metrics!;
  return distrust ? { ...best, problem: `its client port: ${describeDistrust(distrust)}` } : best;
}

function reachOf({ members, distrust, failure }: PeerAnswer): PeerFacts['reach'] {
  if (members && !distrust) return 'answers';
  if (!distrust && !failure?.isAboutCertificate) return 'silent';
  const hasExpired =
    distrust === 'CERT_HAS_EXPIRED' || Date.parse(failure?.certificate?.validTo ?? '') < Date.now();
  return hasExpired ? 'expired' : 'untrusted';
}

async function describePeer(
  answer: PeerAnswer,
  { data, settings }: PeerSearch,
  access: PortAccess,
): Promise<PeerFacts> {
  const { url, members = [], clusterId, distrust, failure } = answer;
  const reach = reachOf(answer);
  const member = (answer.members ?? data.schema?.members)?.find(({ peerUrls }) => peerUrls.includes(url));
  const { status, metrics, problem } = member ? await askClientUrls(member, settings, access.client) : {};
  if (status?.reads && reach === 'answers') status.isDowngrading = await askDowngrade(url, access.peer);
  const { memberId } = data;
  const isUnlisted = clusterId === data.clusterId && members.every(({ id }) => id !== memberId);
  const relation = isUnlisted && memberId !== undefined && (await askRelation(answer, memberId, access.peer));
  // A member that serves no read may only be behind the entry that has added this one.
  const hasNeverKnown = relation === 'unknown' && (status?.reads || members.length === 1);
  return {
    url,
    reach,
    ...(failure?.isRefused && { isRefused: true }),
    problem: reach === 'answers' ? problem : distrust ? describeDistrust(distrust) : failure?.reason,
    clusterId: clusterId === undefined ? undefined : formatId(clusterId),
    members: members.map(toListedMember),
    knowsUs: relation === 'removed' ? relation : hasNeverKnown ? 'never' : undefined,
    release: answer.release ?? metrics?.release,
    clusterVersion: answer.clusterVersion,
    status,
  };
}
