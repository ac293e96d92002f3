/** Checks of the identity of this member, against what its peers know. */
import { dirname, join } from 'node:path';
import { joinWithAnd } from '../../../bytes/text/humanize.ts';
import { argument, sh, type ShellWord } from '../../../bytes/text/shell.ts';
import { formatId } from '../../../format/ids.ts';
import { isAbsentFounder } from '../../../member/history.ts';
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import { dataDirOf, hostWalDirOf, isRancher, lacksSettings, settingPath } from '../../host.ts';
import { initialMembersOf, settingText } from '../../settings/launch.ts';
import {
  absenteesOf,
  clustersOf,
  type ClusterView,
  endpointsOfOthers,
  hasNeverHadKeys,
  hasStarted,
  hasWritesOfOtherCluster,
  isJoining,
  knownMembersOf,
  misplacedDataDirOf,
  nameOfMember,
  peerNamesOf,
  ownClusterOf,
  ownIdOf,
  ownNameOf,
  ownRevisionOf,
  quorumOf,
  urlOfNamesake,
} from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import { hasMemberOnPorts } from '../machine.ts';
import {
  askPeerStep,
  conditionalStep,
  doctorCommand,
  giveUpText,
  remainingStep,
  isUnusedRestore,
  loginSteps,
  moveAsideSteps,
  type RemedyStep,
  settingsPlace,
  startSteps,
  step,
  stopSteps,
  suffixOf,
  underCondition,
} from '../remedies.ts';
import { obstacleToJoining, promoteStep, replaceSteps } from '../replacement.ts';
import { findOldMembers, isSetToJoin } from '../rivals.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';
import { initialMemberId, withoutPeers } from './join.ts';

/** The kubelet starts a new manifest within this time. */
const FIRST_START_MS_MAX = 10 * 60_000;

function stopUnlessIntended(facts: HostFacts): RemedyStep[] {
  const condition =
    'Unless this member was restored on purpose or meant to begin anew, stop it now. It misleads clients, and can make its peers exit.';
  return facts.isRunning ? underCondition(condition, stopSteps(facts)) : [];
}

export const checkClusterId: HostCheck = (facts) => {
  const id = facts.own.peer?.clusterId ?? facts.data.clusterId;
  const isOwn = (one: ClusterView): boolean => one.id === id && !one.hasOtherHistory;
  // A member that has never had a leader waits in vain for peers that are of another cluster.
  const isWaiting = facts.data.wal === 'unused' && !facts.own.metrics?.hasLeader;
  const isAwaited = ({ peers }: ClusterView): boolean =>
    knownMembersOf(facts).length === 0 ||
    peers.some(({ url }) => knownMembersOf(facts).some(({ peerUrls }) => peerUrls.includes(url)));
  const other = clustersOf(facts).find(
    (one) => !isOwn(one) && (one.own || isSetToJoin(facts, one) || (isWaiting && isAwaited(one))),
  );
  const allies = clustersOf(facts).find(isOwn)?.peers.length ?? 0;
  if (id === undefined || !other || allies >= other.peers.length) return withoutPeers(facts);
  if (findOldMembers(facts).includes(other.peers[0]!)) return undefined;
  // A cluster that waits for this member's first start may be the new, empty one.
  const isEmpty = isWaiting && ownRevisionOf(facts) <= EMPTY_STORE_REVISION;
  const isEstablished =
    isEmpty || (other.own ? hasStarted(other.own) || other.own.name === '' : isSetToJoin(facts, other));
  // Both clusters may be the result of a misplaced restore, which `checkNestedRestore` names.
  if (!isEstablished && isNestedRestoreCertain(facts)) return undefined;
  const mayBeIntended = hasWritesOfOtherCluster(facts, other);
  const outnumbers = other.peers.length >= quorumOf(other.members);
  const stop = outnumbers && !mayBeIntended ? stopSteps(facts) : stopUnlessIntended(facts);
  return {
    summary: 'this member belongs to another cluster than its peers',
    proof: [
      `its WAL is of cluster ${formatId(id)}${facts.data.revision === undefined ? '' : `, at revision ${Math.max(1, facts.data.revision)}`}`,
      `${peerNamesOf(other)} ${other.peers.length > 1 ? 'are' : 'is'} of ${other.id === id ? 'another cluster with the same id' : `cluster ${formatId(other.id)}`}, which ${other.own ? 'lists' : 'does not list'} ${other.own?.peerUrls[0] ?? facts.ownUrls[0]} as a member`,
      ...(isEmpty && other.own && isAbsentFounder(other.own)
        ? ['founding members need the same initial-cluster and initial-cluster-token at their first start']
        : []),
    ],
    steps:
      !isEstablished && !hasNeverHadKeys(facts)
        ? [
            step(
              other.own
                ? 'The other cluster is new. If all members are being restored, restore this one too. Otherwise stop the others: this member may have the only copy of the data.'
                : `If all members are being restored, restore the others too. To join their cluster instead, ${giveUpText(facts)}. Then check again.`,
            ),
          ]
        : [
            ...(mayBeIntended
              ? [
                  step(
                    'If this member was restored to replace that cluster, skip the other steps. Stop etcd on all old hosts, and then run etcdkit doctor on each.',
                  ),
                ]
              : []),
            ...(obstacleToJoining(facts, other) === undefined ? [] : stop),
            ...replaceSteps(facts, other),
          ],
    avoid: 'Do not wipe the other members. If you are restoring all members, stop them and restore them too.',
  };
};

