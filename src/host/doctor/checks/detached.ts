/** Checks for data that ends with the running etcd. `facts.data` does not describe that process then. */
import { argument, sh } from '../../../bytes/text/shell.ts';
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import { dataDirOf, hostWalDirOf, unmountedPaths } from '../../host.ts';
import { hasPeers, knownMembersOf, nameOfMember, ownClusterOf } from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import {
  ctlCommand,
  remainingStep,
  type RemedyStep,
  settingsPlace,
  sharedFaultSteps,
  step,
  stopSteps,
  timestampOf,
} from '../remedies.ts';
import { signOfOtherDirectory } from '../rivals.ts';
import { type HostCheck, notChecked } from './check.ts';
import { checkSettings } from './settings.ts';

const firstCopyNameOf = (facts: HostFacts): string => `first-copy-${timestampOf(facts)}.db`;
const backupNameOf = (facts: HostFacts): string => `backup-${timestampOf(facts)}.db`;

/** Returns the revision of a database that has taken the place of the open one, or 0. */
const revisionInPlace = ({ machine, data }: HostFacts): number =>
  machine?.detached.some(({ part }) => part === 'database') ? (data.revision ?? 0) : 0;

/** Returns a line for each known copy of the data. */
function describeRevisions(facts: HostFacts): string[] {
  const copies = [
    ['this etcd', facts.own.metrics?.revision],
    [`the database that is now in ${dataDirOf(facts.host)}`, revisionInPlace(facts)],
    ...(ownClusterOf(facts)?.peers ?? []).map((one) => [nameOfMember(one.member!), one.metrics?.revision]),
  ];
  return copies.flatMap(([name, revision]) => (revision ? `${name} is at revision ${revision}` : []));
}

/** Returns why the backup of a running etcd may lack writes of its cluster. */
function doubtAboutBackup(facts: HostFacts): string | undefined {
  const { metrics, health } = facts.own;
  if (metrics && metrics.revision <= EMPTY_STORE_REVISION) return 'it has no keys';
  if (metrics && revisionInPlace(facts) > metrics.revision)
    return `the database in ${dataDirOf(facts.host)} has a higher revision`;
  const isCurrent = health?.isHealthy || knownMembersOf(facts).length === 1;
  const ofLag = isCurrent ? undefined : 'this member has served no read through its quorum';
  return signOfOtherDirectory(facts) ?? ofLag;
}

/**
 * Returns the steps that save the open database. They need no answer of etcd. A background job keeps the file open, and
 * copies it again once etcd releases its lock, so that the backup has the last writes. That job locks the first copy meanwhile.
 */
function saveSteps(facts: HostFacts): RemedyStep[] {
  const [file, link] = [firstCopyNameOf(facts), facts.machine?.databaseLink];
  if (link === undefined)
    return [
      step(
        'Stop the clients, and save a backup while etcd still runs',
        sh`${ctlCommand(facts)} snapshot save ${argument(backupNameOf(facts))}`,
      ),
    ];
  const update = sh`sh -c ${argument(sh`flock -s 0 && cp /dev/stdin ${argument(backupNameOf(facts))}`)}`;
  return [
    step(
      'Copy the open database at once, in a root shell outside of the data directory. The second command copies it again when etcd ends',
      sh`cp ${argument(link)} ${argument(file)}`,
      sh`nohup flock ${argument(file)} ${update} < ${argument(link)} > /dev/null 2>&1 & sleep 1`,
    ),
    step(
      'Check the copy. If it is damaged, stop the clients, and repeat cp. Damage that remains needs etcdkit recover',
      sh`etcdkit verify ${argument(file)}`,
    ),
  ];
}

function stopAndWaitSteps(facts: HostFacts): RemedyStep[] {
  const update = step(
    'Wait for the second copy. It has the last writes, and is the backup',
    sh`flock -w 120 ${argument(firstCopyNameOf(facts))} true`,
    sh`etcdkit verify ${argument(backupNameOf(facts))}`,
  );
  return [...stopSteps(facts), ...(facts.machine?.databaseLink ? [update] : [])];
}

