/** Decides whether an action is safe. `doctor` asks before it prints one, and the `member` commands before they run one. */
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { step, type Step } from '../../base/text/step.ts';
import { SEGMENT_SIZE } from '../../format/wal/layout.ts';
import { runsInContainer } from '../host.ts';
import { isAlarmOfRemoved } from './alarms.ts';
import { describeFault } from './causes.ts';
import type { DoctorFacts, PeerFacts } from './facts.ts';
import { listMissingJoinSettings } from './join.ts';
import {
  areAllEqual,
  type ClusterModel,
  entryOfPeer,
  findBetterCopy,
  findDisagreement,
  hasLeader,
  haveCommonUrl,
  isAwaited,
  isExpectedData,
  isInstallPending,
  isOtherVoterBlamed,
  nameOfPeer,
  votersIn,
} from './model.ts';
import { backupStep, newClusterStep } from './restore-steps.ts';
import { wouldSkipVersion } from './versions.ts';

export type GatedAction =
  | 'start'
  | 'stop'
  | 'stop-old'
  | 'join'
  | 'install'
  | 'replace'
  | 'rescue'
  | 'rebuild'
  | 'update-url'
  | 'shrink'
  | 'disarm';

/**
 * Returns whether a member of this cluster has founded another one. The first node of kubeadm does that whenever it
 * starts without its WAL.
 */
function hasFoundedAnew({ facts: { store, settings }, data, entry }: ClusterModel): boolean {
  // An interrupted replacement has removed the entry, and has set the member to join before that.
  const wasMember = entry ? entry.hasStarted : settings.initialClusterState === 'existing';
  return data === 'foreign' && store.isFounded && wasMember;
}

function isWipedFirstNode(model: ClusterModel): boolean {
  const { members, removedIds } = model.facts.store;
  return hasFoundedAnew(model) && members.length === 1 && removedIds.length === 0;
}

/** Returns whether the database is still that of this cluster. */
function hasLostOnlyWal(model: ClusterModel): boolean {
  const storedIds = model.facts.store.members.map(({ id }) => id);
  return hasFoundedAnew(model) && model.serving.every((peer) => storedIds.includes(entryOfPeer(peer)!.id));
}

