/** The table of checks, and the verdict that follows from it. docs/doctor.md lists the ids. */
import { type Host, isRancher, lacksSettings } from '../host.ts';
import type { HostFault, HostCheck } from './checks/check.ts';
import * as data from './checks/data.ts';
import { checkDataVolume, checkDetached } from './checks/detached.ts';
import { checkDivergence } from './checks/divergence.ts';
import { checkJoin } from './checks/join.ts';
import * as machine from './checks/machine.ts';
import * as membership from './checks/membership.ts';
import * as quorum from './checks/quorum.ts';
import * as settings from './checks/settings.ts';
import * as tlsFiles from './checks/tls-files.ts';
import * as tls from './checks/tls.ts';
import * as urls from './checks/urls.ts';
import { evidenceOfBeingAhead, findNeededStalls, isRejectedByQuorum, ownClusterOf } from './cluster.ts';
import type { HostFacts } from './facts.ts';
import {
  doctorCommand,
  guardDirectory,
  guardQuorum,
  guardRepair,
  guardStop,
  holdSteps,
  isStartHazardous,
  isStartUnsafe,
  reconnectionSteps,
  remainingStep,
  type RemedyStep,
  step,
  stepsFor,
  stopSteps,
} from './remedies.ts';

/**
 * - `start`: etcd cannot start with the fault. While it still serves, the fault is only a warning.
 * - `cause`: etcd or its cluster does not work as it should.
 * - `warning`: the fault does no harm yet.
 */
type Effect = 'start' | 'cause' | 'warning';

/** The ids of the faults after which the member must join anew. */
const IDENTITY = ['copied-data', 'other-cluster', 'member-removed', 'data-wiped', 'bad-join'] as const;
const VERSION = ['binary-too-old', 'binary-too-new'] as const;
const DAMAGE = ['database-damaged', 'wal-damaged'] as const;
const REPLACED = [...IDENTITY, ...DAMAGE, 'entries-lost', 'diverged'] as const;
const TLS_FILES = ['tls-file', 'certificate-expired', 'certificate-mismatch'] as const;
/** As causes, these faults break the handshakes. As warnings they do not, so they hide nothing. */
const TLS_FAULTS = [...TLS_FILES, 'clock-skew', 'volume-replaced', 'certificate-not-loaded'] as const;
/** With these faults, the settings may not say where the data is, or the data cannot be judged. */
const SETUP = [
  'binary-too-old',
  'bad-setting',
  'data-off-volume',
  'data-detached',
  'disk-unmounted',
  'wal-misplaced',
  'duplicate-member',
] as const;

/** With these faults, only the running process has the data. The first step of their remedies saves it. */
const UNSAVED: readonly string[] = ['data-off-volume', 'data-detached'];
/** With these faults, a restart does harm even if etcd starts. */
const RESTART_HAZARDS: readonly string[] = [
  ...UNSAVED,
  'disk-unmounted',
  'wal-misplaced',
  'force-new-cluster',
  'not-loaded',
];

/** The obstacles to a start that remain after a replacement. */
const JOIN_OBSTACLES: readonly string[] = [
  ...VERSION,
  'bad-setting',
  'address-changed',
  'port-in-use',
  'stray-entry',
  ...TLS_FILES,
];

/** The checks of the files that define etcd. */
const OF_SOURCE: readonly string[] = ['manifest-invalid', 'manifest-doubled', 'bad-setting'];
/** The checks that need no setting but the data directory. */
const OF_DIRECTORY: readonly string[] = [
  'data-detached',
  'disk-unmounted',
  'data-wiped',
  'disk-read-only',
  'disk-full',
  'low-disk',
];

