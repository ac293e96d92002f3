/** Checks of the manifest, the settings and the version. */
import { basename } from 'node:path';
import { argument, sh } from '../../../bytes/text/shell.ts';
import { isNewer } from '../../../member/upgrade.ts';
import {
  formatMinor,
  isProvisional,
  isSupportedVersion,
  knownVersion,
  parseVersion,
  TRAITS,
  type Version,
} from '../../../store/versions.ts';
import type { SettingChanges } from '../../edit.ts';
import { dataDirOf, type Host, isRancher, mountOf, unmountedPaths } from '../../host.ts';
import { freePathFor, POD_MANIFEST_NAME, STOP_MS_MAX } from '../../readers/static-pod.ts';
import { isServeFlag, SERVE_FLAGS, type ServeFlag } from '../../settings/flags.ts';
import { isKnownTo } from '../../settings/known-flags.ts';
import { settingList, settingText } from '../../settings/launch.ts';
import { launchErrorsOf } from '../../settings/launch-errors.ts';
import { judgeSettings, unknownFlagsOf } from '../../settings/version-check.ts';
import { clusterToJoin, hasPeers, knownMembersOf, oldestVersionOf, ownClusterOf } from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import { listUnloadedPorts } from '../machine.ts';
import {
  afterJoinSteps,
  changeSteps,
  ctlCommand,
  doctorCommand,
  isForced,
  loginSteps,
  remainingStep,
  type RemedyStep,
  settingsPlace,
  startSteps,
  step,
  timestampOf,
  underCondition,
} from '../remedies.ts';
import { findDisplaced } from '../rivals.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';
import { startObstacleOf } from './data.ts';
import { checkQuorum } from './quorum.ts';

const OF_OTHERS = 'the version of the other members';

export const checkManifest: HostCheck = ({ host: { manifestFault: fault, source } }) => {
  if (fault?.kind !== 'invalid' && fault?.kind !== 'missing') return undefined;
  const isMissing = fault.kind === 'missing';
  return {
    summary: isMissing ? 'the manifest of etcd is missing' : 'the manifest of etcd has an error',
    proof: [
      isMissing
        ? `${source} does not exist, but the API server uses an etcd on this host`
        : `${source}: ${fault.reason}`,
    ],
    steps: [
      step(
        `${isMissing ? 'Put back' : 'Correct the file, or put back'} its last good version. An upgrade leaves one in /etc/kubernetes/tmp.`,
      ),
    ],
    avoid: 'Do not run kubeadm reset: it deletes the data of this member.',
  };
};

export const checkDoubledManifest: HostCheck = (facts) => {
  const { manifestFault: fault, source, root } = facts.host;
  if (fault?.kind !== 'doubled') return undefined;
  const moves = fault.others.map(
    (path) => sh`mv ${argument(path)} ${argument(freePathFor(root, `unused-${basename(path)}`))}`,
  );
  const usual = fault.others.find((path) => basename(path) === POD_MANIFEST_NAME);
  const rename =
    usual && step('Give it the name that kubeadm expects', sh`mv ${argument(source)} ${argument(usual)}`);
  const [stop, ...wait] = facts.host.service!.stop;
  // One command moves all of them, so that the kubelet does not start the kept one meanwhile.
  const keep = facts.isRunning
    ? [
        step(`Keep only ${basename(source)}. The kubelet may then restart etcd`, ...moves),
        ...(rename ? [rename] : []),
      ]
    : [
        step(
          `Stop etcd, and keep only ${basename(source)}`,
          sh`${moves.map((move) => sh`${move} &&`)} ${stop!}`,
          ...wait,
        ),
        ...startSteps(facts),
      ];
  const [paths, dataDirs] = [
    [source, ...fault.others],
    [dataDirOf(facts.host), ...fault.dataDirs],
  ];
  return {
    summary: 'the kubelet has several manifests of etcd',
    proof: [
      ...paths.map((path, at) => `${path} defines etcd, with its data in ${dataDirs[at]}`),
      'the kubelet loads every file in that directory whose name does not start with a dot',
    ],
    steps: fault.isCertain
      ? keep
      : [
          step(
            'Keep the manifest with the current data, and move the others out of that directory. After a restore, that is the restored data, even if the old data has a longer WAL or a higher revision. etcdkit verify shows the revision of each data directory.',
          ),
        ],
    avoid: 'Do not keep copies of a manifest in its directory.',
  };
};

