/**
 * Builds the steps of a remedy from the values of the host. No step deletes data. No step starts an etcd that would
 * found a new cluster.
 */
import { dirname, join } from 'node:path';
import { joinWithAnd } from '../../bytes/text/humanize.ts';
import { argument, option, sh, type ShellText } from '../../bytes/text/shell.ts';
import { recoverCommand } from '../../check/advice.ts';
import type { Member } from '../../format/proto/member-json.ts';
import { isLoopbackUrl } from '../../format/urls.ts';
import { isAbsentFounder } from '../../member/history.ts';
import { memberDatabaseOf } from '../../member/paths.ts';
import { EMPTY_STORE_REVISION } from '../../store/mvcc/newest-revision.ts';
import { editCommands, type SettingChanges } from '../edit.ts';
import { dataDirOf, type Host, hostWalDirOf, isRancher, settingPath } from '../host.ts';
import { initialMembersOf, isSwitchedOn, settingText } from '../settings/launch.ts';
import {
  absenteesOf,
  clustersOf,
  endpointsOfOthers,
  findNeededStalls,
  hasBareQuorum,
  hasPeers,
  knownMembersOf,
  ownClusterOf,
  ownNameOf,
  ownRevisionOf,
  peerNamesOf,
  signOfReplacedData,
} from './cluster.ts';
import type { HostFacts } from './facts.ts';
import { advertisedUrlsOf, movedUrlsOf } from './listeners.ts';
import { findDisplaced, findUncompared, signOfOldData, signOfOtherDirectory } from './rivals.ts';

export interface RemedyStep {
  text: string;
  /** Shell commands. If there are none, the operator must do the step by hand. */
  commands: ShellText[];
  /** Shell commands that do harm unless the condition in `text` holds, which only the operator can know. */
  conditionalCommands?: ShellText[];
}

export const step = (text: string, ...commands: ShellText[]): RemedyStep => ({ text, commands });

export const conditionalStep = (text: string, ...conditionalCommands: ShellText[]): RemedyStep => ({
  text,
  commands: [],
  conditionalCommands,
});

/** Returns a step with the condition, and then the steps with all of their commands conditional. */
export const underCondition = (condition: string, steps: readonly RemedyStep[]): RemedyStep[] => [
  step(condition),
  ...steps.map((one) => (one.commands.length > 0 ? conditionalStep(one.text, ...one.commands) : one)),
];

/** Returns the flags with which another command finds this host. A stop or a start moves its manifest, but not its data. */
function hostFlags(host: Host): ShellText {
  const root = host.root.path === '/' ? sh`` : sh` --root ${argument(host.root.path)}`;
  return host.kind === 'process' || host.isSelected
    ? sh`${root} --installation ${argument(dataDirOf(host))}`
    : root;
}

/** Returns a peer that neither the data nor the settings name. Its calls reveal it only while etcd runs. */
function discoveredUrlsOf(facts: HostFacts): string[] {
  const named = [facts.storedUrls, ...initialMembersOf(facts.host.settings).values()].flat();
  const urls =
    clustersOf(facts)
      .find(({ own }) => own)
      ?.peers.map(({ url }) => url) ?? [];
  return urls.some((url) => named.includes(url)) ? [] : urls.slice(0, 1);
}

/** Returns the command that checks this host again, and finds the same peers. */
export function doctorCommand(facts: HostFacts): ShellText {
  const urls = facts.givenUrls.length > 0 ? facts.givenUrls : discoveredUrlsOf(facts);
  return sh`etcdkit ${[sh`doctor${hostFlags(facts.host)}`, urls.map((url) => option('peer', url))]}`;
}

export const remainingStep = (facts: HostFacts): RemedyStep =>
  step('Show the remaining steps', doctorCommand(facts));

/** Peers are not asked about the files of another machine. */
const askPeerText = (facts: HostFacts): string =>
  facts.host.root.isForeign
    ? 'run etcdkit doctor on the host of one'
    : `run etcdkit doctor${hostFlags(facts.host)} --peer with the peer URL of one that runs`;

export const askPeerStep = (facts: HostFacts): RemedyStep =>
  step(`If this member has or had peers, ${askPeerText(facts)}.`);