/** A row has the id, the effect, the check, and the ids of earlier causes of which it would be a consequence. */
const CHECKS = [
  ['manifest-invalid', 'cause', settings.checkManifest],
  ['manifest-doubled', 'cause', settings.checkDoubledManifest],
  ['binary-too-old', 'start', settings.checkVersion],
  ['binary-too-new', 'start', settings.checkSkippedVersion],
  ['data-off-volume', 'cause', checkDataVolume],
  ['data-detached', 'cause', checkDetached, 'data-off-volume'],
  ['disk-unmounted', 'cause', machine.checkMount, 'data-detached'],
  ['wal-misplaced', 'cause', data.checkStrandedWal, 'data-off-volume', 'data-detached', 'disk-unmounted'],
  ['bad-setting', 'start', settings.checkSettings, ...VERSION],
  ['force-new-cluster', 'cause', settings.checkForcedCluster],
  ['tls-file', 'cause', tlsFiles.checkTlsFiles, 'bad-setting'],
  ['permissions', 'start', machine.checkPermissions, 'disk-unmounted', 'bad-setting'],
  ['stray-entry', 'start', data.checkStrayEntry, 'disk-unmounted'],
  ['duplicate-member', 'cause', membership.checkDuplicate],
  ['address-changed', 'start', machine.checkAddresses, 'bad-setting', 'duplicate-member'],
  ['database-locked', 'start', machine.checkLock],
  ['port-in-use', 'start', machine.checkPorts, 'database-locked'],
  ['suspended', 'cause', machine.checkSuspension],
  ['disk-read-only', 'start', machine.checkDisk],
  ['disk-full', 'start', machine.checkFullDisk],
  ['file-limit', 'cause', machine.checkOpenFiles],
  ['clock-skew', 'warning', tlsFiles.checkClocks],
  ['certificate-expired', 'cause', tlsFiles.checkExpiry, 'clock-skew'],
  ['volume-replaced', 'cause', machine.checkVolumes, ...SETUP, 'tls-file', 'certificate-expired'],
  ['certificate-not-loaded', 'cause', tls.checkLoadedPairs, 'volume-replaced'],
  [
    'certificate-mismatch',
    'cause',
    tls.checkCertificateMatch,
    'certificate-not-loaded',
    'volume-replaced',
    'bad-setting',
    'tls-file',
    'address-changed',
    'clock-skew',
    'certificate-expired',
  ],
  ['peer-name-rejected', 'cause', tls.checkAllowedNames, ...TLS_FAULTS],
  ['ca-not-loaded', 'cause', tls.checkLoadedAuthorities, 'permissions', 'peer-name-rejected', ...TLS_FAULTS],
  ['copied-data', 'cause', membership.checkCopiedData, ...SETUP],
  ['other-cluster', 'cause', membership.checkClusterId, ...SETUP, 'copied-data'],
  ['member-removed', 'start', membership.checkRemoval, ...SETUP, 'other-cluster'],
  ['marked-removed', 'start', data.checkRemovalMark, 'member-removed'],
  ['data-wiped', 'start', membership.checkWipedData, ...SETUP, 'other-cluster', 'member-removed'],
  ['nested-restore', 'cause', membership.checkNestedRestore, ...SETUP, 'other-cluster', 'data-wiped'],
  ['bad-join', 'start', checkJoin, ...SETUP, 'data-wiped', 'nested-restore'],
  ['database-damaged', 'start', data.checkDatabase, 'data-detached', 'wal-misplaced'],
  [
    'wal-damaged',
    'cause',
    data.checkWalDamage,
    'binary-too-old',
    'data-detached',
    'wal-misplaced',
    'database-damaged',
    'other-cluster',
  ],
  ['entries-lost', 'start', membership.checkLostEntries, ...IDENTITY, ...DAMAGE],
  ['data-incompatible', 'start', data.checkStartObstacle, ...VERSION, 'stray-entry', ...DAMAGE],
  ['diverged', 'cause', checkDivergence, 'duplicate-member', ...IDENTITY, ...DAMAGE, 'entries-lost'],
  [
    'manifest-moved',
    'start',
    settings.checkMovedManifest,
    ...SETUP,
    ...IDENTITY,
    ...DAMAGE,
    'nested-restore',
    'entries-lost',
    'diverged',
  ],
  ['split-cluster', 'cause', quorum.checkSplit, ...SETUP, ...REPLACED, 'nested-restore'],
  ['peer-url-changed', 'cause', urls.checkPeerUrl, 'duplicate-member', ...IDENTITY],
  ['peer-untrusted', 'cause', quorum.checkUntrustedPeers, ...IDENTITY, ...TLS_FAULTS],
  [
    'isolated',
    'cause',
    quorum.checkIsolation,
    ...IDENTITY,
    ...TLS_FAULTS,
    'peer-untrusted',
    'peer-url-changed',
    'address-changed',
  ],
  [
    'no-quorum',
    'cause',
    quorum.checkQuorum,
    'data-detached',
    'wal-misplaced',
    'wal-damaged',
    ...IDENTITY,
    ...TLS_FAULTS,
    'address-changed',
  ],
  [
    'client-url',
    'cause',
    urls.checkClientUrls,
    'file-limit',
    'permissions',
    'ca-not-loaded',
    ...TLS_FAULTS,
    ...IDENTITY,
  ],
  ['nospace', 'cause', data.checkQuotaAlarm, ...IDENTITY],
  ['slow-disk', 'cause', machine.checkSlowDisk],
  ['killed', 'cause', data.checkKills],
  ['old-cluster', 'warning', quorum.checkOldCluster, ...IDENTITY],
  [
    'new-cluster',
    'warning',
    membership.checkNewCluster,
    'old-cluster',
    'duplicate-member',
    'data-detached',
    ...IDENTITY,
    ...DAMAGE,
    'nested-restore',
    'entries-lost',
  ],
  ['old-data', 'warning', membership.checkOldData, ...REPLACED],
  ['probe-failing', 'warning', urls.checkProbes, 'bad-setting'],
  ['not-loaded', 'warning', settings.checkUnloadedSettings],
  [
    'peer-down',
    'warning',
    quorum.checkPeers,
    ...IDENTITY,
    ...TLS_FAULTS,
    'peer-untrusted',
    'isolated',
    'no-quorum',
  ],
  [
    'peer-port-idle',
    'warning',
    urls.checkPeerCalls,
    ...IDENTITY,
    ...TLS_FAULTS,
    'peer-url-changed',
    'peer-name-rejected',
    'ca-not-loaded',
  ],
  ['certificate-expiring', 'warning', tlsFiles.checkComingExpiry, 'clock-skew', 'certificate-expired'],
  ['near-quota', 'warning', data.checkQuota, 'nospace'],
  [
    'no-next-segment',
    'warning',
    machine.checkNextSegment,
    ...SETUP,
    'permissions',
    'disk-read-only',
    'disk-full',
  ],
  ['low-disk', 'warning', machine.checkLowDisk, 'disk-full'],
  ['learner', 'warning', membership.checkLearner, ...REPLACED, 'no-quorum'],
] as const satisfies ReadonlyArray<readonly [string, Effect, HostCheck, ...string[]]>;

