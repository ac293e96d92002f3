/** Builds the steps that replace this member with a copy from the leader, or that explain why it must be kept. */
import { dirname } from 'node:path';
import { humanizeBytes } from '../../bytes/text/humanize.ts';
import { argument, option, sh, withOperands } from '../../bytes/text/shell.ts';
import { formatId } from '../../format/ids.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { SEGMENT_SIZE } from '../../format/wal/layout.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { compareMinor, formatMinor } from '../../store/versions.ts';
import { hostConnectionOf } from '../certificates.ts';
import type { SettingChanges } from '../edit.ts';
import { dataDirOf, isRancher } from '../host.ts';
import type { ServeFlag } from '../settings/flags.ts';
import { settingList } from '../settings/launch.ts';
import {
  type ClusterView,
  describeDistrust,
  endpointsOfOthers,
  evidenceOfLaterWrites,
  hasAlarm,
  hasAnsweringLeader,
  hasNeverHadKeys,
  hasStarted,
  hasWritesOfOtherCluster,
  isLeaderConfirmed,
  isOfOtherCluster,
  knownMembersOf,
  ledVotersOf,
  mayBeFoundedEmpty,
  nameOfMember,
  peerNamesOf,
  obstacleToReplacing,
  oldestVersionOf,
  ownNameOf,
  ownRevisionOf,
  quorumOf,
  urlOfNamesake,
  withDistinctNames,
} from './cluster.ts';
import type { HostFacts } from './facts.ts';
import { advertisedUrlsOf, listensForPeersAt } from './listeners.ts';
import { hasMemberOnPorts } from './machine.ts';
import type { Peer } from './peers.ts';
import {
  changeSteps,
  conditionalStep,
  ctlCommand,
  doctorCommand,
  giveUpText,
  isUnusedRestore,
  loginSteps,
  moveAsideSteps,
  newPeerUrls,
  plainStartStep,
  remainingStep,
  type RemedyStep,
  settingsPlace,
  step,
  stopSteps,
  suffixOf,
  underCondition,
  walParentSteps,
} from './remedies.ts';
import { findRivals, signOfOtherHost } from './rivals.ts';
import type { DiskSpace } from './storage.ts';

const LACKING_KEYS = '"If the new member lacks keys" in docs/recovery/corrupt-member.md';

/**
 * Returns the step that promotes the learner at a URL once it has the data of the others. etcd itself waits only for
 * the entries of the leader, which lack the older keys if its WAL was ever deleted. A standby is meant to have no vote.
 */
export function promoteStep(
  facts: HostFacts,
  cluster: ClusterView,
  { url, mayBeStandby }: { url: string; mayBeStandby: boolean },
): RemedyStep {
  const ctl = ctlCommand(facts, endpointsOfOthers(cluster));
  const row = sh`${ctl} member list | grep -F ${argument(url)}`;
  // With pipefail, a direct pipe would fail at any other cause, such as an alarm.
  const check = sh`echo "$(${doctorCommand(facts)} --json)" | grep -q '"caughtUp":true'`;
  const promote = sh`${ctl} member promote "$(${row} | cut -d, -f1)"`;
  // One command, so that Ctrl-C cannot skip the check. The pause grows, because each check makes the voters hash.
  const command = sh`n=0; until ${row} | grep -q 'false$'; do ${check} && ${promote} || sleep $((n+=1)); done`;
  return mayBeStandby
    ? conditionalStep('Only if this learner is to vote, promote it', command)
    : step(
        `Give it a vote once it has caught up. If this does not end, run etcdkit doctor again, and see ${LACKING_KEYS}`,
        command,
      );
}

/** Returns the steps for a cluster in which every WAL ends before the database of this member. */
function lostWalSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] | undefined {
  const { data, own, walCommitIndex } = facts;
  const theirs = cluster.peers.flatMap(({ metrics }) => metrics?.commitIndex || []);
  const reached = Math.max(own.metrics?.commitIndex ?? walCommitIndex ?? Infinity, ...theirs);
  const applied = data.schema?.consistentIndex ?? 0;
  if (!data.isBootstrapped || theirs.length === 0 || reached >= applied || isOfOtherCluster(facts, cluster))
    return undefined;
  return [
    step(
      `Keep the files of this member. It has applied entry ${applied}, and no member that answers is past ${reached}. The others may have lost their WALs too, and a new member would then get none of the keys.`,
    ),
    step(`Restore all members, as under ${LACKING_KEYS}.`),
  ];
}

