/**
 * Gathers the facts in fixed stages: the files, the answers and the local checks, the full check of the files if etcd
 * fails without a local fault, the hashes, and the content of the database if the advice depends on it. It changes nothing.
 */
import { setMaxListeners } from 'node:events';
import { dirname } from 'node:path';
import { Pacer } from '../../base/work/pacer.ts';
import { ToolError } from '../../errors.ts';
import { formatId, parseId } from '../../format/ids.ts';
import { isLoopbackUrl } from '../../format/urls.ts';
import type { Context } from '../../context.ts';
import { findUntrustedPath } from '../access.ts';
import { findBackupDir } from '../backups.ts';
import { hostConnectionOf } from '../certificates.ts';
import { editSettings } from '../edit.ts';
import {
  dataPlaceOf,
  describeUnmanaged,
  type Host,
  runsInContainer,
  lacksSettings,
  settingPath,
  settingsPlace,
} from '../host.ts';
import { advertisedUrlsOf, listensForPeersAt, movedUrlsOf } from '../listeners.ts';
import { isBridged, readMachine } from '../machine.ts';
import { findMountPoint } from '../mounts.ts';
import { readRestoreRecord, replacedRecordPath } from '../replaced.ts';
import { initialMembersOf, isSwitchedOn, settingText } from '../settings/launch.ts';
import type { DoctorFacts, LocalFault } from './facts.ts';
import { dropSilentConnection } from './gather/connections.ts';
import { addUnusableKeys } from './gather/encryption.ts';
import { compactTime } from './gather/nearby.ts';
import { type Observation, observe } from './gather/observation.ts';
import { peerUrlsIn } from './gather/peers.ts';
import type { PeerAnswer } from './gather/probes.ts';
import { addStaleMembers } from './gather/stale-members.ts';
import { addHashes, type HashSource, markLaggards } from './gather/status.ts';
import { readStop } from './gather/stop.ts';
import { addVerification, CRASH_LOOP, storeOf } from './gather/store.ts';
import { addUsage, needsUsage } from './gather/usage.ts';
import { findLocalFaults } from './local.ts';
import { canEtcdWrite } from './local/permissions.ts';
import { readDiskSpace } from './local/storage.ts';
import { canLoseVoter, modelOf, statusesOf } from './model.ts';

/** A member that starts or ends during each of these attempts is not observed. */
const ATTEMPTS_MAX = 3;

export interface GatherOptions {
  /** Deadline of each request, in milliseconds. */
  timeoutMs: number;
  /** Peer URLs to ask besides those in the data and the settings. */
  peerUrls: readonly string[];
  /** Whether to compare the hashes of the members without other evidence of a divergence. */
  isCompareAsked: boolean;
  /** The last stage: `answers` leaves out the full check and the hashes, and `checks` the content of the database. */
  depth: 'answers' | 'checks' | 'content';
}

export async function gatherFacts(
  host: Host,
  options: GatherOptions,
  context: Context,
): Promise<DoctorFacts> {
  const facts = await observeOneRun(host, options, context);
  if (options.depth === 'content') await addContent(facts, host, context);
  return facts;
}

async function observeOneRun(host: Host, options: GatherOptions, context: Context): Promise<DoctorFacts> {
  const { signal } = context;
  const hasChecks = options.depth !== 'answers';
  if (signal) setMaxListeners(0, signal);
  for (let attempt = 1; ; attempt++) {
    const seen = await observe(host, { ...options, signal });
    const facts = factsOf(seen, options);
    const model = modelOf(facts);
    if (!facts.isRunning && model.entry) {
      const peers = model.peers.flatMap(({ status }) => status ?? []);
      await dropSilentConnection(model.entry.id, peers, seen.access.client);
    }
    const led = statusesOf(model).filter(({ role }) => role !== 'none');
    await markLaggards(led, seen.access.client);
    if (hasChecks && needsVerification(facts, seen)) await addVerification(facts, seen, context);
    if (hasChecks) await compareContents(facts, seen, context);
    // An interruption makes every request fail.
    new Pacer({ signal }).check();
    // The facts must not mix two runs of etcd.
    const isSameRun = !seen.machine || (await readMachine(seen.host))?.pid === seen.machine.pid;
    if (isSameRun) return facts;
    if (attempt === ATTEMPTS_MAX) return { ...facts, unobserved: CRASH_LOOP };
  }
}

