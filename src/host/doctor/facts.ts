/**
 * Gathers the facts about a host once. Requests run in parallel, and only an answer leads to further requests, so
 * silent peers cost one timeout. Nothing is written or locked.
 */
import type { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { isDirectory, isFile, listNames } from '../../bytes/disk/directory.ts';
import type { VerifyReport } from '../../check/report.ts';
import { isSameFile } from '../../bytes/disk/open-file-holders.ts';
import { openFile } from '../../bytes/disk/source.ts';
import { ToolError } from '../../errors.ts';
import { MEMBER_DIRECTORY, SNAP_DIRECTORY, WAL_DIRECTORY } from '../../format/datadir.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { findStrayEntry, memberDatabaseOf } from '../../member/paths.ts';
import {
  hasMissedJoin,
  hasShrunkToOne,
  listPastMembers,
  type MemberSummary,
  readMemberSummary,
  withRaftMembers,
} from '../../member/summary.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { EMPTY_STORE_REVISION, hasWriteAfter } from '../../store/mvcc/newest-revision.ts';
import type { RevisionHash } from '../../store/mvcc/hash.ts';
import type { MinorVersion } from '../../store/versions.ts';
import { type PairFile, readPairFiles, readSigningCa, type RevocationList } from '../certificates.ts';
import { dataDirOf, type Host, hostWalDirOf, localPathIn } from '../host.ts';
import { type LoggedRun, readRuns, withoutPendingRun } from '../log.ts';
import type { MissingMount } from '../mounts.ts';
import { startTimeOf } from '../processes.ts';
import { initialMembersOf, settingList, settingText } from '../settings/launch.ts';
import { movedUrlsOf, ownUrlsOf, peerListenUrlsOf } from './listeners.ts';
import {
  findOutdatedProcess,
  type MachineFacts,
  readHostVersion,
  readMachine,
  readRunningHost,
  withLoadedPorts,
} from './machine.ts';
import { askOwn, askOwnPeerPort, type OwnAnswers, pollUntil } from './own-member.ts';
import { accessOf, askClientPorts, askPeers, findAnswering, type Peer, urlsOf } from './peers.ts';
import type { PeerAnswer } from './probes.ts';
import {
  type Denial,
  type DiskSpace,
  type FileTimes,
  findBrokenLinks,
  findDanglingLink,
  findDenials,
  findMissingFiles,
  findUncreatable,
  findUncreatableLogs,
  findUnmounted,
  isWalParentClosed,
  readDiskSpace,
  readFileTimes,
  readRevocationLists,
} from './storage.ts';

/** Time after which a member that keeps starting and ending counts as stopped. */
const REPEAT_MS_MAX = 3000;

/** A restored member that lies one directory too deep or too high in the data directory, and has never run. */
export interface NestedMember {
  memberDir: string;
  revision: number;
  /** Whether the member that etcd uses is missing, or was created after this one. */
  isOlder: boolean;
  /** Whether it has a write that the member in use cannot have. A bump is not a write. */
  isAhead: boolean;
}

export interface MemberRevision {
  name: string;
  revision: number;
}

export interface HostFacts {
  host: Host;
  /** The files of the unit, if they no longer describe its etcd. `host` is then the running process. */
  editedHost?: Host;
  nowMs: number;
  version: MinorVersion | undefined;
  pairs: PairFile[];
  /** The CA from which kubeadm can issue certificates here. */
  signingCa: X509Certificate | undefined;
  denials: Denial[];
  missingFiles: string[];
  brokenLinks: ReturnType<typeof findBrokenLinks>;
  revocationLists: RevocationList[];
  /** The same for the running process, which ignores later edits of its settings and CA files. */
  loaded:
    | (Pick<HostFacts, 'host' | 'pairs' | 'missingFiles' | 'revocationLists'> & { changedCaFiles: string[] })
    | undefined;
  /** Directories of the data that are absent, and that etcd's user may not create. */
  uncreatable: string[];
  uncreatableLogs: string[];
  /** Whether that user may not create a WAL at `wal-dir`. */
  isWalParentClosed: boolean;
  disks: DiskSpace[];
  /** A mount of the data that is missing. */
  unmounted: MissingMount | undefined;
  danglingLink: ReturnType<typeof findDanglingLink>;
  data: MemberSummary;
  /** Set if the data is that of another member. `data` then has no member id. */
  copiedFrom: Member | undefined;
  nested: NestedMember | undefined;
  times: FileTimes;
  /** The members that have run on the WALs in `times.newerSiblings`, and the names of all members there. */
  siblingMembers: Array<{
    dataDir: string;
    id: bigint | undefined;
    clusterId?: bigint | undefined;
    names: string[];
    revision?: number | undefined;
  }>;
  /** The directory in `times.olderMemberDirs` that has the highest revision of this member. */
  formerData: { memberDir: string; revision: number } | undefined;
  /** The same for the directories on which it has run since this one was created. */
  laterData?: HostFacts['formerData'];
  /** Undefined for the files of another machine. No member is asked then. */
  machine: MachineFacts | undefined;
  isRunning: boolean;
  /** The peer URLs of this member, from its data, its settings, and its entry in the lists of the peers. */
  ownUrls: string[];
  /** The peer URLs of all members that the data names. */
  storedUrls: string[];
  /** Whether the database is lost, and the other files have the removal of all members but one. */
  isLastMember?: boolean;
  own: OwnAnswers;
  /** The answers at all other known peer URLs. */
  peers: Peer[];
  /** Whether this member is alone in its data, and peers with its cluster id list a member that it has never known. */
  hasMissedJoin: boolean;
  /** The answers at the URLs under which the cluster knows this member. */
  registered: PeerAnswer[];
  /** The answers at the URLs that may be those of former peers. */
  guessed: PeerAnswer[];
  /** The other voters in the data that report a leader on their client ports. */
  ledMembers: Member[];
  /** The other members at whose client URL a server answers, even one with another id. */
  occupiedIds: bigint[];
  /** The peer URLs that the operator has passed. */
  givenUrls: readonly string[];
  /** An entry beside the data at which etcd exits. */
  strayEntry: ReturnType<typeof findStrayEntry>;
  runs: LoggedRun[];
  /** Whether this process got so little CPU time that a timeout proves nothing about a member. */
  wasStalled: boolean;
  /** Hashes at one revision, by member id. Absent if they were not compared. */
  hashes?: Map<bigint, RevisionHash>;
  /** The same for the other members alone. They are compared only before a replacement or a start. */
  hashesOfOthers?: Map<bigint, RevisionHash>;
  /** Set if members stay below the revision of another one, although they have applied all committed entries. */
  revisionGap?: { ahead: MemberRevision; behind: MemberRevision[] };
  /** Whether the WAL confirms every key of the database. It is checked only if the hashes differ. */
  isConfirmedByWal?: boolean;
  /** Whether that check has found damage. */
  isProvenCorrupt?: boolean;
  /** A WAL in the data directory that fits the database better than the one in `wal-dir`. */
  strandedWalDir?: string | undefined;
  /** Set if a later remedy starts etcd. */
  isStartDeferred?: boolean;
  /** The full check of the files. Absent if it was not needed. */
  verify?: VerifyReport;
  /** The last committed entry in the WAL. It is read only with the full check. */
  walCommitIndex?: number | undefined;
  /** The highest revision in any page of the database. It is read only if the full check finds damage. */
  scannedRevision?: number | undefined;
}

export interface GatherOptions {
  /** Deadline of each request. */
  timeoutMs: number;
  /** Further peer URLs to ask. */
  peerUrls?: readonly string[] | undefined;
  signal: AbortSignal | undefined;
}

/** Gathers again while etcd starts or ends meanwhile, because the facts would mix two of its runs. */
export async function gatherFacts(host: Host, options: GatherOptions): Promise<HostFacts> {
  const startMs = Date.now();
  for (;;) {
    const facts = await gatherOnce(host, options);
    // The peers need a moment to connect after a start, a partition or a change of the URL.
    const awaitsPeers = facts.own.health?.isHealthy && facts.peers.some(({ metrics }) => metrics);
    const isSettled = (now: MachineFacts | undefined): boolean => !awaitsPeers || !now?.isPeerPortIdle;
    const after =
      facts.machine && (await pollUntil(() => readMachine(facts.host), isSettled, { ...options, startMs }));
    if (!after) return facts;
    if (!after.isPeerPortIdle) facts.machine!.isPeerPortIdle = false;
    // A change of segments leaves etcd without a next one for a moment.
    if (!after.lacksNextSegment) facts.machine!.lacksNextSegment = false;
    const runs = withoutPendingRun(facts.runs, startMs);
    if (haveSameProcesses(facts.machine!, after)) return facts.isRunning ? facts : { ...facts, runs };
    if (Date.now() < startMs + REPEAT_MS_MAX && !options.signal?.aborted) continue;
    const machine = {
      ...after,
      pid: undefined,
      portHolders: [],
      lockHolders: [],
      detached: [],
      replacedVolumes: [],
    };
    return { ...facts, machine, runs, isRunning: false, own: {} };
  }
}

function haveSameProcesses(a: MachineFacts, b: MachineFacts): boolean {
  const textOf = ({ pid, portHolders, lockHolders, detached }: MachineFacts): string =>
    JSON.stringify([pid, portHolders, lockHolders, detached]);
  return textOf(a) === textOf(b);
}

async function gatherOnce(host: Host, options: GatherOptions): Promise<HostFacts> {
  const machine = host.root.isForeign ? undefined : await readMachine(host);
  const running = findOutdatedProcess(host, machine);
  if (running)
    return { ...(await gatherOnce({ ...running, clients: host.clients }, options)), editedHost: host };
  const pairs = readPairFiles(host);
  const paths = { memberDir: join(dataDirOf(host), MEMBER_DIRECTORY), walDir: hostWalDirOf(host) };
  const asStored = readMemberSummary(paths);
  const summary = await withRaftMembers(asStored, paths, options.signal);
  const copiedFrom = findOtherOwner(host, summary);
  const { memberId: _, ...anonymous } = summary;
  const data: MemberSummary = copiedFrom ? anonymous : summary;
  const members = data.schema?.members.length ? data.schema.members : listPastMembers(paths);
  const storedUrls = [...new Set(urlsOf(members))];
  const ownUrls = ownUrlsOf({ host, machine }, members, data.memberId);
  const times = readFileTimes(host, {
    isSkeleton: data.wal === 'absent' || (data.wal === 'unused' && data.isBootstrapped === true),
  });
  const { formerUrls, ...nearby } = readNearby(times, data);
  const local = {
    signingCa: pairs.flatMap(
      ({ role, path }) => (role !== 'API server' && readSigningCa(dirname(path))) || [],
    )[0],
    brokenLinks: findBrokenLinks(host),
    denials: findDenials(host, pairs),
    missingFiles: findMissingFiles(host),
    revocationLists: readRevocationLists(host),
    loaded: machine?.pid === undefined ? undefined : readLoaded(host, machine.pid, pairs),
    uncreatable: findUncreatable(host),
    uncreatableLogs: findUncreatableLogs(host),
    unmounted: findUnmounted(host),
    danglingLink: findDanglingLink(host),
    isWalParentClosed: isWalParentClosed(host),
    disks: readDiskSpace(host),
    nested: findNested(host, data),
    strandedWalDir: findStrandedWal(paths, asStored),
    strayEntry: data.accessError !== undefined || isProxy(host, data) ? undefined : findStrayIfVisible(paths),
    times,
    ...nearby,
    copiedFrom,
  };

  const access = accessOf(pairs, options);
  // Without the right to see the processes, only an answer shows that the listener is etcd.
  const mayRun =
    machine !== undefined &&
    (machine.pid !== undefined || machine.portHolders.some(({ pid }) => pid === undefined));
  const serving = withLoadedPorts(host, local.loaded?.host);
  const ownPeer = mayRun ? askOwnPeerPort(serving, machine, access.peer) : undefined;
  const isAlone = (data.schema?.members.length ?? 0) <= 1 || data.wal === 'absent';
  const guessedUrls =
    isAlone || mayRun ? [...formerUrls, ...guessUrls({ host, machine, storedUrls }, isAlone)] : [];
  const listenUrls = peerListenUrlsOf({ host, machine });
  const movedUrls = movedUrlsOf({ host, machine }, listenUrls);
  const known = { host, data, ownUrls, movedUrls, listenUrls, storedUrls, guessedUrls, isAlone, ownPeer };
  const delays = monitorEventLoopDelay();
  delays.enable();
  const [version, runs, own, answered, ofClientPorts, redirectedUrls] = await Promise.all([
    readHostVersion(host, options.timeoutMs),
    readRuns(host, options.timeoutMs),
    mayRun ? askOwn(serving, { data, pairs, loaded: local.loaded }, access.client) : {},
    machine ? askPeers(known, access, options.peerUrls ?? []) : { peers: [], registered: [], guessed: [] },
    machine ? askClientPorts(data, access.client) : { ledMembers: [], occupiedIds: [] },
    findAnswering(machine?.deadClientUrls.urls ?? [], access.client),
  ]);
  const answers: OwnAnswers = { ...own, redirectedUrls, peer: await ownPeer };
  delays.disable();
  const isIdentified =
    answers.metrics !== undefined && answers.metrics.id === (data.memberId ?? answers.metrics.id);
  const isRunning = machine?.pid !== undefined || isIdentified;
  const listed = answered.peers.flatMap((one) => (one.clusterId === data.clusterId && one.members) || []);
  return {
    host,
    nowMs: Date.now(),
    version,
    pairs,
    ...local,
    data,
    machine,
    isRunning,
    ownUrls,
    storedUrls,
    isLastMember: hasShrunkToOne(members),
    own: isRunning && (isIdentified || machine?.sharesNetwork !== false) ? answers : {},
    ...answered,
    hasMissedJoin: hasMissedJoin(paths, data, listed),
    ...ofClientPorts,
    givenUrls: options.peerUrls ?? [],
    runs,
    wasStalled: delays.max / 1e6 > options.timeoutMs / 4,
  };
}

/** Returns the URLs at which the connections of this machine suggest unknown peers. */
function guessUrls(
  { host, machine, storedUrls }: Pick<HostFacts, 'host' | 'machine' | 'storedUrls'>,
  isAlone: boolean,
): string[] {
  const { callerUrls = [], neighbourUrls = [] } = machine ?? {};
  if (isAlone) return [...callerUrls, ...(initialMembersOf(host.settings).size === 1 ? neighbourUrls : [])];
  const knownHosts = storedUrls.map((url) => URL.parse(url)?.hostname);
  return callerUrls.filter((url) => !knownHosts.includes(URL.parse(url)?.hostname));
}

const readSummaryAt = (memberDir: string): MemberSummary =>
  readMemberSummary({ memberDir, walDir: join(memberDir, WAL_DIRECTORY) });

/** Reads the data near the data directory. It may be this member's, from before a restore, and so name its former peers. */
function readNearby(
  times: FileTimes,
  own: MemberSummary,
): Pick<HostFacts, 'siblingMembers' | 'formerData' | 'laterData'> & { formerUrls: string[] } {
  const summaries = new Map(times.nearbyMemberDirs.map((path) => [path, readSummaryAt(path)]));
  const isOwn = ({ memberId, schema }: MemberSummary): boolean => {
    // A restore gives the member another id, but keeps its name.
    const name = schema?.members.find(({ id }) => id === memberId)?.name;
    return memberId === own.memberId || (own.schema?.members.some((one) => one.name === name) ?? false);
  };
  const furthestOf = (paths: readonly string[]): HostFacts['formerData'] =>
    paths
      .filter((path) => isOwn(summaries.get(path)!))
      .map((memberDir) => ({ memberDir, revision: summaries.get(memberDir)!.revision ?? 0 }))
      .sort((a, b) => b.revision - a.revision)[0];
  // A member that was copied while it ran goes on in its original.
  const isOriginal = (path: string): boolean =>
    !times.olderMemberDirs.includes(path) &&
    (['memberId', 'clusterId', 'isBootstrapped'] as const).every(
      (key) => summaries.get(path)![key] === own[key],
    );
  const later = [...times.youngerMemberDirs, ...times.nearbyMemberDirs.filter(isOriginal)];
  return {
    siblingMembers: times.newerSiblings.map((dataDir) => {
      const { wal, memberId, clusterId, schema, revision } =
        summaries.get(join(dataDir, MEMBER_DIRECTORY)) ?? {};
      const names = schema?.members.map(({ name }) => name) ?? [];
      return { dataDir, id: wal === 'unused' ? undefined : memberId, clusterId, names, revision };
    }),
    formerData: own.isBootstrapped ? furthestOf(times.olderMemberDirs) : undefined,
    laterData: furthestOf(later.filter((path) => summaries.get(path)!.wal === 'used')),
    formerUrls: [...summaries.values()].flatMap(({ schema }) => urlsOf(schema?.members)),
  };
}

/** A CA file that has changed since the start of the process is left out, because its earlier content is unknown. */
function readLoaded({ view, clients }: Host, pid: number, pairs: readonly PairFile[]): HostFacts['loaded'] {
  const [host, startedMs] = [readRunningHost(pid), startTimeOf(pid)];
  if (!host) return undefined;
  // A copy can keep the modification time of its source.
  const isChanged = (path: string): boolean => !isFile(path) || statSync(path).ctimeMs > startedMs;
  const read = readPairFiles(host);
  const { root } = host.view;
  const asOnHost = (path: string): string =>
    root === host.root ? path : localPathIn(view, join('/', relative(root.path, path)));
  const caFiles = new Set(read.flatMap(({ authorities }) => authorities?.path ?? []));
  const changedCaFiles = [...caFiles].filter(isChanged).map(asOnHost);
  const own = read.map((pair) =>
    pair.authorities && isChanged(pair.authorities.path) ? { ...pair, authorities: undefined } : pair,
  );
  const ofClients = pairs.filter(({ role }) => role === 'API server' || role === 'operator');
  return {
    host: { ...host, clients },
    pairs: [...own, ...ofClients],
    missingFiles: findMissingFiles(host),
    revocationLists: readRevocationLists(host),
    changedCaFiles,
  };
}

/** Returns the owner of the WAL, if the settings are those of another member of its cluster. */
function findOtherOwner({ settings }: Host, { schema, memberId }: MemberSummary): Member | undefined {
  const [name, urls] = [settingText(settings, 'name'), settingList(settings, 'initial-advertise-peer-urls')];
  const owner = schema?.members.find(({ id }) => id === memberId);
  const isThisHost = (member: Member): boolean =>
    member.name === name && member.peerUrls.some((url) => urls.includes(url));
  const listened = settingList(settings, 'listen-peer-urls');
  // etcd ignores its name and its advertised peer URLs once it has a WAL.
  const isOwn = owner?.peerUrls.some((url) => listened.includes(url));
  return owner && !isOwn && !isThisHost(owner) && schema!.members.some(isThisHost) ? owner : undefined;
}

/** Returns whether etcd is meant to run as a v2 proxy, which owns `proxy/`. */
const isProxy = ({ settings }: Host, { wal }: MemberSummary): boolean =>
  wal === 'absent' && ['on', 'readonly'].includes(settingText(settings, 'proxy'));

function findStrayIfVisible({
  memberDir,
  walDir,
}: Record<'memberDir' | 'walDir', string>): HostFacts['strayEntry'] {
  try {
    return findStrayEntry(memberDir, walDir);
  } catch (error) {
    if (error instanceof ToolError) return undefined;
    throw error;
  }
}

function findStrandedWal(
  { memberDir, walDir }: Record<'memberDir' | 'walDir', string>,
  data: MemberSummary,
): string | undefined {
  const inside = join(memberDir, WAL_DIRECTORY);
  if (!isDirectory(inside) || isSameFile(inside, walDir)) return undefined;
  const stranded = readSummaryAt(memberDir);
  if (stranded.memberId === undefined) return undefined;
  const isNewWal =
    data.isBootstrapped === true && !data.hasKeyWrites && (data.revision ?? 0) > EMPTY_STORE_REVISION;
  // A restore writes one entry for each member, and one without --wal-dir leaves the old WAL in use.
  const { consistentIndex = Infinity, members = [] } = data.schema ?? {};
  const isListed = (id: bigint | undefined): boolean => members.some((one) => one.id === id);
  const isOldWal =
    data.wal === 'used' &&
    stranded.wal === 'unused' &&
    (consistentIndex <= members.length || (isListed(stranded.memberId) && !isListed(data.memberId)));
  return data.wal === 'absent' || isNewWal || isOldWal ? inside : undefined;
}

function findNested(host: Host, data: MemberSummary): NestedMember | undefined {
  const dataDir = dataDirOf(host);
  if (data.accessError !== undefined || !isDirectory(dataDir)) return undefined;
  const createdMs = (path: string): number => (isDirectory(path) ? statSync(path).birthtimeMs : Infinity);
  const deeper = listNames(dataDir).map((name) => join(dataDir, name, MEMBER_DIRECTORY));
  const found = [dataDir, ...deeper].flatMap((memberDir) => {
    if (!isDirectory(memberDir) || !isDirectory(join(memberDir, SNAP_DIRECTORY))) return [];
    const { wal, revision = 0 } = readSummaryAt(memberDir);
    const isOlder =
      data.wal === 'absent' || createdMs(join(memberDir, SNAP_DIRECTORY)) <= createdMs(hostWalDirOf(host));
    if (wal !== 'unused') return [];
    return { memberDir, revision, isOlder, isAhead: isAheadOf(memberDir, data.revision ?? 0) };
  });
  return found.sort((a, b) => b.revision - a.revision)[0];
}

function isAheadOf(memberDir: string, revision: number): boolean {
  try {
    using source = openFile(memberDatabaseOf(memberDir));
    return hasWriteAfter(new BoltView(source), revision);
  } catch (error) {
    if (error instanceof ToolError) return false;
    throw error;
  }
}
