/** The decision table. The first row that matches is the cause, and names at most one action. */
import { joinWithAnd } from '../../base/text/humanize.ts';
import { listLeftovers } from '../service.ts';
import { describeAlarmed, hasAlarm } from './alarms.ts';
import type { CauseId } from './causes.ts';
import type { LocalFault, LocalFix, PeerFacts, StopRecord } from './facts.ts';
import { findUnmetNeed, type GatedAction, type UnmetNeed } from './gate.ts';
import {
  type ClusterModel,
  entryOfPeer,
  findBetterCopy,
  hasLeader,
  hasNeverStarted,
  isAwaited,
  isInstallPending,
  isReplaced,
  nameOfMember,
  nameOfPeer,
  statusesOf,
  votersIn,
} from './model.ts';
import type { DoctorReport } from './report.ts';
import { canRestoreHere, listMissingMembers } from './restore-steps.ts';
import { proveLeaderChanges, proveSlowSyncs } from './slowness.ts';
import { describeQuota, isFullOfLiveKeys, isNearQuota, quotaShareOf } from './space.ts';
import { proveDowngrade, proveMisfits, proveOtherProgram } from './versions.ts';

export type PlannedStep =
  | { do: GatedAction | 'check-again' }
  | { do: 'fix'; fix: LocalFix }
  | { do: 'advise'; id: CauseId }
  | ({ do: 'refuse'; action: GatedAction } & UnmetNeed);

export interface ProvenFault {
  id: CauseId;
  proof: string[];
  /** Set for a warning about a fault that prevents the next start. */
  isLatent?: boolean;
}

export interface Decision {
  verdict: DoctorReport['verdict'];
  cause: ProvenFault | undefined;
  warnings: ProvenFault[];
  steps: PlannedStep[];
}

/** Returns the evidence of a cause, or nothing if the row does not match. */
type Prove = (model: ClusterModel) => string[] | false | undefined;
type Row = readonly [id: CauseId, prove: Prove, action?: GatedAction];

const namesOf = (peers: PeerFacts[]): string => joinWithAnd(peers.map(nameOfPeer));

/** Returns the evidence that too few voters answer. */
function proveLostQuorum({ facts, members, absent, quorum }: ClusterModel): string[] | false {
  const voterCount = votersIn(members).length;
  const isLost =
    facts.isRunning && !facts.status?.reads && absent.length > 0 && voterCount - absent.length < quorum;
  const names = joinWithAnd(absent.map(nameOfMember));
  return (
    isLost && [
      `the quorum is ${quorum} of ${voterCount} voters, and there is no trusted answer from ${names}`,
    ]
  );
}

/** Returns a line for each other voter that has never started. */
const proveNeverStarted = (model: ClusterModel): string[] =>
  model.absent
    .filter((member) => hasNeverStarted(member, model))
    .map(({ id, peerUrls }) => `member ${id} was added at ${peerUrls.join(', ')}, and has never started`);

/** Returns the evidence that only such voters are missing from the quorum. */
const proveQuorumNeverMet =
  (isOnlyCopy: boolean): Prove =>
  (model) => {
    const [unstarted, lost] = [proveNeverStarted(model), proveLostQuorum(model)];
    const isAlone = unstarted.length === model.members.length - 1;
    return (
      unstarted.length === model.absent.length && isAlone === isOnlyCopy && lost && [...unstarted, ...lost]
    );
  };

function proveBadJoin(model: ClusterModel): string[] | false {
  const { facts, members, entry, peers, data } = model;
  const { initialClusterState, initialUrls, peerUrls } = facts.settings;
  if (data !== 'none' || facts.isRunning || peers.length === 0) return false;
  if (!entry) return [`the cluster of ${namesOf(peers)} has no member at ${peerUrls.join(', ')}`];
  if (initialClusterState !== 'existing') return ['its cluster exists, but initial-cluster-state is new'];
  const listed = members.flatMap((one) => one.peerUrls).sort();
  if (listed.join() !== initialUrls.toSorted().join())
    return [`initial-cluster must list this member by its name, and exactly ${listed.join(', ')}`];
  return !isAwaited(model) && ['the cluster does not wait for its first start'];
}

export function isAtQuota(model: ClusterModel): boolean {
  const isFull = statusesOf(model).some((status) => quotaShareOf(status) >= 1);
  return hasAlarm(model, 'nospace') || (model.facts.isRunning && isFull);
}

const proveNoSpace = (model: ClusterModel): string[] => [
  ...describeQuota(model),
  ...describeAlarmed(model, 'nospace'),
];