/** Returns the evidence that a manifest outside of the kubelet's directory is not the one that ran last. */
export function evidenceOfOldCopy({
  host,
  times,
  runs,
}: Pick<HostFacts, 'host' | 'times' | 'runs'>): string | undefined {
  const { sourceMovedMs, dataChangedMs } = times;
  const [newer] = times.newerSiblings;
  if (newer !== undefined) return `${newer} has newer data than its directory`;
  if (dataChangedMs > sourceMovedMs + STOP_MS_MAX || runs.some(({ startedMs }) => startedMs > sourceMovedMs))
    return 'etcd has run since it was put there';
  return host.manifestFault?.kind === 'moved' && host.manifestFault.isCertain
    ? undefined
    : 'it has another name';
}

export const checkMovedManifest: HostCheck = (facts) => {
  const { manifestFault, source } = facts.host;
  if (manifestFault?.kind !== 'moved') return undefined;
  // Peers bring old data up to date or reject it. A single member would serve it.
  const isUnconfirmed = facts.runs.length === 0 && !hasPeers(facts);
  const doubt = evidenceOfOldCopy(facts) ?? (isUnconfirmed ? 'no log shows that it has run last' : undefined);
  // Beside another cluster, the remedy for the quorum decides whether this data may run again.
  const lost = findDisplaced(facts).length > 0 ? checkQuorum(facts) : undefined;
  if (lost && 'proof' in lost && !lost.isWarning) return undefined;
  const start = [...startSteps(facts), ...afterJoinSteps(facts)];
  return {
    summary: 'the manifest of etcd was moved, so the kubelet does not start it',
    proof: ['the kubelet has no manifest of etcd', `${source} is one`],
    steps:
      doubt === undefined
        ? start
        : underCondition(
            `It may be an old copy: ${doubt}. Go on only if its version and its data directory, ${dataDirOf(facts.host)}, are the current ones.`,
            start,
          ),
    avoid: 'Do not start it while the other members are being restored.',
  };
};

/** etcd 3.4 and 3.5 need the same files, so only the content of an entry can stop the older one alone. */
function laterRequestFault(facts: HostFacts): CheckResult {
  const [oldest, next] = facts.verify?.starts ?? [];
  if (
    oldest?.version !== formatMinor(facts.version!) ||
    oldest.obstacle === undefined ||
    next!.obstacle !== undefined
  )
    return undefined;
  return {
    summary: `etcd ${oldest.version} is too old for its data`,
    proof: [oldest.obstacle, `etcd ${next!.version} can start from the same files`],
    steps: [
      step(
        `Another member has probably run a newer etcd. Install etcd ${next!.version} here, and on each member that fails like this one.`,
      ),
      step('Check again', doctorCommand(facts)),
    ],
    avoid: 'Do not delete the WAL or restore a backup: the files are not the cause.',
  };
}

/** etcd 3.6 announces itself with a request at which every member with 3.4 panics, also after a restart. */
export const checkSkippedVersion: HostCheck = (facts) => {
  const { version, host } = facts;
  const cluster = ownClusterOf(facts) ?? clusterToJoin(facts);
  const oldest = cluster && oldestVersionOf(cluster);
  if (!version || !oldest || version.minor <= oldest.minor + 1) return undefined;
  const stored = facts.data.schema?.clusterVersion;
  if (stored !== undefined && isNewer(stored, oldest))
    return {
      summary: `another member runs etcd ${formatMinor(oldest)}, which is too old for this cluster`,
      proof: [`the cluster version in ${dataDirOf(host)} is ${stored}`],
      steps: [step('Stop that member, and run etcdkit doctor on its host. Then check again here.')],
      avoid: `Do not install etcd ${formatMinor(oldest)} here: it cannot read this data.`,
    };
  return {
    summary: `etcd ${formatMinor(version)} is too new for its cluster`,
    proof: [
      `${host.source} starts etcd ${formatMinor(version)}`,
      `another member runs ${formatMinor(oldest)}, and etcd supports a difference of only one minor version`,
    ],
    steps: [
      step(
        `Install etcd ${formatMinor(oldest)} here. Upgrade all members one minor version at a time, as in docs/upgrade.md.`,
      ),
      step('Check again before you start etcd', doctorCommand(facts)),
    ],
    avoid: 'Do not start or add this member with that version: it can make all older members exit.',
  };
};