/** Returns how to continue with the data of this member instead, and what that loses. */
function keepText(facts: HostFacts, { peers }: ClusterView): string {
  const [own, theirs] = [
    ownRevisionOf(facts),
    Math.max(0, ...peers.map(({ metrics }) => metrics?.revision ?? 0)),
  ];
  const loss =
    theirs > own && own > 0
      ? `the later writes of the others, which are at revision ${theirs} against ${own} here`
      : 'every write that only the others have';
  return `Keeping its data instead loses ${loss}. For that, save a backup of the others, stop them, and follow docs/recovery/quorum-lost.md here.`;
}

/** Returns the steps for two clusters on the same hosts. A restore beside them would make a third one. */
function rivalSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] | undefined {
  const peers = findRivals(facts, cluster);
  if (peers.length === 0) return undefined;
  const revision = Math.max(0, ...peers.map(({ metrics }) => metrics?.revision ?? 0));
  const [others, old] = [{ peers }, cluster].map(peerNamesOf);
  return [
    step(
      `Keep the files of this member. Another cluster runs on ${others}${revision > 0 ? `, at revision ${revision}` : ''}, beside that of ${old}, which reports no leader.`,
    ),
    step(
      revision === EMPTY_STORE_REVISION
        ? `Stop etcd on ${others}: that cluster has no keys.`
        : `If the cluster of ${others} has the right data, as after an intended restore, stop etcd on ${old}. Otherwise stop it on ${others}.`,
    ),
    remainingStep(facts),
  ];
}

/** Returns the steps for a state in which the fault may lie with other members. */
function refusalSteps(facts: HostFacts, cluster: ClusterView | undefined): RemedyStep[] | undefined {
  if (hasMemberOnPorts(facts.machine))
    return [
      step('Keep this member in the cluster: the etcd on its ports may be this member, with other files.'),
    ];
  const namesake = cluster && urlOfNamesake(facts, cluster);
  if (namesake !== undefined) return [step(`Leave that member in the cluster: it runs at ${namesake}.`)];
  if (cluster?.own?.isLearner && facts.isConfirmedByWal)
    return [
      step(
        `Do not promote this learner. It has applied its entries correctly, so the others have keys from elsewhere. See ${LACKING_KEYS}.`,
      ),
    ];
  return cluster && rivalSteps(facts, cluster);
}