/** Returns the start of a `ctl` command for these endpoints, or else for this member. */
export function ctlCommand({ host }: HostFacts, endpoints: readonly string[] = []): ShellText {
  const asked = endpoints.length === 0 ? '' : sh` ${option('endpoints', endpoints.join(','))}`;
  return sh`etcdkit ctl --host${hostFlags(host)}${asked}`;
}

/** Returns the start of a `ctl` command for this member, or for the voters if it is a learner. */
export function voterCommand(facts: HostFacts): ShellText {
  const cluster = ownClusterOf(facts);
  return ctlCommand(facts, cluster?.own?.isLearner ? endpointsOfOthers(cluster) : []);
}

/** Returns the steps without which `ctl --host` may not change the cluster. */
export function loginSteps({ data, peers, host }: HostFacts): RemedyStep[] {
  // A member without its data does not know whether authentication is on.
  const mayBeOn = data.schema?.isAuthEnabled || peers.some(({ metrics }) => metrics?.hasUsers);
  const hasGivenPair = host.clients.some(({ isGiven }) => isGiven);
  return [
    ...(mayBeOn ? [step('If authentication is on, export ETCDCTL_USER=root and ETCDCTL_PASSWORD.')] : []),
    ...(hasGivenPair
      ? [step('If this cluster needs the pair in ETCDCTL_CERT, unset ETCDCTL_ENDPOINTS.')]
      : []),
  ];
}

export function stopSteps({ host, machine, data }: HostFacts): RemedyStep[] {
  const { service, kind } = host;
  if (kind === 'systemd' && machine?.pid !== undefined && data.schema) {
    const wait = sh`flock -w 10 ${argument(memberDatabaseOf(join(dataDirOf(host), 'member')))} true`;
    return [
      step(
        `Stop etcd. If flock fails, the unit has not started process ${machine.pid}, so end that by hand`,
        ...service!.stop,
        wait,
      ),
    ];
  }
  if (service) return service.stop.length === 0 ? [] : [step('Stop etcd', ...service.stop)];
  const inner = host.view.root.path;
  const pathText = `The paths below ${inner} end with the process. Look up its data volume on this host now, and use that path after the stop.`;
  return [
    ...(inner === host.root.path ? [] : [step(pathText)]),
    step(
      `Stop etcd${machine?.pid === undefined ? '' : `, process ${machine.pid},`} through the program that started it.`,
    ),
  ];
}

/** Returns the step that ends the restarts of a failing etcd. There is none if the service may still run a member. */
export function holdSteps({ host, machine, isRunning }: HostFacts): RemedyStep[] {
  if (!machine || !host.service || host.manifestFault || host.settings.fileFault || isRunning) return [];
  const mayRun = [...machine.portHolders, ...machine.lockHolders].some(
    ({ isMember, pid }) => isMember || pid === undefined,
  );
  // The later commands of a stop wait for the lock, which may be the cause.
  const stop = machine.lockHolders.length > 0 ? host.service.stop.slice(0, 1) : host.service.stop;
  return mayRun ? [] : [step('Stop etcd, so that it does not start by itself meanwhile', ...stop)];
}

export const plainStartStep = ({ host: { service } }: HostFacts): RemedyStep =>
  service ? step('Start etcd', ...service.start) : step('Start etcd as it was started before.');

/**
 * Guards a repair after which the member can vote at once, because it runs or its service restarts it. It could connect
 * a copy, or revive a cluster that was replaced.
 */
export function guardRepair(facts: HostFacts, steps: RemedyStep[]): RemedyStep[] {
  const cautioned = [...cautionSteps(facts), ...steps.filter(({ text }) => text !== START_CAUTION)];
  if (!facts.isRunning) return facts.host.manifestFault?.kind === 'moved' ? steps : cautioned;
  const condition = [conditionOfCopy(facts), conditionOfReplacedData(facts)].filter(Boolean).join('. ');
  const guarded = condition ? underCondition(`${condition}. Otherwise stop etcd.`, cautioned) : cautioned;
  const rivals = joinWithAnd(findDisplaced(facts));
  if (!rivals) return guarded;
  return underCondition(
    `Another cluster runs in the place of ${rivals}, and this repair can bring a second one back. If that cluster has the right data, stop etcd here, and check again. Otherwise stop that cluster, and only then go on.`,
    guarded,
  );
}