/** Peers call a lost member several times a second. */
const FOREIGN_REQUEST_AGE_MS_MAX = 60_000;

const isOnlyMember = (facts: HostFacts): boolean =>
  (knownMembersOf(facts).length || initialMembersOf(facts.host.settings).size) <= 1;

/** Returns the revision of the cluster, or Infinity if its leader has not answered. Any other member may lag. */
function clusterRevisionOf(facts: HostFacts): number {
  if (isOnlyMember(facts) || facts.own.metrics?.isLeader) return Math.max(1, ownRevisionOf(facts));
  return ownClusterOf(facts)?.peers.find(({ metrics }) => metrics?.isLeader)?.metrics!.revision ?? Infinity;
}

function formerDataFault(facts: HostFacts, avoid: string): CheckResult {
  const { formerData, host } = facts;
  const revision = clusterRevisionOf(facts);
  if (!formerData || formerData.revision <= revision) return undefined;
  return {
    summary: 'this member has founded a new cluster, although its former data lies in another directory',
    proof: [
      `${formerData.memberDir} has revision ${formerData.revision} of this member`,
      `${dataDirOf(host)}/member was begun later, and is at revision ${revision}`,
    ],
    steps: [switchDataStep(facts)],
    avoid,
  };
}

function switchDataStep(facts: HostFacts): RemedyStep {
  const stop = isOnlyMember(facts) ? 'stop etcd, and' : 'stop all members. Before you start any,';
  const others = isOnlyMember(facts) ? '' : ', and do the same on every other host';
  return step(
    `Unless that is intended, ${stop} move that data back or correct the path in ${settingsPlace(facts.host)}${others}.`,
  );
}