/** Returns the steps that make this host a new member of the cluster, or that say why it must wait. A `doubt` makes them conditional. */
export function replaceSteps(
  facts: HostFacts,
  cluster: ClusterView | undefined,
  doubt?: string,
): RemedyStep[] {
  const refusal = refusalSteps(facts, cluster);
  if (refusal) return refusal;
  const later = cluster && evidenceOfLaterWrites(facts, cluster);
  // The revision of a member that was restored without the others can be a mere bump.
  const mayBeBump =
    cluster &&
    isOfOtherCluster(facts, cluster) &&
    (knownMembersOf(facts).length === 1 || isUnusedRestore(facts));
  if (later !== undefined && !mayBeBump) {
    return [
      step(`Keep the files of this member. It may have writes that the cluster lacks: ${later}.`),
      step(
        `Decide which data is right. To give up that of this member, follow docs/recovery/corrupt-member.md. ${keepText(facts, cluster!)}`,
      ),
    ];
  }
  const conflict = cluster && (lostWalSteps(facts, cluster) ?? conflictSteps(facts, cluster));
  if (conflict) return conflict;
  const obstacle = obstacleToJoining(facts, cluster);
  if (obstacle !== undefined) {
    return [
      step(`Keep the files of this member: ${obstacle}. Run etcdkit doctor on the other hosts.`),
      ...facts.peers
        .flatMap(({ url, distrust }) =>
          distrust ? step(`Begin with the host of ${url}: ${describeDistrust(distrust)}.`) : [],
        )
        .slice(0, 1),
      step('When all others serve their clients, check again', doctorCommand(facts)),
      step(
        cluster && ledVotersOf(cluster).length >= quorumOf(cluster.members)
          ? 'The cluster still has a quorum. If several members are lost for good, remove them all, and add them one at a time, as in docs/recovery/corrupt-member.md.'
          : 'If most members are damaged or lost for good, follow docs/recovery/quorum-lost.md.',
      ),
    ];
  }
  const preparation =
    comparisonSteps(facts, cluster!) ?? versionSteps(facts, cluster!) ?? roomSteps(facts, cluster!);
  if (preparation) return preparation;
  // A cluster that has lost writes can pass the revision of this member again, and then nothing shows the loss.
  const caution = step(
    'If this member was restored on purpose, or another one was wiped, restored or forced, stop here: only this one may have some writes.',
  );
  const join = isRancher(facts.host) ? rancherSteps : joinSteps;
  const steps = guardRemoval(facts, cluster!, join(facts, cluster!));
  const risk = later ?? doubt ?? doubtAboutWrites(facts, cluster!);
  if (risk !== undefined)
    return underCondition(
      `This member may have writes that the others lack: ${risk}. ${keepText(facts, cluster!)} Go on only if the others have the right data.`,
      steps,
    );
  const [{ member, metrics }] = cluster!.peers as [Peer];
  if (mayBeFoundedEmpty(facts, cluster!))
    return underCondition(
      `${nameOfMember(member!)} is alone in its cluster, at revision ${metrics!.revision}. It may have lost its data and begun anew. Run etcdkit doctor on all other hosts. Go on only if it has the right data.`,
      steps,
    );
  if (cluster!.peers.every(({ metrics }) => metrics?.revision === EMPTY_STORE_REVISION))
    return [
      step(
        'That cluster has no keys. If it should have some, stop here, and look for a member that has them.',
      ),
      ...steps,
    ];
  return facts.data.wal === 'absent' || facts.data.wal === 'unused' ? steps : [caution, ...steps];
}

/** Makes a replacement conditional on a clone or a former host, which has the id of a member that runs elsewhere. */
function guardRemoval(facts: HostFacts, { own }: ClusterView, steps: RemedyStep[]): RemedyStep[] {
  if (own && !newPeerUrls(facts, own.peerUrls).some((url) => own.peerUrls.includes(url)))
    return underCondition(
      `This removes the member at ${own.peerUrls.join(', ')}, which is not the peer URL of this host. Go on only if that member is gone for good. To add this host beside it, ${giveUpText(facts)}. Then check again.`,
      steps,
    );
  const sign = own && signOfOtherHost(facts);
  const condition = `This removes a member that may run on another host: ${sign}. Go on only if no other host runs it.`;
  return sign ? underCondition(condition, steps) : steps;
}

/** Returns why a comparison of the revisions does not rule out writes that only this member has. */
function doubtAboutWrites(facts: HostFacts, cluster: ClusterView): string | undefined {
  if (hasWritesOfOtherCluster(facts, cluster)) return 'it has run with its keys in another cluster';
  const mayHaveKeys = facts.data.wal !== 'absent' && !hasNeverHadKeys(facts);
  return mayHaveKeys && obstacleToReplacing(cluster) ? 'their data could not be compared' : undefined;
}

/** Returns the steps for other members that were asked for their hashes, and have not confirmed their leader. */
function comparisonSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] | undefined {
  const isConfirmed = !facts.hashesOfOthers || isLeaderConfirmed(facts.hashesOfOthers, cluster);
  if (isConfirmed) return undefined;
  const differ = isConfirmed === false || (!facts.isRunning && facts.revisionGap !== undefined);
  const fault = differ ? 'differ' : 'could not be compared';
  return [
    step(
      `Keep the files of this member. The hashes of the other members ${fault}, and a replacement would copy the data of their leader.`,
    ),
    differ
      ? step('Find the right data first, as in docs/recovery/corrupt-member.md.')
      : step(
          `Check again. If that does not help, compare them with ${ctlCommand(facts, endpointsOfOthers(cluster))} endpoint hashkv, and follow docs/recovery/corrupt-member.md`,
          sh`${doctorCommand(facts)} --timeout 60s`,
        ),
  ];
}

