/** Checks of the data: damage and the quota. */
import { basename, join } from 'node:path';
import { humanizeBytes, joinWithAnd, plural } from '../../../bytes/text/humanize.ts';
import { argument, sh } from '../../../bytes/text/shell.ts';
import { countsAsDamage } from '../../../check/outcome.ts';
import { affectedBy, type ErrorCode, type Finding } from '../../../errors.ts';
import { DEFAULT_QUOTA } from '../../../member/start.ts';
import { EMPTY_STORE_REVISION } from '../../../store/mvcc/newest-revision.ts';
import { formatMinor } from '../../../store/versions.ts';
import { hostConnectionOf } from '../../certificates.ts';
import { dataDirOf, hostWalDirOf } from '../../host.ts';
import type { LoggedRun } from '../../log.ts';
import { parseGoInteger } from '../../settings/launch-errors.ts';
import { settingText } from '../../settings/launch.ts';
import {
  absenteesOf,
  clusterToJoin,
  endpointsOfOthers,
  hasAlarm,
  hasStarted,
  knownMembersOf,
  nameOfMember,
  namesWithoutClientPort,
  ownClusterOf,
} from '../cluster.ts';
import type { HostFacts } from '../facts.ts';
import {
  askPeerStep,
  ctlCommand,
  doctorCommand,
  loginSteps,
  recoverSteps,
  type RemedyStep,
  restartSteps,
  settingsPlace,
  startSteps,
  step,
  suffixOf,
  underCondition,
  voterCommand,
} from '../remedies.ts';
import { replaceSteps } from '../replacement.ts';
import { type CheckResult, type HostCheck, notChecked } from './check.ts';

const FINDINGS_SHOWN = 2;
/** The findings for a database and a WAL that do not fit together. */
const START_CODES: readonly ErrorCode[] = ['log.start', 'log.database-behind'];
const QUOTA_SHARE_MAX = 0.8;
/** A run that a signal ends after a longer time was probably stopped on purpose. */
const SHORT_RUN_MS = 10 * 60_000;
/** The kubelet and systemd start etcd again within minutes, so an older run does not explain why it is down now. */
const RECENT_RUN_MS = 30 * 60_000;

/** Returns the steps that begin a new cluster from this member. Damaged files cannot prove that it has no peers. */
function recoverAloneSteps(facts: HostFacts, options?: { skipsWal: boolean }): RemedyStep[] {
  return [
    askPeerStep(facts),
    ...underCondition(
      'Go on only if it was the only member. The damage can hide others, and this begins a new cluster.',
      recoverSteps(facts, options),
    ),
  ];
}

/** Returns the steps for a member whose own files are unusable. */
function repairSteps(facts: HostFacts): RemedyStep[] {
  // A damaged WAL can hide the cluster id, and the peers can have been restored without this member.
  const cluster = ownClusterOf(facts) ?? clusterToJoin(facts);
  // The settings can still name former members.
  const seemsAlone =
    facts.data.schema?.members.length === 1 ||
    facts.isLastMember ||
    (facts.peers.length === 0 && facts.storedUrls.length > 0);
  if (!cluster && facts.machine && seemsAlone) return recoverAloneSteps(facts);
  if (cluster || facts.peers.length > 0) return replaceSteps(facts, cluster);
  return [askPeerStep(facts), step('If it has none, follow docs/recovery/no-valid-backup.md.')];
}

