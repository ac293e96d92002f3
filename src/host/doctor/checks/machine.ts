/** Checks of permissions, addresses, ports, locks and disks. */
import { basename, join } from 'node:path';
import { humanizeBytes, joinWithAnd, plural } from '../../../bytes/text/humanize.ts';
import { argument, sh, type ShellText } from '../../../bytes/text/shell.ts';
import { MEMBER_DIRECTORY } from '../../../format/datadir.ts';
import { SEGMENT_SIZE } from '../../../format/wal/layout.ts';
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import { dataDirOf, hostWalDirOf, settingPath } from '../../host.ts';
import {
  clustersOf,
  findNeededStalls,
  knownMembersOf,
  misplacedDataDirOf,
  nameOfMember,
  ownClusterOf,
  quorumOf,
} from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import { hasMemberOnPorts, type Holder } from '../machine.ts';
import type { SyncTimes } from '../probes.ts';
import {
  conditionalStep,
  createSteps,
  doctorCommand,
  remainingStep,
  type RemedyStep,
  restartSteps,
  settingsPlace,
  step,
  sharedFaultSteps,
  stopSteps,
  underCondition,
  walParentSteps,
} from '../remedies.ts';
import type { Denial, DiskSpace } from '../storage.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';

/** Room for a few segments. A defragmentation, and a database from the leader, each need a second copy on top. */
const RESERVE_BYTES = 4 * SEGMENT_SIZE;
/** Room for one large request in the database. */
const GROWTH_BYTES = 1 << 20;
/** By default, a leader keeps at least this many entries for a member that is behind. */
const KEPT_ENTRY_COUNT = 5000;
const LINES_MAX = 4;
const INIT_PID = 1;
/** The default interval of etcd's heartbeats. A commit of the database syncs twice. */
const SYNC_MEAN_MS_MAX = { WAL: 100, database: 200 };
/** etcd keeps this many descriptors for itself, and accepts no client beyond that (embed/etcd.go). */
const SPARE_FILES = 150;
const VERBS = { r: 'read', w: 'write', x: 'enter' };

export const withoutMachine = ({ host }: HostFacts): CheckResult =>
  notChecked(host.root.isForeign ? 'the files are those of another machine' : 'this system has no /proc');

