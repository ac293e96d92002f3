/** Turns the steps of a decision into sentences and commands. Every value of the facts is quoted, and no step deletes data. */
import { basename, join } from 'node:path';
import { joinWithAnd } from '../../base/text/humanize.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import { LOGIN_ADVICE, memberRestoreCommand, recoverCommand, withLogin } from '../../check/advice.ts';
import { MEMBER_DIRECTORY } from '../../format/datadir.ts';
import { memberDatabasePath } from '../../datadir/paths.ts';
import { startCommands, stopCommands } from '../service.ts';
import { isAlarmOfRemoved } from './alarms.ts';
import { type CauseId, CAUSES } from './causes.ts';
import type { PlannedStep } from './decide.ts';
import type { DoctorFacts, LocalFix } from './facts.ts';
import { adviceForNeed, describeGivingUp, type GatedAction, JOIN_ADVICE } from './gate.ts';
import {
  canLoseVoter,
  type ClusterModel,
  hasNeverStarted,
  hasUsers,
  isCopyOfOtherCluster,
  isReplaced,
  nameOfMember,
  nameOfPeer,
  statusesOf,
  votersIn,
} from './model.ts';
import {
  backupStep,
  canRestoreHere,
  hostFlags,
  joinSteps,
  newClusterStep,
  rescueStep,
} from './restore-steps.ts';
import {
  adviseOnDisk,
  adviseOnQuota,
  findFullest,
  findGains,
  hasRoomAgain,
  listFullLearners,
} from './space.ts';
import { isRancher } from '../host.ts';
import { step, type Step } from '../../base/text/step.ts';

/** Linux cuts the name of a process after this many characters. */
const PROCESS_NAME_LENGTH = 15;

const REFUSED: Record<GatedAction, string> = {
  start: 'It is not safe to start this member',
  stop: 'It is not safe to stop this member',
  'stop-old': 'The old cluster cannot be stopped now',
  join: 'The other members cannot join now',
  install: 'The restore cannot be finished now',
  replace: 'This member cannot be replaced now',
  rescue: 'This member is not the one to recover from',
  rebuild: 'No new cluster can be built from this member now',
  'update-url': 'Its new URL cannot be registered now',
  shrink: 'A compaction is not the remedy now',
  disarm: 'It is not safe to clear the alarm',
};

/** The actions whose commands need the role root. */
const NEED_LOGIN: ReadonlyArray<PlannedStep['do']> = ['replace', 'update-url', 'shrink', 'disarm'];

const START_CAUTION =
  'No leader has confirmed the data of this member, so keep it stopped if its cluster was restored or rebuilt without it.';

const NO_SPARE_FOR_SHRINK =
  'If you can, first bring back the voter that does not serve. Without it, a member that has a damaged page can crash at the next step, which would end the quorum. So defrag --cluster refuses, and prints the command for each voter.';

/** Returns whether this member may have stopped for `member restore` on another host. */
const mayAwaitJoin = ({ facts }: ClusterModel): boolean =>
  facts.host.stop?.purpose === 'stop' && !facts.isRunning && canRestoreHere(facts);

/** Returns the flags with which `doctor` and `member replace` see the same cluster. */
function clusterFlags(facts: DoctorFacts): ShellText[] {
  const peers = facts.extraPeerUrls.map((url) => option('peer', url));
  return [...hostFlags(facts), ...peers, ...(facts.isCompareAsked ? [option('compare')] : [])];
}

/** Returns the start of a `ctl` command for these client URLs, or else for this member. */
function ctlCommand(facts: DoctorFacts, endpoints: readonly string[] = []): ShellText {
  const asked = endpoints.length > 0 ? option('endpoints', endpoints.join()) : '';
  return sh`etcdkit ${[sh`ctl --host`, hostFlags(facts), asked]}`;
}

/** Returns the client URLs of the voters that serve. A learner rejects most requests. */
function voterUrlsOf({ facts, entry, serving }: ClusterModel): string[] {
  const own = facts.status?.reads && !entry?.isLearner ? [facts.status.clientUrl] : [];
  return [...own, ...serving.map(({ status }) => status.clientUrl)];
}

const voterCommand = (model: ClusterModel): ShellText =>
  ctlCommand(model.facts, model.entry?.isLearner ? voterUrlsOf(model) : []);