function damageIn(facts: HostFacts, part: 'WAL' | 'database'): CheckResult {
  const { verify, host } = facts;
  if (!verify) return undefined;
  const damage = verify.findings.filter(countsAsDamage);
  if (verify.verdict !== 'DAMAGED')
    return damage.length > 0 || verify.verdict === 'CHANGED WHILE READ'
      ? notChecked(damage[0]?.message ?? 'the files have changed during the check')
      : undefined;
  // etcd passes over a damaged raft snapshot that it does not need.
  const canStart = verify.starts.some(({ obstacle }) => obstacle === undefined);
  const isOfWal = (finding: Finding): boolean =>
    affectedBy(finding) === 'wal' && !(facts.data.isBehindSnapshot && START_CODES.includes(finding.code));
  // The full check judges the start of the version that has written the data, and the host may have another one.
  const canHostStart = verify.starts.some(
    (one) => facts.version && one.version === formatMinor(facts.version) && one.obstacle === undefined,
  );
  const found = damage
    .filter(({ code }) => !canHostStart || code !== 'log.start')
    .filter(({ where }) => !canStart || !where.file?.endsWith('.snap'))
    .filter((finding) => isOfWal(finding) === (part === 'WAL'))
    .filter(({ where }) => !facts.strayEntry || where.file !== facts.strayEntry.path);
  if (found.length === 0) return undefined;
  const more =
    found.length > FINDINGS_SHOWN
      ? [`${sh`etcdkit verify ${argument(dataDirOf(host))}`} shows ${plural(verify.damageCount, 'finding')}`]
      : [];
  // Once its first segment is purged, a sound WAL needs a raft snapshot to start from.
  const isOnlyStart =
    part === 'WAL' && facts.data.wal === 'used' && found.every(({ code }) => code === 'log.start');
  return {
    summary: `the ${part}${isOnlyStart ? ' or its .snap file' : ''} is damaged or missing`,
    // The files of a running member are checked only after it has failed.
    isCurrent: true,
    proof: [...found.slice(0, FINDINGS_SHOWN).map(({ message }) => message), ...more],
    steps: [
      ...(part === 'WAL' && facts.data.wal === 'absent'
        ? [step(`If ${hostWalDirOf(host)} is on a disk that is not mounted, mount it instead.`)]
        : []),
      ...(isOnlyStart && verify.findings.some(({ where }) => where.file?.endsWith('.snap.broken'))
        ? [
            step(
              'etcd also renames a sound .snap file that it may not read. So first stop etcd, remove .broken from the newest name in member/snap, and check again.',
            ),
          ]
        : []),
      ...repairSteps(facts),
    ],
    avoid:
      part === 'database'
        ? 'Do not delete single files of the member: it would start with a part of the data.'
        : facts.data.wal === 'absent'
          ? 'Do not start etcd without its WAL: it could found a second cluster.'
          : 'Do not delete wal/: etcd could then found a second cluster.',
  };
}

export const checkStrayEntry: HostCheck = (facts) => {
  const { strayEntry, host } = facts;
  if (!strayEntry) return undefined;
  const aside = join(dataDirOf(host), `unused-${basename(strayEntry.path)}${suffixOf(facts)}`);
  return {
    summary: `an entry beside the data stops etcd: ${strayEntry.obstacle}`,
    proof: [`${strayEntry.path} exists`],
    steps: [
      step('Move it away', sh`mv ${argument(strayEntry.path)} ${argument(aside)}`),
      ...(facts.isRunning ? [] : restartSteps(facts)),
    ],
    avoid: 'Do not delete member/ or restore a backup: the data is not the cause.',
  };
};

export const checkStrandedWal: HostCheck = (facts) => {
  const { strandedWalDir, host, data } = facts;
  // etcd 3.4 keeps the index of a restore until its first write, so a copied WAL would look like the old one.
  const servesRestore = facts.own.health?.isHealthy && !data.isBootstrapped;
  if (strandedWalDir === undefined || servesRestore) return undefined;
  const walDir = hostWalDirOf(host);
  return {
    summary: 'a WAL lies in the data directory, but wal-dir names another place',
    proof: [
      `${strandedWalDir} has a WAL`,
      `${walDir} has ${data.wal === 'absent' ? 'none' : 'one that does not fit the database'}`,
    ],
    steps: [
      step(
        `If wal-dir is new, or a restore lacked --wal-dir: stop etcd, rename ${walDir}, and move ${strandedWalDir} to that path.`,
      ),
      step(`If ${strandedWalDir} is only an old copy, rename it instead.`),
      step('Check again before you start etcd', doctorCommand(facts)),
    ],
    avoid: 'Do not delete either WAL, or replace the member: probably nothing is lost.',
  };
};