export const checkPermissions: HostCheck = (facts) => {
  const { host, data } = facts;
  // A directory that the settings name by mistake is left as it is.
  const isMisplaced = data.wal === 'absent' && misplacedDataDirOf(facts) !== undefined;
  const denials = facts.denials.filter(({ part }) => part !== 'data' || !isMisplaced);
  // With peers, the remedy for the lost data creates the directory.
  const isAlone = clustersOf(facts).length === 0 && !hasMemberOnPorts(facts.machine);
  // The denial is all that keeps etcd from beginning empty, also after a reboot.
  const unlessElsewhere = (steps: RemedyStep[]): RemedyStep[] =>
    underCondition(
      `${hostWalDirOf(host)} has no WAL. If the data lies elsewhere or on a disk that is not mounted, correct that. Go on only if this member has no data.`,
      steps,
    );
  if (denials.length === 0 && facts.uncreatable.length > 0 && isAlone && !isMisplaced)
    return {
      summary: 'the user of etcd may not create its directory',
      proof: facts.uncreatable.map(
        (path) => `${path} does not exist, and user ${host.account!.uid} cannot write to its parent`,
      ),
      steps: unlessElsewhere([...createSteps(facts), ...restartSteps(facts)]),
      avoid: 'Do not make the parent directory writable for all users.',
    };
  if (
    denials.length === 0 &&
    facts.isWalParentClosed &&
    facts.data.wal === 'absent' &&
    !facts.data.schema?.consistentIndex
  )
    return {
      summary: 'the user of etcd may not create its WAL',
      proof: [`${hostWalDirOf(host)} has no WAL, and user ${host.account!.uid} cannot write to its parent`],
      steps: walParentSteps(facts),
      avoid: 'Do not make the parent directory writable for all users.',
    };
  if (denials.length === 0)
    return facts.data.accessError === undefined
      ? undefined
      : notChecked(`${facts.data.accessError}; run this as root`);
  const { uid, gids } = host.account!;
  const link = denials.find(({ untrustedLink }) => untrustedLink)?.untrustedLink;
  if (link)
    return {
      summary: 'a link leads to files that the user of etcd may not use',
      proof: [`${link.path} is a link to ${link.target}, and belongs to user ${link.uid}, not to root`],
      steps: [
        step(
          'If the target holds the files of etcd, create the link again as root. Otherwise remove it, and put the files back.',
        ),
        step('Check again', doctorCommand(facts)),
      ],
      avoid: 'Do not change the owner or the mode of the target: that user may have chosen it.',
    };
  // The data directory can also hold the files of other programs.
  const dataDir = dataDirOf(host);
  const denied = denials.filter(({ part }) => part === 'data').map(({ path }) => `${path}/`);
  const top = denied.includes(`${dataDir}/`) ? argument(dataDir) : '';
  // The slash follows a link to the tree. chown -H would also change the targets of the links inside it.
  const linked = denials.flatMap(({ linkedTree }) => linkedTree ?? []);
  const trees = [join(dataDir, MEMBER_DIRECTORY), hostWalDirOf(host), join(dataDir, 'fixtures')]
    .filter((tree) => denied.some((path) => path.startsWith(`${tree}/`)))
    .map((tree) => `${tree}/`)
    .concat([...new Set(linked)])
    .map(argument);
  // Another user keeps its file. A mode for all users could expose keys.
  const grant = ({ path, part, permission, isShared, ownerUid }: Denial): ShellText[] => {
    const file = argument(path);
    // etcd writes this file again, and it may be a link to any other.
    if (basename(path) === '.touch') return [sh`rm ${file}`];
    if (ownerUid === uid || (part === 'file' && ownerUid === 0))
      return [sh`chown ${uid} ${file}`, sh`chmod u+${argument(permission)} ${file}`];
    return isShared
      ? [sh`setfacl -m u:${uid}:${argument(permission)} ${file}`]
      : [sh`chgrp ${gids[0]!} ${file}`, sh`chmod g+${argument(permission)} ${file}`];
  };
  const commands = [
    ...denials.filter(({ part }) => part !== 'data').flatMap(grant),
    ...(top ? [sh`chown ${uid}:${gids[0]!} ${top}`, sh`chmod u+rwx ${top}`] : []),
    ...(trees.length > 0 ? [sh`chown -R ${uid}:${gids[0]!} ${trees}`, sh`chmod -R u+rwX ${trees}`] : []),
  ];
  const steps = [step('Give the files to that user', ...commands), ...resumeSteps(facts)];
  return {
    summary: 'the user of etcd may not use its files',
    proof: denials
      .slice(0, LINES_MAX)
      .map(
        ({ path, permission, owner }) =>
          `user ${uid} cannot ${VERBS[permission]} ${path}, which belongs to ${owner}`,
      ),
    steps: top && isAlone && data.wal === 'absent' ? unlessElsewhere(steps) : steps,
    avoid: 'Do not use mode 777: the files hold all secrets of the cluster.',
    // etcd reads a key pair at each connection.
    isCurrent:
      (facts.own.clientFailures?.length ?? 0) > 0 &&
      facts.pairs.some(({ path, keyPath }) => denials.some((one) => [path, keyPath].includes(one.path))),
  };
};

export const checkVolumes: HostCheck = (facts) => {
  const { machine, host, own } = facts;
  if (!machine?.replacedVolumes.length) return undefined;
  return {
    summary: 'the container of etcd has a directory that the host has since replaced',
    proof: machine.replacedVolumes.map(
      ({ outside }) =>
        `process ${machine.pid} still has the former ${host.root.resolve(outside)}, so it does not see the current files`,
    ),
    steps: restartSteps(facts),
    avoid: 'Do not restart several members at once, or this one while another is down.',
    isWarning: own.health?.isHealthy === true && !own.chainFault && own.clientFailures?.length === 0,
  };
};

