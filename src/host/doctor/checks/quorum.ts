/** Checks of the other members: which of them take part in the cluster, and whether they are a quorum. */
import { joinWithAnd, plural } from '../../../bytes/text/humanize.ts';
import { argument, sh, type ShellText } from '../../../bytes/text/shell.ts';
import { recoverCommand } from '../../../check/advice.ts';
import { formatId } from '../../../format/ids.ts';
import type { Member } from '../../../format/proto/member-json.ts';
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import { serverTrustOf } from '../../certificates.ts';
import { dataDirOf, isRancher, settingPath } from '../../host.ts';
import { initialMembersOf } from '../../settings/launch.ts';
import {
  type Absentee,
  absenteesOf,
  clientDistrustOf,
  type ClusterView,
  hasAnsweringLeader,
  hasNeverHadKeys,
  hasStarted,
  knownMembersOf,
  nameOfMember,
  ownClusterOf,
  ownIdOf,
  ownRevisionOf,
  peerNamesOf,
  quorumOf,
  STALLS,
  withDistinctNames,
} from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import { type Peer, urlsOf } from '../peers.ts';
import {
  ctlCommand,
  recoverSteps,
  type RemedyStep,
  rescuedNameOf,
  restartSteps,
  restoreStep,
  step,
  stopSteps,
  timestampOf,
  underCondition,
} from '../remedies.ts';
import { giveUpSteps } from '../replacement.ts';
import { findOldMembers, findServingRival, reachesLeader } from '../rivals.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';
import { withoutMachine } from './machine.ts';

/** A member without a leader asks again after each election timeout. */
const VOTE_REQUEST_AGE_MS_MAX = 60_000;

function askOnHosts(others: ReadonlyArray<{ member: Member }>): string {
  // A member gets its name at its first start.
  const names = others.map(({ member }) => member.name || member.peerUrls[0]!);
  return `Run etcdkit doctor on the ${names.length > 1 ? 'hosts' : 'host'} of ${joinWithAnd(names)}.`;
}

/** Returns whether etcd may reach hosts that this process cannot, so that their silence proves nothing. */
const isInOtherNetwork = ({ machine, own }: HostFacts): boolean =>
  machine?.sharesNetwork === false && own.metrics?.hasLeader !== false;

interface LostQuorum {
  voterCount: number;
  absent: Absentee[];
  /** Number of absent voters that must return. */
  lackingCount: number;
}

/** Returns undefined if this member serves, or has a quorum. With `needsProof`, a voter counts as present unless its absence is certain. */
function findLostQuorum(facts: HostFacts, { needsProof = false } = {}): LostQuorum | undefined {
  const voters = knownMembersOf(facts).filter(({ isLearner }) => !isLearner);
  const absent = absenteesOf(facts).filter((one) => !one.member.isLearner && (one.isCertain || !needsProof));
  const lackingCount = quorumOf(voters) - (voters.length - absent.length);
  const isLost = voters.length > 0 && lackingCount > 0 && !facts.own.health?.isHealthy;
  return isLost && !isInOtherNetwork(facts) ? { voterCount: voters.length, absent, lackingCount } : undefined;
}

/** Returns the evidence that an absent member still takes part in a cluster with a leader. */
function evidenceOfLeader(facts: HostFacts, { member, hasAnswered }: Absentee): string | undefined {
  if (hasAnswered) return undefined;
  if (facts.ledMembers.some(({ id }) => id === member.id)) return 'its client port reports a leader';
  const connected = ownClusterOf(facts)?.peers.find(
    ({ metrics }) => metrics?.hasLeader && metrics.activePeerIds?.includes(member.id),
  );
  return connected && `${nameOfMember(connected.member!)} has a leader and a connection to it`;
}

const isLed = (facts: HostFacts, absentee: Absentee): boolean =>
  evidenceOfLeader(facts, absentee) !== undefined;

export const checkUntrustedPeers: HostCheck = (facts) => {
  const lost = findLostQuorum(facts);
  const untrusted = lost?.absent.filter(({ isUntrusted }) => isUntrusted) ?? [];
  if (!lost || untrusted.length < lost.lackingCount) return undefined;
  return {
    summary: 'this member has no quorum, because certificates are rejected between it and other members',
    proof: lost.absent.map(({ text }) => text),
    steps: [
      step(
        `Compare the certificates and the CA of ${joinWithAnd(untrusted.map(({ member }) => nameOfMember(member)))} with those here. ${askOnHosts(lost.absent)}`,
      ),
    ],
    avoid: 'Do not restore a backup or replace a member: the data is not the cause.',
    isWarning: !facts.isRunning,
  };
};