const proveDamage =
  (id: CauseId, isOnlyCopy: boolean): Prove =>
  ({ facts: { store, peers } }) =>
    store.damage?.id === id &&
    isOnlyCopy === (peers.length === 0 && store.members.length <= 1) &&
    store.damage.proof;

const DAMAGE = ['database-damaged', 'wal-damaged', 'entries-lost'] as const;

/** Returns the evidence of a restore whose data is not yet in place on this host. */
function proveMissingRestore({ facts, data, entry, peers }: ClusterModel): string[] | false {
  const { stop } = facts.host;
  if (stop?.purpose === 'install') {
    const other = facts.isRunning && facts.store.clusterId;
    return (
      isInstallPending(facts) && [
        `member ${stop.install?.receipts ? 'restore' : 'install'} was interrupted, according to ${stop.path}`,
        ...(other ? [`etcd runs cluster ${other}, and the restored one is ${stop.clusterId}`] : []),
      ]
    );
  }
  return (
    !facts.status?.reads &&
    stop !== undefined &&
    stop.purpose !== 'replace' &&
    data === 'foreign' &&
    entry?.hasStarted === false && [
      `the new cluster ${peers[0]!.clusterId} on ${namesOf(peers)} waits for this member`,
    ]
  );
}

function proveOldCluster({ facts, outsiders }: ClusterModel): string[] | false {
  const old = outsiders.filter((peer) => isReplaced(facts, peer));
  return (
    old.length > 0 && [
      `cluster ${old[0]!.clusterId} runs on ${namesOf(old)}`,
      `a restore has replaced it on this host with cluster ${facts.store.clusterId}`,
    ]
  );
}

function proveMissingMembers(model: ClusterModel): string[] | false {
  const names = listMissingMembers(model).map(({ name }) => name);
  return (
    model.facts.status?.reads === true &&
    names.length > 0 && [`member restore has begun this cluster, which still lacks ${joinWithAnd(names)}`]
  );
}

function proveChangedUrl({ facts: { deadUrl, settings } }: ClusterModel): string[] {
  if (deadUrl === undefined) return [];
  const others = settings.peerUrls.filter((url) => url !== deadUrl);
  return [
    `the cluster has ${deadUrl} for this member`,
    ...(others.length > 0 ? [`its settings have ${others.join(', ')}`] : []),
  ];
}

function describeStop({ purpose, path }: StopRecord & { path: string }): string {
  const command = purpose === 'unknown' ? 'a member command' : `member ${purpose}`;
  return `${command} has stopped it, according to ${path}`;
}