export const checkAddresses: HostCheck = (facts) => {
  const { machine, host } = facts;
  if (!machine) return withoutMachine(facts);
  if (machine.unboundUrls.length === 0) return undefined;
  const update =
    knownMembersOf(facts).length > 1
      ? ' Then run etcdkit doctor again for the command that informs the other members.'
      : '';
  return {
    summary: 'etcd listens on an address that this host does not have',
    proof: [
      ...machine.unboundUrls.map((url) => `the address of ${url} is on no interface`),
      `this host has ${machine.addresses.filter((one) => !one.startsWith('fe80')).join(', ')}`,
    ],
    steps: [
      step(
        `If that address was this host's and is free, assign it again. Otherwise change the URLs in ${settingsPlace(host)}, and issue certificates for the new address.${update}`,
      ),
    ],
    avoid: 'Do not delete the data or restore a backup: the data is not the cause.',
    // A member reports its leader for a moment after it was cut off.
    isCurrent: !facts.own.health?.isHealthy && facts.own.health?.alarm === undefined,
  };
};

/** Another member may hold the only copy of some data, so no command ends it. */
function endSteps(holders: readonly Holder[], facts: HostFacts): RemedyStep[] {
  const member = holders.find(({ isMember }) => isMember);
  const pids = [...new Set(holders.flatMap(({ pid }) => pid ?? []))];
  if (!member && !pids.includes(INIT_PID))
    return [
      step(
        `Stop ${holders[0]!.description}, or the service that runs it`,
        sh`kill ${pids}`,
        // A suspended process handles the signal only once it continues.
        sh`kill -CONT ${pids} 2>/dev/null || true`,
      ),
      ...(facts.machine?.portHolders.some(({ isShared }) => isShared)
        ? [
            step(
              `If it comes back as the etcd of this host, stop process ${facts.machine.pid} instead. That one has the lock on the database.`,
            ),
          ]
        : restartSteps(facts)),
    ];
  return [
    step(
      member
        ? `The database of a member is in use by ${member.description}. It may be this etcd before a change, or a maintenance tool. Find out what it does before you stop it.`
        : 'Stop the socket unit that has the port. systemctl list-sockets shows it.',
    ),
    step('Check again', doctorCommand(facts)),
  ];
}

export const checkSuspension: HostCheck = ({ machine, own }) => {
  if (!machine?.isSuspended || machine.pid === undefined || own.metrics) return undefined;
  return {
    summary: 'the process of etcd is suspended',
    proof: [`a signal such as SIGSTOP has stopped process ${machine.pid}, and it does not answer`],
    steps: [
      conditionalStep('Unless it was suspended on purpose, let it continue', sh`kill -CONT ${machine.pid}`),
    ],
    avoid: 'Do not replace the member: its data is not the cause.',
  };
};

export const checkLock: HostCheck = (facts) => {
  if (!facts.machine) return withoutMachine(facts);
  if (facts.own.peer?.members || facts.own.health?.isHealthy) return undefined;
  const { lockHolders, mayHaveHiddenLock } = facts.machine;
  const [holder] = lockHolders;
  if (!holder)
    return mayHaveHiddenLock
      ? notChecked('a hidden process may hold the lock; run this as root on the host')
      : undefined;
  return {
    summary: 'another process has locked the database',
    proof: [
      `${holder.description} holds the lock on member/snap/db in ${dataDirOf(facts.host)}, and does not serve as this member`,
    ],
    steps: endSteps(lockHolders, facts),
    avoid: 'Do not delete or copy over the database: the lock ends with its process.',
  };
};