/** Returns the step that says when to restore the backup. */
function restoreAdvice(facts: HostFacts): RemedyStep {
  const how = 'with etcdkit restore --skip-hash-check, instead of the next step';
  const doubt = doubtAboutBackup(facts);
  const rule =
    knownMembersOf(facts).length === 1
      ? `Unless the wanted data is now in place, restore the backup ${how}.`
      : `If most members lack the wanted data, restore all of them ${how}. Use the backup or the remaining data with the highest revision.`;
  return step(doubt ? `Do not restore that backup unless no better copy exists: ${doubt}. ${rule}` : rule);
}

/** Returns the steps that select the data with which to go on. */
function stepsAfterSave(facts: HostFacts): RemedyStep[] {
  const isOnlyMoved =
    revisionInPlace(facts) === 0 && facts.machine!.detached.every(({ isDeleted }) => !isDeleted);
  const undo = 'If the files were only moved, move them back, and check again instead of the next steps.';
  // The two databases can be of different histories, so the lower revision is not always the older data.
  const compare = `Compare the backup with ${dataDirOf(facts.host)}, using etcdkit diff, and decide which has the wanted data.${hasPeers(facts) ? ' If only this member has wrong data in place, follow docs/recovery/corrupt-member.md.' : ''}`;
  return [
    ...(isOnlyMoved ? [step(undo)] : []),
    ...sharedFaultSteps(facts),
    ...stopAndWaitSteps(facts),
    ...(revisionInPlace(facts) > EMPTY_STORE_REVISION ? [step(compare)] : []),
    restoreAdvice(facts),
    remainingStep(facts),
  ];
}

export const checkDetached: HostCheck = (facts) => {
  const { machine, data, host, isRunning } = facts;
  if (!isRunning || !machine) return undefined;
  if (machine.pid === undefined) {
    const sign =
      data.isDatabaseMissing || data.wal === 'absent' ? `${dataDirOf(host)} lacks files, and ` : '';
    return notChecked(`${sign}the processes are hidden; run this as root`);
  }
  if (machine.detached.length === 0) return undefined;
  if (data.accessError !== undefined) return notChecked(`${data.accessError}; run this as root`);
  const fates = machine.detached.map(({ part, path, isDeleted }) => {
    const place = part === 'WAL' ? hostWalDirOf(host) : dataDirOf(host);
    const fate = path ? `is now ${path}` : isDeleted ? 'was deleted' : `is not in ${place}`;
    return `the ${part} that process ${machine.pid} writes to ${fate}`;
  });
  return {
    summary: 'etcd runs on files that are no longer in its data directory',
    proof: [...fates, ...describeRevisions(facts)],
    steps: [...saveSteps(facts), ...stepsAfterSave(facts)],
    avoid:
      'Do not delay the copy, or restart etcd before it. Without its directories, etcd exits within 30 s.',
  };
};

export const checkDataVolume: HostCheck = (facts) => {
  const proof = unmountedPaths(facts.host, ['data-dir', 'wal-dir']);
  if (proof.length === 0) return undefined;
  const mayRun = facts.isRunning || (facts.machine?.portHolders.length ?? 0) > 0;
  // A mistyped flag may be meant as data-dir. etcd exits at it, and never uses the default.
  const isUnset = !facts.host.settings.values.has('data-dir');
  const { errors } = facts.host.settings;
  if (!mayRun && isUnset && 'proof' in (checkSettings(facts) ?? {})) return undefined;
  const edit = (place: string): RemedyStep =>
    step(`Edit ${place}: correct that path, or give it a hostPath volume with the wanted data.`);
  const stoppedPlace = facts.host.settings.file ?? facts.host.service?.files[0]?.stoppedPath;
  const steps = mayRun
    ? [
        ...saveSteps(facts),
        ...sharedFaultSteps(facts),
        ...stopAndWaitSteps(facts),
        edit(stoppedPlace ?? settingsPlace(facts.host)),
        restoreAdvice(facts),
      ]
    : [...sharedFaultSteps(facts), edit(settingsPlace(facts.host))];
  return {
    summary: 'etcd keeps its data in its container, which is new at each start',
    proof: [...proof, ...errors],
    steps: [...steps, remainingStep(facts)],
    avoid: mayRun
      ? 'Do not edit the manifest before the copy: the kubelet then deletes the container with its data.'
      : 'Do not let clients write before the volume is there: a restart would lose those writes.',
  };
};