export const checkDatabase: HostCheck = (facts) => {
  const { data, verify, host } = facts;
  if (!data.isDatabaseMissing || data.wal !== 'used' || verify?.verdict !== 'UNCHECKED')
    return damageIn(facts, 'database');
  // The full check finds no member if only a separate WAL directory is left.
  return {
    summary: 'the database is missing',
    proof: [`${hostWalDirOf(host)} has a WAL, but ${dataDirOf(host)} has no member/snap/db`],
    steps: [
      step('If the data directory was moved, or is on a disk that is not mounted, correct that instead.'),
      ...(facts.peers.length > 0 ? repairSteps(facts) : [step('Follow docs/recovery/no-valid-backup.md.')]),
    ],
    avoid: 'Do not delete the WAL: etcd could then found a second cluster.',
  };
};

export const checkWalDamage: HostCheck = (facts) => {
  const { data, own, host } = facts;
  const [committed = 0, applied = 0] = [own.metrics?.commitIndex, data.schema?.consistentIndex];
  // The only voter commits its whole WAL once it leads, and the database was read before the metrics.
  const isBehind = own.metrics?.hasLeader && committed > 0 && committed < applied;
  const lacksWrites =
    !own.health?.isHealthy && !data.hasKeyWrites && (data.revision ?? 0) > EMPTY_STORE_REVISION;
  const isFounder = data.isBootstrapped && knownMembersOf(facts).length === 1;
  if (!(isBehind || lacksWrites) || !isFounder) return damageIn(facts, 'WAL');
  return {
    summary: 'the WAL was lost or cut short, so it is behind the database',
    proof: [
      isBehind
        ? `the database has applied entry ${applied}, but ${hostWalDirOf(host)} reaches only ${committed}`
        : `the database is at revision ${data.revision}, but ${hostWalDirOf(host)} begins a cluster and has no write`,
    ],
    // After a restore or a change of the URL, the new WAL has other ids.
    steps: recoverAloneSteps(facts, {
      skipsWal: data.schema!.members.every(({ id }) => id !== data.memberId),
    }),
    avoid: 'Do not let clients write: etcd skips every entry that the database seems to have.',
  };
};

/** Returns why the etcd of this host cannot start, if the full check has found a reason. */
export const startObstacleOf = ({ verify, version }: HostFacts): string | undefined =>
  verify?.starts.find((one) => version && one.version === formatMinor(version))?.obstacle;

export const checkStartObstacle: HostCheck = (facts) => {
  const { version, host } = facts;
  const obstacle = startObstacleOf(facts);
  if (obstacle === undefined) return undefined;
  const minor = formatMinor(version!);
  return {
    summary: `etcd ${minor} cannot start from its data`,
    proof: [obstacle],
    steps: [
      step(
        'Show what must change first',
        sh`etcdkit upgrade check ${argument(dataDirOf(host))} --to ${argument(minor)}`,
      ),
    ],
    avoid: 'Do not delete the data: the previous version can probably still start from it.',
  };
};

/** A peer that lists this member and rejects it as removed has a wrong mark. docs/upgrade.md describes its origin. */
export const checkRemovalMark: HostCheck = (facts) => {
  const { data, host } = facts;
  const rejecting = (ownClusterOf(facts)?.peers ?? []).filter(
    ({ hasRemoved, members }) => hasRemoved && members!.some(({ id }) => id === data.memberId),
  );
  if (rejecting.length === 0) return undefined;
  const names = rejecting.map(({ member }) => nameOfMember(member!));
  return {
    summary: 'this member is wrongly marked as removed',
    proof: names.map((name) => `${name} lists this member, but rejects its calls as those of a removed one`),
    steps: [
      step(
        `On ${joinWithAnd(names)}, run etcdkit upgrade check with the version of that etcd as --to. Stop that etcd, follow the hint, and start it. The cluster may have no quorum meanwhile.`,
      ),
      step(`Do the same for ${dataDirOf(host)}, and for each other member at its upgrade.`),
    ],
    avoid: 'Do not wipe or remove this member: etcd rejects the removal of a marked member.',
  };
};