/** Returns the steps for a cluster that would not admit this version of etcd again. */
function versionSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] | undefined {
  const oldest = oldestVersionOf(cluster);
  if (cluster.peers.some(({ isDowngrading }) => isDowngrading))
    return [
      step(
        'No member can join during a downgrade. Run etcdctl downgrade cancel first, and enable it again after the replacement.',
      ),
      remainingStep(facts),
    ];
  if (!facts.version || !oldest || compareMinor(facts.version, oldest) >= 0) return undefined;
  if (cluster.own && !hasStarted(cluster.own)) return undefined;
  const [own, theirs] = [facts.version, oldest].map(formatMinor);
  return [
    step(
      `Only this member still has etcd ${own}. Its removal would upgrade the cluster to ${theirs}, and it could not join again. Install ${theirs} here first. To undo the upgrade instead, go back to ${own} on the other members.`,
    ),
    remainingStep(facts),
  ];
}

/** Returns the steps for a disk that cannot hold a new member beside the old data. */
function roomSteps(facts: HostFacts, { peers }: ClusterView): RemedyStep[] | undefined {
  const databaseBytes = Math.max(0, ...peers.map(({ metrics }) => metrics?.sizeBytes ?? 0));
  const neededBytes = ({ holdsWal }: DiskSpace): number => 2 * SEGMENT_SIZE + (holdsWal ? 0 : databaseBytes);
  const disk = facts.disks.findLast((one) => one.freeBytes < neededBytes(one));
  return (
    disk && [
      step(
        `A replacement needs ${humanizeBytes(neededBytes(disk))} in ${disk.path}, which has ${humanizeBytes(disk.freeBytes)} free. Free space outside of member/.`,
      ),
      remainingStep(facts),
    ]
  );
}

/** Returns the steps for an entry of the cluster that has another URL, but may be meant for this host. */
function conflictSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] | undefined {
  const others = cluster.members.filter((one) => one !== cluster.own && one.id !== facts.copiedFrom?.id);
  const isUnlisted = !cluster.own && facts.data.wal === 'absent';
  const named = others.find(({ name }) => name === ownNameOf(facts));
  const entry = named ?? others.find((one) => isUnlisted && !hasStarted(one));
  if (!entry) return undefined;
  const [urls, endpoints] = [entry.peerUrls.join(', '), endpointsOfOthers(cluster)];
  const remove = sh`${ctlCommand(facts, endpoints)} member remove ${argument(formatId(entry.id))}`;
  const isRemovable = endpoints.length > 0 && cluster.peers.every(({ member }) => member!.id !== entry.id);
  return [
    step(
      named
        ? `The cluster has a member named ${named.name} at ${urls}. Give this one its own name in ${settingsPlace(facts.host)}.`
        : `The cluster waits for the first start of a member at ${urls}. Let that one join first.`,
    ),
    isRemovable
      ? conditionalStep('Only if that is an old or mistyped URL of this host, remove it instead', remove)
      : step('If that URL is wrong, run etcdkit doctor on the other hosts.'),
    remainingStep(facts),
  ];
}

/**
 * Returns whether the cluster waits for the first start of this voter, and so may have no leader. It cannot have started
 * unseen, unless it is a quorum together with the voters that have not answered.
 */
function isAwaited(facts: HostFacts, cluster: ClusterView | undefined): boolean {
  const own = cluster?.own;
  if (!own || own.isLearner || !isRegistered(facts, own)) return false;
  // Only `member add` shows that the operator wants a host with other data to join.
  const hasOtherData = own.name === '' && (facts.data.memberId ?? own.id) !== own.id;
  if (facts.data.wal !== 'absent' && !hasOtherData) return false;
  const waiting = cluster.peers.filter(({ members }) =>
    members!.some((one) => one.id === own.id && !hasStarted(one)),
  );
  const unheard = cluster.members.filter(
    ({ id, isLearner }) => !isLearner && waiting.every(({ member }) => member!.id !== id),
  );
  return waiting.length === cluster.peers.length && unheard.length < quorumOf(cluster.members);
}