export const checkIsolation: HostCheck = (facts) => {
  const cluster = ownClusterOf(facts);
  const missesLeader = facts.own.metrics?.hasLeader === false && cluster && !hasAnsweringLeader(cluster);
  const absent = findLostQuorum(facts)?.absent ?? (missesLeader ? absenteesOf(facts) : []);
  const led = absent.filter((one) => !one.isUntrusted && isLed(facts, one));
  if (led.length === 0 || facts.wasStalled || facts.own.metrics?.hasLeader) return undefined;
  return {
    summary: 'this member gets no answer from the peer ports of other members, which have a leader',
    proof: led.map((one) => `${one.text}, but ${evidenceOfLeader(facts, one)}`),
    steps: [
      step('Check the network and the firewall between the peer ports, in both directions.'),
      ...(facts.peers.some(({ failure }) => failure?.sourceAddress)
        ? [
            step(
              'After the handshake, a member drops a caller that is revoked, or whose certificate lacks its address behind NAT. Its log names the reason.',
            ),
          ]
        : []),
    ],
    avoid: 'Do not restore a backup or use --force-new-cluster here: the others still take writes.',
    isWarning: !facts.isRunning,
  };
};

/** Returns the conditional steps that make a new cluster from the data of the remaining members. */
function rebuildSteps(facts: HostFacts): RemedyStep[] {
  const { wal, revision = 0, isDatabaseUnreadable } = facts.data;
  // A wiped member that has just started has no WAL yet.
  const isEmpty =
    (wal === 'absent' || wal === 'unused') && !isDatabaseUnreadable && revision <= EMPTY_STORE_REVISION;
  if (isEmpty || hasNeverHadKeys(facts))
    return [
      step(
        'This member has no keys, so do not restore from it. If no other host has the data either, follow docs/recovery/all-members-gone.md.',
      ),
    ];
  const remaining = knownMembersOf(facts).filter(
    (one) =>
      (hasStarted(one) || !one.isLearner) && absenteesOf(facts).every(({ member }) => member.id !== one.id),
  );
  // Another survivor can have writes that this member lacks. `recover` fails until its copy is there.
  const survivors = withDistinctNames(
    facts,
    remaining.filter(
      ({ id, peerUrls }) => id !== ownIdOf(facts) && !peerUrls.some((url) => facts.ownUrls.includes(url)),
    ),
  );
  const others = survivors.map(nameOfMember);
  const copies = others.map((name) => `copy-of-${name}`);
  const [dataDir, walDir] = [dataDirOf(facts.host), settingPath(facts.host, 'wal-dir')];
  const recover =
    copies.length === 0
      ? recoverCommand(dataDir, walDir)
      : sh`etcdkit recover ${[dataDir, walDir ?? [], copies].flat().map(argument)}`;
  const copySteps = others.map((name, at) =>
    step(
      `${name} may have later writes. Stop its etcd, and copy its data directory with its WAL to ${copies[at]} here.`,
    ),
  );
  return underCondition('Go on only if the data of those members is lost for good.', [
    step(
      'Stop etcd on their hosts first, or keep those off. Wiped members found an empty cluster once this one stops.',
    ),
    ...copySteps,
    ...stopSteps(facts),
    step(
      'Write a backup. Add copies of their data directories, even damaged ones: only those may have the last writes',
      sh`${recover} --keep-tail -o ${argument(rescuedNameOf(facts))}`,
    ),
    restoreStep(facts, survivors),
    step('Add new members one at a time.'),
  ]);
}

/**
 * Raft takes its voters from the committed entries of the WAL, and etcd 3.6 lists those of the database. A crash can lose
 * the commit index of a removal that the database has applied.
 */