function stopSteps({ facts }: ClusterModel): Step[] {
  const { control, dataDir } = facts.host;
  if (!control) return [step('Stop etcd through the program that started it.')];
  const commands = stopCommands(control);
  const database = memberDatabasePath(join(dataDir, MEMBER_DIRECTORY));
  if (control.kind === 'pod' && facts.isRunning) {
    const text = 'Stop etcd. If the kubelet does not end it, as after a reboot, run etcdkit member stop';
    return [step(text, ...commands, sh`flock -w 120 ${argument(database)} true`)];
  }
  const text = facts.isRunning ? 'Stop etcd' : 'Stop etcd, so that it does not start by itself';
  return commands.length > 0 ? [step(text, ...commands)] : [];
}

function startSteps(model: ClusterModel): Step[] {
  const { facts, latest, absent, peers } = model;
  const { control, stop } = facts.host;
  const undo = sh`etcdkit ${[sh`member start`, hostFlags(facts)]}`;
  // The restored host may only be down, and two starts would bring the old cluster back.
  if (mayAwaitJoin(model) && peers.length === 0 && absent.length > 0)
    return [
      step(`No other member answers. ${JOIN_ADVICE}`),
      step(`Only if no host has been restored, undo the stop with "${undo}" on each host.`),
    ];
  const start = control
    ? step('Start etcd', ...(stop ? [undo] : startCommands(control, facts.host)))
    : step('Start etcd as it was started before.');
  if (latest) return [start];
  const others = step(`Then run etcdkit doctor on the hosts of ${joinWithAnd(absent.map(nameOfMember))}.`);
  return [step(START_CAUTION), start, ...(absent.length > 0 ? [others] : [])];
}

function installSteps(model: ClusterModel): Step[] {
  const { facts } = model;
  const { install, purpose, path = '', hasRunSince } = facts.host.stop ?? {};
  const mayBeGivenUp = purpose === 'install' && (facts.isRunning || hasRunSince);
  const alternative = mayBeGivenUp ? [step(describeGivingUp(path))] : [];
  if (!install) return [step(adviceFor('restore-unfinished', model)), ...alternative];
  const flags = [
    ...hostFlags(facts),
    ...(install.receipts ?? []).map((receipt) => option('stopped', receipt)),
    ...install.gone.map((name) => option('gone', name)),
    ...(install.allowsLowerRevision ? [option('allow-lower-revision')] : []),
    ...(install.allowsMissingKeys ? [option('allow-missing-keys')] : []),
    ...(install.acceptsLoss ? [option('accept-loss')] : []),
  ];
  const verb = install.receipts ? sh`restore` : sh`install`;
  const command = sh`etcdkit member ${[verb, install.path === '' ? '' : argument(install.path), flags]}`;
  return [step('Finish the restore', command), ...alternative];
}

/** The members of Compose share this host, and have the names of their services in their URLs. */
function stopOldSteps({ facts, outsiders }: ClusterModel): Step[] {
  const old = outsiders.filter((peer) => isReplaced(facts, peer));
  const hosts = old.map(({ url }) => URL.parse(url)?.hostname ?? url);
  const text = 'Stop the old cluster for good. Its data keeps any writes that it has taken since';
  const areHere = facts.host.recreate !== undefined && hosts.every((host) => !/[.:]/.test(host));
  // A command on a line of its own could be pasted here, where it would stop the new member.
  if (!areHere)
    return [step(`${text}. Run etcdkit member stop on the hosts of ${joinWithAnd(old.map(nameOfPeer))}.`)];
  return [
    step(
      text,
      hosts.map((host) => sh`etcdkit member stop ${option('installation', host)}`),
    ),
  ];
}

function replaceSteps({ facts, entry }: ClusterModel): Step[] {
  const isStandby = entry?.isLearner && entry.hasStarted && !facts.isOnlyEndpoint;
  const flags = [...clusterFlags(facts), ...(isStandby ? [option('standby')] : [])];
  const text = 'Replace this member with a copy from the others. Its old data is kept';
  return [step(text, sh`etcdkit ${[sh`member replace`, flags]}`)];
}

function rescueSteps(model: ClusterModel): Step[] {
  const { host, store, time, unobserved } = model.facts;
  const recover = recoverCommand(host.dataDir, store.wal === 'absent' ? undefined : host.walDir);
  const backups = host.backupDir === undefined ? [] : [argument(host.backupDir)];
  return [
    step(
      'Damage can hide other members. If this member has peers, name one with --peer instead of going on.',
    ),
    ...(unobserved === undefined ? stopSteps(model) : []),
    step(
      `Save what is left. Add any ${backups.length > 0 ? 'other ' : ''}backups to the command. Its output has the next steps`,
      sh`${[recover, backups]} -o ${argument(`rescued-${time}.db`)}`,
    ),
  ];
}