/** The stable name of a cause or a warning. */
export type CauseId = (typeof CHECKS)[number][0];
export const CAUSE_IDS: readonly CauseId[] = CHECKS.map(([id]) => id);

/** A cause or a warning of `doctor`, with its proof and its remedy. */
export interface Cause extends Omit<HostFault, 'isWarning' | 'isCurrent'> {
  id: CauseId;
}

export interface Diagnosis {
  /** `HEALTHY` needs a read through the quorum. `UNDECIDED` means that etcd does not serve, and no check shows why. */
  verdict: 'HEALTHY' | 'CAUSE FOUND' | 'UNDECIDED';
  /** In the order in which to remove them. */
  causes: Cause[];
  warnings: Cause[];
  notChecked: Array<{ id: CauseId; reason: string }>;
}

/**
 * Runs the checks. Only the first cause gets commands, because they change the state for which any others were built.
 * A service that must not start as it is gets stopped first, since systemd and the kubelet start it once they can.
 */
export function diagnose(facts: HostFacts): Diagnosis {
  const diagnosis = runChecks(facts);
  const [first, ...later] = diagnosis.causes;
  if (!first) {
    const guard = (one: Cause): Cause =>
      replacesData(one.id) ? { ...one, steps: guardDirectory(facts, one.steps) } : one;
    return { ...diagnosis, warnings: diagnosis.warnings.map(guard) };
  }
  const plain = firstSteps(facts, first.id, later);
  const remedy = replacesData(first.id) ? guardDirectory(facts, plain) : plain;
  // These remedies weigh the other data by themselves, or begin with an urgent backup.
  const isGuarded = ['no-quorum', 'disk-unmounted', 'duplicate-member', ...REPLACED, ...UNSAVED].includes(
    first.id,
  );
  const steps = isGuarded ? remedy : guardRepair(facts, remedy);
  return {
    ...diagnosis,
    causes: [{ ...first, steps }, ...later.map(postponed)],
    warnings: diagnosis.warnings.map(postponed),
  };
}

/** Returns why this member could win an election with another history, once the fault is gone. */
function reasonToKeepApart(facts: HostFacts, id: CauseId, later: readonly Cause[]): string | undefined {
  // A stop would lose that data.
  const isUnsaved = [{ id }, ...later].some((one) => UNSAVED.includes(one.id));
  if (facts.data.wal !== 'used' || facts.own.metrics?.hasLeader || isUnsaved || isReplaced(id))
    return undefined;
  const cluster = ownClusterOf(facts);
  if (cluster) return evidenceOfBeingAhead(facts, cluster);
  // k3s and RKE2 issue their certificates only at a start. Without a service, a stopped etcd is not found again.
  const canWait =
    facts.host.service && !isRancher(facts.host) && (TLS_FILES as readonly string[]).includes(id);
  return canWait && isRejectedByQuorum(facts)
    ? 'they reject this host, so a restore without it would not show'
    : undefined;
}