async function addContent(facts: DoctorFacts, host: Host, context: Context): Promise<void> {
  const { notice: _, ...quiet } = context;
  const model = modelOf(facts);
  if (model.absent.length > 0 || !facts.status?.reads) await unlessUnreadable(addStaleMembers(facts, quiet));
  if (needsUsage(model)) await unlessUnreadable(addUsage(facts, quiet));
  if (host.kind === 'kubeadm' && facts.status?.reads)
    await unlessUnreadable(addUnusableKeys(facts, host, context));
}

/** The other checks name damage, and a missing permission. */
async function unlessUnreadable(work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
  }
}

function needsVerification({ local, isRunning, status, store }: DoctorFacts, { data }: Observation): boolean {
  const hasData = data.wal !== 'absent' || data.isDatabaseUnreadable === true || store.index > 0;
  if (!hasData || data.accessError !== undefined || local.some(({ level }) => level === 'cause'))
    return false;
  if (!isRunning || !status) return true;
  // etcd 3.5 serves reads from a database that is ahead of its WAL, and drops all writes.
  return status.role !== 'none' && (!status.reads || store.index > status.index);
}

/** Asks the voters for their hashes, if there is a reason and the quorum would survive the loss of one. */
async function compareContents(facts: DoctorFacts, seen: Observation, context: Context): Promise<void> {
  const model = modelOf(facts);
  const hasEvidence = statusesOf(model).some(
    ({ staysBehind, alarms }) => staysBehind || alarms.some(({ type }) => type === 'corrupt'),
  );
  if (!(facts.isCompareAsked || hasEvidence) || !canLoseVoter(model)) return;
  const { access, own } = seen;
  const sources: HashSource[] = model.serving.map(({ url, status }) => ({
    peerUrl: url,
    status,
    access: access.peer,
  }));
  // This member is first, because it is the suspect.
  if (model.data === 'own' && facts.status?.reads && own.peerAnswer)
    sources.unshift({
      peerUrl: own.peerAnswer.url,
      status: facts.status,
      access: { ...access.peer, authorities: undefined },
    });
  const clusterId = parseId(model.serving[0]!.clusterId!)!;
  const failed = await addHashes(sources, { clusterId, clientAccess: access.client });
  if (failed) {
    failed.status.reads = false;
    const responder = model.serving.find(({ status }) => status === failed.status) ?? facts;
    responder.problem = 'it has failed at the request for its hash, and may hang now';
  }
  const isSuspect = failed?.status === facts.status || modelOf(facts).doubts.self.length > 0;
  if (facts.isRunning && isSuspect) await addVerification(facts, seen, context);
}

function factsOf(seen: Observation, { peerUrls, isCompareAsked }: GatherOptions): DoctorFacts {
  const { host, machine, own, peers, isRunning } = seen;
  const local = findLocalFaults(seen);
  const discovered = peers.filter(({ reach }) => reach === 'answers').map(({ url }) => url);
  const isNamed = discovered.some((url) => seen.namedUrls.includes(url));
  const clientUrl =
    own.status && !host.settings.fileFault && !lacksSettings(host)
      ? hostConnectionOf(host, seen.pairs).endpoint
      : undefined;
  return {
    time: compactTime(seen.nowMs),
    host: hostFactsOf(seen),
    settings: settingsOf(seen),
    isRunning,
    release: own.peerAnswer?.release ?? own.metrics?.release,
    clusterVersion: own.peerAnswer?.clusterVersion,
    unobserved: findUnobserved(seen, local),
    isOnlyEndpoint: machine?.isOnlyEndpoint ?? false,
    // A command needs a URL that the certificate of the server is valid for.
    status: own.status && { ...own.status, clientUrl: clientUrl ?? own.status.clientUrl },
    problem: own.problem,
    store: storeOf(seen, local),
    peers,
    extraPeerUrls: peerUrls.length > 0 || isNamed ? [...peerUrls] : discovered.slice(0, 1),
    isCompareAsked,
    duplicateUrl: findDuplicateUrl(seen),
    deadUrl: findDeadUrl(seen),
    local,
    lastError: seen.runs.at(-1)?.lastError,
  };
}

