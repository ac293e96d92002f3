/** Plans the changes of a migration, or explains why it is impossible. Does no I/O. */
import { argument, sh } from '../../base/text/shell.ts';
import { CorruptError, RefusedError, ToolError, UnsupportedError, UsageError } from '../../errors.ts';
import { listDivergingChanges } from '../../datadir/divergence.ts';
import type { EffectiveWal } from '../../datadir/effective-wal.ts';
import type { MemberState } from '../../datadir/member-state.ts';
import { afterFix, type Fix, planFix } from '../../datadir/upgrade-fix.ts';
import { assertNotNewer } from '../../datadir/data-version.ts';
import { clusterVersionFor, type Obstacle, obstaclesTo } from '../../datadir/upgrade.ts';
import type { Edits } from '../../store/rewrite.ts';
import { editsOf, mergeEdits, planMigration, storageVersionEdits } from '../../store/schema/migrate.ts';
import {
  compareMinor,
  formatFull,
  formatMinor,
  type MinorVersion,
  parseVersion,
  SUPPORTED_VERSIONS,
  traitsOf,
} from '../../store/versions.ts';
import { rebuildStep, snapshotSteps } from '../../check/cluster-rebuild.ts';
import { type Hint, type Sentence, step } from '../../base/text/step.ts';

/** The changes that a migration will make. */
export interface MigrationPlan {
  /** Storage version after each step, such as `3.5.0`. */
  steps: string[];
  /** The error of etcd's own migration, if `--force` overrode it. */
  failure: ToolError | undefined;
  edits: Edits;
  /** Obstacles that prevent the target server from starting. */
  found: Obstacle[];
  fix: Fix | undefined;
  /** Obstacles that remain after the fix. The list is empty unless `--force` is set. */
  remaining: Obstacle[];
  notes: string[];
  warnings: string[];
}

export interface PlanOptions {
  from: MinorVersion;
  target: MinorVersion;
  isFixing: boolean;
  isForced: boolean;
  /** Data directory to show in messages. */
  dataDir: string;
  /** WAL directory to show in messages, if it is outside the data directory. */
  walDir?: string | undefined;
}

const FIX_FLAG = '--fix-cluster-version';
const OLDEST = parseVersion(SUPPORTED_VERSIONS[0]!)!;