/** The first node of kubeadm names no peers, so it founds a cluster whenever it starts without its data. */
export const checkNewCluster: HostCheck = (facts) => {
  const { host, data, times } = facts;
  const isLate = times.sourceChangedMs > 0 && times.walCreatedMs > times.sourceChangedMs + FIRST_START_MS_MAX;
  const avoid = 'Do not join other members to this one, and do not let a backup of it replace an older one.';
  const revision = Math.max(1, ownRevisionOf(facts));
  const founders = absenteesOf(facts).flatMap(({ member, hasAnswered }) =>
    hasAnswered && member.name !== '' && !hasStarted(member) ? member.peerUrls : [],
  );
  const ahead = facts.peers.find(
    ({ url, metrics }) => founders.includes(url) && metrics && metrics.revision > revision,
  );
  const participants = knownMembersOf(facts).filter(
    (one) =>
      one.id === ownIdOf(facts) || ownClusterOf(facts)?.peers.some(({ member }) => member!.id === one.id),
  );
  if (ahead && data.isBootstrapped)
    return {
      summary: 'this cluster was founded empty, and one of its hosts has more data in another cluster',
      proof: [
        `${ahead.url} has never taken part in this cluster, and is at revision ${ahead.metrics!.revision}`,
        `this member is at revision ${revision}`,
      ],
      steps: [
        step(
          `If that host has the right data, do this only on the hosts of this cluster, which runs on ${joinWithAnd(participants.map(nameOfMember))}: ${giveUpText(facts)}. Then run etcdkit doctor on each, first on that of ${nameOfMember(ahead.member!)}.`,
        ),
      ],
      avoid,
      isCurrent: true,
    };
  const former = formerDataFault(facts, avoid);
  // A member that has joined can have given up its former data on purpose.
  if (!isOnlyMember(facts))
    return settingText(host.settings, 'initial-cluster-state') === 'new' ? former : undefined;
  if (facts.nowMs - (facts.runs.at(-1)?.foreignRequestMs ?? Number.NaN) < FOREIGN_REQUEST_AGE_MS_MAX)
    return {
      summary: `this member ${data.isBootstrapped ? 'has founded a cluster of its own' : 'is alone in its cluster'}, but another cluster still calls it`,
      proof: ['it is the only member, and its log shows a call from an unknown member in the last minute'],
      steps: [...stopUnlessIntended(facts), askPeerStep(facts)],
      // A restore is more often intended than a wipe.
      ...(data.isBootstrapped && { avoid, isCurrent: true }),
    };
  const expected = [...facts.givenUrls, ...(facts.machine?.callerUrls ?? [])];
  const strangers = [...facts.peers, ...facts.guessed].filter(
    ({ url, failure, members }) => expected.includes(url) && failure?.isAboutCertificate && !members,
  );
  if (strangers.length > 0 && facts.own.peer?.members && !facts.own.peer.failure)
    return {
      summary: 'this member is alone, and hosts that may be its former peers reject its certificate',
      proof: strangers.map(({ url, failure }) => `${url}: ${failure!.reason}`),
      steps: [
        ...stopUnlessIntended(facts),
        step(
          'To join their cluster, copy its CA here, and check again. After a second kubeadm init, set this host up again with kubeadm join.',
        ),
      ],
      avoid,
    };
  if (former) return former;
  const admitsPeers = host.kind === 'kubeadm' || host.settings.values.has('listen-peer-urls');
  if (!admitsPeers || !data.isBootstrapped || data.schema?.removedMembers.length) return undefined;
  const [founded, changed] = [times.walCreatedMs, times.sourceChangedMs].map(
    (ms) => `${new Date(ms).toISOString().slice(0, 16)}Z`,
  );
  if (!isLate || host.kind !== 'kubeadm')
    return facts.isRunning && times.walCreatedMs > 0
      ? notChecked(
          `this member began empty at ${founded}; if its cluster is older, its data was lost, so stop it`,
        )
      : undefined;
  return {
    summary: 'this member has probably lost its data, and has founded an empty cluster',
    proof: [`its WAL was created at ${founded}, but ${host.source} has not changed since ${changed}`],
    steps: [
      ...stopUnlessIntended(facts),
      askPeerStep(facts),
      step('If it had none, follow docs/recovery/all-members-gone.md.'),
    ],
    avoid,
  };
};

/** kubeadm writes the manifest again at an upgrade, and so drops the path of a restore. */
export const checkOldData: HostCheck = (facts) => {
  const { laterData, host } = facts;
  const revision = clusterRevisionOf(facts);
  if (!laterData || laterData.revision <= revision || knownMembersOf(facts).length === 0) return undefined;
  return {
    summary: 'this member has later data in another directory',
    proof: [
      `${laterData.memberDir} has revision ${laterData.revision} of this member`,
      `${dataDirOf(host)} is only at revision ${revision}`,
    ],
    steps: [switchDataStep(facts)],
    avoid: 'Do not delete either directory: each can have writes that the other lacks.',
  };
};