function removedVoterFault(facts: HostFacts): CheckResult {
  const { own, data, runs, nowMs } = facts;
  const request = runs.at(-1)?.voteRequest;
  const isWaiting = own.peer?.members?.length === 1 && !own.metrics?.hasLeader && !own.health?.isHealthy;
  const isRecent = request && nowMs - request.sentMs < VOTE_REQUEST_AGE_MS_MAX;
  if (!isWaiting || !isRecent || !data.schema?.removedMembers.includes(request.memberId)) return undefined;
  return {
    summary: 'this member reaches no quorum: it waits for the vote of a removed member',
    proof: [
      `it lists only itself, and its database has recorded the removal of ${formatId(request.memberId)}`,
      'in its log, it has asked that member for a vote within the last minute',
    ],
    steps: underCondition(
      'Go on only if etcd is stopped on the hosts of all removed members, and they have taken no writes since.',
      recoverSteps(facts),
    ),
    avoid: 'Do not delete the WAL or the database: they may be the only copy of the data.',
  };
}

export const checkQuorum: HostCheck = (facts) => {
  if (!facts.machine) return withoutMachine(facts);
  const lost = findLostQuorum(facts, { needsProof: true });
  if (!lost) return removedVoterFault(facts);
  const { absent, voterCount, lackingCount } = lost;
  if (facts.wasStalled && facts.isRunning && facts.own.metrics?.hasLeader !== false)
    return notChecked('this host was too busy to wait for the answers; raise --timeout');
  if (absent.some((one) => isLed(facts, one))) return undefined;
  if (absent.filter(({ isUntrusted }) => isUntrusted).length >= lackingCount) return undefined;
  const busy = absent.filter(({ member }) =>
    facts.peers.some(({ url, failure }) => member.peerUrls.includes(url) && failure?.sourceAddress),
  );
  // Only a running etcd completes the handshake. It may be starting, or short of CPU time.
  if (busy.length >= lackingCount && facts.own.metrics?.hasLeader !== false)
    return notChecked(`${busy.map(({ text }) => text).join('; ')}; run etcdkit doctor there`);
  const rival = absent.find(({ hasAnswered }) => hasAnswered)?.member;
  // The missing quorum does not end etcd, unless a probe, a timeout or the hash of another cluster stops it.
  const wasEnded =
    facts.runs.at(-1)?.hasTimedOut ||
    facts.runs.slice(-2).filter(({ stoppedAfterMs }) => stoppedAfterMs !== undefined).length === 2;
  const answer = facts.peers.find(({ url }) => rival?.peerUrls.includes(url));
  const rivalRevision = answer?.metrics?.revision ?? 0;
  return {
    summary: `this member reaches no quorum: ${absent.length} of ${plural(voterCount, 'voter')} ${absent.length > 1 ? 'do' : 'does'} not take part`,
    proof: absent.map(({ text }) => text),
    // A restore beside a cluster that runs would make one more.
    steps: rival
      ? [
          step(
            `Another cluster answers in the place of ${nameOfMember(rival)}, and can make this member exit. Unless that is the result of an intended restore, stop etcd there first. ${askOnHosts(absent)} Then check again here.`,
          ),
          ...(isRancher(facts.host) || rivalRevision <= EMPTY_STORE_REVISION
            ? []
            : giveUpSteps(facts, `that cluster, at revision ${rivalRevision},`, answer!)),
        ]
      : [
          step(
            `${askOnHosts(absent)} If etcd has just started there, wait 15 s. If it runs, check the network, the firewall and DNS.`,
          ),
          ...(wasEnded && !facts.isRunning ? restartSteps(facts) : []),
          ...(busy.length > 0 ? [] : rebuildSteps(facts)),
        ],
    avoid: 'Do not use --force-new-cluster: members that still run would exit as removed.',
    isWarning: !facts.isRunning && !rival && !wasEnded,
  };
};

/** Separate restores give equal ids to all members, so only their names and client URLs tell them apart. */
const identityOf = ({ id, name, clientUrls }: Member): string => [id, name, ...clientUrls].join(' ');

const NO_MIXED_CLIENTS = 'Do not let clients use several of them: they do not share their writes.';

const backupCommand = (facts: HostFacts): ShellText =>
  sh`${ctlCommand(facts)} snapshot save backup-${argument(timestampOf(facts))}.db`;