/** Parses a target version such as `3.6`. Throws `usage.arguments`. */
export function parseTarget(text: string): MinorVersion {
  const bad = (message: string): UsageError => new UsageError('usage.arguments', message);
  const parts = text.split('.');
  if (parts.length !== 2)
    throw bad(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`);
  const wrong = parts.find((part) => !/^\d{1,9}$/.test(part));
  if (wrong !== undefined) {
    throw bad(
      `failed to parse target version: strconv.ParseInt: parsing ${JSON.stringify(wrong)}: invalid syntax`,
    );
  }
  const target = parseVersion(text)!;
  if (compareMinor(target, OLDEST) < 0)
    throw bad(`target version "${formatMinor(target)}" not supported. Minimal "${formatMinor(OLDEST)}"`);
  return target;
}

/**
 * Plans a migration. Throws `migrate.unsupported` or `migrate.blocked` if it is unsafe and not forced. Throws
 * `migrate.diverges`, even if forced, if the member would differ from its peers.
 */
export function planAll(state: MemberState, log: EffectiveWal, options: PlanOptions): MigrationPlan {
  const { target, isFixing, isForced } = options;
  if (!isForced) assertNotNewer(state.schema, log, options.dataDir);
  const found = obstaclesTo(target, state);
  // An earlier fix may have been killed before it replaced the database. The member then has no obstacle, but the
  // database still stores a cluster version that is too new, so the fix has to run again.
  const { clusterVersion } = state.schema;
  const isBucketNewer = clusterVersionFor(target, clusterVersion) !== clusterVersion;
  const needsFix = isFixing && (found.length > 0 || isBucketNewer);
  assertNoDivergence(listDivergingChanges(target, state, { hasFix: needsFix }), found, options);
  const fix = needsFix ? fixFor(target, state, log) : undefined;
  const remaining = fix ? leftBy(fix, found, state, options) : found;
  const steps = planSteps(options, remaining);
  const failure = steps instanceof ToolError ? steps : undefined;
  if (failure && !isForced) throw explained(failure, found, fix, { state, log, options });
  if (remaining.length > 0 && !isForced)
    throw explained(blockedBy(remaining, options), found, fix, { state, log, options });
  return {
    steps: steps instanceof ToolError ? [formatFull(target)] : steps.map(({ to }) => formatFull(to)),
    failure,
    edits: mergeEdits(
      steps instanceof ToolError ? storageVersionEdits(target) : editsOf(steps),
      fix?.edits ?? new Map(),
    ),
    found,
    fix,
    remaining,
    ...remarksOn(state, fix, target),
  };
}

function assertNoDivergence(
  changes: readonly string[],
  found: readonly Obstacle[],
  options: PlanOptions,
): void {
  if (changes.length === 0) return;
  throw new RefusedError(
    'migrate.diverges',
    `cannot ${changes.join(' and ')} on one member: it would differ from the other members`,
    { where: { file: options.dataDir }, hint: clusterHint(found, options) },
  );
}

function clusterHint(found: readonly Obstacle[], { dataDir, walDir, from, target }: PlanOptions): Hint {
  const version = formatMinor(target);
  if (compareMinor(target, from) <= 0) return rebuildStep(version);
  const wal = walDir === undefined ? '' : sh` --wal-dir ${argument(walDir)}`;
  const v2 = found.find(({ kind }) => kind === 'v2-request');
  const check = sh`etcdkit upgrade check ${argument(dataDir)}${wal} --to ${argument(version)}`;
  const upgrade = 'upgrade without migrate, because etcd raises the storage version itself';
  if (!v2) return step(upgrade, check);
  return [
    v2.message,
    ...releaseHints(found),
    snapshotSteps(traitsOf(from).supportedAs),
    step(`then ${upgrade}`, check),
  ];
}

/** Returns the patch release as a remedy, if it lifts every obstacle. */
function releaseHints(found: readonly Obstacle[]): Sentence[] {
  const [first] = found;
  if (!first || found.some(({ liftedIn }) => liftedIn === undefined)) return [];
  return [`etcd ${first.liftedIn} or later needs no migration: it starts from the files as they are`];
}

/** Plans the fix. Throws if the WAL has intact records after a torn write, because the fix would discard them. */
function fixFor(target: MinorVersion, state: MemberState, { reader }: EffectiveWal): Fix {
  const [{ nodeId }, end] = [reader.metadata!, reader.end!];
  if (end.intactAfter > 0) {
    throw new CorruptError(
      'wal.torn',
      `the last write to the WAL is torn, and ${end.intactAfter} intact records follow`,
      { where: { file: end.file, offset: end.offset } },
    );
  }
  return planFix(target, state, nodeId);
}

/**
 * Returns the obstacles that remain after a fix. Without `--force`, v2 data remains an obstacle, because the fix would
 * delete that data permanently.
 */
function leftBy(
  fix: Fix,
  found: readonly Obstacle[],
  state: MemberState,
  { target, isForced }: PlanOptions,
): Obstacle[] {
  const lost = isForced ? [] : found.filter(({ kind }) => kind === 'v2-content');
  const after = obstaclesTo(target, afterFix(target, state, fix));
  return [...after.filter(({ kind }) => lost.every((obstacle) => obstacle.kind !== kind)), ...lost];
}

/** Returns the steps, or the error on which etcd's own migration fails. */
function planSteps(
  { from, target }: PlanOptions,
  remaining: readonly Obstacle[],
): ReturnType<typeof planMigration> | ToolError {
  try {
    const steps = planMigration(from, target);
    const newer = remaining.find(({ kind }) => kind === 'newer-entry');
    return newer && compareMinor(target, from) < 0
      ? new RefusedError('migrate.blocked', newer.message)
      : steps;
  } catch (error) {
    if (error instanceof UnsupportedError) return error;
    throw error;
  }
}

function blockedBy(remaining: readonly Obstacle[], { target }: PlanOptions): RefusedError {
  const reasons = remaining.map(({ message }) => message).join('; ');
  const verb = releaseHints(remaining).length > 0 ? 'might' : 'would';
  return new RefusedError(
    'migrate.blocked',
    `etcd ${formatMinor(target)} ${verb} not start from the result: ${reasons}`,
  );
}

interface Situation {
  state: MemberState;
  log: EffectiveWal;
  options: PlanOptions;
}

/** Returns the error with hints added. */
function explained(
  error: ToolError,
  found: readonly Obstacle[],
  fix: Fix | undefined,
  { state, log, options }: Situation,
): ToolError {
  if (error instanceof UnsupportedError) return error;
  const where = { file: options.dataDir };
  if (listDivergingChanges(options.target, state, { hasFix: true }).length > 0)
    return new RefusedError(error.code, error.message, { where, hint: clusterHint(found, options) });
  const hints = releaseHints(found);
  let left = fix ? leftBy(fix, found, state, options) : found;
  if (!fix) {
    try {
      left = leftBy(fixFor(options.target, state, log), found, state, options);
      if (left.length < found.length)
        hints.push(
          `add ${FIX_FLAG}: it writes a snapshot after the blocking entries, with a compatible cluster version`,
        );
    } catch (cause) {
      if (!(cause instanceof ToolError)) throw cause;
      hints.push(`${FIX_FLAG} cannot help: ${cause.message}`);
    }
  }
  const { consistentIndex = 0 } = state.schema;
  const unapplied = left.find(({ index = 0, kind }) => index > consistentIndex && kind !== 'v2-content');
  if (unapplied) {
    hints.push(
      `entry ${unapplied.index} has not reached the database, which stands at ${consistentIndex}: start the etcd that wrote it once, stop it with SIGTERM, then migrate`,
    );
  }
  if (left.some(({ kind }) => kind === 'v2-content')) {
    hints.push(
      `save the v2 data with an etcdctl of 3.5 first; ${FIX_FLAG} together with --force leaves it behind`,
    );
  }
  if (hints.length === 0) hints.push(step('', sh`etcdkit verify ${argument(options.dataDir)}`));
  return new RefusedError(error.code, error.message, { where, hint: hints });
}

function remarksOn(
  { schema }: MemberState,
  fix: Fix | undefined,
  target: MinorVersion,
): Record<'notes' | 'warnings', string[]> {
  const notes: string[] = [];
  const warnings: string[] = [];
  const { downgrade } = schema;
  if (downgrade?.isEnabled && !fix) notes.push(`a downgrade to ${downgrade.targetVersion} is enabled`);
  const members = fix?.store.members ?? schema.members;
  const learnerCount = members.filter(({ isLearner }) => isLearner).length;
  if (learnerCount > 1 && traitsOf(target).limitsLearners) {
    warnings.push(
      `there are ${learnerCount} learners: etcd ${formatMinor(target)} needs --max-learners=${learnerCount}`,
    );
  }
  return { notes, warnings };
}