const TABLE: readonly Row[] = [
  ['restore-unfinished', proveMissingRestore, 'install'],
  ['old-cluster', proveOldCluster, 'stop-old'],
  ['duplicate-member', ({ doubts }) => doubts.duplicate],
  [
    'data-elsewhere',
    (model) => {
      const { status, store, host } = model.facts;
      const copy = findBetterCopy(model);
      const isInUse = status?.reads && store.hasKeys;
      return (
        copy !== undefined && !isInUse && [copy, `etcd uses ${host.dataDir}, at revision ${store.revision}`]
      );
    },
  ],
  [
    'other-cluster',
    ({ data, peers, facts: { store } }) =>
      data === 'foreign' && [
        `its WAL is of cluster ${store.clusterId}, at revision ${store.revision}`,
        peers[0]!.clusterId === store.clusterId
          ? `the cluster of ${namesOf(peers)} has the same id, but another history`
          : `the cluster of ${namesOf(peers)} is ${peers[0]!.clusterId}`,
      ],
    'replace',
  ],
  [
    'copied-data',
    ({ data, entry, facts }) =>
      data === 'copied' && [
        `its WAL belongs to ${facts.store.memberId}, but this host is member ${entry!.id}`,
      ],
    'replace',
  ],
  [
    'member-removed',
    ({ data, facts }) =>
      data === 'removed' && [`the cluster has recorded the removal of ${facts.store.memberId}`],
    'replace',
  ],
  [
    'data-wiped',
    ({ data, entry, peers, facts }) =>
      data === 'none' &&
      entry?.hasStarted &&
      peers.length > 0 && [
        `${facts.host.walDir ?? facts.host.dataDir} has no WAL entry from a leader`,
        `this member has run before, according to ${namesOf(peers)}`,
      ],
    'replace',
  ],
  ['bad-join', proveBadJoin, 'replace'],
  ...DAMAGE.flatMap((id): Row[] => [
    [id, proveDamage(id, false), 'replace'],
    [id, proveDamage(id, true), 'rescue'],
  ]),
  [
    'data-wiped',
    ({ data, peers, facts }) =>
      data === 'none' &&
      !facts.isRunning &&
      facts.unobserved === undefined &&
      peers.length === 0 && [`${facts.host.dataDir} has no data, and no other member has answered`],
  ],
  ['diverged', ({ doubts }) => [...doubts.ahead, ...doubts.self], 'replace'],
  ['split-cluster', ({ doubts }) => doubts.others],
  ['peer-url-changed', proveChangedUrl, 'update-url'],
  ['version-gap', (model) => !hasLeader(model.facts) && proveMisfits('skips')(model)],
  [
    'peer-untrusted',
    (model) =>
      model.facts.peers.some(({ reach }) => reach === 'untrusted' || reach === 'expired') &&
      proveLostQuorum(model),
  ],
  ['isolated', (model) => model.facts.peers.some(({ status }) => status?.reads) && proveLostQuorum(model)],
  ['never-started', proveQuorumNeverMet(true), 'rebuild'],
  ['never-started', proveQuorumNeverMet(false)],
  ['no-quorum', proveLostQuorum],
  [
    'corrupt-alarm',
    (model) =>
      hasAlarm(model, 'corrupt') && [
        'the cluster lists it among its alarms',
        ...describeAlarmed(model, 'corrupt'),
      ],
    'disarm',
  ],
  ['nospace', (model) => isAtQuota(model) && isFullOfLiveKeys(model) && proveNoSpace(model)],
  ['nospace', (model) => isAtQuota(model) && proveNoSpace(model), 'shrink'],
  [
    'learner',
    ({ facts, entry }) =>
      facts.isOnlyEndpoint &&
      hasLeader(facts) &&
      entry?.isLearner && ['the API server calls no other member'],
    'replace',
  ],
  // etcd 3.4 has no request with which a learner could prove a read.
  [
    'learner',
    ({ facts, entry }) => entry?.isLearner && hasLeader(facts) && !facts.status!.reads && ['it has no vote'],
  ],
  ['members-missing', proveMissingMembers, 'join'],
  [
    'restore-unfinished',
    ({ facts: { host, isRunning } }) =>
      !isRunning &&
      host.stop?.purpose === 'install' && ['the restored data is in place, and has not started'],
    'start',
  ],
  [
    'member-stopped',
    ({ facts: { host, isRunning } }) => !isRunning && host.stop && [describeStop(host.stop)],
    'start',
  ],
  [
    'manifest-moved',
    ({ facts: { host, isRunning } }) =>
      !host.stop &&
      host.control?.kind === 'pod' &&
      host.control.isParked && [
        `it is at ${host.control.parkedPath}`,
        ...(isRunning ? ['etcd runs only until the kubelet removes its pod'] : []),
      ],
    'start',
  ],
];

/** The rows after the symptoms. A service that something keeps stopping is not simply started again. */
const LAST_ROWS: readonly Row[] = [
  [
    'service-stopped',
    ({ facts: { host, isRunning } }) =>
      !isRunning &&
      host.inactiveUnits.flatMap(({ name, hasFailed }) => (hasFailed ? [] : `the unit ${name} is inactive`)),
    'start',
  ],
  [
    'service-stopped',
    ({ facts: { host, isRunning } }) =>
      !isRunning &&
      host.control?.kind === 'container' &&
      host.control.isStopped && [`the container ${host.control.name} is stopped`],
    'start',
  ],
];

/** Returns a line for each other member that has started, and does not serve. */
function provePeersDown(model: ClusterModel): string[] {
  const { facts, members, entry, peers } = model;
  // A firewall in front of the client ports would hide those of all members.
  const areClientPortsOpen = peers.some(({ status }) => status);
  const faultOf = ({ reach, status, problem }: PeerFacts): string | undefined => {
    if (reach === 'answers' && !status) return areClientPortsOpen ? problem : undefined;
    return problem ?? (status?.role === 'none' ? 'it has no leader' : undefined);
  };
  return members
    .filter((one) => one !== entry && (one.hasStarted || !one.isLearner) && !hasNeverStarted(one, model))
    .flatMap((member) => {
      const peer = facts.peers.find(({ url }) => member.peerUrls.includes(url));
      // A learner that follows its leader rejects reads by design.
      if (!peer || (member.isLearner && hasLeader(peer))) return [];
      const fault = faultOf(peer);
      return fault ? `${nameOfMember(member)}: ${fault}` : [];
    });
}

function proveTwoVoters({ members }: ClusterModel): string[] | false {
  const voters = votersIn(members);
  return voters.length === 2 && [`only ${joinWithAnd(voters.map(nameOfMember).sort())} vote`];
}

const provePeerLearners = ({ members, entry }: ClusterModel): string[] =>
  members.filter((one) => one.isLearner && one !== entry).map((one) => `${nameOfMember(one)} has no vote`);