function servingRivalFault(facts: HostFacts, rival: ClusterView): CheckResult {
  const revision = Math.max(...rival.peers.map(({ metrics }) => metrics?.revision ?? 0));
  return {
    summary: 'two clusters claim the same hosts, and both have a leader',
    proof: [
      `the cluster of this member is at revision ${ownRevisionOf(facts)}`,
      `cluster ${formatId(rival.id)} runs on ${peerNamesOf(rival)}, at revision ${revision}`,
    ],
    steps: [
      step(
        'If both are intended, remove each shared host from the cluster that it has left, and skip the other steps.',
      ),
      step(
        'Otherwise stop the clients, and save a backup of each cluster. For this one',
        backupCommand(facts),
      ),
      step('Compare them with etcdkit diff. A restore can raise the revision without adding a write.'),
      step('Stop all members of the wrong cluster. Then run etcdkit doctor on their hosts.'),
    ],
    avoid: NO_MIXED_CLIENTS,
  };
}

export const checkSplit: HostCheck = (facts) => {
  const { host, own, peers, guessed, pairs, givenUrls } = facts;
  const members = knownMembersOf(facts);
  if (members.length === 0 || !own.metrics?.hasLeader) return undefined;
  const rival = findServingRival(facts);
  if (rival) return servingRivalFault(facts, rival);
  const initial = [...initialMembersOf(host.settings).values()].flat();
  const named = [...initial, ...givenUrls];
  // kubeadm creates a CA for each cluster.
  const hasOwnCa =
    host.kind === 'kubeadm' && pairs.some(({ role, authorities }) => role === 'peer' && authorities);
  // The host of a removed member can run an unrelated etcd, or keep its name in an unrelated cluster.
  const isReused = ({ url, members: others = [] }: Peer): boolean =>
    (facts.data.schema?.removedMembers.length ?? 0) > 0 &&
    !givenUrls.includes(url) &&
    others.filter(({ name }) => initialMembersOf(host.settings).has(name)).length <=
      (members.length > 1 && others.length > 1 ? 1 : 0);
  const separate = [...peers, ...guessed]
    .filter(({ url, distrust }) => named.includes(url) || (hasOwnCa && distrust === undefined))
    .filter(
      ({ url }) => !urlsOf(members).includes(url) && findOldMembers(facts).every((one) => one.url !== url),
    )
    .filter(({ members: others }) =>
      others?.every((one) => !members.map(identityOf).includes(identityOf(one))),
    );
  if (separate.length === 0) return undefined;
  const larger = separate.find(({ members: others }) => others!.length > members.length);
  const merge =
    larger && !isRancher(host)
      ? giveUpSteps(facts, 'the larger cluster', larger)
      : [
          step(
            'Compare them with etcdkit diff. Restore all members from the right one, with --initial-cluster, as in docs/recovery/all-members-gone.md.',
          ),
        ];
  const namesIn = (list: readonly Member[]): string => joinWithAnd(list.map(nameOfMember));
  return {
    summary: 'the hosts of this cluster run as separate clusters',
    proof: [
      `the cluster of this member has only ${namesIn(members)}`,
      ...separate.map(
        ({ url, members: others }) =>
          `${url} ${named.includes(url) ? 'is named as a peer' : 'has the same CA'}, but its cluster has only ${namesIn(others!)}`,
      ),
    ],
    steps: [
      step(
        separate.some(({ url }) => initial.includes(url))
          ? 'If that is intended, name only the current members in initial-cluster, and skip the other steps.'
          : 'If that is intended, skip the other steps.',
      ),
      step('Otherwise stop the clients, and save a backup on each host', backupCommand(facts)),
      ...merge,
    ],
    avoid: NO_MIXED_CLIENTS,
    isWarning:
      separate.every(isReused) ||
      (!larger &&
        !separate.some(
          ({ url, members: others }) => named.includes(url) && others!.length >= members.length,
        )),
  };
};

export const checkOldCluster: HostCheck = (facts) => {
  const old = findOldMembers(facts);
  if (old.length === 0) return undefined;
  return {
    summary: 'a former cluster of these hosts still runs, and fewer than a quorum answer',
    proof: old.map(
      ({ url, clusterId }) => `${url} is of cluster ${formatId(clusterId!)}, which lists a host of this one`,
    ),
    steps: [
      step(
        'If this cluster was restored to replace that one, stop etcd on all old hosts. Then run etcdkit doctor on each, for the commands to join.',
      ),
      step(
        'Otherwise stop this cluster and its clients, and run etcdkit doctor on the old hosts. Only they may have the last writes.',
      ),
    ],
    avoid: 'Do not start further old members meanwhile: with a quorum, they would take writes of their own.',
  };
};