export const checkCopiedData: HostCheck = (facts) => {
  const { copiedFrom, host } = facts;
  if (!copiedFrom) return undefined;
  // At its start, etcd publishes the name of its settings for the owner of the WAL.
  const owner = copiedFrom.name === ownNameOf(facts) ? formatId(copiedFrom.id) : nameOfMember(copiedFrom);
  const cluster = ownClusterOf(facts);
  const isOwnerServing = cluster?.peers.some(
    ({ member, metrics }) => member!.id === copiedFrom.id && metrics,
  );
  const release = [
    ...stopSteps(facts),
    step(
      `Run etcdkit doctor on the host of ${copiedFrom.peerUrls[0]}. If that has the data of this member, stop both, and swap the data back. If it has its own data, restart it, so that it publishes its name and URLs again.`,
    ),
    remainingStep(facts),
  ];
  return {
    summary: `this member has the data of member ${owner}`,
    proof: [
      `the WAL in ${dataDirOf(host)} belongs to ${formatId(copiedFrom.id)} at ${copiedFrom.peerUrls.join(', ')}`,
      `the settings are those of ${ownNameOf(facts)}`,
    ],
    steps: isOwnerServing || (!facts.isRunning && !cluster) ? replaceSteps(facts, cluster) : release,
    avoid: 'Do not copy a data directory between members: two of them would vote under one id.',
  };
};

export const checkDuplicate: HostCheck = (facts) => {
  const { registered, data, host, ownUrls } = facts;
  // The original may be the only member that answers. With the default URL, unrelated members have equal ids.
  const originals = registered.flatMap(({ url, clusterId: id, members }) =>
    members && id === data.clusterId && !url.includes('//localhost:')
      ? { id: id!, members, own: members.find((one) => one.id === data.memberId) }
      : [],
  );
  const cluster = [...clustersOf(facts), ...originals].find((one) => urlOfNamesake(facts, one));
  if (!cluster) return undefined;
  const name = nameOfMember(cluster.own!);
  const isListed = cluster.members.some(
    (one) => one !== cluster.own && one.peerUrls.some((url) => ownUrls.includes(url)),
  );
  const mayBeIntended = isOnlyMember(facts) && initialMembersOf(host.settings).size <= 1 && !isListed;
  return {
    summary: `this host has the identity of member ${name}, which runs elsewhere`,
    proof: [
      `${urlOfNamesake(facts, cluster)} answers as that member, and is not a process of these settings`,
    ],
    steps: [
      ...(knownMembersOf(facts).length === 1
        ? [
            step(
              'This copy serves alone, so it can have writes that the original lacks. Compare backups of both with etcdkit diff. Go on only if the original has the right data.',
            ),
          ]
        : []),
      step(
        `To make this host a further member, ${giveUpText(facts)}. It needs its own name and URLs in ${settingsPlace(host)}.`,
      ),
      remainingStep(facts),
    ],
    avoid: `Do not remove or update member ${name}: that would stop the one that works.`,
    isWarning: mayBeIntended && cluster.members.length === 1,
  };
};

export const checkRemoval: HostCheck = (facts) => {
  const { memberId: id, schema } = facts.data;
  if (id === undefined) return undefined;
  const cluster = ownClusterOf(facts);
  const isRecorded = schema?.removedMembers.includes(id) && schema.members.every((one) => one.id !== id);
  // A member that serves through its quorum is not removed, even if one peer was forced into a new cluster.
  const isUnlisted =
    !facts.own.health?.isHealthy &&
    cluster?.peers.some(({ hasRemoved }) => hasRemoved) &&
    cluster.peers.every(({ members }) => members!.every((one) => one.id !== id));
  if (!isRecorded && !isUnlisted) return withoutPeers(facts);
  return {
    summary: 'this member was removed from its cluster',
    proof: [
      isUnlisted
        ? `${peerNamesOf(cluster!)} ${cluster!.peers.length > 1 ? 'have' : 'has'} recorded the removal of its id ${formatId(id)}`
        : `its database lists its own id ${formatId(id)} as removed`,
    ],
    steps: replaceSteps(facts, cluster),
    avoid: 'Do not use --force-new-cluster: it would make a second cluster with the same id.',
  };
};

/** The settings of etcd lie in its data directory on k3s and RKE2, so no peer is known after a wipe. */
function wipedServerFault(facts: HostFacts): CheckResult {
  const { data, host, isRunning } = facts;
  if (!host.isFormerFounder || isRunning || data.wal !== 'absent' || !data.isDatabaseMissing)
    return notChecked(host.settings.errors.join('; '));
  return {
    summary: 'the data of this member is missing',
    proof: [
      `${dataDirOf(host)} has no WAL, no database and no settings of etcd`,
      `${host.kind} has run here before, and has neither server nor datastore-endpoint set`,
    ],
    steps: [
      ...stopSteps(facts),
      step('If the data was only moved, move it back, and check again.'),
      step(
        `If there are other servers, run etcdkit doctor on one. Only if it is HEALTHY, delete this node there with kubectl. Then set server and token in the configuration of ${host.kind} here, remove cluster-init, and start it.`,
      ),
      step(
        `If this was the only server, pass the newest file in ${dirname(dataDirOf(host))}/snapshots to etcdkit restore.`,
      ),
    ],
    avoid: `Do not start ${host.kind} without the setting server: it would found an empty cluster.`,
  };
}