export const checkVersion: HostCheck = (facts) => {
  const { version, data, host } = facts;
  const { storageVersion, clusterVersion, downgrade } = data.schema ?? {};
  if (!version) return facts.isRunning ? undefined : notChecked('the version of etcd is unknown');
  // A member without data must join the cluster that answers.
  const joined = data.wal === 'used' ? undefined : clusterToJoin(facts);
  const known = knownVersion(formatMinor(version));
  const isUnsupported = known !== undefined && !isSupportedVersion(known);
  // etcd 3.4 ignores the storage version too, but no member with such data accepts it.
  const readsStorageVersion = !known || isUnsupported || TRAITS[known].hasStorageVersion;
  const marks = {
    [`the storage version in ${dataDirOf(host)}`]: readsStorageVersion ? storageVersion : undefined,
    [`the cluster version in ${dataDirOf(host)}`]: downgrade?.isEnabled
      ? downgrade.targetVersion
      : clusterVersion,
    [OF_OTHERS]: (joined?.peers[0] ?? ownClusterOf(facts)?.peers.find(({ metrics }) => metrics?.isLeader))
      ?.clusterVersion,
  };
  const newer = Object.entries(marks).find(([, mark]) => mark !== undefined && isNewer(mark, version));
  if (!newer) return laterRequestFault(facts);
  const needed = newer[1]!.replace(/\.\d+$/, '');
  return {
    summary: `etcd ${formatMinor(version)} is too old for its ${newer[0] === OF_OTHERS ? 'cluster' : 'data'}`,
    proof: [`${host.source} starts etcd ${formatMinor(version)}`, `${newer[0]} is ${newer[1]}`],
    steps: [
      step(
        `Go back to the ${host.kind === 'systemd' ? 'program' : 'image'} of etcd ${needed}. For a downgrade, follow docs/recovery/failed-upgrade.md.`,
      ),
      ...(joined ? [step('Check again before you start etcd', doctorCommand(facts))] : []),
    ],
    avoid: `Do not ${joined ? 'add the member again yet' : 'delete the data'}: the old version cannot join a newer cluster.`,
    // etcd 3.4 does not read these marks. The full check shows whether it can start.
    isWarning: !joined && isUnsupported && !startObstacleOf(facts) && !(storageVersion && hasPeers(facts)),
  };
};

/** Returns whether the running etcd has itself started with a fatal setting. At some, it neither serves nor exits. */
function hasLoadedError({ loaded, own }: HostFacts): boolean {
  const version = knownVersion(own.metrics?.release ?? '');
  if (!loaded || !version || !isSupportedVersion(version) || own.health?.isHealthy) return false;
  return launchErrorsOf(loaded.host.settings, [version]).length > loaded.host.settings.errors.length;
}

function editStep(host: Host, hints: readonly string[]): RemedyStep {
  const [missing] = host.service?.missingPaths ?? [];
  if (missing !== undefined)
    return step(
      `Put back ${missing}, or correct its path in the unit. Without its settings, etcd could found a new cluster in another directory.`,
    );
  return step(`Edit ${settingsPlace(host)}${hints.length > 0 ? `: ${hints.join('; ')}` : ''}.`);
}

const NO_DATA_REMOVAL = 'Do not delete the data: that does not correct a setting.';

export const checkSettings: HostCheck = (facts) => {
  const { host } = facts;
  if (host.configFaults?.length)
    return {
      summary: `${host.kind} cannot read its configuration`,
      proof: [...host.configFaults],
      steps: [step('Correct that file.'), step('Check again', doctorCommand(facts))],
      avoid: NO_DATA_REMOVAL,
    };
  const known = facts.version && knownVersion(formatMinor(facts.version));
  const version = known && isSupportedVersion(known) ? known : undefined;
  const fatal =
    version &&
    judgeSettings(host.settings, version, host.source).findings.filter(
      ({ severity }) => severity === 'fatal',
    );
  const proof = [
    ...(fatal?.map(({ message }) => message) ?? launchErrorsOf(host.settings)),
    ...unmountedPaths(host, ['cert-file', 'key-file', 'peer-cert-file', 'peer-key-file']),
    ...facts.brokenLinks.map(
      ({ path, target }) => `${path} is a link to ${target}, which is on no volume of the pod`,
    ),
    ...facts.uncreatableLogs.map(
      (path) => `log-outputs has ${path}, whose directory is missing or closed to the user of etcd`,
    ),
    ...(['data-dir', 'wal-dir'] as const)
      .filter((name) => settingText(host.settings, name) !== '')
      .filter((name) => mountOf(host.view, settingText(host.settings, name))?.isReadOnly)
      .map((name) => `--${name} is on a mount with readOnly`),
  ];
  if (proof.length === 0)
    return version || facts.isRunning
      ? undefined
      : notChecked('the flags of this version of etcd are unknown');
  const changes =
    version && proof.length === unknownFlagsOf(host.settings, version).length
      ? changesFor(host, version)
      : undefined;
  const isCurrent = hasLoadedError(facts);
  const hints = fatal?.flatMap(({ hint }) => hint ?? []) ?? [];
  const stored = parseVersion(facts.data.schema?.clusterVersion ?? '');
  const rollback =
    changes && stored && !isProvisional(stored) && facts.version!.minor > stored.minor + 1
      ? [
          step(
            `Go back to etcd ${formatMinor(stored)}, which has written the data. Upgrade one minor version at a time, as in docs/upgrade.md.`,
          ),
        ]
      : undefined;
  return {
    summary: facts.isRunning ? 'its settings have an error' : 'etcd rejects its settings',
    proof,
    steps: changes
      ? (rollback ??
        changeSteps(facts, { text: `Use the flags of etcd ${version}`, changes }, startSteps(facts)))
      : [
          editStep(host, hints),
          ...(isCurrent ? [step('Restart etcd, which still runs with that setting.')] : []),
          step('Check again', doctorCommand(facts)),
        ],
    avoid: NO_DATA_REMOVAL,
    isCurrent,
  };
};