/** Each need returns the reason why it is not met. */
export const NEEDS = {
  observed: ({ facts }) => facts.unobserved,

  saved: ({ facts }) => facts.store.isUnsaved && 'its data ends with its process',

  /** A start may undo an install that has not touched the data, unless etcd has run without the restore since. */
  installed: ({ facts }) =>
    isInstallPending(facts) &&
    (facts.isRunning || facts.host.stop!.hasRunSince) &&
    `an unfinished install expects cluster ${facts.host.stop!.clusterId}, and etcd has run on other data since`,

  oneHistory: ({ doubts }) => [...doubts.ahead, ...doubts.self, ...doubts.others][0],

  onlyCopy: (model) => model.doubts.duplicate[0] ?? findBetterCopy(model),

  ownData(model) {
    const { store, settings } = model.facts;
    if (settings.isForced) return 'force-new-cluster is set';
    const joins = isAwaited(model) && settings.initialClusterState === 'existing';
    if (model.data === 'none') return !joins && 'it has no data';
    if (model.data === 'foreign')
      return `its data is not of the cluster that runs on ${nameOfPeer(model.peers[0]!)}`;
    if (model.data === 'removed') return `the cluster has removed its member ${store.memberId}`;
    if (model.data === 'copied')
      return `its data is that of member ${store.memberId}, not of ${model.entry!.id}`;
    if (store.damage) return describeFault(store.damage);
    if (isExpectedData(model.facts)) return false;
    if (store.members.length === 1 && !store.hasKeys) return 'it would serve alone, without keys';
    return store.wal === 'unused' && 'its data is a restore, which begins a new cluster';
  },

  compared({ facts, latest }) {
    const unknown = facts.peers.find(({ reach }) => reach === 'untrusted');
    return (
      !latest &&
      !hasLeader(facts) &&
      unknown &&
      `it cannot be compared with the running ${nameOfPeer(unknown)}`
    );
  },

  spare({ facts, data, members, peers, serving, quorum, entry }) {
    // A member that rejects the certificates of this host can vote unseen.
    const hasNoQuorum = (facts.status ?? peers.find(({ status }) => status)?.status)?.role === 'none';
    const mayVote = facts.isRunning && !hasNoQuorum && data === 'own' && !entry?.isLearner;
    return (
      mayVote && members.length > 1 && serving.length < quorum && 'the others are not a quorum without it'
    );
  },

  /** A member announces its version with a request at which much older members panic. */
  version: (model) => wouldSkipVersion(model) && 'its etcd is two or more versions newer than that of a peer',

  othersServe(model) {
    const { serving, quorum, members, entry, peers } = model;
    if (peers.length === 0) return 'no other member has answered';
    const voterCount = votersIn(members).filter((one) => one !== entry).length;
    if (isAwaited(model) || serving.length >= Math.max(quorum, voterCount)) return false;
    return `it needs all other voters and a quorum of ${quorum}, but only ${serving.length} of ${plural(voterCount, 'other voter')} can serve`;
  },

  othersAgree: findDisagreement,

  trustedPaths: ({ facts }) => facts.host.untrustedPath,

  supported: ({ facts }) => facts.host.obstacle,

  hostIsReady({ facts: { settings, host, local }, serving }) {
    const fault = local.find(({ level }) => level === 'cause' || level === 'latent');
    if (fault) return describeFault(fault);
    if (!settings.listens) return `etcd does not listen on ${settings.peerUrls.join(', ')}`;
    const neededBytes = 2 * SEGMENT_SIZE + Math.max(0, ...serving.map(({ status }) => status.sizeBytes));
    return host.freeBytes < neededBytes && `the new data needs ${humanizeBytes(neededBytes)} of free disk`;
  },

  canJoin({ facts: { settings }, serving, entry, members }) {
    const meant = entry ?? members.find(({ name, hasStarted }) => name === settings.name || !hasStarted);
    if (meant && !haveCommonUrl(meant.peerUrls, settings.peerUrls))
      return `the cluster has member ${meant.id} at ${meant.peerUrls[0]}, which is not this host`;
    if (serving.some(({ status }) => status.isDowngrading)) return 'no member can join during a downgrade';
    // The cluster takes the version of the remaining members.
    const isOlder = settings.minor && serving.every(({ status }) => status.minor > settings.minor);
    if (serving.length > 0 && isOlder) return 'its etcd is older than that of the others';
    // Beside another learner, it joins with a vote. A second voter that fails to start ends the quorum.
    const hasOtherLearner = members.some((one) => one.isLearner && one !== entry);
    return hasOtherLearner && serving.length === 1 && 'another learner must first be promoted or removed';
  },

  /** Only a new container can have other settings, and its definition belongs to the operator. */
  joins(model) {
    const missing = runsInContainer(model.facts.host) ? listMissingJoinSettings(model) : [];
    return missing.length > 0 && `its container needs ${missing.join(' and ')}`;
  },

  othersUnblamed: (model) => isOtherVoterBlamed(model) && 'another member may have caused the alarm CORRUPT',

  nothingLost(model) {
    const { facts, doubts, data, members, latest } = model;
    if (members.length === 1) return 'the other cluster has a single member, which may have begun anew';
    if (!facts.store.hasKeys || isWipedFirstNode(model)) return false;
    if (!latest) return 'no leader was compared with it';
    if (data === 'foreign') return hasLostOnlyWal(model) ? doubts.ahead[0] : 'it has keys of another cluster';
    return doubts.ahead[0] ?? (!facts.store.damage && doubts.self[0]);
  },

  hasKeys: ({ facts }) => !facts.store.hasKeys && 'it has no keys',

  leader: ({ facts, serving }) => !hasLeader(facts) && serving.length === 0 && 'there is no leader',

  /** A move to TLS is a step of etcd's own guide. A move away from it is more likely a slip. */
  hasNewUrl({ facts: { settings, deadUrl = '' } }) {
    const [scheme] = deadUrl.split(':');
    const isUsable = (url: string): boolean =>
      url !== deadUrl && (url.startsWith(`${scheme}:`) || url.startsWith(`${scheme}s:`));
    const hasOne = settings.listens && settings.peerUrls.every(isUsable);
    return !hasOne && 'it advertises no other URL on which it listens, or only one that gives up TLS';
  },

  allAgree: (model) =>
    !areAllEqual(model) && !isAlarmOfRemoved(model) && 'the hashes of all voters could not be compared',
} satisfies Record<string, (model: ClusterModel) => string | false | undefined>;

