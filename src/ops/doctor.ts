/**
 * `doctor`: explains why the etcd of this host is down. It gathers the facts once and runs the table of checks. Only
 * if etcd is down and nothing explains that, it verifies the files and runs the table again. It changes nothing.
 */
import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { openFile } from '../bytes/disk/source.ts';
import { joinWithAnd } from '../bytes/text/humanize.ts';
import { sh } from '../bytes/text/shell.ts';
import { Pacer } from '../bytes/work/pacer.ts';
import type { VerifyReport } from '../check/report.ts';
import { verifyWal } from '../check/verify-wal.ts';
import { verify } from '../check/verify.ts';
import { ToolError, UsageError } from '../errors.ts';
import { guessPageSize } from '../format/bolt/page-scan.ts';
import { MEMBER_DIRECTORY } from '../format/datadir.ts';
import { formatId } from '../format/ids.ts';
import {
  clusterToJoin,
  type ClusterView,
  findNeededStalls,
  hasAlarm,
  hasHashOfVoters,
  hasPeers,
  isHashUnsafe,
  isJoining,
  knownMembersOf,
  ledVotersOf,
  nameOfMember,
  obstacleToReplacing,
  ownClusterOf,
  ownIdOf,
  ownNameOf,
  ownRevisionOf,
} from '../host/doctor/cluster.ts';
import {
  diagnose,
  type Diagnosis,
  explainsExit,
  isReplaced,
  unexplainedErrorOf,
} from '../host/doctor/diagnosis.ts';
import { gatherFacts, type GatherOptions, type HostFacts } from '../host/doctor/facts.ts';
import { withoutStaleLeaders } from '../host/doctor/learners.ts';
import { readMachine } from '../host/doctor/machine.ts';
import { accessOf, askFurther, askHashes, type Peer } from '../host/doctor/peers.ts';
import { askCurrentRevision, askMetrics, type HashPoint, type ProbeFailure } from '../host/doctor/probes.ts';
import {
  afterJoinSteps,
  askPeerStep,
  doctorCommand,
  holdSteps,
  isStartUnsafe,
  type RemedyStep,
  restartSteps,
  step,
  stepsFor,
} from '../host/doctor/remedies.ts';
import { assertDataReachable, findHost, type HostOptions } from '../host/find.ts';
import {
  type ClientFiles,
  dataDirOf,
  type Host,
  type HostKind,
  hostWalDirOf,
  lacksSettings,
  settingPath,
} from '../host/host.ts';
import { settingText } from '../host/settings/launch.ts';
import type { Context } from '../input/context.ts';
import { openInput } from '../input/input.ts';
import { memberDatabaseOf } from '../member/paths.ts';
import { scanLastPosition } from '../state/last-position.ts';
import type { RevisionHash } from '../store/mvcc/hash.ts';
import { EMPTY_STORE_REVISION } from '../store/mvcc/newest-revision.ts';
import { formatMinor } from '../store/versions.ts';
import { hashOpened } from './inspect/hashkv.ts';

const TIMEOUT_MS = 2000;
/** Time in which the kubelet starts a changed manifest. Kubelet 1.34 took up to 23 s. */
const POD_START_MS_MAX = 60_000;
/** A member reads its whole database for a hash. A large one is asked only if a remedy depends on it. */
const HASHED_BYTES_MAX = 256 << 20;
/** Speed of a hash on a slow disk, 10 MB/s. It extends the timeout of that request. */
const HASHED_BYTES_PER_MS = 10_000;
/** Number of further requests for the hashes, after a compaction has made them incomparable. */
const HASH_RETRY_COUNT = 4;

export interface DoctorOptions extends HostOptions {
  /** Deadline of each request to a member, in milliseconds. Defaults to 2 s. */
  timeoutMs?: number | undefined;
  /** Peer URLs to ask besides those in the data and the settings. */
  peerUrls?: readonly string[] | undefined;
  /** The files of a client, for a host that has none which etcd accepts. */
  client?: ClientFiles | undefined;
}