function hostFactsOf(seen: Observation): DoctorFacts['host'] {
  const { host, inactiveUnits } = seen;
  const freeBytes = readDiskSpace(host).map((disk) => disk.freeBytes);
  return {
    kind: host.kind,
    root: host.root.path,
    isSelected: host.kind === 'process' || host.isSelected === true,
    source: host.source,
    settingsPlace: settingsPlace(seen.editedHost ?? host),
    ...dataPlaceOf(host),
    backupDir: findBackupDir(host),
    recreate: host.compose?.recreate,
    dataOnlyHint: host.dataOnlyHint,
    control: host.service?.control,
    stop: readStop(seen),
    replacedIds: seen.replacedIds.length > 0 ? seen.replacedIds : undefined,
    awaited: readAwaited(seen),
    inactiveUnits: inactiveUnits.map(({ name, hasFailed }) => ({ name, hasFailed })),
    freeBytes: freeBytes.length > 0 ? Math.min(...freeBytes) : 0,
    obstacle: findObstacle(host),
    untrustedPath: findUntrustedPath(seen.editedHost ?? host),
  };
}

function readAwaited({ host, editedHost = host, data }: Observation): DoctorFacts['host']['awaited'] {
  if (data.clusterId === undefined) return undefined;
  const { awaited = [] } = readRestoreRecord(editedHost, formatId(data.clusterId)) ?? {};
  return awaited.length > 0 ? { path: replacedRecordPath(editedHost), members: awaited } : undefined;
}

function settingsOf(seen: Observation): DoctorFacts['settings'] {
  const { settings } = seen.host;
  const peerUrls = newPeerUrlsOf(seen);
  const state = settingText(settings, 'initial-cluster-state');
  const initial = initialMembersOf(settings);
  const stored = seen.data.schema?.members.find(({ id }) => id === seen.data.memberId);
  const name = seen.host.dataOnlyHint ? stored?.name || 'unknown' : settingText(settings, 'name');
  return {
    name,
    peerUrls,
    listens: peerUrls.some((url) => listensForPeersAt(seen, url)),
    // etcd rejects a list without its own name.
    initialUrls: initial.has(name) ? [...initial.values()].flat() : [],
    initialClusterState: state === 'new' || state === 'existing' ? state : undefined,
    isForced: isSwitchedOn(settings, 'force-new-cluster'),
    hasAutoCompaction: /[1-9]/.test(settingText(settings, 'auto-compaction-retention')),
    minor: seen.version?.minor ?? 0,
    release: seen.version?.release,
  };
}

/** etcd ignores its advertised peer URLs once it has a WAL, so they can be out of date. Its listeners cannot. */
function newPeerUrlsOf(seen: Observation): string[] {
  const advertised = advertisedUrlsOf(seen);
  if (advertised.length === 0) return seen.ownUrls;
  // Behind NAT, only the loopback address may match a listener. No other host can call that.
  const moved = movedUrlsOf(seen, seen.ownUrls).filter(
    (url) => !isLoopbackUrl(url) || advertised.some(isLoopbackUrl),
  );
  return moved.length > 0 ? moved : advertised;
}