export type NeedName = keyof typeof NEEDS;

/** The needs that the operator waives with `--copy-from`. */
export const WAIVABLE_NEEDS: readonly NeedName[] = ['othersUnblamed', 'nothingLost'];

const GATE: Record<GatedAction | 'finish-join' | 'rescue-here', readonly NeedName[]> = {
  start: ['observed', 'installed', 'ownData', 'oneHistory', 'onlyCopy', 'compared', 'version'],
  // The needs of the later start that do not depend on the data come before the first change.
  install: ['trustedPaths', 'saved', 'compared', 'version'],
  stop: ['observed', 'saved', 'spare'],
  'stop-old': [],
  join: [],
  replace: [
    'observed',
    'saved',
    'onlyCopy',
    'othersServe',
    'othersAgree',
    // The advice for the later needs leads to a replacement, so these must be known first.
    ...WAIVABLE_NEEDS,
    'trustedPaths',
    'supported',
    'hostIsReady',
    'version',
    'canJoin',
    'joins',
  ],
  // The rest of a replacement, once this host has the data of the new member.
  'finish-join': [
    'observed',
    'saved',
    'onlyCopy',
    'othersServe',
    'othersAgree',
    'othersUnblamed',
    'supported',
  ],
  rescue: ['onlyCopy', 'hasKeys'],
  // `member restore` without a backup.
  'rescue-here': ['onlyCopy', 'trustedPaths', 'saved', 'compared', 'version'],
  rebuild: ['observed', 'saved', 'oneHistory', 'onlyCopy', 'trustedPaths'],
  'update-url': ['leader', 'oneHistory', 'onlyCopy', 'hasNewUrl'],
  shrink: ['leader', 'oneHistory'],
  disarm: ['leader', 'oneHistory', 'allAgree'],
};

const ASK_OTHERS = 'Run etcdkit doctor on the other hosts.';
export const JOIN_ADVICE =
  'If member restore has run on another host, etcdkit doctor there prints the command with which this host joins. If it prints none, use etcdkit member replace --copy-from NAME.';
const CHOOSE = 'Decide which data is right, as in "etcdkit runbook corrupt-member".';

/** The needs whose advice begins with {@link ASK_OTHERS}. */
const NEEDS_OF_OTHERS: readonly NeedName[] = [
  'oneHistory',
  'compared',
  'spare',
  'othersServe',
  'othersAgree',
  'leader',
  'allAgree',
];