export const checkPorts: HostCheck = (facts) => {
  if (!facts.machine) return withoutMachine(facts);
  const holders = facts.machine.portHolders;
  const visible = holders.filter(({ pid }) => pid !== undefined);
  if (visible.length === 0)
    return holders.length === 0 || facts.isRunning
      ? undefined
      : notChecked('the processes are hidden; run this as root');
  return {
    summary: 'another process listens on a port of etcd',
    proof: visible.map(({ url, description }) => `${description} has the port of ${url}`),
    steps: endSteps(visible, facts),
    avoid: 'Do not move etcd to another port: its clients and peers would not find it.',
    // The kernel gives each of the processes a part of the connections.
    isCurrent: visible.some(({ isShared }) => isShared),
  };
};

const spaceLine = ({ path, freeBytes, sizeBytes, lacksInodes }: DiskSpace): string =>
  lacksInodes
    ? `the file system of ${path} has no free inode, so it needs fewer files`
    : `the file system of ${path} has ${humanizeBytes(freeBytes)} of ${humanizeBytes(sizeBytes)} free`;

const NO_WAL_REMOVAL =
  'Do not delete WAL segments, even if etcd logs "failed to read WAL, cannot be repaired".';

export const checkMount: HostCheck = (facts) => {
  const { unmounted, danglingLink, data, host } = facts;
  const avoid = 'Do not replace the member or restore a backup before you have looked at that disk.';
  if (unmounted === undefined)
    return (
      danglingLink && {
        summary: 'a link to the data of etcd leads nowhere',
        proof: [`${danglingLink.path} is a link to ${danglingLink.target}, which does not exist`],
        steps: [
          ...stopSteps(facts),
          step('Mount that disk, or correct the link. Only if the data is lost for good, remove the link.'),
          step('Check again before you start etcd', doctorCommand(facts)),
        ],
        avoid,
      }
    );
  const { point, unit, source, isOccupied } = unmounted;
  const steps = [
    ...stopSteps(facts),
    step(
      `Mount it. If the disk is lost for good, ${unit ? 'remove that unit' : 'remove its line from /etc/fstab'} instead`,
      ...(isOccupied ? [sh`umount ${argument(point)}`] : []),
      unit ? sh`systemctl start ${argument(unit)}` : sh`mount ${argument(point)}`,
    ),
    ...sharedFaultSteps(facts),
    step('Check again before you start etcd', doctorCommand(facts)),
  ];
  // The line can be out of date. But a WAL on a disk of its own has its writes even if the database is not mounted.
  const isInUse = data.hasKeyWrites === true && (data.revision ?? 0) > EMPTY_STORE_REVISION;
  const mayHideWrites = data.hasKeyWrites ?? data.wal !== 'absent';
  const loss = `The mount can hide the writes in ${dataDirOf(host)}. Go on only if the disk has the right data.`;
  return {
    summary: 'the disk of etcd is not mounted',
    proof: [
      `${unit ?? '/etc/fstab'} lists ${point}, but ${isOccupied ? `another directory than ${source}` : 'nothing'} is mounted there`,
    ],
    steps: mayHideWrites ? underCondition(loss, steps) : steps,
    avoid,
    isWarning: isInUse && !facts.verify?.damageCount,
  };
};

export const checkOpenFiles: HostCheck = ({ machine, own }) => {
  const { count = 0, countMax = Infinity } = machine?.openFiles ?? {};
  if (count + SPARE_FILES < countMax) return undefined;
  return {
    summary: 'etcd has too many open files',
    proof: [`process ${machine!.pid} has ${count} open files, and its limit is ${countMax}`],
    steps: [
      step(
        'Raise the limit of the running process',
        sh`prlimit --pid ${machine!.pid!} --nofile=${Math.max(65_536, 2 * countMax)}`,
      ),
      step('Raise LimitNOFILE of its service too, and look for a client that leaks connections.'),
    ],
    avoid: 'Do not only restart etcd: its clients would use up the files again.',
    isWarning: own.health?.isHealthy === true && own.clientFailures?.length === 0,
  };
};