/** Returns the steps for the only member that has ever started. Without a quorum, it cannot remove the others. */
function rebuildSteps(model: ClusterModel): Step[] {
  const { facts, entry, absent } = model;
  const { host, time } = facts;
  const [folder, flags] = [`restored-${time}`, hostFlags(facts)];
  const walDir = host.walDir === undefined ? '' : option('source-wal-dir', host.walDir);
  const restore = sh`etcdkit restore ${[argument(host.dataDir), walDir, sh`--keep-tail`, option('all-members', folder), flags]}`;
  const choice = step(
    `If etcd is meant to run at ${joinWithAnd(absent.map(nameOfMember))}, start it there with initial-cluster-state existing, and with all members in initial-cluster. That brings the quorum back, so skip the rest.`,
  );
  const text = 'If no etcd has ever run there, restore this member alone, with all its writes';
  if (canRestoreHere(facts)) return [choice, step(text, memberRestoreCommand(undefined, flags))];
  if (!host.control || isRancher(host))
    return [choice, ...stopSteps(model), step(`${text}. The output has the next steps`, restore)];
  const install = sh`etcdkit member install ${[argument(join(folder, `${entry?.name}.etcd`)), flags]}`;
  return [choice, step(text, sh`etcdkit ${[sh`member stop`, flags]}`, restore, install)];
}

function updateUrlSteps({ facts, entry, serving }: ClusterModel): Step[] {
  const others = serving.map(({ status }) => status.clientUrl);
  const urls = option('peer-urls', facts.settings.peerUrls.join());
  const update = sh`${ctlCommand(facts, others)} member update ${argument(entry?.id ?? '')} ${urls}`;
  const isMoveToTls = facts.deadUrl?.startsWith('http:') && facts.settings.peerUrls[0]?.startsWith('https:');
  const trust = 'Each other member needs a peer certificate, and must trust the CA of this one.';
  return [
    ...(isMoveToTls ? [step(trust)] : []),
    step('Unless this host is a copy whose original will return, register its new URL', update),
  ];
}

/** Only a quorum can register a URL, and members that have all moved have none. */
function wayBackSteps({ facts }: ClusterModel): Step[] {
  const { deadUrl, host } = facts;
  return [
    step(
      `Its new URL cannot be registered without a leader. Put ${deadUrl} back as listen-peer-urls and initial-advertise-peer-urls in ${host.settingsPlace}, and restart etcd. Run etcdkit doctor on the other hosts, and put their old URLs back too.`,
    ),
    step(
      'Once there is a leader, change one member at a time, and run etcdkit doctor on its host after each.',
    ),
    step(
      canRestoreHere(facts)
        ? `If the old addresses are gone for good, build a new cluster instead, with "${memberRestoreCommand(undefined, hostFlags(facts))}".`
        : 'If the old addresses are gone for good, build a new cluster instead, with the new URLs as --initial-cluster, as in "etcdkit runbook quorum-lost".',
    ),
  ];
}

function shrinkSteps(model: ClusterModel): Step[] {
  const disarm = sh`${voterCommand(model)} alarm disarm`;
  const statuses = statusesOf(model);
  const gains = findGains(model.facts, findFullest(model)!.sizeBytes);
  if (hasRoomAgain(model)) return [step('All members are below their quotas again. Clear the alarm', disarm)];
  const revision = Math.max(...statuses.map((status) => status.revision));
  const isCompacted = statuses.some(({ compactRevision }) => compactRevision >= revision);
  const compact = sh`${voterCommand(model)} --command-timeout 10m compaction --physical ${revision}`;
  const defrag = sh`${voterCommand(model)} defrag --cluster`;
  const [work, ...commands] =
    gains.compact && !isCompacted
      ? (['Drop the history of the keys, shrink the databases,', compact, defrag] as const)
      : (['Shrink the databases,', defrag] as const);
  const pause = 'Each member pauses meanwhile';
  const doAllServe = voterUrlsOf(model).length === votersIn(model.members).length;
  const learners = listFullLearners(model).map((learner) =>
    step(
      `The learner ${nameOfMember(learner)} rejects that, and would raise the alarm again. On its host, stop etcd, run etcdkit defrag with its --data-dir, and start etcd.`,
    ),
  );
  if (doAllServe && learners.length === 0)
    return [step(`${work} and clear the alarm. ${pause}`, ...commands, disarm)];
  const isAtRisk = !doAllServe && !canLoseVoter(model);
  const ignored = doAllServe || isAtRisk ? '' : ', and ignore the failure at a member that does not serve';
  return [
    ...(isAtRisk ? [step(NO_SPARE_FOR_SHRINK)] : []),
    step(`${work} and do so one voter at a time${ignored}. ${pause}`, ...commands),
    ...learners,
    step('Clear the alarm', disarm),
  ];
}