/** Makes a recovery, a restore or a replacement conditional if it may act on the wrong directory. */
export function guardDirectory(facts: HostFacts, steps: RemedyStep[]): RemedyStep[] {
  const sign = signOfOtherDirectory(facts);
  const condition = `This member may have its current data elsewhere: ${sign}. If so, stop etcd, correct the mount or the path, and check again. Go on only if you do not need that data.`;
  return sign ? underCondition(condition, steps) : steps;
}

/** Returns whether the next start would make a further cluster, or could drop or overwrite the other members of this one. */
export const isStartHazardous = (facts: HostFacts): boolean =>
  isForced(facts.host) || conditionOfHazard(facts) !== undefined;

/** Like {@link isStartHazardous}, and also true if the facts cannot rule that out. */
export const isStartUnsafe = (facts: HostFacts): boolean =>
  isStartHazardous(facts) ||
  (!facts.isRunning && (conditionOfDoubt(facts) ?? conditionOfCopy(facts)) !== undefined);

/** Returns the condition for a start that the facts speak against. */
function conditionOfHazard(facts: HostFacts): string | undefined {
  const { host, data, isRunning } = facts;
  const rivals = joinWithAnd(findDisplaced(facts));
  if (wouldBeginEmpty(facts) || (data.wal === 'absent' && (rivals || isForced(host))))
    return `Do not start etcd yet: ${dataDirOf(host)} has no WAL${data.wal === 'absent' ? '' : ' entry from a leader'}, so it would found a new cluster. If the data is elsewhere, correct data-dir. If it had peers, ${askPeerText(facts)}. If all data is lost, follow docs/recovery/all-members-gone.md. Start it only for a new, empty cluster`;
  if (isUnusedRestore(facts)) return restoreConditionOf(facts);
  if (rivals)
    return `Another cluster runs in the place of ${rivals}. Start etcd only if the data of this member is right, and after you have stopped that cluster`;
  return isRunning ? undefined : conditionOfReplacedData(facts);
}

/** Returns the condition for a vote beside a member that has forgotten its entries, or has those of another history. */
function conditionOfReplacedData(facts: HostFacts): string | undefined {
  const sign = facts.own.metrics?.hasLeader ? undefined : signOfReplacedData(facts);
  return (
    sign &&
    `A member may have been wiped or restored: ${sign}. The vote of a wiped member can lose writes, so stop that one first, and check again. A member with data from before a restore can overwrite the restored ones, so keep that one stopped until etcdkit doctor on its host reaches their leader. Go on only if neither kind of member would run`
  );
}

/** Returns the condition for the start of a member whose cluster may have been replaced unseen. */
function conditionOfDoubt(facts: HostFacts): string | undefined {
  const { host, data, isRunning } = facts;
  if (isRunning) return undefined;
  const unknown = joinWithAnd(findUncompared(facts).flatMap((one) => (one.isRunning ? one.name : [])));
  if (unknown)
    return `The data of this member cannot be compared with the running ${unknown}. Run etcdkit doctor there, and check again. Start etcd before that only if no member was restored, forced, wiped or started without its disk since this one ran`;
  // A single member needs no vote, and a wipe or a restore erases its peers. The default peer port admits no other host.
  const isAlone = data.wal !== 'absent' && data.schema?.members.length === 1;
  if (!isAlone || !host.settings.values.has('listen-peer-urls')) return undefined;
  const [other] = clustersOf(facts);
  const advice = other
    ? `To join the cluster of ${peerNamesOf(other)} instead, ${giveUpText(facts)}. Then check again`
    : `If it had peers, ${askPeerText(facts)}`;
  return `Its data lists no other member, so it would serve alone. ${advice}. Start etcd only if it is meant to be alone`;
}

/** Returns the condition for a start on data that may be a copy. It holds besides any other one. */
function conditionOfCopy(facts: HostFacts): string | undefined {
  const sign = signOfOldData(facts);
  return (
    sign &&
    `This member may have its current data elsewhere: ${sign}. A clone or an old copy can lose writes of the cluster. Go on only if this data is from the end of its last run, and no other host runs this member`
  );
}

/** A failed first start leaves a WAL with the founding members. The next start uses those, whatever the settings are. */
function wouldBeginEmpty({ host, data }: HostFacts): boolean {
  const isNew = settingText(host.settings, 'initial-cluster-state') === 'new';
  if (data.wal === 'absent') return isNew;
  return (
    data.wal === 'unused' && data.isBootstrapped === true && (isNew || data.schema?.members.length === 1)
  );
}