/** Returns the usage of the member that is nearest to its quota. Any member can raise the alarm for all. */
function usageOf(facts: HostFacts): { sizeBytes: number; quotaBytes: number; line: string } {
  const { own, data, host } = facts;
  const quota = parseGoInteger(settingText(host.settings, 'quota-backend-bytes'));
  const all = [
    {
      whose: '',
      sizeBytes: own.metrics?.sizeBytes ?? data.sizeBytes ?? 0,
      quotaBytes: own.metrics?.quotaBytes || quota || DEFAULT_QUOTA,
    },
    ...(ownClusterOf(facts)?.peers ?? []).flatMap(({ member, metrics }) =>
      metrics?.quotaBytes ? { ...metrics, whose: ` of ${nameOfMember(member!)}` } : [],
    ),
  ];
  const { whose, sizeBytes, quotaBytes } = all.sort(
    (a, b) => b.sizeBytes / b.quotaBytes - a.sizeBytes / a.quotaBytes,
  )[0]!;
  return {
    sizeBytes,
    quotaBytes,
    line: `the database${whose} has ${humanizeBytes(sizeBytes)}, and the quota is ${humanizeBytes(quotaBytes)}`,
  };
}

/** Returns the steps that free space in the databases, and continues with `then`. */
function shrinkSteps(facts: HostFacts, then: RemedyStep): RemedyStep[] {
  const { metrics } = facts.own;
  if (!metrics?.hasLeader)
    return [step('When etcd runs and has a leader, show the commands that free space', doctorCommand(facts))];
  const ctl = sh`${voterCommand(facts)} --command-timeout 10m`;
  const silent = namesWithoutClientPort(facts, { needsTrust: true });
  const learners = knownMembersOf(facts).filter((one) => one.isLearner && hasStarted(one));
  // A member that is down would block the command, and a learner rejects it.
  const cluster = ownClusterOf(facts);
  const own = cluster?.own?.isLearner ? [] : [hostConnectionOf(facts.host).endpoint];
  const defrag = sh`${ctlCommand(facts, cluster && [...own, ...endpointsOfOthers(cluster)])} --command-timeout 10m defrag`;
  const compact = sh`${ctl} compaction --physical ${metrics.revision}`;
  // The call Status does not show whether that is already done.
  const compaction =
    metrics.compactRevision < metrics.revision
      ? [step('Drop the history of the keys', metrics.isFromStatus ? sh`${compact} || true` : compact)]
      : [];
  const absent = joinWithAnd(absenteesOf(facts).map(({ member }) => nameOfMember(member)));
  const steps = [
    step(
      `Shrink the databases. Each member pauses meanwhile, and needs up to ${humanizeBytes(metrics.sizeBytes)} of free disk`,
      defrag,
    ),
    ...learners.map((one) =>
      step(
        `The learner ${nameOfMember(one)} rejects that request. On its host, stop etcd, run etcdkit defrag --data-dir with its data directory, and start etcd.`,
      ),
    ),
    ...(silent
      ? [step(`The client port of ${silent} is not usable from here, so run etcdkit doctor on that host.`)]
      : []),
    then,
    ...(absent
      ? [
          step(
            `The database of ${absent} stays large, and can raise the alarm. Check again as soon as it runs.`,
          ),
        ]
      : []),
  ];
  const { freeBytes = Infinity } = facts.disks.find(({ holdsWal }) => !holdsWal) ?? {};
  const lack = `The next step copies the live data, up to ${humanizeBytes(metrics.sizeBytes)}, and the disk has less room. Free that space first.`;
  return [
    ...loginSteps(facts),
    ...compaction,
    ...(freeBytes < metrics.sizeBytes ? underCondition(lack, steps) : steps),
  ];
}

const growStep = ({ host }: HostFacts): RemedyStep =>
  step(
    `If it stays large, delete keys or raise quota-backend-bytes on every member, here in ${settingsPlace(host)}. See docs/recovery/nospace.md.`,
  );