/** The result of `doctor`. */
export interface DoctorReport extends Diagnosis {
  host: {
    kind: HostKind;
    source: string;
    dataDir: string;
    /** The setting `wal-dir`, as a path on this machine. */
    walDir: string | undefined;
    name: string;
    version: string | undefined;
    /** The effective setting, or undefined if it is invalid. With `new`, a start without data founds a cluster. */
    initialClusterState: 'new' | 'existing' | undefined;
  };
  /** Undefined if the files are those of another machine, or if a hidden process has the ports. */
  isRunning: boolean | undefined;
  /** Ids in hex. Each is undefined if it is unknown. */
  memberId: string | undefined;
  clusterId: string | undefined;
  /** Number of members, or 0 if it is unknown. */
  memberCount: number;
  /** Whether this member has reached the revision and the hash of the voters. Undefined if that was not compared. */
  hasCaughtUp?: boolean | undefined;
  /** The error at which etcd has exited, if none of the causes would end it. */
  unexplainedError?: string | undefined;
  /** Set for the verdict `UNDECIDED`: what is known, the last error of the log, and what to do next. */
  undecided?: { facts: string[]; lastError: string | undefined; steps: RemedyStep[] };
}

/** Diagnoses the host. Throws `host.` errors, and `io.` errors for settings that it may not read. */
export async function diagnoseHost(options: DoctorOptions, context: Context): Promise<DoctorReport> {
  const found = findHost(options);
  assertDataReachable(found);
  if (found.root.isForeign && options.peerUrls?.length)
    throw new UsageError(
      'usage',
      `${found.root.path} holds the files of another machine, so no peer is asked`,
      {
        hint: 'run etcdkit doctor on the host of a running member',
      },
    );
  const host = options.client ? { ...found, clients: [...found.clients, options.client] } : found;
  const gathering = {
    timeoutMs: options.timeoutMs ?? TIMEOUT_MS,
    peerUrls: options.peerUrls,
    signal: context.signal,
  };
  if (context.signal) setMaxListeners(0, context.signal);
  const facts = await gatherWithFiles(host, gathering, context);
  const isCurrent = await askIsCurrent(facts, gathering);
  const isPromotable = isCurrent === true && ownClusterOf(facts)?.own?.isLearner === true;
  // A member that --force-new-cluster has removed can hold writes that the cluster lacks.
  const early = diagnose(facts);
  const isGivenUp = explainsExit(early) && early.causes.some(({ id }) => isReplaced(id));
  if (!isGivenUp || early.causes.some(({ id }) => id === 'member-removed'))
    await addHashes(facts, { ...gathering, isPromotable }, context);
  await addRevisionGap(facts, gathering);
  if (failsWhileRunning(facts)) facts.verify = await verifyFiles(facts, context);
  await addHashesOfOthers(facts, gathering);
  const hasCaughtUp = isCurrent && !facts.revisionGap && hasHashOfVoters(facts);
  // An interruption makes every request fail.
  new Pacer({ signal: context.signal }).check();
  return withoutKeys({ ...reportOf(facts, diagnose(facts)), hasCaughtUp });
}

/** Gathers the facts, and checks the files in full if etcd is down and nothing else explains that. */
async function gatherWithFiles(host: Host, options: GatherOptions, context: Context): Promise<HostFacts> {
  const gather = async (): Promise<HostFacts> => withoutStaleLeaders(await gatherFacts(host, options));
  const facts = await gather();
  const { data, isRunning, machine, peers } = facts;
  const hasData =
    data.wal !== 'absent' || data.isDatabaseUnreadable || (data.schema?.consistentIndex ?? 0) > 0;
  // Without the revision of the database, only the WAL shows how far this member has come.
  const isUnread = data.revision === undefined && data.wal === 'used';
  if (isRunning || !hasData || (!isUnread && explainsExit(diagnose(facts)))) return facts;
  const checked = await verifyFiles(facts, context);
  const walCommitIndex = checked.facts.logCommit ?? (await readCommitIndex(facts, context));
  const scannedRevision = checked.damageCount > 0 ? await scanRevision(facts, context) : undefined;
  // etcd can have started meanwhile. Its WAL may only be compared with answers that are later than the check.
  const isStale =
    machine && (peers.some(({ metrics }) => metrics) || (await readMachine(host))?.pid !== undefined);
  const current = isStale ? await gather() : facts;
  return current.isRunning ? current : { ...current, verify: checked, walCommitIndex, scannedRevision };
}