/** Returns whether the data is a restore that has never had a leader. */
export const isUnusedRestore = ({ data }: HostFacts): boolean =>
  data.wal === 'unused' && !data.isBootstrapped && (data.revision ?? 0) > 1;

export const isForced = (host: Host): boolean => isSwitchedOn(host.settings, 'force-new-cluster');

/** Restores with different lists of members begin separate clusters. */
function restoreConditionOf({ data }: HostFacts): string {
  const rest =
    data.schema?.members.length === 1
      ? 'no other host starts from a restore. This one lists a single member, so any other must join it without data'
      : 'all restored hosts have their data in place, from one backup and with the same --initial-cluster that lists them all';
  return `A restore begins a new cluster. Run etcdkit doctor on the other hosts. Start etcd only when all members of the old cluster are stopped, and ${rest}`;
}

/** Returns the caution for a remedy that connects this member to running peers whose history is unknown. */
export function reconnectionSteps(facts: HostFacts): RemedyStep[] {
  const { data, own } = facts;
  if (data.wal !== 'used') return [];
  // A restored cluster has never seen the start of a member that was left out.
  const isUnknown = own.metrics?.hasLeader
    ? data.isBootstrapped === false && knownMembersOf(facts).some(isAbsentFounder)
    : findUncompared(facts).some((one) => one.isRunning);
  return isUnknown
    ? [
        step(
          'If the cluster was restored, make sure that no member was left out. Stop any such member first: its old data can overwrite the restored ones.',
        ),
      ]
    : [];
}

const START_CAUTION =
  'If the cluster was restored without this member, stop here, and keep etcd stopped: its vote can lose writes. The same holds for an old copy of its data, as on a clone or a former host. If other members were started without their data, stop those first.';

/** Returns the caution for a vote beside silent members. They may be down, or serve behind a firewall. */
function cautionSteps(facts: HostFacts): RemedyStep[] {
  const isNeeded = findUncompared(facts).length > 0 && !facts.own.health?.isHealthy;
  // With a sign, the commands have a condition instead.
  return isNeeded && conditionOfReplacedData(facts) === undefined ? [step(START_CAUTION)] : [];
}

export function startSteps(facts: HostFacts): RemedyStep[] {
  if (facts.isStartDeferred) return [step('Check again before you start etcd', doctorCommand(facts))];
  const hasData = facts.data.wal !== 'absent' && !wouldBeginEmpty(facts);
  if (hasData && isForced(facts.host)) return [step('Do not start etcd while force-new-cluster is set.')];
  const conditions = [
    !facts.isRunning && conditionOfCopy(facts),
    conditionOfHazard(facts) ?? conditionOfDoubt(facts),
  ];
  const condition = conditions.filter(Boolean).join('. ');
  if (condition === '') return [...cautionSteps(facts), plainStartStep(facts)];
  return [...cautionSteps(facts), conditionalStep(condition, ...(facts.host.service?.start ?? []))];
}

/** Returns the caution for a member that returns to its data. Equal settings give an empty cluster the ids of the real one. */
export const sharedFaultSteps = (facts: HostFacts): RemedyStep[] =>
  hasPeers(facts)
    ? [
        step(
          'Run etcdkit doctor on the other hosts. If most members have this fault, follow their steps until all are stopped, before you start any. They can form another cluster with the same ids.',
        ),
      ]
    : [];

/** Returns the step that follows the first start of a member. */
export const afterJoinSteps = ({ data }: HostFacts): RemedyStep[] =>
  data.wal === 'absent'
    ? [step('Run etcdkit doctor again once it runs: a new member may need a promotion.')]
    : [];

/** Makes the steps conditional from the one that can end etcd. The kubelet may run any of several manifests. */
export function guardStop({ host }: HostFacts, steps: RemedyStep[], condition: string): RemedyStep[] {
  const others = host.manifestFault?.kind === 'doubled' ? host.manifestFault.others : [];
  const stops = (command: ShellText): boolean =>
    command === host.service?.stop[0] || others.some((path) => command.startsWith(sh`mv ${argument(path)} `));
  const at = steps.findIndex(({ commands, conditionalCommands = [] }) =>
    [...commands, ...conditionalCommands].some(stops),
  );
  return at < 0 ? steps : [...steps.slice(0, at), ...underCondition(condition, steps.slice(at))];
}