/** The way forward after each refusal. */
export const NEED_ADVICE: Record<NeedName, string> = {
  observed: 'The steps by hand are in "etcdkit runbook".',
  saved: 'Save its data first, as etcdkit doctor shows.',
  installed: 'Finish the install with the command that etcdkit doctor prints.',
  oneHistory: `${ASK_OTHERS} ${CHOOSE}`,
  onlyCopy: 'Find out which copy is the current one, and keep the other one stopped.',
  ownData: 'Keep it stopped.',
  compared: `${ASK_OTHERS} Compare their certificates and their CA with those here.`,
  spare: `${ASK_OTHERS} Repair those members first.`,
  version:
    'Install the version of the other members here, and upgrade one member at a time once all are healthy.',
  othersServe: `${ASK_OTHERS} If a quorum serves and two members are damaged, first remove one, as in "etcdkit runbook corrupt-member".`,
  othersAgree: `${ASK_OTHERS} ${CHOOSE}`,
  trustedPaths:
    'Check the paths in that file. If they are right, let only root change the file and the directories above it.',
  supported: 'Replace it by hand, as in "etcdkit runbook corrupt-member".',
  hostIsReady: 'Correct that, and run etcdkit doctor again.',
  canJoin: 'Once that has changed, run etcdkit doctor again.',
  joins:
    'Set that in the definition of its container, in place of any flag of that name. Create the container again without starting it, and try again.',
  othersUnblamed: `${CHOOSE} Then name a member that has it in etcdkit member replace --copy-from NAME.`,
  nothingLost:
    'If the others have the right data, name one of them in etcdkit member replace --copy-from NAME.',
  hasKeys: 'Look for its data elsewhere.',
  leader: ASK_OTHERS,
  hasNewUrl: 'Correct listen-peer-urls or initial-advertise-peer-urls, and restart etcd.',
  allAgree: `${ASK_OTHERS} A comparison needs all voters, and at least three, so finish any replacement first.`,
};

/** Returns the fault of this host, if the advice for the need would send the operator to the other hosts. */
export function findOwnFault(need: NeedName, { facts }: ClusterModel): string | undefined {
  const fault = facts.local.find(({ level }) => level === 'cause');
  return fault && NEEDS_OF_OTHERS.includes(need) ? describeFault(fault) : undefined;
}

export const describeGivingUp = (recordPath: string): string =>
  `If the restore was given up on purpose, remove ${recordPath} instead.`;

/** The needs after which a new cluster can be the way forward, each with its condition. */
const NEW_CLUSTER_CONDITIONS: Partial<Record<NeedName, string>> = {
  ownData: 'Only if the old cluster is to be given up',
  othersServe: 'If most members are lost for good',
  nothingLost: 'If they do not',
  hasKeys: 'If there is none',
};

/** Returns the advice for an unmet need, with what is known of the host. The first step has no command. */
export function adviceForNeed(need: NeedName, facts: DoctorFacts | undefined): [Step, ...Step[]] {
  const { recreate, settingsPlace, stop } = facts?.host ?? {};
  if (need === 'installed' && stop) return [step(`${NEED_ADVICE.installed} ${describeGivingUp(stop.path)}`)];
  if (need === 'joins' && recreate !== undefined)
    return [
      step(
        `Set that for ${settingsPlace}, in place of any flag of that name. Run "${recreate}", and try again.`,
      ),
    ];
  const isOfOtherCluster = ({ clusterId }: PeerFacts): boolean =>
    ![undefined, facts?.store.clusterId].includes(clusterId);
  // A new cluster from this member would undo a restore on another host.
  if (need === 'ownData' && stop?.purpose === 'stop' && facts!.peers.some(isOfOtherCluster))
    return [step(`${NEED_ADVICE.ownData} ${JOIN_ADVICE}`)];
  const condition = NEW_CLUSTER_CONDITIONS[need];
  // A survivor has later writes than any backup.
  if (need === 'othersServe' && facts?.store.hasKeys === false)
    return [
      step(NEED_ADVICE[need]),
      backupStep(`${condition}, follow doctor on a host that has data. If none has`, facts),
    ];
  return [step(NEED_ADVICE[need]), ...(condition === undefined ? [] : [newClusterStep(condition, facts)])];
}

export interface UnmetNeed {
  need: NeedName;
  reason: string;
}

/** Returns the first need of the action that is neither met nor waived. */
export function findUnmetNeed(
  action: keyof typeof GATE,
  model: ClusterModel,
  waived: readonly NeedName[] = [],
): UnmetNeed | undefined {
  for (const need of GATE[action]) {
    const reason = !waived.includes(need) && NEEDS[need](model);
    if (reason) return { need, reason };
  }
  return undefined;
}