const ACTIONS: Record<GatedAction | 'check-again', (model: ClusterModel) => Step[]> = {
  start: startSteps,
  stop: stopSteps,
  'stop-old': stopOldSteps,
  join: joinSteps,
  install: installSteps,
  replace: replaceSteps,
  rescue: rescueSteps,
  rebuild: rebuildSteps,
  'update-url': updateUrlSteps,
  shrink: shrinkSteps,
  disarm: (model) => [
    step(
      `${isAlarmOfRemoved(model) ? 'Its member is gone' : 'No voter has another hash now'}. Clear the alarm`,
      sh`${voterCommand(model)} alarm disarm`,
    ),
  ],
  'check-again': ({ facts }) => [step('Check again', sh`etcdkit ${[sh`doctor`, clusterFlags(facts)]}`)],
};

function chownStep({ uid, gid, trees, directories, files }: Extract<LocalFix, { kind: 'chown' }>): Step {
  const changes = [
    [files, sh`chgrp ${gid}`, sh`chmod g+r`],
    [directories, sh`chown ${uid}:${gid}`, sh`chmod u+rwx`],
    [trees, sh`chown -R ${uid}:${gid}`, sh`chmod -R u+rwX`],
  ] as const;
  const commands = changes.flatMap(([paths, ...programs]) =>
    paths.length > 0 ? programs.map((program) => sh`${program} ${paths.map(argument)}`) : [],
  );
  return step('Give the files to that user', ...commands);
}

/**
 * etcd reads its certificates at each connection. The other parts of the control plane are ended, and the kubelet starts
 * them again. Moving their manifests would not do: after a reboot, the kubelet removes no pod until an API server answers.
 */
function renewSteps({ manifests, certDir }: Extract<LocalFix, { kind: 'renew' }>): Step[] {
  const renew = sh`kubeadm certs renew ${[sh`all`, certDir === undefined ? '' : option('cert-dir', certDir)]}`;
  if (manifests.length === 0) return [step('Renew all certificates of kubeadm', renew)];
  const names = manifests.map((path) => basename(path, '.yaml').slice(0, PROCESS_NAME_LENGTH));
  // Only the host's network counts, because a pod can run the control plane of another cluster.
  const end = sh`pkill --ns 1 --nslist net --exact ${argument(names.join('|'))}`;
  return [
    step('Renew all certificates of kubeadm, and restart the control plane', renew, end),
    step(
      'Replace any copy of /etc/kubernetes/admin.conf, such as ~/.kube/config. Check the other nodes too.',
    ),
  ];
}

function fixSteps(fix: LocalFix, facts: DoctorFacts): Step[] {
  const { host, time } = facts;
  switch (fix.kind) {
    case 'chown':
      return [chownStep(fix)];
    case 'move':
      return [
        step(
          'Move the others away',
          ...fix.moves.map(({ from, to }) => sh`mv ${argument(from)} ${argument(to)}`),
        ),
      ];
    case 'renew':
      return renewSteps(fix);
    case 'save': {
      const copy = argument(`backup-${time}.db`);
      return [
        step(
          'Stop the clients, and then copy the open database',
          sh`cp ${argument(fix.path)} ${copy}`,
          sh`etcdkit verify ${copy}`,
        ),
        step(
          'Then stop etcd, and put its data in place. If most members lack it, restore that copy with --skip-hash-check.',
        ),
      ];
    }
    case 'restore':
      return [backupStep('If the cluster has lost data, as a warning below suggests', facts, fix.path)];
    case 'migrate': {
      const walDir = host.walDir === undefined ? '' : option('wal-dir', host.walDir);
      const flags = [
        option('data-dir', host.dataDir),
        walDir,
        option('target-version', fix.version),
      ] as const;
      return [step('Correct the list', sh`etcdkit migrate ${flags} --fix-cluster-version`)];
    }
  }
}

/** Only a cluster with a quorum can remove a member. */
function adviseOnUnstarted(model: ClusterModel): string {
  const removals = model.absent
    .filter((member) => hasNeverStarted(member, model))
    .map(({ id }) => `"${sh`${voterCommand(model)} member remove ${argument(id)}`}"`);
  if (!model.facts.status?.reads) return 'Start etcd at that URL.';
  const way = withLogin(`run ${joinWithAnd(removals)}`, hasUsers(model));
  return `Start etcd at that URL. If the member is a mistake, ${way}.`;
}

function adviseOnDowngrade(model: ClusterModel): string {
  const cancel = withLogin(`run "${sh`${voterCommand(model)} downgrade cancel`}"`, hasUsers(model));
  return `Install that version on one member at a time, or ${cancel}.`;
}