/** Returns whether a running member fails a read, a write or a hash, and no check shows why. */
function failsWhileRunning(facts: HostFacts): boolean {
  const { isRunning, data, own, hashes } = facts;
  // etcd 3.5 serves reads from a database that is ahead of its WAL, and drops all writes.
  const isAheadOfWal = (data.schema?.consistentIndex ?? 0) > (own.metrics?.commitIndex || Infinity);
  const fails = !own.health?.isHealthy || isAheadOfWal || hashes?.has(ownIdOf(facts)!) === false;
  return isRunning && fails && data.wal === 'used' && diagnose(facts).causes.length === 0;
}

/** A template can put a key in the place of its path, as PEM or as base64 of that. A lost line break can add a token to a path. Any text may quote such a path. */
function withoutKeys<T>(value: T): T {
  if (typeof value === 'string')
    return value
      .replaceAll(/((?:token|password)=)[^\s'"]+/gi, '$1***')
      .replaceAll(/\/\/[^\s/:@]*:[^\s/]+@/g, '//***@')
      .replace(
        /(?:-----BEGIN|LS0tLS1CRUdJT).*/s,
        '*** (a key or a certificate in the place of its path)',
      ) as T;
  if (Array.isArray(value)) return value.map(withoutKeys) as T;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, withoutKeys(one)])) as T;
}

/** Asks each member with a leader that seems to be behind another one for its current revision. Lag then ends, also under load. */
async function addRevisionGap(facts: HostFacts, options: GatherOptions): Promise<void> {
  const own = {
    name: ownNameOf(facts),
    revision: ownRevisionOf(facts),
    clientUrl: facts.own.urls?.client ?? '',
  };
  const cluster = ownClusterOf(facts) ?? clusterToJoin(facts);
  if (!cluster) return;
  // Any other member depends only on the voters.
  const takesPart = facts.isRunning && ownClusterOf(facts) !== undefined;
  const members = [
    ...(takesPart ? [{ ...own, hasLeader: facts.own.metrics?.hasLeader }] : []),
    ...(takesPart ? cluster.peers : ledVotersOf(cluster)).flatMap(({ member, metrics, stall }) =>
      metrics ? { ...metrics, name: nameOfMember(member!), hasLeader: metrics.hasLeader && !stall } : [],
    ),
  ];
  const [ahead] = members.toSorted((a, b) => b.revision - a.revision);
  if (!ahead) return;
  const access = accessOf(facts.pairs, options).client;
  const current = await Promise.all(
    members
      .filter(({ hasLeader, revision }) => hasLeader && revision < ahead.revision)
      .map(async ({ name, clientUrl }) => ({
        name,
        revision: (await askCurrentRevision(clientUrl, access)) ?? Infinity,
      })),
  );
  const behind = current.filter(({ revision }) => revision < ahead.revision);
  if (behind.length > 0) facts.revisionGap = { ahead, behind };
}

/** Returns whether this member has the revision of the voters. It is asked again, because they can have answered later. */
async function askIsCurrent(facts: HostFacts, options: GatherOptions): Promise<boolean | undefined> {
  const cluster = ownClusterOf(facts);
  const revisions = cluster ? ledVotersOf(cluster).map(({ metrics }) => metrics!.revision) : [];
  if (!facts.own.metrics || revisions.length === 0) return undefined;
  const [{ revision }, wanted] = [facts.own.metrics, Math.max(...revisions)];
  if (revision >= wanted) return true;
  // The hashes at this revision would cover no key.
  if (revision <= EMPTY_STORE_REVISION) return false;
  const current = await askMetrics(facts.own.urls!.metrics, accessOf(facts.pairs, options).client);
  return 'revision' in current && current.revision >= wanted;
}

