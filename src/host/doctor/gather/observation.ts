/** Observes a host once: first its files, and then the answers of the members. Nothing is written or locked. */
import { join } from 'node:path';
import { MEMBER_DIRECTORY } from '../../../format/datadir.ts';
import {
  listPastMembers,
  type MemberSummary,
  readMemberSummary,
  withRaftMembers,
} from '../../../datadir/summary.ts';
import { parseVersion } from '../../../store/versions.ts';
import { dialUrlOf, dialUrlsOf, type PairFile, readPairFiles } from '../../certificates.ts';
import { dataDirOf, type Host, hostWalDirOf } from '../../host.ts';
import { ownUrlsOf } from '../../listeners.ts';
import { type LoggedRun, readRuns } from '../../log.ts';
import {
  findOutdatedProcess,
  HEALTH_FLAGS,
  isBridged,
  type MachineFacts,
  readHostVersion,
  readMachine,
  readRunningHost,
  urlsOnInterfaces,
  withLoadedPorts,
} from '../../machine.ts';
import { initialMembersOf, settingList } from '../../settings/launch.ts';
import { readReplaced } from '../../replaced.ts';
import { formatId } from '../../../format/ids.ts';
import type { InstalledVersion } from '../../program.ts';
import { type NearbyMember, readNearbyMembers } from './nearby.ts';
import { guessNeighbourUrls } from './neighbours.ts';
import {
  accessOf,
  askPeers,
  type PeerResults,
  type PeerSearch,
  peerUrlsIn,
  type PortAccess,
} from './peers.ts';
import { askClientPort, askPeer, type PeerAnswer, type ProbeAccess, type ProbeFailure } from './probes.ts';
import { askStatus, type StatusAnswer } from './status.ts';
import { type InactiveUnit, readImageError, readInactiveUnits } from './units.ts';

export interface ObserveOptions {
  /** Deadline of each request. */
  timeoutMs: number;
  /** Further peer URLs to ask. */
  peerUrls: readonly string[];
  /** Whether to leave out the former peers of replaced clusters, whose hosts may never answer. */
  isQuick?: boolean;
  signal: AbortSignal | undefined;
}

/** The answers of this member. */
interface OwnAnswers extends StatusAnswer {
  peerAnswer?: PeerAnswer | undefined;
  /** The failure of the host's most important client, which is the API server if there is one. */
  clientFailure?: ProbeFailure | undefined;
}

/** The input of the local checks. Unlike the facts, it has keys, and is never printed. */
export interface Observation extends PeerResults {
  host: Host;
  /** The files of the unit, if they no longer describe its etcd. `host` is then the running process. */
  editedHost?: Host;
  nowMs: number;
  /** Time before the first request. */
  beganMs: number;
  version: InstalledVersion | undefined;
  /** Undefined for the files of another machine. No member is asked then. */
  machine: MachineFacts | undefined;
  isRunning: boolean;
  pairs: PairFile[];
  access: PortAccess;
  data: MemberSummary;
  nearby: NearbyMember[];
  replacedIds: string[];
  /** The peer URLs of this member, and those of all members that its data and its settings name. */
  ownUrls: string[];
  namedUrls: string[];
  own: OwnAnswers;
  runs: LoggedRun[];
  inactiveUnits: InactiveUnit[];
  imageError: string | undefined;
}