/** Returns whether this host can start as an entry of the cluster, without a change of the members. */
const isRegistered = (facts: HostFacts, entry: Member): boolean =>
  !hasStarted(entry) &&
  entry.peerUrls.toSorted().join() === newPeerUrls(facts, entry.peerUrls).toSorted().join();

/** Returns why this host must not join the cluster as a new member now, or undefined if it may. */
export const obstacleToJoining = (facts: HostFacts, cluster: ClusterView | undefined): string | undefined =>
  isAwaited(facts, cluster) ? undefined : obstacleToReplacing(cluster);

/** Returns the step that clears an active alarm CORRUPT, which outlasts the member that has caused it. */
function disarmSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] {
  const listed = cluster.peers.find(({ alarms }) => alarms)?.alarms;
  if (!(listed?.includes('corrupt') ?? hasAlarm(facts, 'corrupt'))) return [];
  const command = sh`${ctlCommand(facts, endpointsOfOthers(cluster))} alarm disarm`;
  const hashes = cluster.peers.map(
    ({ member }) => (facts.hashesOfOthers ?? facts.hashes)?.get(member!.id)?.hash,
  );
  return hashes.every((hash) => hash !== undefined && hash === hashes[0])
    ? [step('Clear the alarm CORRUPT', command)]
    : [
        conditionalStep(
          'Only if etcdkit doctor on another host shows equal hashes, clear the alarm CORRUPT',
          command,
        ),
      ];
}

function rancherSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] {
  const disarm = disarmSteps(facts, cluster);
  const ctl = ctlCommand(facts, endpointsOfOthers(cluster));
  const remove =
    disarm.length > 0 && cluster.own
      ? [
          step(
            'Remove the member, because kubectl fails under the alarm',
            sh`${ctl} member remove ${argument(formatId(cluster.own.id))}`,
          ),
        ]
      : [];
  const directory = dirname(dataDirOf(facts.host));
  return [
    ...handOverSteps(facts, cluster),
    ...stopSteps(facts),
    ...remove,
    ...disarm,
    step(
      `On another server, remove this one: ${sh`kubectl delete node ${argument(ownNameOf(facts).replace(/-[\da-f]{8}$/, ''))}`}`,
    ),
    step(
      `In the configuration or the unit of ${facts.host.kind}, set server to the URL of another server, set token to that of the cluster, and remove cluster-init.`,
    ),
    conditionalStep(
      'Only after that, move the old data aside and start. Without server, it would begin empty',
      sh`mv ${argument(directory)} ${argument(directory + suffixOf(facts))}`,
      ...facts.host.service!.start,
    ),
  ];
}

/** While this member leads, nothing shows that the others reach each other. Their member list needs a quorum. */
function handOverSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] {
  if (!facts.own.metrics?.isLeader || hasAnsweringLeader(cluster) || isAwaited(facts, cluster)) return [];
  const others = endpointsOfOthers(cluster);
  const next = cluster.peers.find(({ member }) => !member!.isLearner)!.member!;
  const all = ctlCommand(facts, [hostConnectionOf(facts.host).endpoint, ...others]);
  return [
    step(
      'Hand over the leadership, and check that the others follow. Skip this if this member hangs',
      sh`${all} move-leader ${argument(formatId(next.id))}`,
      ...others.map((url) => sh`${ctlCommand(facts, [url])} member list`),
    ),
  ];
}

/**
 * Returns the settings with which this member joins the others. They must change before the data moves: any start in
 * between would otherwise found a cluster, or vote in the former one.
 */
function joinChange(
  facts: HostFacts,
  others: readonly Member[],
  urls: readonly string[],
): { text: string; changes: SettingChanges } {
  const { settings } = facts.host;
  const name = ownNameOf(facts);
  const listed = [
    ...withDistinctNames(facts, others).flatMap((one) => one.peerUrls.map((url) => `${one.name}=${url}`)),
    ...urls.map((url) => `${name}=${url}`),
  ];
  const changes = new Map<ServeFlag, string | undefined>([['initial-cluster-state', 'existing']]);
  const sorted = (items: readonly string[]): string => items.toSorted().join(',');
  if (sorted(advertisedUrlsOf(facts)) !== sorted(urls))
    changes.set('initial-advertise-peer-urls', sorted(urls));
  if (sorted(settingList(settings, 'initial-cluster')) !== sorted(listed))
    changes.set('initial-cluster', sorted(listed));
  // etcd rejects a discovery together with initial-cluster.
  for (const flag of ['force-new-cluster', 'discovery', 'discovery-srv', 'discovery-endpoints'] as const)
    if (settings.values.has(flag)) changes.set(flag, undefined);
  return { text: 'Make it join the cluster at its next start', changes };
}