const largestDatabaseBytes = ({ data }: HostFacts, { peers }: ClusterView): number =>
  Math.max(data.sizeBytes ?? 0, ...peers.map(({ metrics }) => metrics?.sizeBytes ?? 0));

/** Returns the peers to ask for a hash. A leader with another history stalls all reads, so stalled peers are asked last if this member fails too. */
function peersToHash({ own }: HostFacts, { peers }: ClusterView): Peer[] {
  const failsToo = own.metrics?.hasLeader && !own.health?.isHealthy;
  return [
    ...peers.filter(({ stall }) => !stall),
    ...peers.filter(({ stall, metrics }) => failsToo && metrics && stall === 'read'),
  ];
}

/** Returns the highest revision that all members have reached, or undefined if none has reported one. */
function commonPoint(facts: HostFacts, cluster: ClusterView): HashPoint | undefined {
  const ownRevision = facts.own.metrics?.revision ?? facts.data.revision;
  const revisions = [
    ownRevision,
    ...peersToHash(facts, cluster).map(({ metrics }) => metrics?.revision),
  ].flatMap((one) => one || []);
  if (revisions.length === 0) return undefined;
  return { clusterId: cluster.id, revision: Math.min(...revisions), isLatest: new Set(revisions).size === 1 };
}

interface HashRequest {
  cluster: ClusterView;
  point: HashPoint;
  /** The hash of this member, or the peer URL at which to ask for it. */
  own?: RevisionHash | string | undefined;
}

/** Returns the hashes by member id, and marks a peer that has dropped the request. */
async function collectHashes(
  facts: HostFacts,
  { cluster, point, own }: HashRequest,
  options: GatherOptions,
): Promise<Map<bigint, RevisionHash>> {
  const timeoutMs = options.timeoutMs + Math.ceil(largestDatabaseBytes(facts, cluster) / HASHED_BYTES_PER_MS);
  const access = accessOf(facts.pairs, { ...options, timeoutMs }).peer;
  const id = ownIdOf(facts)!;
  const known = typeof own === 'object' ? [[id, own] as const] : [];
  const sources = [
    ...(typeof own === 'string' ? [{ id, url: own, access: { ...access, authorities: undefined } }] : []),
    ...peersToHash(facts, cluster).map(({ member, url }) => ({ id: member!.id, url, access })),
  ];
  let [at, best] = [point, new Map<bigint, RevisionHash>()];
  for (let count = 0, hasDiffered = false; count <= HASH_RETRY_COUNT + Number(hasDiffered); count++) {
    const { hashes: received, failure } = await askHashes(sources, at);
    const hashes = new Map([...known, ...received]);
    // A difference counts only if it is seen again.
    if (hasDiffered || hashes.size >= best.size) best = hashes;
    if (failure) {
      await markIfStalled(facts, failure, options);
      break;
    }
    const differIn = (field: keyof RevisionHash): boolean =>
      new Set([...hashes.values()].map((one) => one[field])).size > 1;
    const isOvertaken = known.length === 0 && (hashes.size < sources.length || differIn('compactRevision'));
    const later = isOvertaken ? await askLaterPoint(facts, { cluster, point: at }, options) : undefined;
    if (later) at = later;
    // A compaction that is still running changes the hash of some versions.
    else if (differIn('hash') && !hasDiffered) hasDiffered = true;
    else break;
  }
  return best;
}

/** Marks a peer that has dropped the request for its hash. One that has let it time out is asked again, because it may only be slow. */
async function markIfStalled(
  facts: HostFacts,
  { url, kind }: ProbeFailure & { url: string },
  options: GatherOptions,
): Promise<void> {
  const peer = facts.peers.find((one) => one.url === url);
  if (!peer) return;
  const isStalled =
    kind === 'rejected' ||
    (!peer.stall && (await askFurther(peer, facts.data, accessOf(facts.pairs, options))).stall);
  if (isStalled) facts.peers = facts.peers.map((one) => (one === peer ? { ...one, stall: 'hash' } : one));
}