function findUnobserved(
  { host, machine, data, isRunning }: Observation,
  local: LocalFault[],
): string | undefined {
  if (host.root.isForeign) return 'the files are those of another machine';
  if (!machine) return 'this system has no /proc';
  if (host.settings.fileFault || local.some(({ id }) => id === 'manifest-invalid'))
    return 'its settings are unknown';
  if (data.accessError !== undefined) return `${data.accessError}; run this as root`;
  if (machine.pid !== undefined && !machine.sharesNetwork && !isBridged(host))
    return `it has a network of its own, which nsenter -n -t ${machine.pid} enters`;
  const holders = [...machine.portHolders, ...machine.lockHolders];
  if (holders.some(({ pid }) => pid === undefined))
    return 'the process on its ports is hidden; run this as root';
  const other = isRunning ? undefined : holders.find(({ isMember }) => isMember);
  return other && `another etcd (pid ${other.pid}) has its ports or its database`;
}

/** Returns why the settings or the data of this host cannot be changed with certainty. */
function findObstacle(host: Host): string | undefined {
  const { service, settings } = host;
  if (!service || describeUnmanaged(host)) return describeUnmanaged(host);
  if (service.override) return `its service has ${service.override}, which can undo a change of the settings`;
  const discovery = (['discovery', 'discovery-srv', 'discovery-endpoints'] as const).find((name) =>
    settingText(settings, name),
  );
  if (discovery) return `its setting ${discovery} excludes initial-cluster`;
  const changes = (['initial-cluster', 'initial-cluster-state'] as const).map(
    (name) => [name, 'new-value'] as const,
  );
  if (!runsInContainer(host) && !editSettings(host, new Map(changes)))
    return `the settings in ${settingsPlace(host)} cannot be edited with certainty`;
  const walDir = settingPath(host, 'wal-dir');
  // etcd builds a new WAL beside wal-dir, and renames it.
  if (walDir && !canEtcdWrite(host, dirname(walDir)))
    return `the user of etcd may not write to ${dirname(walDir)}`;
  const mountPoint = findMountPoint(dataPlaceOf(host));
  return mountPoint && `${mountPoint} is on a file system of its own, and cannot be renamed`;
}

/** Returns a URL of this member at which another process answers, as after a copy of its settings or its disk. */
function findDuplicateUrl(seen: Observation): string | undefined {
  const { atOwnUrls, machine, isRunning, own, data } = seen;
  if (!isRunning && machine?.portHolders.length) return undefined;
  const idsOf = ({ members = [] }: PeerAnswer): string => String(members.map(({ id }) => id));
  const duplicate = atOwnUrls.find((answer) => {
    if (!peerUrlsIn(answer.members).includes(answer.url)) return false;
    if (!isRunning) return answer.clusterId === (data.clusterId ?? answer.clusterId);
    // NAT or a proxy can lead from that URL to this process.
    const isOtherList = own.peerAnswer?.members !== undefined && idsOf(own.peerAnswer) !== idsOf(answer);
    return isOtherList && !listensForPeersAt(seen, answer.url);
  });
  return duplicate?.url;
}

/** Returns the registered peer URL of a running member with peers, unless one of its URLs can lead to it. */
function findDeadUrl(seen: Observation): string | undefined {
  const { own, data, atOwnUrls, answers } = seen;
  const current = answers.find(({ clusterId }) => clusterId === data.clusterId) ?? own.peerAnswer;
  const members = current?.members ?? [];
  const urls = members.find(({ id }) => id === data.memberId)?.peerUrls ?? [];
  const leadsHere = (url: string): boolean =>
    listensForPeersAt(seen, url) || atOwnUrls.some((answer) => answer.url === url && answer.members);
  // Behind NAT, a host lacks its advertised address, and need not reach it.
  const mayBeBehindNat = (url: string): boolean =>
    advertisedUrlsOf(seen).includes(url) && listensForPeersAt({ host: seen.host, machine: undefined }, url);
  const isDead = !urls.some(leadsHere) && !urls.some(mayBeBehindNat);
  return seen.isRunning && members.length > 1 && isDead ? urls[0] : undefined;
}