/** Makes a stop conditional if a cluster with keys would stop with this member. */
export function guardQuorum(facts: HostFacts, steps: RemedyStep[]): RemedyStep[] {
  const revisions = (ownClusterOf(facts)?.peers ?? []).map(({ metrics }) => metrics?.revision ?? 0);
  if (!hasBareQuorum(facts) || Math.max(ownRevisionOf(facts), ...revisions) <= EMPTY_STORE_REVISION)
    return steps;
  const isOutage = !facts.own.health?.isHealthy && findNeededStalls(facts).length > 0;
  if (isOutage && absenteesOf(facts).length === 0) return steps;
  const condition =
    'The other members that answer here are not a quorum without this one. If one is down, repair it first, and check again. Go on only to accept an outage.';
  return guardStop(facts, steps, condition);
}

/** Turns the commands that would act on this machine into text, if the files are those of another one. */
export function stepsFor({ root }: Host, steps: RemedyStep[]): RemedyStep[] {
  if (!root.isForeign) return steps;
  return steps.map((given) => {
    const { text, commands } = given;
    const remote = commands.filter((command) => !command.includes(root.path));
    if (remote.length === 0) return given;
    return {
      text: `${text}, on that host with: ${remote.join('; ')}`,
      commands: commands.filter((one) => !remote.includes(one)),
    };
  });
}

/** Returns the steps that make etcd try again. A service that has failed too often, and the kubelet, wait otherwise. */
export function restartSteps(facts: HostFacts): RemedyStep[] {
  const { service, kind } = facts.host;
  if (service && !facts.isStartDeferred && !isStartUnsafe(facts))
    return [...cautionSteps(facts), step('Start etcd again', ...service.stop, ...service.start)];
  const isOnlyDoubt =
    knownMembersOf(facts).length === 1 && !isStartHazardous(facts) && !conditionOfCopy(facts);
  // A manifest that is left outside of its directory would be a second fault.
  if (kind === 'kubeadm' && isOnlyDoubt && !facts.isStartDeferred)
    return [conditionalStep(conditionOfDoubt(facts)!, ...service!.stop, ...service!.start)];
  // The kubelet would start it by itself.
  const needsStop = facts.isRunning || (kind === 'kubeadm' && !facts.isStartDeferred);
  return [...(needsStop ? stopSteps(facts) : []), ...startSteps(facts)];
}

/** Returns the place where the operator changes a setting. */
export function settingsPlace(host: Host): string {
  if (isRancher(host)) return `etcd-arg in ${host.root.resolve(`/etc/rancher/${host.kind}/config.yaml`)}`;
  const isStopped = host.service?.stop.length === 0;
  const files = host.service?.files.map((file) => (isStopped ? file.stoppedPath : file.path)).join(' or ');
  return host.settings.file ?? files ?? 'the command that starts etcd';
}

/**
 * Stops etcd, changes its settings, and continues with `then`. If no command can make the change, the steps end
 * there, so that nothing starts etcd with its old settings.
 */
export function changeSteps(
  facts: HostFacts,
  { text, changes }: { text: string; changes: SettingChanges },
  then: RemedyStep[],
): RemedyStep[] {
  const { host } = facts;
  const commands = editCommands(host, changes);
  const wanted = [...changes].map(([name, value]) =>
    value === undefined ? `remove ${name}` : `set ${name} to ${value}`,
  );
  if (commands) {
    const steps = [...stopSteps(facts), ...(commands.length > 0 ? [step(text, ...commands)] : []), ...then];
    const override = host.service!.override;
    const condition = `The unit has ${override}, which can undo a change of the settings at each start. Go on only if it does not. Otherwise make this change at its source first: ${wanted.join(', and ')}.`;
    return override === undefined ? steps : underCondition(condition, steps);
  }
  const place =
    host.service?.files[0]?.form === 'manifest' && !host.settings.file
      ? host.service.files[0].stoppedPath
      : settingsPlace(host);
  return [
    ...stopSteps(facts),
    step(`In ${place}, ${wanted.join(', and ')}.`),
    // Without a service, the operator starts etcd, and `doctor` finds it only while it runs.
    ...(host.service ? [remainingStep(facts)] : then),
  ];
}

/** Returns the time for the name of a new file, so that no command takes the file of an earlier remedy. */
export const timestampOf = ({ nowMs }: HostFacts): string =>
  new Date(nowMs).toISOString().slice(0, 19).replaceAll(/[-:]/g, '');