/** Returns the current revision of the voters, if a compaction can have passed the point since they answered. */
async function askLaterPoint(
  facts: HostFacts,
  { cluster, point }: HashRequest,
  options: GatherOptions,
): Promise<HashPoint | undefined> {
  const voters = ledVotersOf(cluster).flatMap(({ metrics, stall }) => (stall ? [] : metrics!));
  if (voters.length === 0 || voters.some(({ compactRevision }) => compactRevision > point.revision))
    return undefined;
  const access = accessOf(facts.pairs, options).client;
  const revisions = await Promise.all(voters.map(({ clientUrl }) => askCurrentRevision(clientUrl, access)));
  const revision = Math.min(...revisions.map((one) => one ?? 0));
  return revision > point.revision ? { ...point, revision, isLatest: false } : undefined;
}

/** Compares the other members before a replacement or a start, which can copy the data of their leader. */
async function addHashesOfOthers(facts: HostFacts, options: GatherOptions): Promise<void> {
  const cluster = ownClusterOf(facts) ?? clusterToJoin(facts);
  if (!cluster || !mayCopyLeader(facts, cluster)) return;
  // A voter that has lost keys would still agree at its own revision. One that only lags has caught up in `addRevisionGap`.
  const revisions = ledVotersOf(cluster).map(({ metrics }) => metrics!.revision);
  const point = {
    clusterId: cluster.id,
    revision: Math.max(...revisions),
    isLatest: new Set(revisions).size === 1,
  };
  const isKnown = [...(facts.hashes?.values() ?? [])].some((one) => one.hashRevision === point.revision);
  facts.hashesOfOthers = isKnown ? facts.hashes! : await collectHashes(facts, { cluster, point }, options);
}

/** Returns whether a remedy can copy a leader that another voter could contradict. */
function mayCopyLeader(facts: HostFacts, cluster: ClusterView): boolean {
  if (ledVotersOf(cluster).filter(({ stall }) => !stall).length < 2) return false;
  if (!facts.isRunning) return true;
  return (
    obstacleToReplacing(cluster) === undefined && diagnose(facts).causes.some(({ id }) => isReplaced(id))
  );
}

/** Compares this member with the others. */
async function addHashes(
  facts: HostFacts,
  { isPromotable, ...options }: GatherOptions & { isPromotable: boolean },
  context: Context,
): Promise<void> {
  const [cluster, ownId] = [ownClusterOf(facts), ownIdOf(facts)];
  if (!cluster || ownId === undefined || isHashUnsafe(facts)) return;
  const isLarge = largestDatabaseBytes(facts, cluster) > HASHED_BYTES_MAX;
  const isNeeded = isPromotable || !facts.isRunning || hasAlarm(facts, 'corrupt');
  if (isLarge && !isNeeded) return;
  const point = commonPoint(facts, cluster);
  if (!point) return;
  const { url, members } = facts.own.peer ?? {};
  const own = facts.isRunning ? members && url : await hashStored(facts, point.revision, context);
  facts.hashes = await collectHashes(facts, { cluster, point, own }, options);
  if (!isOutvoted(facts.hashes, ownId) || (isLarge && facts.isRunning)) return;
  // Members with one history apply the same entries, so one that has applied its own correctly is not corrupt.
  const { verdict, facts: found } = facts.verify ?? (await verifyFiles(facts, context));
  facts.isProvenCorrupt = verdict === 'DAMAGED';
  facts.isConfirmedByWal = verdict === 'GOOD' && found.keysCompared === 'all';
}

/** Returns whether every other member has a comparable hash that differs from this member's. */
function isOutvoted(hashes: ReadonlyMap<bigint, RevisionHash>, ownId: bigint): boolean {
  const own = hashes.get(ownId);
  const others = [...hashes.values()].filter((one) => one !== own);
  const differs = ({ hash, compactRevision }: RevisionHash): boolean =>
    hash !== own?.hash && compactRevision === own?.compactRevision;
  return others.length > 0 && others.every(differs);
}