export async function observe(host: Host, options: ObserveOptions): Promise<Observation> {
  const { signal } = options;
  const beganMs = Date.now();
  const machine = host.root.isForeign ? undefined : await readMachine(host);
  const running = findOutdatedProcess(host, machine);
  if (running)
    return { ...(await observe({ ...running, clients: host.clients }, options)), editedHost: host };

  const pairs = await readPairFiles(host);
  const paths = { memberDir: join(dataDirOf(host), MEMBER_DIRECTORY), walDir: hostWalDirOf(host) };
  const data = await withRaftMembers(readMemberSummary(paths), paths, signal);
  const members = data.schema?.members.length ? data.schema.members : listPastMembers(paths);
  const nearby = readNearbyMembers(host);
  const ownUrls = ownUrlsOf({ host, machine }, members, data.memberId);
  // k3s and RKE2 drop the setting after their first start. Its default is not a peer.
  const initialUrls = host.settings.values.has('initial-cluster')
    ? [...initialMembersOf(host.settings).values()].flat()
    : [];

  const access = accessOf(pairs, { ...options, connectTo: host.network?.connectTo });
  // Without the right to see the processes, only an answer shows that the listener is etcd.
  const mayRun =
    machine && (machine.pid !== undefined || machine.portHolders.some(({ pid }) => pid === undefined));
  const loaded = withLoadedPorts(host, machine?.pid === undefined ? undefined : readRunningHost(machine.pid));
  const ownAnswer = mayRun ? askOwnPeerPort(loaded, machine, access.peer) : undefined;
  const isAlone = (data.schema?.members.length ?? 0) <= 1 || data.wal === 'absent';
  const replaced = data.clusterId === undefined ? [] : readReplaced(host, [formatId(data.clusterId)]);
  const replacedIds = replaced.map(({ clusterId }) => clusterId);
  const search: PeerSearch = {
    settings: host.settings,
    data,
    ownUrls,
    ownAnswer,
    seedUrls: [...peerUrlsIn(members), ...(isAlone ? initialUrls : []), ...options.peerUrls],
    guessedUrls: [
      ...(options.isQuick ? [] : replaced.flatMap(({ peerUrls }) => peerUrls)),
      ...(machine && isAlone ? await guessPeerUrls(host, machine, nearby) : []),
    ],
    replacedIds,
  };
  const isPodDown = host.kind === 'kubeadm' && !mayRun;
  const [version, runs, inactiveUnits, imageError, own, peerAnswer, results] = await Promise.all([
    readHostVersion(host),
    readRuns(host),
    readInactiveUnits(host),
    isPodDown ? readImageError(host) : undefined,
    mayRun ? askOwnClientPort(loaded, pairs, access.client) : undefined,
    ownAnswer,
    machine ? askPeers(search, access) : { peers: [], answers: [], atOwnUrls: [] },
  ]);
  const isIdentified = own?.metrics !== undefined && own.metrics.id === (data.memberId ?? own.metrics.id);
  const isRunning = machine?.pid !== undefined || isIdentified;
  // The ports here can be those of another etcd if this one has a network of its own.
  const isReachable = isRunning && (isIdentified || machine?.sharesNetwork === true || isBridged(host));
  return {
    ...results,
    host,
    nowMs: Date.now(),
    beganMs,
    version: version ?? parseVersion(peerAnswer?.release ?? ''),
    machine,
    isRunning,
    pairs,
    access,
    data,
    nearby,
    replacedIds,
    ownUrls,
    namedUrls: [...peerUrlsIn(members), ...initialUrls],
    own: isReachable ? { ...own, peerAnswer } : {},
    runs,
    inactiveUnits,
    imageError,
  };
}

/** A member that has lost its data may know no peer. Old data nearby names them, and they keep calling this host. */
async function guessPeerUrls(
  { settings }: Host,
  machine: MachineFacts,
  nearby: NearbyMember[],
): Promise<string[]> {
  const formerUrls = nearby.flatMap(({ data }) => peerUrlsIn(data.schema?.members));
  const namesNoPeer = initialMembersOf(settings).size === 1;
  const neighbourUrls = namesNoPeer
    ? await guessNeighbourUrls(settingList(settings, 'initial-advertise-peer-urls'))
    : [];
  return [...formerUrls, ...machine.callerUrls, ...neighbourUrls];
}

/** etcd rejects a peer whose certificate is not for the address from which it calls, and that may exclude the loopback. */
async function askOwnPeerPort(
  { settings }: Host,
  { addresses }: MachineFacts,
  access: ProbeAccess,
): Promise<PeerAnswer> {
  const listened = settingList(settings, 'listen-peer-urls');
  const ask = (url: string): Promise<PeerAnswer> => askPeer(url, { ...access, authorities: undefined });
  const first = await ask(dialUrlOf(listened[0] ?? ''));
  if (first.members || first.failure?.kind === 'silent') return first;
  const urls = new Set(listened.flatMap((url) => urlsOnInterfaces(url, addresses)));
  urls.delete(first.url);
  return (await Promise.all([...urls].map(ask))).find(({ members }) => members) ?? first;
}

async function askOwnClientPort(
  host: Host,
  pairs: readonly PairFile[],
  access: ProbeAccess,
): Promise<OwnAnswers> {
  const [metricsUrl] = dialUrlsOf(host, ...HEALTH_FLAGS);
  const [clientUrl = ''] = dialUrlsOf(host, 'listen-client-urls');
  // The other pairs of the host must not hide that the one client which matters is rejected.
  const ofApiServer = pairs.filter(({ role, pem }) => role === 'API server' && pem);
  const [answer, clientFailure] = await Promise.all([
    askStatus({ clientUrl, metricsUrl, settings: host.settings }, access),
    askClientPort(clientUrl, ofApiServer.length > 0 ? { ...access, pairs: ofApiServer } : access),
  ]);
  return { ...answer, clientFailure };
}