/** Returns the new names of renamed flags. Returns undefined for any other unknown flag, which may be a typing error. */
function changesFor({ settings }: Host, version: Version): SettingChanges | undefined {
  const changes = new Map<ServeFlag, string | undefined>();
  const gates = settingList(settings, 'feature-gates');
  for (const name of unknownFlagsOf(settings, version)) {
    if (!isServeFlag(name)) return undefined;
    const { treatment } = SERVE_FLAGS[name];
    const value = settings.flags.get(name)!;
    if (treatment.kind === 'gate' && isKnownTo(version, 'feature-gates')) {
      if (!gates.some((gate) => gate.startsWith(`${treatment.of}=`))) gates.push(`${treatment.of}=${value}`);
      changes.set('feature-gates', gates.join(','));
    } else if (treatment.kind === 'alias' && isKnownTo(version, treatment.of as ServeFlag))
      changes.set(treatment.of as ServeFlag, value);
    else return undefined;
    changes.set(name, undefined);
  }
  return settings.file ? undefined : changes;
}

export const checkForcedCluster: HostCheck = (facts) => {
  const { settings } = facts.host;
  if (!isForced(facts.host)) return undefined;
  const memberCount = knownMembersOf(facts).length;
  const changes = new Map([['force-new-cluster', undefined] as const]);
  const values = new Map([...settings.values].filter(([name]) => name !== 'force-new-cluster'));
  const changed = { ...facts, host: { ...facts.host, settings: { ...settings, values } } };
  // After a restart, a forced etcd 3.6 can wait for the vote of a member that it no longer lists.
  const save = step(
    'Save a backup. If etcd elects no leader after the restart, restore it as in docs/recovery/all-members-gone.md',
    sh`${ctlCommand(facts)} snapshot save backup-${argument(timestampOf(facts))}.db`,
  );
  const keep = step(
    'Keep the files of the members that it has removed: they can have writes that this one lacks. Run etcdkit doctor on their hosts.',
  );
  const { origin } = settings.values.get('force-new-cluster')!;
  const removal = isRancher(facts.host)
    ? [step(`Remove ${origin}.`), remainingStep(facts)]
    : changeSteps(facts, { text: 'Remove the setting', changes }, startSteps(changed));
  const servesAlone = memberCount === 1 && facts.own.health?.isHealthy;
  return {
    summary: 'force-new-cluster is still set',
    proof: [`with ${origin}, every start removes all other members`],
    steps: [
      ...(memberCount === 1 && facts.data.schema?.removedMembers.length ? [keep] : []),
      ...(servesAlone ? [...loginSteps(facts), save] : []),
      ...removal,
    ],
    avoid: 'Do not restart etcd before the setting is removed.',
    isWarning: memberCount === 1,
  };
};

export const checkUnloadedSettings: HostCheck = (facts) => {
  const { editedHost: host = facts.host, loaded } = facts;
  if (!loaded) return undefined;
  const valueIn = ({ settings }: Host, flag: ServeFlag): string => settingText(settings, flag) || 'none';
  const edits = listUnloadedPorts(host, loaded.host).map((flag) => [
    flag,
    valueIn(host, flag),
    valueIn(loaded.host, flag),
  ]);
  const hasMoved = dataDirOf(host) !== dataDirOf(facts.host);
  if (hasMoved) edits.unshift(['data-dir', dataDirOf(host), dataDirOf(facts.host)]);
  if (edits.length === 0) return undefined;
  return {
    summary: `etcd will use ${hasMoved ? 'another data directory' : 'other ports'} after its next start`,
    proof: edits.map(([flag, edited, used]) => `${flag} is now ${edited}, but it runs with ${used}`),
    ...(hasMoved && { avoid: 'Do not start etcd on that directory before its current data is there.' }),
    steps: [
      step(
        `Unless that is intended, undo the edit in ${settingsPlace(host)}. If there was none, process ${facts.machine?.pid} was started by hand, and blocks the service.`,
      ),
    ],
  };
};