function verifyFiles({ host }: HostFacts, { signal, progress }: Context): Promise<VerifyReport> {
  const walDir = settingPath(host, 'wal-dir');
  return verify(dataDirOf(host), { walDir, signal, progress: progress?.('verifying') });
}

/** Reads the WAL alone, because the full check ends at a database that it cannot open. */
async function readCommitIndex({ host }: HostFacts, { signal }: Context): Promise<number | undefined> {
  return (await verifyWal(hostWalDirOf(host), { signal })).facts.logCommit;
}

/** Reads every page of the database, because damage can hide its last revisions from the tree. */
async function scanRevision({ host }: HostFacts, { signal }: Context): Promise<number | undefined> {
  try {
    using source = openFile(memberDatabaseOf(join(dataDirOf(host), MEMBER_DIRECTORY)));
    const file = { source, pageSize: guessPageSize(source), pacer: new Pacer({ signal }) };
    return (await scanLastPosition(file)).revision;
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return undefined;
    throw error;
  }
}

async function hashStored(
  { host }: HostFacts,
  revision: number,
  context: Context,
): Promise<RevisionHash | undefined> {
  try {
    const { notice: _, ...quiet } = context;
    using input = await openInput(dataDirOf(host), { walDir: settingPath(host, 'wal-dir') }, quiet);
    return await hashOpened(input, { revision });
  } catch (error) {
    if (error instanceof ToolError && error.code !== 'interrupted') return undefined;
    throw error;
  }
}

function reportOf(facts: HostFacts, diagnosis: Diagnosis): DoctorReport {
  const { host, version, own, data, machine } = facts;
  const isHidden = machine?.portHolders.some(({ pid }) => pid === undefined) ?? true;
  const [memberId, clusterId] = [ownIdOf(facts), own.peer?.clusterId ?? data.clusterId].map((id) =>
    id === undefined ? id : formatId(id),
  );
  return {
    ...diagnosis,
    host: {
      kind: host.kind,
      source: host.source,
      dataDir: dataDirOf(host),
      walDir: settingPath(host, 'wal-dir'),
      name: ownNameOf(facts),
      version: version && formatMinor(version),
      initialClusterState: (['new', 'existing'] as const).find(
        (state) => state === settingText(host.settings, 'initial-cluster-state'),
      ),
    },
    isRunning: facts.isRunning || (isHidden ? undefined : false),
    memberId,
    clusterId,
    memberCount: knownMembersOf(facts).length,
    unexplainedError: unexplainedErrorOf(facts, diagnosis),
    ...(diagnosis.verdict === 'UNDECIDED' && { undecided: undecidedOf(facts) }),
  };
}

const retryStep = (facts: HostFacts): RemedyStep =>
  step(
    'In case it has just started or this host is busy, check again with more time',
    sh`${doctorCommand(facts)} --timeout 10s`,
  );