function adviseOnLearner(model: ClusterModel): string {
  const replace = sh`etcdkit ${[sh`member replace`, clusterFlags(model.facts)]}`;
  return `Unless it is a standby, ${withLogin(`give it a vote with "${replace}"`, hasUsers(model))}.`;
}

const CHOOSE_CLUSTER =
  'Revisions do not show which of two clusters is right. If it is that of the copy, build a new cluster from it, as in "etcdkit runbook quorum-lost". Otherwise move the copy elsewhere.';

/** The remedies that depend on the facts. They replace the fixed ones. */
const MEASURED_ADVICE: Partial<Record<CauseId, (model: ClusterModel) => string | undefined>> = {
  'binary-too-old': ({ facts: { store } }) =>
    store.neededVersion && `Install etcd ${store.neededVersion} on this host: it can start from this data.`,
  'data-elsewhere': (model) =>
    model.peers.length > 0 && isCopyOfOtherCluster(model) ? CHOOSE_CLUSTER : undefined,
  'disk-full': adviseOnDisk,
  'downgrade-enabled': adviseOnDowngrade,
  learner: adviseOnLearner,
  'low-disk': adviseOnDisk,
  'never-started': adviseOnUnstarted,
  nospace: adviseOnQuota,
  'near-quota': adviseOnQuota,
  'stop-leftovers': ({ facts }) =>
    `Run ${sh`etcdkit ${[sh`member start`, hostFlags(facts)]}`}, which clears them and keeps the settings that run now.`,
};

/** Returns the remedy for a cause or a warning, as a sentence. */
export function adviceFor(id: CauseId, model: ClusterModel): string {
  const { advice } = CAUSES[id];
  const fixed = typeof advice === 'string' ? advice : advice(model.facts.host.settingsPlace);
  return MEASURED_ADVICE[id]?.(model) ?? fixed;
}

/** Returns the model as it is after a stop, which moves the manifest of a pod. */
function withStoppedService(model: ClusterModel): ClusterModel {
  const { host } = model.facts;
  if (host.control?.kind !== 'pod') return model;
  const settingsPlace =
    host.settingsPlace === host.control.manifest ? host.control.parkedPath : host.settingsPlace;
  const stopped = { ...host, settingsPlace, control: { ...host.control, isParked: true } };
  return { ...model, facts: { ...model.facts, host: stopped } };
}

/** Returns the way to a new cluster, if that can be the remedy for a cause. */
function newClusterSteps(id: CauseId, { facts }: ClusterModel): Step[] {
  if (id === 'no-quorum') return [newClusterStep('If their data is lost for good', facts)];
  if (id === 'data-wiped') return [backupStep('If no host has the data', facts)];
  if (id === 'never-started' && !facts.status?.reads)
    return [rescueStep('If the member is a mistake', facts)];
  return [];
}

function refusalSteps(
  { action, need, reason }: Extract<PlannedStep, { do: 'refuse' }>,
  model: ClusterModel,
): Step[] {
  const refusal = `${REFUSED[action]}: ${reason}.`;
  const isLeftOut = mayAwaitJoin(model) && (model.data === 'foreign' || model.data === 'none');
  if (isLeftOut && need === 'nothingLost')
    return [
      step(`${refusal} ${JOIN_ADVICE}`),
      step('Otherwise decide which data is right, as in "etcdkit runbook corrupt-member".'),
    ];
  const [{ text }, ...others] = adviceForNeed(need, model.facts);
  return [step(`${refusal} ${text}`), ...others];
}

function describeStep(planned: PlannedStep, model: ClusterModel): Step[] {
  if (planned.do === 'fix') return fixSteps(planned.fix, model.facts);
  if (planned.do === 'advise')
    return [step(adviceFor(planned.id, model)), ...newClusterSteps(planned.id, model)];
  if (planned.do === 'refuse' && planned.action === 'update-url' && planned.need === 'leader')
    return wayBackSteps(model);
  if (planned.do === 'refuse') return refusalSteps(planned, model);
  const needsLogin = NEED_LOGIN.includes(planned.do) && hasUsers(model);
  const login = needsLogin ? [step(`The cluster has users, so ${LOGIN_ADVICE}.`)] : [];
  return [...login, ...ACTIONS[planned.do](model)];
}

export function describeSteps(plan: readonly PlannedStep[], model: ClusterModel): Step[] {
  const stopAt = plan.findIndex((planned) => planned.do === 'stop');
  return plan.flatMap((planned, at) =>
    describeStep(planned, stopAt >= 0 && at > stopAt ? withStoppedService(model) : model),
  );
}