/** The warnings about a cluster that serves. */
const WARNINGS: readonly Row[] = [
  ['peer-down', provePeersDown],
  ['version-gap', proveMisfits('skips', 'patch')],
  ['other-program', proveOtherProgram],
  ['downgrade-enabled', proveDowngrade],
  ['never-started', proveNeverStarted],
  ['two-voters', proveTwoVoters],
  ['peer-learner', provePeerLearners],
  ['stop-leftovers', ({ facts }) => listLeftovers(facts.host).map((path) => `${path} still exists`)],
  ['near-quota', (model) => isNearQuota(model) && describeQuota(model)],
  ['learner', ({ entry }) => entry?.isLearner && ['it has no vote, and serves only serializable reads']],
];

/** The warnings that can also explain why a cluster does not serve. */
const SLOWNESS: readonly Row[] = [
  ['slow-disk', proveSlowSyncs],
  ['leader-changes', proveLeaderChanges],
];

function matchRows(
  rows: readonly Row[],
  model: ClusterModel,
): Array<ProvenFault & { action: GatedAction | undefined }> {
  return rows.flatMap(([id, prove, action]) => {
    const proof = prove(model) || [];
    return proof.length > 0 ? { id, proof, action } : [];
  });
}

function gated(action: GatedAction, model: ClusterModel): PlannedStep {
  const unmet = findUnmetNeed(action, model);
  return unmet ? { do: 'refuse', action, ...unmet } : { do: action };
}

/** A repair lets the member vote, because its service restarts it. So it counts as a start, or follows a stop. */
function repairSteps({ id, fix }: LocalFault, model: ClusterModel): PlannedStep[] {
  const { facts, data } = model;
  const repair: PlannedStep = fix ? { do: 'fix', fix } : { do: 'advise', id };
  const again: PlannedStep = { do: 'check-again' };
  const stop = gated('stop', model);
  const mayStart = findUnmetNeed('start', model) === undefined;
  if (fix?.kind === 'migrate')
    return stop.do === 'stop' ? [stop, repair, mayStart ? { do: 'start' } : again] : [stop];
  const votesAlready = hasLeader(facts) && data === 'own';
  if (votesAlready || !mayStart)
    return !votesAlready && stop.do === 'stop' ? [stop, repair, again] : [repair, again];
  // A start that is pasted with the other steps would not wait for a repair by hand.
  const isOnlyFault = facts.local.filter(({ level }) => level === 'cause').length === 1;
  return [repair, fix && isOnlyFault && !facts.isRunning ? { do: 'start' } : again];
}

/** A stalled voter can confirm a read, and still store no write. */
function servesThroughQuorum({ facts, members, absent, peers, quorum }: ClusterModel): boolean {
  const stalled = peers.filter(
    (peer) => hasLeader(peer) && !peer.status!.reads && !entryOfPeer(peer)?.isLearner,
  );
  const isStalled = stalled.length > 0 && votersIn(members).length - absent.length - stalled.length < quorum;
  return facts.status?.reads === true && !isStalled;
}

export function decide(model: ClusterModel): Decision {
  const { local, isRunning, unobserved } = model.facts;
  const warnings: ProvenFault[] = local
    .filter(({ level }) => level === 'warning' || level === 'latent')
    // An unfinished install still needs its directory.
    .filter(({ id }) => id !== 'unused-restore' || !isInstallPending(model.facts))
    .map(({ id, proof, level }) => ({ id, proof, isLatent: level === 'latent' }));
  const fault = local.find(({ level }) => level === 'cause');
  if (fault) return { verdict: 'CAUSE FOUND', cause: fault, warnings, steps: repairSteps(fault, model) };

  const symptoms = local
    .filter(({ level }) => level === 'symptom')
    .map(({ id, proof }): Row => [id, () => proof]);
  const [cause] = matchRows([...TABLE, ...symptoms, ...LAST_ROWS], model);
  if (cause) {
    const step = cause.action ? gated(cause.action, model) : ({ do: 'advise', id: cause.id } as const);
    return { verdict: 'CAUSE FOUND', cause, warnings, steps: [step] };
  }
  warnings.push(...matchRows(SLOWNESS, model));
  if (servesThroughQuorum(model)) {
    const steps = local.flatMap(({ fix }): PlannedStep[] =>
      fix?.kind === 'restore' && canRestoreHere(model.facts) ? [{ do: 'fix', fix }] : [],
    );
    return { verdict: 'HEALTHY', cause, warnings: [...warnings, ...matchRows(WARNINGS, model)], steps };
  }
  const isDown = !isRunning && unobserved === undefined;
  return { verdict: 'UNDECIDED', cause, warnings, steps: isDown ? [gated('start', model)] : [] };
}