export const checkDisk: HostCheck = (facts) => {
  const { disks, host, data } = facts;
  const disk = host.root.isForeign ? undefined : disks.find((one) => one.isReadOnly || one.failure);
  if (!disk && data.deviceError === undefined) return undefined;
  return {
    summary: `the disk of etcd ${data.deviceError ? 'has failed' : 'is read-only'}`,
    proof: [
      data.deviceError ?? `the file system of ${disk!.path} has the mount option ${disk!.failure ?? 'ro'}`,
    ],
    steps: [step('Look for a disk error in the log of the kernel', sh`dmesg --level=err,crit`)],
    // etcd exits at its next write.
    isCurrent: (data.deviceError ?? disk?.failure) !== undefined,
    avoid: 'Do not run fsck before you have copied the data directory.',
  };
};

/** Returns the size of the leader's database if this member runs and needs a copy of it, or else 0. */
function awaitedBytesOf(facts: HostFacts): number {
  const { own, data, runs, isRunning } = facts;
  const leader = ownClusterOf(facts)?.peers.find(({ metrics }) => metrics?.isLeader)?.metrics;
  if (!leader || !isRunning || own.health?.isHealthy || own.metrics?.hasLeader === false) return 0;
  const lag = leader.commitIndex - Math.max(own.metrics?.commitIndex ?? 0, data.schema?.consistentIndex ?? 0);
  const hasFailed = runs.at(-1)?.lastError?.includes('no space left on device');
  return lag > (hasFailed ? 0 : KEPT_ENTRY_COUNT) ? leader.sizeBytes : 0;
}

export const checkFullDisk: HostCheck = (facts) => {
  if (facts.disks.length === 0) return notChecked('the data directory is hidden; run this as root');
  const awaitedBytes = awaitedBytesOf(facts);
  const tooSmall = facts.disks.find((one) => !one.holdsWal && one.freeBytes + one.spareBytes < awaitedBytes);
  const full =
    tooSmall ??
    facts.disks.find(({ freeBytes, spareBytes, holdsWal }) =>
      holdsWal ? freeBytes + spareBytes < SEGMENT_SIZE + GROWTH_BYTES : freeBytes < GROWTH_BYTES,
    );
  if (!full) return undefined;
  const least = humanizeBytes(
    (facts.data.wal === 'absent' ? 2 : 1) * SEGMENT_SIZE + GROWTH_BYTES + awaitedBytes,
  );
  const ample = humanizeBytes(RESERVE_BYTES + (awaitedBytes || (facts.data.sizeBytes ?? 0)));
  const mount = sh`"$(df --output=target ${argument(full.path)} | tail -1)"`;
  return {
    summary: 'the disk of etcd is full',
    proof: [
      spaceLine(full),
      tooSmall
        ? `etcd is behind, and needs ${humanizeBytes(awaitedBytes)} for the database of the leader`
        : `etcd needs ${humanizeBytes(SEGMENT_SIZE)} for its next WAL segment, and room for its database to grow`,
    ],
    steps: [
      step(
        'List the largest directories',
        sh`du -xh${full.lacksInodes ? sh` --inodes` : ''} -d 3 ${mount} | sort -h | tail`,
      ),
      step(
        `${full.lacksInodes ? 'Remove files' : `Free at least ${least}, and if possible ${ample},`} outside of member/, such as logs or images, or enlarge the volume. Inside, only member/snap/db.tmp.* of a failed defragmentation may go.`,
      ),
      ...resumeSteps(facts),
    ],
    avoid: NO_WAL_REMOVAL,
    // etcd exits at the next write that enlarges its database.
    isCurrent:
      tooSmall !== undefined ||
      facts.disks.some((one) => !one.holdsWal && !one.lacksInodes && one.freeBytes < GROWTH_BYTES),
  };
};

/** Returns the steps after a repair of the storage. A running etcd does not try again to create its next segment. */
function resumeSteps(facts: HostFacts): RemedyStep[] {
  if (!facts.isRunning) return restartSteps(facts);
  return facts.machine?.lacksNextSegment ? [remainingStep(facts)] : [];
}