function undecidedOf(facts: HostFacts): NonNullable<DoctorReport['undecided']> {
  const { isRunning, own, machine } = facts;
  const lastError = facts.runs.at(-1)?.lastError;
  if (machine?.sharesNetwork === false && !own.metrics)
    return {
      facts: ['it runs in a network namespace of its own'],
      lastError,
      steps: [step('Check again from there', sh`nsenter -n -t ${machine.pid!} ${doctorCommand(facts)}`)],
    };
  if (lacksSettings(facts.host))
    return {
      facts: [...facts.host.settings.errors, `${facts.host.kind} writes that file again at its next start`],
      lastError,
      steps: isRunning
        ? [step(`Save a backup with --endpoints and the TLS files. Then restart ${facts.host.kind}.`)]
        : stepsFor(facts.host, restartSteps(facts)),
    };
  if (own.health?.isHealthy) {
    const names = joinWithAnd(findNeededStalls(facts).map(({ member }) => nameOfMember(member!)));
    return {
      facts: [`it serves reads, but writes may fail: the quorum needs the stalled ${names}`],
      lastError,
      steps: [step('Run etcdkit doctor on the other hosts.'), retryStep(facts)],
    };
  }
  if (isRunning) {
    const state =
      own.health?.reason ||
      (own.metrics
        ? 'a read through the quorum fails or is slow'
        : `it does not answer: ${own.failure?.reason}`);
    const allowed = settingText((facts.loaded ?? facts).host.settings, 'client-cert-allowed-hostname');
    return {
      facts: [
        state,
        ...(allowed && own.failure?.isAboutCertificate
          ? [`client-cert-allowed-hostname admits only certificates for ${allowed}`]
          : []),
        ...(isJoining(facts) ? ['it has joined, and probably still receives the data of the leader'] : []),
      ],
      lastError,
      steps: [
        ...(own.metrics?.hasLeader
          ? [
              step(
                'It has a leader. Wait for any defragmentation. Check that no disk hangs, here or on the other hosts, and that no firewall blocks its ports.',
              ),
            ]
          : []),
        ...(hasPeers(facts) && !own.metrics?.hasLeader
          ? [step('Run etcdkit doctor on the other hosts. A peer can answer and still not vote.')]
          : []),
        // A busy etcd closes a connection too.
        ...(own.failure?.kind === 'rejected'
          ? [step('If its clients need a certificate, export ETCDCTL_CERT and ETCDCTL_KEY.')]
          : []),
        retryStep(facts),
      ],
    };
  }
  return undecidedWhileDown(facts, lastError);
}

function undecidedWhileDown(
  facts: HostFacts,
  lastError: string | undefined,
): NonNullable<DoctorReport['undecided']> {
  const { data, verify: checked, machine } = facts;
  if (checked?.verdict === 'CHANGED WHILE READ')
    return {
      facts: ['its files keep changing, as in a crash loop, so they were not checked'],
      lastError,
      steps: [...holdSteps(facts), step('Check again', doctorCommand(facts))],
    };
  const known = [
    ...(checked?.verdict === 'GOOD' ? ['its database and its WAL pass the full check'] : []),
    ...(data.wal === 'absent' ? ['it has no WAL'] : []),
    ...(data.wal === 'absent' && facts.host.root.isForeign
      ? [`its data may be on a file system that is not mounted below ${facts.host.root.path}`]
      : []),
    ...facts.siblingMembers.map(
      ({ dataDir, revision }) =>
        `${dataDir} has later data${revision ? `, at revision ${revision}` : ''}, but the settings do not name it`,
    ),
  ];
  const isKnown = machine !== undefined && data.accessError === undefined;
  // A member that no leader has written to, and that knows no peer, may be a wiped first node.
  const mayBeWiped = data.wal === 'unused' && data.isBootstrapped && facts.peers.length === 0;
  // The condition of such a start has the same advice.
  const isAdvised = isKnown && isStartUnsafe(facts);
  const fix = facts.runs.at(-1)?.isFatal
    ? [step('The last start has ended with that error. Remove its cause first, unless you already have.')]
    : [];
  const isPending =
    machine && facts.host.kind === 'kubeadm' && facts.nowMs - facts.times.sourceMovedMs < POD_START_MS_MAX;
  const starter =
    isKnown && facts.host.kind === 'kubeadm' && fix.length === 0
      ? [
          step(
            'Check the kubelet and the container runtime with journalctl -u kubelet. If one is down, read the next steps before you start it, because that starts etcd too.',
          ),
        ]
      : [];
  return {
    facts: known,
    lastError,
    steps: [
      ...(mayBeWiped && !isAdvised ? [askPeerStep(facts)] : []),
      ...(isPending
        ? [
            step(
              'The manifest has just changed. Give the kubelet a minute, and check again before you go on.',
            ),
          ]
        : []),
      ...fix,
      ...starter,
      ...(isKnown ? [...restartSteps(facts), ...afterJoinSteps(facts)] : []),
    ],
  };
}