export const checkPeers: HostCheck = (facts) => {
  if (!facts.machine) return undefined;
  const absent = absenteesOf(facts);
  if (absent.length > 0 && isInOtherNetwork(facts) && !facts.own.metrics)
    return notChecked('etcd runs in another network namespace');
  if (knownMembersOf(facts).length === 0 && facts.data.accessError !== undefined)
    return notChecked(`${facts.data.accessError}; run this as root`);
  const peers = facts.own.health?.isHealthy ? (ownClusterOf(facts)?.peers ?? []) : [];
  // A firewall in front of the client ports would hide those of all members.
  const areClientPortsOpen = peers.some(({ metrics }) => metrics) || facts.ledMembers.length > 0;
  // A peer with older data lists itself as started, even if it has never taken part in this cluster.
  const hasNeverJoined = ({ id }: Member): boolean =>
    knownMembersOf(facts).some((one) => one.id === id && one.name !== '' && !hasStarted(one));
  // Without a CA, this host can check no certificate but its own.
  const hasCa = !facts.pairs.some((pair) => pair === serverTrustOf(facts.pairs, facts.nowMs));
  const faultOf = (peer: Peer): string | false => {
    const { member, metrics, stall } = peer;
    if (!metrics) return areClientPortsOpen && hasStarted(member!) && 'not on its client port';
    if (!metrics.hasLeader) return 'has no leader';
    if (stall !== undefined) return STALLS[stall];
    return (hasCa && member!.clientUrls.includes(metrics.clientUrl) && clientDistrustOf(peer)) || false;
  };
  const idle = peers.filter(faultOf).map((peer) => ({
    member: peer.member!,
    isCertain: peer.metrics !== undefined || !facts.wasStalled || hasNeverJoined(peer.member!),
    text: `${nameOfMember(peer.member!)} answers, but ${faultOf(peer)}`,
  }));
  const isUnheard = ({ member }: Absentee): boolean =>
    facts.wasStalled && facts.own.metrics?.activePeerIds?.includes(member.id) === true;
  const certain = [...absent.filter((one) => !isUnheard(one)), ...idle].filter(({ isCertain }) => isCertain);
  if (certain.length === 0) {
    const texts = [...absent, ...idle].map(({ text }) => text);
    if (texts.length === 0) return undefined;
    return notChecked(
      [...texts, ...(facts.wasStalled ? ['this host is busy, so raise --timeout'] : [])].join('; '),
    );
  }
  // A member learns of the starts of the others only from a leader.
  const mayBeNew = facts.data.isBootstrapped && facts.data.wal === 'used';
  const founders = certain.filter(({ member }) => mayBeNew && hasNeverJoined(member));
  const foreign = absent.filter(({ hasAnswered }) => hasAnswered);
  const names = joinWithAnd(
    (foreign.length > 0 ? foreign : certain).map(({ member }) => nameOfMember(member)),
  );
  if (foreign.length > 0)
    return {
      summary: `another cluster answers in the place of ${names}`,
      proof: certain.map(({ text }) => text),
      steps: [step(askOnHosts(certain))],
      avoid: 'Do not let clients use both clusters meanwhile: they do not share their writes.',
    };
  return {
    summary: `${certain.length > 1 ? 'members' : 'member'} ${names} cannot ${peers.some(({ metrics, stall }) => metrics?.hasLeader === false || stall) ? 'take part in the cluster' : 'be reached'}`,
    proof: certain.map(({ text }) => text),
    steps: [
      step(`${askOnHosts(certain)} If etcd is healthy there, check the network and DNS here.`),
      ...founders.map(({ member }) =>
        step(
          `If ${member.name} has run before, this cluster was founded anew after a wipe. Then stop its clients, and keep the files of ${member.name}.`,
        ),
      ),
    ],
    // Without a leader, there is no quorum to protect, and a wiped member may have to stop.
    ...(reachesLeader(facts) && { avoid: 'Do not stop another member meanwhile.' }),
  };
};