export const checkWipedData: HostCheck = (facts) => {
  const { data, host } = facts;
  if (lacksSettings(host)) return wipedServerFault(facts);
  // That etcd may be this member, which still runs on the data directory of its earlier settings.
  if (hasMemberOnPorts(facts.machine) || isJoining(facts)) return undefined;
  if (data.wal !== 'absent' && (data.wal !== 'unused' || facts.own.metrics?.hasLeader)) return undefined;
  const cluster = clustersOf(facts).find(({ own }) => own && hasStarted(own));
  const newerSibling = misplacedDataDirOf(facts);
  if (newerSibling !== undefined)
    return {
      summary: 'the settings name another directory than the one with the data of this member',
      proof: [
        `${hostWalDirOf(host)} has no data`,
        `${newerSibling} has the WAL of ${cluster ? nameOfMember(cluster.own!) : ownNameOf(facts)}`,
      ],
      steps: [
        ...stopSteps(facts),
        step(`Move that data back, or correct the path in ${settingsPlace(host)}.`),
        step(`If that data is old or damaged, rename ${newerSibling}/member instead.`),
        step('Check again before you start etcd', doctorCommand(facts)),
      ],
      avoid: 'Do not delete that directory.',
    };
  if (!cluster) return withoutPeers(facts);
  const isRestored = isUnusedRestore(facts);
  return {
    summary: isRestored
      ? 'this member was restored alone, so it lacks the entries of its cluster'
      : 'the data of this member is missing',
    proof: [
      `${hostWalDirOf(host)} has no ${data.wal === 'absent' ? 'WAL' : 'entry from a leader'}`,
      `${peerNamesOf(cluster)} ${cluster.peers.length > 1 ? 'know' : 'knows'} ${cluster.own!.peerUrls[0]} as the started member ${nameOfMember(cluster.own!)}`,
    ],
    steps: [
      step(
        isRestored
          ? 'If all members are to be restored, stop the others and follow docs/recovery/all-members-gone.md instead.'
          : `If the data lies elsewhere than in ${dataDirOf(host)}, or on a disk that is not mounted, correct that instead.`,
      ),
      ...replaceSteps(facts, cluster),
    ],
    avoid:
      'Do not rely on initial-cluster-state=existing alone: the leader remembers the lost entries, and etcd panics.',
  };
};