/** Returns the steps that stop etcd, and then the remedy of the first cause without a stop of its own. */
function stepsAfterHold(facts: HostFacts, hold: RemedyStep[], isStartDeferred: boolean): RemedyStep[] {
  const { host } = facts;
  const held = hold.length > 0 && host.service ? { ...host, service: { ...host.service, stop: [] } } : host;
  return [...hold, ...runChecks({ ...facts, host: held, isStartDeferred }).causes[0]!.steps];
}

function keepApartSteps(facts: HostFacts, reason: string): RemedyStep[] {
  const steps = stepsAfterHold(facts, facts.isRunning ? stopSteps(facts) : holdSteps(facts), true);
  const checksAgain = steps.some(({ commands }) => commands.includes(doctorCommand(facts)));
  return [
    step(`Keep etcd stopped until its data is compared with that of the others: ${reason}.`),
    ...steps,
    ...(checksAgain ? [] : [remainingStep(facts)]),
  ];
}

/** Without the settings, the data is not checked, and their repair would start etcd at once. */
function uncheckedDataSteps({ host, isRunning }: HostFacts, id: CauseId): RemedyStep[] {
  const isUnknown =
    id === 'manifest-invalid' || (id === 'bad-setting' && host.settings.fileFault !== undefined);
  if (isRunning || !isUnknown || isRancher(host)) return [];
  const hold =
    host.kind === 'kubeadm'
      ? `keep the manifest in ${host.root.resolve('/etc/kubernetes')}, outside of manifests,`
      : 'keep its service stopped';
  return [
    step(
      `The data is not checked, and a start without data can found a second cluster. If etcd is down, ${hold} during the repair. Then run etcdkit doctor for the start.`,
    ),
  ];
}

function firstSteps(facts: HostFacts, id: CauseId, later: readonly Cause[]): RemedyStep[] {
  const reason = reasonToKeepApart(facts, id, later);
  if (reason !== undefined) return keepApartSteps(facts, reason);
  if (later.some((one) => isReplaced(one.id) || one.id === 'duplicate-member'))
    return stepsAfterHold(facts, holdSteps(facts), true);
  // A replacement removes no obstacle to a start with the old data.
  const hold = (isReplaced(id) ? isStartHazardous(facts) : isStartUnsafe(facts)) ? holdSteps(facts) : [];
  const isStartDeferred = later.some((one) => mayEndEtcd(one.id));
  const steps = stepsAfterHold(facts, hold, isStartDeferred);
  if (isReplaced(id)) return steps;
  const endings = [doctorCommand(facts), facts.host.service?.start.at(-1)];
  const isContinued = steps.some(
    (one) => one.conditionalCommands ?? one.commands.some((command) => endings.includes(command)),
  );
  const last =
    hold.length > 0 && !isContinued ? [step('Run etcdkit doctor again: etcd is still stopped.')] : [];
  return [...uncheckedDataSteps(facts, id), ...reconnectionSteps(facts), ...steps, ...last];
}

/** Returns whether the remedy for a cause is to replace the member. */
export const isReplaced = (id: CauseId): boolean => (REPLACED as readonly string[]).includes(id);
const replacesData = (id: CauseId): boolean =>
  isReplaced(id) || id === 'no-quorum' || id === 'nested-restore';
const effectOf = (id: CauseId): Effect => CHECKS.find((row) => row[0] === id)![1];

function postponed(cause: Cause): Cause {
  const hasCommands = cause.steps.some((one) => one.commands.length > 0 || one.conditionalCommands);
  const save = UNSAVED.includes(cause.id) ? cause.steps.slice(0, 1) : [];
  const steps = [...save, step('Remove the first cause, and run etcdkit doctor again for the commands.')];
  return hasCommands ? { ...cause, steps } : cause;
}

/** The defaults of etcd prove nothing about a member whose configuration file is unreadable. */
function canCheck(host: Host, id: CauseId): boolean {
  return (
    host.settings.fileFault === undefined || (lacksSettings(host) ? OF_DIRECTORY : OF_SOURCE).includes(id)
  );
}