export const suffixOf = (facts: HostFacts): string => `.old-${timestampOf(facts)}`;
export const rescuedNameOf = (facts: HostFacts): string => `rescued-${timestampOf(facts)}.db`;

/** Returns how to give up the data by hand. Without the setting, any start would then found a cluster. */
export const giveUpText = ({ host }: HostFacts): string =>
  `stop etcd, set ${isRancher(host) ? 'server to the URL of another server' : 'initial-cluster-state to existing'}, and only then rename ${dataDirOf(host)}/member`;

/** Renames the data within its file system. etcd ignores other names in its data directory. */
export function moveAsideSteps(facts: HostFacts): RemedyStep[] {
  const { host, data } = facts;
  const [member, walDir] = [join(dataDirOf(host), 'member'), settingPath(host, 'wal-dir')];
  const hasOwnWal = walDir !== undefined && !walDir.startsWith(`${member}/`) && data.wal !== 'absent';
  const move = (path: string): ShellText => sh`mv ${argument(path)} ${argument(path + suffixOf(facts))}`;
  // A member that crash-loops can create its directory at any time.
  const moveMember = data.schema ? move(member) : sh`test ! -e ${argument(member)} || ${move(member)}`;
  return [
    step('Move the old data aside', moveMember, ...(hasOwnWal ? [move(walDir)] : [])),
    ...createSteps(facts),
  ];
}

export function createSteps({ uncreatable, host: { account } }: HostFacts): RemedyStep[] {
  if (uncreatable.length === 0) return [];
  const paths = uncreatable.map(argument);
  const command = sh`install -d -m 700 -o ${account!.uid} -g ${account!.gids[0]!} ${paths}`;
  return [step('Create the directory that the user of etcd may not create', command)];
}

export const walParentSteps = (facts: HostFacts): RemedyStep[] => [
  step(
    `etcd creates a new WAL in ${dirname(hostWalDirOf(facts.host))}, to which its user cannot write. Allow that, or move wal-dir into a directory of that user.`,
  ),
  remainingStep(facts),
];

/** Returns the steps that save what is left of the only copy of the data. */
export function recoverSteps(facts: HostFacts, { skipsWal = false } = {}): RemedyStep[] {
  const dataDir = dataDirOf(facts.host);
  const recover = skipsWal
    ? recoverCommand(memberDatabaseOf(join(dataDir, 'member')), undefined)
    : recoverCommand(dataDir, facts.data.wal === 'absent' ? undefined : settingPath(facts.host, 'wal-dir'));
  return [
    ...stopSteps(facts),
    step(
      'Save what is left. Add any backups to the command. If it exits with 3, read what is lost, and go on',
      sh`${recover} -o ${argument(rescuedNameOf(facts))}`,
    ),
    restoreStep(facts),
  ];
}

/** Returns the peer URLs that this host has as a new member. */
export function newPeerUrls(facts: HostFacts, formerUrls: string[]): string[] {
  const advertised = advertisedUrlsOf(facts);
  if (advertised.length === 0) return formerUrls;
  // Behind NAT, only the loopback address may match a listener. No other host can call that.
  const moved = movedUrlsOf(facts, formerUrls).filter(
    (url) => !isLoopbackUrl(url) || advertised.some(isLoopbackUrl),
  );
  return moved.length > 0 ? moved : advertised;
}

/** Returns the step that restores the rescued file, for this member and these others with distinct names. The file may list no member. */
export function restoreStep(facts: HostFacts, others: readonly Member[] = []): RemedyStep {
  const { host } = facts;
  const listed = [
    ...newPeerUrls(facts, facts.ownUrls).map((url) => `${ownNameOf(facts)}=${url}`),
    ...others.flatMap((one) => one.peerUrls.map((url) => `${one.name}=${url}`)),
  ];
  // k3s and RKE2 restore a single member by themselves.
  const cluster = isRancher(host) ? '' : sh` ${option('initial-cluster', listed.join(','))}`;
  return step(
    'Restore it as a new cluster. The output has the remaining steps',
    sh`etcdkit restore ${argument(rescuedNameOf(facts))} --all-members out-${argument(timestampOf(facts))} --old-data-dir ${argument(dataDirOf(host))}${cluster}${hostFlags(host)}`,
  );
}