/** Raft panics if the leader knows of entries that this member has acknowledged, and now lacks. */
export const checkLostEntries: HostCheck = (facts) => {
  const { runs, verify, host } = facts;
  const [, committed, last] =
    /tocommit\((\d+)\) is out of range \[lastIndex\((\d+)\)/.exec(runs.at(-1)?.lastError ?? '') ?? [];
  // The data may have been replaced since that run.
  if (last === undefined || verify?.damageCount !== 0 || (verify.facts.logLastIndex ?? 0) > Number(last))
    return undefined;
  const cluster = ownClusterOf(facts);
  return {
    summary: 'this member has lost entries, as after a wipe or with an old copy of its data',
    proof: [
      `in its log, the leader knows that it had entry ${committed}`,
      `${hostWalDirOf(host)} ends before that`,
    ],
    steps: cluster || facts.peers.length > 0 ? replaceSteps(facts, cluster) : [askPeerStep(facts)],
    avoid:
      'Do not start it again on this data: it panics, or serves its old state while the others are away.',
  };
};

/** Returns whether an unused restore has more data than etcd, which has no data or has since founded a cluster. */
function isNestedRestoreCertain(facts: HostFacts): boolean {
  const { nested, data } = facts;
  if (!nested?.isOlder || !nested.isAhead) return false;
  // A member that has joined a cluster has left the restore on purpose.
  const isFounder = data.isBootstrapped === true && data.memberId === initialMemberId(facts);
  return data.wal === 'absent' || (isFounder && data.revision !== undefined);
}

export const checkNestedRestore: HostCheck = (facts) => {
  const { nested, data, host } = facts;
  if (!nested) return undefined;
  const [revision, isCertain] = [ownRevisionOf(facts), isNestedRestoreCertain(facts)];
  const dataDir = dataDirOf(host);
  const owner =
    host.account && host.account.uid !== 0
      ? [sh`chown -R ${host.account.uid}:${host.account.gids[0]!} ${argument(`${dataDir}/member`)}`]
      : [];
  const isSimple = isCertain && settingPath(host, 'wal-dir') === undefined;
  const isTooHigh = nested.memberDir === dataDir;
  const inData = (name: string): ShellWord => argument(join(dataDir, name));
  // A restore into member/ moves aside together with that directory.
  const source =
    nested.memberDir === join(dataDir, 'member/member')
      ? join(dataDir, `member${suffixOf(facts)}/member`)
      : nested.memberDir;
  const moves = isTooHigh
    ? [sh`mkdir -m 700 ${inData('member')}`, sh`mv ${inData('snap')} ${inData('wal')} ${inData('member')}/`]
    : [sh`mv ${argument(source)} ${argument(dataDir)}/`];
  const swap = [
    ...stopSteps(facts),
    ...moveAsideSteps(facts),
    step('Put the restored data in its place', ...moves, ...owner),
  ];
  const loss = `The restore lacks the writes that etcd has taken up to revision ${revision}. Only to give them up, stop etcd and use the restore`;
  const restored = { ...facts, data: { wal: 'unused', revision: nested.revision } } as const;
  return {
    summary: `a restore lies one directory too ${isTooHigh ? 'high' : 'deep'}, so etcd does not use it`,
    proof: [
      `${nested.memberDir} is a restored member at revision ${nested.revision} that has never run`,
      `etcd uses ${dataDir}/member, which ${data.wal === 'absent' ? 'has no WAL' : `is at revision ${Math.max(1, revision)}`}`,
    ],
    steps: isSimple
      ? [
          ...(revision > EMPTY_STORE_REVISION
            ? [conditionalStep(loss, ...swap.flatMap(({ commands }) => commands))]
            : swap),
          ...startSteps(restored),
        ]
      : [
          step(
            'If etcd is to use it, follow docs/recovery/all-members-gone.md. Otherwise move it out of the data directory.',
          ),
        ],
    avoid: 'Do not repair one host after the other while etcd runs: the members would mix two histories.',
    isWarning: !isCertain,
  };
};

/** A learner passes `/health`, but rejects the writes and the default reads of its clients. */
export const checkLearner: HostCheck = (facts) => {
  const { isRunning, machine, host } = facts;
  const cluster = ownClusterOf(facts);
  // A member that is catching up has an old list, which can lack its own entry.
  const own = [...(cluster?.members ?? []), ...knownMembersOf(facts)].find(({ id }) => id === ownIdOf(facts));
  if (!own?.isLearner || !isRunning) return undefined;
  const isNeeded = machine?.isOnlyEndpoint === true || isRancher(host);
  const promote =
    cluster && endpointsOfOthers(cluster).length > 0
      ? [
          ...loginSteps(facts),
          promoteStep(facts, cluster, { url: own.peerUrls[0]!, mayBeStandby: !isNeeded }),
        ]
      : [
          step(
            `To give it a vote, run etcdkit ctl --host member promote ${formatId(own.id)} on the host of a voter.`,
          ),
        ];
  return {
    summary: 'this member is a learner, so it rejects its clients',
    proof: [
      'it has no vote, and serves only serializable reads',
      ...(machine?.isOnlyEndpoint ? ['kube-apiserver.yaml has no other member in --etcd-servers'] : []),
    ],
    steps: isRancher(host)
      ? [
          step(
            `${host.kind} promotes it once it has caught up. If that takes minutes, read the log of the leader.`,
          ),
        ]
      : promote,
    avoid: 'Do not remove and add the member: it would begin again as a learner.',
    isCurrent: isNeeded && facts.own.metrics?.hasLeader === true,
  };
};