function runChecks(facts: HostFacts): Diagnosis {
  const found: Omit<Diagnosis, 'verdict'> = { causes: [], warnings: [], notChecked: [] };
  const { causes, warnings } = found;
  const hazards: Array<Pick<Cause, 'id' | 'summary'>> = [];
  const serves = facts.own.health?.isHealthy === true || facts.own.metrics?.hasLeader === true;
  for (const [id, effect, check, ...explainers] of CHECKS) {
    // Warnings hide only other warnings. So do hazards, such as a faulty TLS file that only the probes use yet.
    const hiding = warnings.filter((one) => !(TLS_FAULTS as readonly string[]).includes(one.id));
    const earlier = effect === 'warning' ? [...causes, ...hiding, ...hazards] : causes;
    if (earlier.some((one) => (explainers as string[]).includes(one.id))) continue;
    // Every other cause makes a probe fail, which then stops etcd.
    if (id === 'killed' && causes.length > 0) continue;
    const result = canCheck(facts.host, id)
      ? check(facts)
      : { notChecked: facts.host.settings.errors.join('; ') };
    if (result && 'notChecked' in result) found.notChecked.push({ id, reason: result.notChecked });
    else if (result) {
      const { isWarning, isCurrent, ...fault } = result;
      const isLatent = effect === 'start' ? serves && !isCurrent : isUnloaded(facts, id, check);
      const summary = isLatent ? `etcd may fail at its next start: ${fault.summary}` : fault.summary;
      const isHarmless = isWarning || isLatent || (effect === 'warning' && !isCurrent);
      if (isLatent || RESTART_HAZARDS.includes(id) || (id === 'tls-file' && serves))
        hazards.push({ id, summary: fault.summary });
      (isHarmless ? warnings : causes).push({
        id,
        ...fault,
        summary,
        proof: [...new Set(fault.proof)],
        steps: stepsFor(facts.host, guardQuorum(facts, fault.steps)),
      });
    }
    // Without a manifest, the other checks have no settings.
    if (id === 'manifest-invalid' && causes.length > 0) {
      found.notChecked.push(
        ...CAUSE_IDS.slice(1).map((one) => ({ id: one, reason: 'the settings are unknown' })),
      );
      break;
    }
  }
  for (const one of facts.isRunning ? [...causes, ...warnings] : []) {
    const others = hazards
      .filter(({ id }) => id !== one.id && (!isReplaced(one.id) || JOIN_OBSTACLES.includes(id)))
      .map(({ summary }) => summary);
    const condition = `A restart of etcd is not safe yet: ${others.join('; ')}. Deal with that first, by hand if need be.`;
    if (others.length > 0) one.steps = guardStop(facts, one.steps, condition);
  }
  const isHealthy = facts.own.health?.isHealthy && findNeededStalls(facts).length === 0;
  const verdict = causes.length > 0 ? 'CAUSE FOUND' : isHealthy ? 'HEALTHY' : 'UNDECIDED';
  return { verdict, ...found };
}

/** Returns whether a fault of TLS lies only in an edit that the healthy process has not loaded. */
function isUnloaded(facts: HostFacts, id: string, check: HostCheck): boolean {
  const { loaded, own } = facts;
  if (!loaded || !own.health?.isHealthy || !(TLS_FILES as readonly string[]).includes(id)) return false;
  const hasApiServer = facts.pairs.some(({ role, pem }) => role === 'API server' && pem);
  if (hasApiServer && own.clientFailures?.some(({ kind }) => kind === 'rejected')) return false;
  const result = check({ ...facts, ...loaded });
  return result === undefined || 'notChecked' in result;
}

/** Returns whether the causes show why etcd exits, so that its files need no full check. */
export const explainsExit = ({ causes }: Diagnosis): boolean => causes.some(({ id }) => endsEtcd(id));

/** Returns the error at which etcd has exited, if there are only causes with which it would run. */
export function unexplainedErrorOf(
  { isRunning, runs, data: { wal } }: HostFacts,
  { causes }: Diagnosis,
): string | undefined {
  const { isFatal, lastError } = runs.at(-1) ?? {};
  const endsJoin = (id: CauseId): boolean => wal === 'absent' && JOIN_OBSTACLES.includes(id);
  const isExplained = causes.some(({ id }) => mayEndEtcd(id) || isReplaced(id) || endsJoin(id));
  return !isRunning && isFatal && causes.length > 0 && !isExplained ? lastError : undefined;
}

const mayEndEtcd = (id: CauseId): boolean => effectOf(id) === 'start' || endsEtcd(id);

function endsEtcd(id: CauseId): boolean {
  const others: readonly CauseId[] = [
    'manifest-invalid',
    'disk-unmounted',
    'wal-misplaced',
    'wal-damaged',
    'tls-file',
    'duplicate-member',
    'copied-data',
    'other-cluster',
    'nested-restore',
  ];
  // etcd may get past these, or they come with damage.
  const uncertain: readonly CauseId[] = ['manifest-moved', 'disk-full', 'disk-read-only'];
  return others.includes(id) || (effectOf(id) === 'start' && !uncertain.includes(id));
}
