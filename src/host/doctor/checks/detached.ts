/** Checks that the running etcd still uses the files at its paths. If not, `facts.data` does not describe it. */
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import { dataDirOf, hostWalDirOf } from '../../host.ts';
import { knownMembersOf, nameOfMember, ownClusterOf } from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import type { DetachedFile } from '../machine.ts';
import {
  ctlCommand,
  remainingStep,
  type RemedyStep,
  step,
  stopSteps,
  timestampOf,
  underCondition,
} from '../remedies.ts';
import { signOfOtherDirectory } from '../rivals.ts';
import { type HostCheck, notChecked } from './check.ts';

const detachedDatabaseOf = ({ machine }: HostFacts): DetachedFile | undefined =>
  machine?.detached.find(({ part }) => part === 'database');

/** Returns the revision of a database that has taken the place of the open one, or 0. */
const revisionInPlace = (facts: HostFacts): number => (detachedDatabaseOf(facts) && facts.data.revision) ?? 0;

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

/** Returns the steps that select the data with which to go on. */
function stepsAfterSave(facts: HostFacts): RemedyStep[] {
  const doubt = doubtAboutBackup(facts);
  const isAlone = knownMembersOf(facts).length === 1;
  const stop = [...stopSteps(facts), remainingStep(facts)];
  const first = [
    ...(doubt ? [step(`Do not restore that backup unless no better copy exists: ${doubt}.`)] : []),
    ...(isAlone
      ? []
      : [
          step(
            'Run etcdkit doctor on the other hosts. Save a backup on each one with this fault, before you stop any member.',
          ),
        ]),
  ];
  // The two databases can be of different histories, so the lower revision is not always the older data.
  if (revisionInPlace(facts) > EMPTY_STORE_REVISION)
    return [
      ...first,
      step(
        `Compare the backup with ${dataDirOf(facts.host)}, using etcdkit diff. If that directory has the wrong data, ${isAlone ? 'restore the backup with etcdkit restore' : 'follow docs/recovery/corrupt-member.md, or all-members-gone.md if most members have this fault'}.`,
      ),
      ...underCondition(
        `Go on only if it has the wanted data.${isAlone ? '' : ' Stop all members with this fault before you start any.'}`,
        stop,
      ),
    ];
  if (isAlone) return [...first, ...(doubt ? stop : [step('Restore it with etcdkit restore.')])];
  return [
    ...first,
    step(
      'If most members have lost their files, restore all of them from the backup or the remaining data with the highest revision, instead of the next steps.',
    ),
    ...stop,
  ];
}

/** Returns the step that saves the data of a running etcd whose database may have left its path. */
function saveStep(facts: HostFacts): RemedyStep {
  const database = detachedDatabaseOf(facts);
  const file = `backup-${timestampOf(facts)}.db`;
  // Older releases of etcd open the path of the database again for a backup.
  return !database
    ? step('Save a backup while etcd still runs', `${ctlCommand(facts)} snapshot save ${file}`)
    : step(
        'Stop all clients of etcd, and copy its open database. A restore of that needs --skip-hash-check',
        `sleep 1; cp ${database.link} ${file}`,
        `etcdkit verify ${file}`,
      );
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
    const fate = path ? `is now ${path}` : `${isDeleted ? 'was deleted from' : 'is no longer in'} ${place}`;
    return `the ${part} that process ${machine.pid} writes to ${fate}`;
  });
  return {
    summary: 'etcd runs on files that are no longer in its data directory',
    proof: [...fates, ...describeRevisions(facts)],
    steps: [saveStep(facts), ...stepsAfterSave(facts)],
    avoid: 'Do not restart etcd before the backup: it would start without the data that it serves now.',
  };
};