export const checkQuotaAlarm: HostCheck = (facts) => {
  const { sizeBytes, quotaBytes, line } = usageOf(facts);
  if (!hasAlarm(facts, 'nospace'))
    return facts.own.metrics && quotaBytes > 0 && sizeBytes >= quotaBytes
      ? {
          summary: 'the database exceeds its quota, so the next write raises NOSPACE',
          proof: [line],
          steps: shrinkSteps(facts, growStep(facts)),
        }
      : undefined;
  const disarm = step(
    'Clear the alarm. If it returns, delete keys or raise quota-backend-bytes, as in docs/recovery/nospace.md',
    sh`${voterCommand(facts)} alarm disarm`,
  );
  const areAllKnown =
    facts.own.metrics?.hasLeader === true &&
    absenteesOf(facts).length === 0 &&
    (ownClusterOf(facts)?.peers ?? []).every(({ metrics }) => metrics?.quotaBytes);
  const members = [facts.own, ...(ownClusterOf(facts)?.peers ?? [])];
  const quotas = new Set(members.flatMap(({ metrics }) => metrics?.quotaBytes || []));
  const hasRoom = areAllKnown && sizeBytes < QUOTA_SHARE_MAX * quotaBytes;
  return {
    summary: facts.isRunning
      ? 'the alarm NOSPACE is active, so the cluster rejects writes'
      : 'the alarm NOSPACE was active when this member stopped',
    proof: [
      hasRoom ? 'all members are below their quotas again' : 'a member has reached its quota',
      line,
      ...(quotas.size > 1 ? ['the members have different values of quota-backend-bytes'] : []),
    ],
    steps: hasRoom ? [...loginSteps(facts), disarm] : shrinkSteps(facts, disarm),
    avoid: hasRoom
      ? 'Do not restart or restore etcd: the alarm outlasts both.'
      : 'Do not only clear the alarm: the next write raises it again.',
    isWarning: !facts.isRunning,
  };
};

export const checkQuota: HostCheck = (facts) => {
  const { sizeBytes, quotaBytes, line } = usageOf(facts);
  if (quotaBytes < 0 || sizeBytes < QUOTA_SHARE_MAX * quotaBytes || !facts.own.metrics) return undefined;
  return {
    summary: `the database is at ${Math.round((100 * sizeBytes) / quotaBytes)} % of its quota`,
    proof: [line],
    steps: shrinkSteps(facts, growStep(facts)),
  };
};

export const checkKills: HostCheck = (facts) => {
  const { runs, isRunning, host } = facts;
  if (runs.length === 0) return isRunning ? undefined : notChecked('there is no log');
  // An operator can restart a unit and then stop it. The kubelet keeps only two logs, and new ones for each manifest.
  const count = host.log && 'podDirectory' in host.log ? 2 : 3;
  const ended = (isRunning ? runs.slice(0, -1) : runs).slice(-count);
  const isShort = ({ stoppedAfterMs = Infinity }): boolean => stoppedAfterMs < SHORT_RUN_MS;
  // The kubelet stops etcd whenever the operator edits or moves the manifest.
  const precedesEdit = ({ startedMs }: LoggedRun): boolean =>
    host.kind === 'kubeadm' && startedMs < facts.times.sourceMovedMs;
  if (
    ended.some(precedesEdit) ||
    (ended.length < count && (ended[0]?.restartCount ?? 0) < count) ||
    !ended.every(isShort) ||
    !(facts.nowMs - ended.at(-1)!.startedMs < RECENT_RUN_MS) ||
    facts.own.health?.isHealthy ||
    facts.data.wal === 'absent' ||
    host.manifestFault?.kind === 'moved'
  )
    return undefined;
  const times = ended.map(({ stoppedAfterMs }) => `${Math.round(stoppedAfterMs! / 1000)} s`).join(', ');
  const look =
    host.kind === 'kubeadm'
      ? step(
          'Find out why the kubelet stops it. Usual reasons are a failed probe, and a cgroup driver that differs from that of containerd',
          sh`journalctl -u kubelet -n 200 | grep -i etcd`,
        )
      : step(
          'Find out what stops it, such as a timeout of the unit, a timer or a configuration tool',
          sh`journalctl -n 200`,
        );
  return {
    summary: 'something stops etcd soon after each start',
    proof: [
      `in its log, the last ${ended.length > 1 ? `${count} runs end` : `of ${ended[0]!.restartCount! + 1} runs ends`} with a signal and no error, after ${times}`,
    ],
    steps: [look, ...(isRunning || host.kind === 'kubeadm' ? [] : startSteps(facts))],
    avoid: 'Do not restore a backup: etcd has not failed.',
    // Earlier stops do not explain why the current run fails.
    isWarning: isRunning,
  };
};