/** Returns the conditional steps after which `doctor` prints a join of the cluster of a peer. `label` names that cluster. */
export function giveUpSteps(facts: HostFacts, label: string, { url, members = [] }: Peer): RemedyStep[] {
  const urls = newPeerUrls(facts, facts.ownUrls);
  const others = members.filter(({ peerUrls }) => !peerUrls.some((one) => urls.includes(one)));
  const asking = { ...facts, givenUrls: [url] };
  return underCondition(
    `Only if ${label} has the right data, give up that of this member, and join it. It can lack writes of this one even at a higher revision, so compare them with etcdkit diff.`,
    changeSteps(asking, joinChange(facts, others, urls), [...moveAsideSteps(facts), remainingStep(asking)]),
  );
}

function joinSteps(facts: HostFacts, cluster: ClusterView): RemedyStep[] {
  if (!facts.host.service) return [step('Replace this member as in docs/recovery/corrupt-member.md.')];
  if (facts.isWalParentClosed) return walParentSteps(facts);
  const name = ownNameOf(facts);
  const urls = newPeerUrls(facts, cluster.own?.peerUrls ?? facts.ownUrls);
  const { own } = cluster;
  const isWaiting = own !== undefined && isRegistered(facts, own);
  const others = cluster.members.filter((one) => one !== own);
  const ctl = ctlCommand(facts, endpointsOfOthers(cluster));
  // By default, a cluster admits one learner at a time.
  const isLearner = own?.isLearner || (!isWaiting && others.every((one) => !one.isLearner));
  const mayBeStandby = own !== undefined && own.isLearner && hasStarted(own);
  const add = sh`${ctl} member add ${withOperands([name], [option('peer-urls', urls.join(',')), isLearner ? sh`--learner` : ''])}`;
  const register = [
    ...(own && !isWaiting ? [sh`${ctl} member remove ${argument(formatId(own.id))}`] : []),
    ...(isWaiting ? [] : [add]),
  ];
  const oldest = oldestVersionOf(cluster);
  const steps = [
    ...(oldest && !facts.version
      ? [
          step(
            `Go on only if this host has etcd ${formatMinor(oldest)}, like the others. Its version is unknown.`,
          ),
        ]
      : []),
    ...loginSteps(facts),
    ...handOverSteps(facts, cluster),
    ...changeSteps(facts, joinChange(facts, others, urls), [
      ...(register.length > 0
        ? [
            step(
              'Register it as a new member. After "unhealthy cluster", wait 5 s and repeat the command',
              ...register,
            ),
          ]
        : []),
      ...moveAsideSteps(facts),
      plainStartStep(facts),
      ...(isLearner ? [promoteStep(facts, cluster, { url: urls[0]!, mayBeStandby })] : []),
      ...disarmSteps(facts, cluster),
      step('Run etcdkit doctor again to confirm that the cluster is healthy.'),
    ]),
  ];
  return guardPeerUrls(facts, urls, steps);
}

/** Makes a join conditional if the leader may not reach the new member. */
function guardPeerUrls(facts: HostFacts, urls: readonly string[], steps: RemedyStep[]): RemedyStep[] {
  if (urls.some((url) => listensForPeersAt(facts, url))) return steps;
  const listened = settingList(facts.host.settings, 'listen-peer-urls');
  return underCondition(
    `The others would call ${urls.join(', ')}, but etcd listens on ${listened.join(', ')}. Go on only if NAT or a proxy connects the two. Otherwise stop etcd, correct listen-peer-urls or initial-advertise-peer-urls, and check again.`,
    steps,
  );
}