export const checkNextSegment: HostCheck = (facts) => {
  const { machine, own, host } = facts;
  if (!machine?.lacksNextSegment || !own.metrics?.hasLeader) return undefined;
  return {
    summary: 'etcd has no next WAL segment, and will exit when the current one is full',
    proof: [
      `process ${machine.pid} has no .tmp file of ${hostWalDirOf(host)} open, as after a full disk or a deletion`,
    ],
    steps: restartSteps(facts),
    avoid: 'Do not restart several members at once: the cluster needs its quorum.',
  };
};

export const checkLowDisk: HostCheck = ({ disks, data }) => {
  const neededBytes = ({ holdsWal }: DiskSpace): number =>
    RESERVE_BYTES + (holdsWal ? 0 : (data.sizeBytes ?? 0));
  const low = disks.findLast((disk) => disk.freeBytes < neededBytes(disk));
  return (
    low && {
      summary: 'the disk of etcd is nearly full',
      proof: [
        spaceLine(low),
        `etcd needs ${humanizeBytes(neededBytes(low))} for new WAL segments and a defragmentation`,
      ],
      steps: [step('Free space outside of member/.')],
      avoid: NO_WAL_REMOVAL,
    }
  );
};

const meanMsOf = ({ totalMs, count }: SyncTimes): number => Math.round(totalMs / (count || 1));
const isOftenSlow = ({ slowCount, count }: SyncTimes): boolean => slowCount > 1 && slowCount >= count / 10;
const syncLine = (syncs: SyncTimes): string =>
  `${syncs.slowCount} of ${plural(syncs.count, 'sync')} of the ${syncs.part} took more than a second, and the mean is ${meanMsOf(syncs)} ms`;

const NO_DISK_LOAD = 'Do not restart or defragment etcd: both add load to the disk.';

export const checkSlowDisk: HostCheck = (facts) => {
  const { metrics, hasNewSlowSync } = facts.own;
  if (!metrics || metrics.isFromStatus)
    return facts.isRunning ? notChecked('etcd has not sent its metrics') : undefined;
  const slow = metrics.syncs.filter(
    (one) => one.slowCount > 0 || meanMsOf(one) >= SYNC_MEAN_MS_MAX[one.part],
  );
  const isWarning = !slow.some(isOftenSlow) && !hasNewSlowSync;
  const ofPeers = isWarning ? slowPeersFault(facts) : undefined;
  if (ofPeers || slow.length === 0) return ofPeers;
  const paths = slow.map(
    ({ part }) => (part === 'WAL' && settingPath(facts.host, 'wal-dir')) || dataDirOf(facts.host),
  );
  return {
    summary: 'the disk of etcd is slow, or has been since etcd started',
    proof: [...slow.map(syncLine), 'etcd needs about 10 ms'],
    steps: [
      step(
        `Find what else uses the disk of ${joinWithAnd([...new Set(paths)])}, or give etcd an SSD of its own.`,
      ),
    ],
    avoid: NO_DISK_LOAD,
    isWarning,
  };
};

/** A write also waits for the disks of the leader and of a quorum. */
function slowPeersFault(facts: HostFacts): CheckResult {
  const { members = [], peers = [] } = ownClusterOf(facts) ?? {};
  const voters = peers.filter(({ member }) => !member!.isLearner);
  const slow = voters.filter(({ metrics }) => metrics?.syncs.some(isOftenSlow));
  if (slow.length === 0) return undefined;
  const fastCount = 1 + voters.length - slow.length;
  const isNeeded = fastCount < quorumOf(members) || slow.some(({ metrics }) => metrics!.isLeader);
  const names = slow.map(({ member }) => nameOfMember(member!));
  return {
    summary: `the disk of ${joinWithAnd(names)} is slow, or has been since etcd started there`,
    proof: slow.flatMap(({ metrics }, at) =>
      metrics!.syncs.filter(isOftenSlow).map((one) => `${names[at]}: ${syncLine(one)}`),
    ),
    steps: [step('Run etcdkit doctor there.')],
    avoid: NO_DISK_LOAD,
    isWarning: !isNeeded || (facts.own.health?.isHealthy === true && findNeededStalls(facts).length === 0),
  };
}
