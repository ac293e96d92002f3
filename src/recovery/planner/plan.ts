/**
 * Decides how to recover: which state is the base, which WAL entries follow, and what is lost. An undamaged base is
 * preferred. Records are salvaged only if a damaged database may be newer than the result. Nothing is written.
 */
import type { Pacer } from '../../base/work/pacer.ts';
import { isForeignWal } from '../../check/agreement/position.ts';
import { OTHER_WRITES, decodeV3Request } from '../../check/agreement/writes.ts';
import { CorruptError, type ErrorCode, RefusedError, ToolError, UnsupportedError } from '../../errors.ts';
import { detectDataVersion } from '../../datadir/data-version.ts';
import { cannotRebuild, type Replay } from '../../datadir/replay.ts';
import { schemaOfView } from '../../datadir/schema-reader.ts';
import { findDisputedKeys } from '../evidence/comparison.ts';
import { highestSeenRevision } from '../evidence/shared-history.ts';
import { resolveUntil, type Until } from '../evidence/until.ts';
import type { BackendView } from '../../store/backend/backend.ts';
import { BoltView } from '../../store/backend/bolt-view.ts';
import { isEdited, type Origin } from '../../store/schema/origin.ts';
import { schemaVersionOf } from '../../store/schema/state.ts';
import type { Version } from '../../store/versions.ts';
import { noSegments } from '../../datadir/wal-reading.ts';
import { SCHEDULED_KEY } from '../../store/mvcc/marks.ts';
import {
  type BaseCandidate,
  emptyBase,
  listCandidates,
  type ReadableInputs,
  type RecoveryBase,
} from './bases.ts';
import { type RecoveryClaim } from '../evidence/claim.ts';
import type { InputDatabase } from './inputs/database.ts';
import { byOrigin, type RecoveryInputs } from './inputs/inputs.ts';
import { MergedWal } from './inputs/merged-wal.ts';
import { type Attempt, type LossReport, reportLosses } from './loss-report.ts';
import { byRecency } from './pages/tree.ts';
import { addedRecords, type Goal, isPastGoal, type Replayed, type ReplayJob, replayTo } from './replay-to.ts';
import { replayBehindGap } from './salvage/behind-gap.ts';
import { salvage } from './salvage/salvage.ts';
import { compactedAway, nothingLeft } from './no-plan.ts';
import { findForeignWal } from './foreign-wal.ts';

export interface RecoveryOptions {
  /** The point at which to stop. By default everything is recovered. */
  until?: Until | undefined;
  /** Applies entries that are not known to be committed. */
  keepTail?: boolean | undefined;
  /** The etcd version whose rules apply the WAL. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
  /** Accepts a WAL even if it belongs to a different cluster than the database. */
  ignoreClusterId?: boolean | undefined;
}

export interface PlannerOptions extends RecoveryOptions {
  /** Takes the base from a member's own database, even if that needs a salvage. Backups still fill its holes. */
  prefersMembers?: boolean;
  /** Keeps the history before a loss. Only a result that etcd will serve needs a compaction there, for its watchers. */
  keepsGaps?: boolean;
  /** The time up to which the newest input has every write. */
  takenAtMs?: number;
}

export interface RecoveryPlan extends LossReport {
  base: Pick<RecoveryBase, 'kind' | 'path' | 'revision'> & { index: number | undefined };
  /** The entries that are applied to the base, if any. */
  replay: Omit<Replay, 'lastIndex'> | undefined;
  /** The recovered state. */
  rows: BackendView;
  /** The damage that keeps the inputs from an exact state, if the planner knows one. */
  obstacle: CorruptError | undefined;
  revision: number;
  /** Description of the point that `until` names. */
  until: string | undefined;
  /** Description of the last point, if that of `until` was not reached. */
  end: string | undefined;
  /** The origin record of the base. */
  origin: Origin | undefined;
  /** The result as the audit sees it. */
  claim: RecoveryClaim;
}

type Planning = ReadableInputs &
  Omit<ReplayJob, 'goal'> & {
    candidates: BaseCandidate[];
    derived: readonly InputDatabase[];
    /** Whether the operator has accepted the WAL of another cluster. */
    isMixed: boolean;
  };

const EVERYTHING: Goal = { revision: Infinity, index: Infinity };
/** The errors for inputs that do not lead to the goal. */
const UNREACHABLE: readonly ErrorCode[] = ['recover.nothing', 'recover.until', 'mvcc.compacted'];

/** Throws `recover.nothing` if no state can be built, and `agreement.cluster` for the files of different clusters. */
export async function planRecovery(
  { databases, wals, derived, warnings }: RecoveryInputs,
  options: PlannerOptions,
  pacer: Pacer,
): Promise<RecoveryPlan> {
  using _ = pacer.step('planning');
  const originIndex = ({ origin }: InputDatabase): number => origin!.consistentIndex;
  const hasOwnHistory = wals.length > 0 || databases.some(({ live }) => live);
  const [earlier] = derived.filter(({ origin }) => !isEdited(origin) || !hasOwnHistory).sort(byOrigin);
  const plan = await planOrUseRestore({ databases, wals, derived, warnings }, options, pacer).catch(
    (error: unknown) => {
      const isEmpty =
        error instanceof ToolError && ['recover.nothing', 'mvcc.compacted'].includes(error.code);
      if (earlier && isEmpty) return undefined;
      throw error;
    },
  );
  // An earlier result with losses ranks below the files that it was made from.
  const { consistentIndex: applied, term = 0 } = plan
    ? schemaOfView(plan.rows, plan.base.path, () => {})
    : {};
  const reached = Math.max(
    applied ?? 0,
    ...wals.map(({ wal }) => (earlier?.origin!.isLossy ? 0 : wal.lastIndex)),
  );
  // As in raft, a later term outranks the uncommitted entries of an earlier one.
  const isReplaced = earlier && !earlier.origin!.isLossy && (earlier.live?.schema.term ?? term) < term;
  // A result without losses also outranks a plan with losses that reaches the same entry.
  const isPlanWorse = plan?.claim.source === undefined && !earlier?.origin!.isLossy;
  const [index, revision] = isPlanWorse ? [reached, plan?.base.revision] : [reached + 1, plan?.revision];
  // A restore numbers the entries anew, so a higher index alone does not make it later.
  const isEarlierAhead =
    earlier && !isReplaced && originIndex(earlier) >= index && earlier.origin!.revision >= (revision ?? 0);
  const keepsPlan = plan !== undefined && (options.until !== undefined || !isEarlierAhead);
  const chosen = keepsPlan
    ? plan
    : await planFrom({ databases: [earlier!], wals: [], derived: [], warnings }, options, pacer);
  // A backup with an intact tree that other inputs have overruled may be of another history.
  const refuted = databases.filter(({ digest, damage, live }) =>
    digest === 'wrong'
      ? databases.length > 1 && live?.revision === chosen.revision
      : digest === 'good' && damage,
  );
  const unused = options.until
    ? []
    : [...refuted, ...derived.filter((backup) => keepsPlan || backup !== earlier)];
  const rivals = [
    ...unused.flatMap(({ live }) => (live ? new BoltView(live.source) : [])),
    ...(plan && !keepsPlan ? [plan.rows] : []),
  ];
  const disputed = await findDisputedKeys(chosen.rows, rivals, pacer);
  return {
    ...chosen,
    *affectedKeys(guessedIndex) {
      yield* chosen.affectedKeys(guessedIndex);
      yield* disputed;
    },
  };
}

/** An undamaged base with the entries that follow it. */
export interface HistoryPlan extends Pick<RecoveryPlan, 'rows' | 'revision' | 'replay'> {
  base: RecoveryPlan['base'] & Pick<RecoveryBase, 'compactRevision'>;
}

/**
 * Applies all entries that follow the best undamaged base, and keeps the records that their compactions would delete.
 * Throws the damage of the inputs if there is no such base.
 */
export async function planHistory(
  inputs: RecoveryInputs,
  options: RecoveryOptions,
  pacer: Pacer,
): Promise<HistoryPlan> {
  const planning = await startPlanning(inputs, options, pacer);
  const attempt = await fromUndamaged({ ...planning, goal: EVERYTHING, keepsHistory: true });
  const isExact = attempt && provableSource(attempt) && attempt.base.kind !== 'older meta page';
  if (!isExact) throw planning.databases[0]?.damage ?? nothingLeft(planning);
  const { base, rows, revision, replay } = attempt;
  const scheduled = Buffer.from(SCHEDULED_KEY);
  const mark = base.rows.get('meta', scheduled);
  if (mark) rows.put('meta', scheduled, mark);
  else rows.delete('meta', scheduled);
  return { base: { ...base, index: base.point?.index }, rows, revision, replay };
}

type UsedInputs = Pick<RecoveryInputs, 'databases' | 'wals' | 'derived' | 'warnings'>;

/** Plans the recovery. If a restored member has compacted the goal, applies its WAL to the backup of the restore instead. */
async function planOrUseRestore(
  inputs: UsedInputs,
  options: PlannerOptions,
  pacer: Pacer,
): Promise<RecoveryPlan> {
  const tryPlan = (databases: InputDatabase[]): Promise<RecoveryPlan | ToolError> =>
    planFrom({ ...inputs, databases }, options, pacer).catch((error: unknown) => {
      if (error instanceof ToolError && UNREACHABLE.includes(error.code)) return error;
      throw error;
    });
  const isAtGoal = (outcome: RecoveryPlan | ToolError): outcome is RecoveryPlan =>
    !(outcome instanceof ToolError) && outcome.end === undefined;
  const plan = await tryPlan(inputs.databases);
  const backups = inputs.databases.filter(({ member, digest }) => !member && digest === 'good');
  const isRestored = inputs.databases.some(({ member }) => member?.wal?.wal.isRestored);
  if (options.until && !isAtGoal(plan) && isRestored && backups.length > 0) {
    for (const backup of backups) backup.forgetComparisons();
    const restored = await tryPlan(backups);
    if (isAtGoal(restored) && restored.claim.restoredFrom !== undefined) return restored;
  }
  if (plan instanceof ToolError) throw plan;
  return plan;
}

async function planFrom(inputs: UsedInputs, options: PlannerOptions, pacer: Pacer): Promise<RecoveryPlan> {
  const planning = await startPlanning(inputs, options, pacer);
  const { until, keepTail, targetVersion } = options;
  const { goal, message, searched } = await findGoal(options, planning);
  const reached = until ? await bestAttempt(goal, planning) : await furthestAttempt(planning);
  const attempt = until && 'deletedKey' in until ? await untilNextRevision(reached, planning) : reached;
  const { base, replay, rows, revision, isAtGoal, point } = attempt;
  const report = await reportLosses(attempt, planning);
  const toClaim = (tried: Attempt): Pick<RecoveryClaim, 'rows' | 'source'> => ({
    rows: tried.rows,
    source: provableSource(tried),
  });
  const restoredFrom = base.point?.index === 0 && base.losses.length > 0 ? base.path : undefined;
  const origin = planning.databases.find(({ name }) => name === base.path)?.origin;
  return {
    ...report,
    warnings: [...inputs.warnings, ...report.warnings],
    base: { kind: base.kind, path: base.path, revision: base.revision, index: base.point?.index },
    replay,
    rows,
    obstacle: findObstacle(attempt, planning),
    revision,
    until: message,
    origin: base.point?.index === 0 ? undefined : origin,
    end:
      until && !isAtGoal ? ('index' in until ? `entry ${point?.index}` : `revision ${revision}`) : undefined,
    claim: {
      ...toClaim(attempt),
      restoredFrom,
      salvagedFrom: base.kind === 'salvaged records' && !attempt.behindGap ? base.path : undefined,
      searched: searched && toClaim(searched),
      until,
      keepTail,
      targetVersion,
    },
  };
}

/** Adds the changes of leases, users and roles that precede the next revision. */
async function untilNextRevision(attempt: Attempt, planning: Planning): Promise<Attempt> {
  const { base, revision, point, isAtGoal } = attempt;
  if (!point || !isAtGoal || !provableSource(attempt)) return attempt;
  const next = (await replayTo(base, { ...planning, goal: { ...EVERYTHING, revision: revision + 1 } }))!;
  let { index } = point;
  for (const entry of planning.wal.entriesIn(index, next.isAtGoal ? next.point!.index - 1 : index)) {
    const request = decodeV3Request(entry);
    if (request?.leaseRevoke || OTHER_WRITES.some((name) => request?.[name])) index = entry.index;
  }
  if (index === point.index) return attempt;
  return (await replayTo(base, { ...planning, goal: { ...EVERYTHING, index } }))!;
}

function provableSource({ base, behindGap }: Attempt): RecoveryClaim['source'] {
  if (base.kind === 'salvaged records' || base.losses.length > 0 || behindGap) return undefined;
  if (base.kind === 'empty database') return { kind: 'empty' };
  return { kind: base.kind === 'older meta page' ? 'older' : 'live', path: base.path };
}

function findObstacle(attempt: Attempt, { databases, wals, isMixed }: Planning): CorruptError | undefined {
  const { kind, path } = attempt.base;
  const used = databases.find(({ name }) => name === path);
  const database = used ?? databases[0];
  if (!database) {
    const { wal, damage } = wals[0]!;
    const isPurged = wal.whyIncomplete !== undefined && !damage;
    return isPurged ? cannotRebuild('there is no database', path, wal) : undefined;
  }
  if (database.member && wals.length === 0) return noSegments(database.member.walDir);
  const misfit = isMixed || kind === 'older meta page' ? undefined : used?.walMisfit;
  const walDamage = wals.find((input) => input.damage)?.damage;
  const damage = provableSource(attempt) ? misfit : (database.damage ?? misfit ?? walDamage);
  return damage && new CorruptError(damage.code, damage.message, { where: damage.where ?? {} });
}

/** Returns the best attempt, with the entries behind a gap. */
async function furthestAttempt(planning: Planning): Promise<Attempt> {
  const { wal, wals, derived, version } = planning;
  const job = { ...planning, goal: EVERYTHING };
  const found = await findAttempt(EVERYTHING, planning);
  const hasOnlyEntries = !found && wal.lastIndex > 0 && derived.length === 0;
  const bumped = found && showsBump(found.base, wal) ? found.base : undefined;
  const start = hasOnlyEntries ? emptyBase(wals[0]!.path, version) : bumped;
  const attempt = start ? await replayTo(start, { ...job, goal: { ...EVERYTHING, index: 0 } }) : found;
  const after = bumped ? 0 : attempt && startOfGap(attempt, planning);
  const state = attempt && after === 0 ? await withoutReplay(attempt, job) : attempt;
  const behindGap = after === undefined ? undefined : await replayBehindGap(state!, after, job);
  if (behindGap) return { ...state!, behindGap, revision: behindGap.revision, isAtGoal: false };
  if (!found) throw nothingLeft(planning);
  return found;
}

/** Returns the attempt at its base. Entries that were applied to it would otherwise precede the earlier ones, and repeat. */
async function withoutReplay(attempt: Attempt, job: ReplayJob): Promise<Attempt> {
  const { base, replay } = attempt;
  if (!replay) return attempt;
  const { rows, revision, point } = (await replayTo(base, {
    ...job,
    goal: { ...EVERYTHING, index: base.point!.index },
  }))!;
  return { ...attempt, rows, revision, point, replay: undefined };
}

/** Returns whether the base is the backup of a restore, and a compare names a revision that only a bump can have reached. */
function showsBump({ point, losses, revision }: RecoveryBase, wal: MergedWal): boolean {
  if (point?.index !== 0 || losses.length === 0) return false;
  return highestSeenRevision(wal.entriesIn(0, wal.lastIndex)) > revision + wal.lastIndex;
}

/** Returns the last entry whose effect the state certainly has, if the WAL is of its history and cannot continue it. */
function startOfGap(
  { point, salvaged, base }: Attempt,
  { wal, wals, databases }: Planning,
): number | undefined {
  if (salvaged?.isOpenEnded) {
    if (salvaged.isPastWal) return undefined;
    // Entries that lead to the end of the database can be applied again, because the last write of a key wins.
    const newest = salvaged.records.last?.origin.path;
    const { member, live } = databases.find(({ name }) => name === newest) ?? databases[0]!;
    const own = member?.wal?.wal;
    // A stale root page can be from before the restore, whose entries had other numbers.
    const isRenumbered = own?.isRestored && live && isForeignWal({ schema: live.schema, wal: own });
    return isRenumbered || (own?.lastIndex ?? -1) >= (live?.index ?? 0) ? 0 : undefined;
  }
  if (!point) return undefined;
  if (wal.contradicts(point)) {
    // A member without a database was probably restored from the damaged backup.
    const isRestored = wals.some((input) => input.wal.isRestored && input.wal.firstIndex === 1);
    return salvaged && isRestored && databases.every(({ member }) => !member) ? 0 : undefined;
  }
  const isStart = base.kind === 'empty database' && !wal.isFromStart;
  return isStart || wal.reach(point) < wal.lastIndex ? point.index : undefined;
}

async function startPlanning(
  { databases: found, wals, derived, warnings }: UsedInputs,
  options: PlannerOptions,
  pacer: Pacer,
): Promise<Planning> {
  const newestTree = ({ live, older }: InputDatabase): InputDatabase['live'] => live ?? older;
  const databases = [
    ...found.filter(newestTree).sort((a, b) => byRecency(newestTree(a)!, newestTree(b)!)),
    ...found.filter((database) => !newestTree(database)),
  ];
  const trees = databases
    .flatMap(({ live, older }) => [live, older])
    .filter((tree) => tree?.index !== undefined);
  // An unknown version makes bucket `meta` look damaged. Damage would not change both versions in the same way.
  const labeled = databases.find(
    ({ live }) => live?.schema.storageVersion === (live?.schema.clusterVersion ?? ''),
  );
  const schema = trees[0]?.schema ?? labeled?.live!.schema;
  if (schema && schemaVersionOf(schema) === undefined)
    throw new UnsupportedError(
      'schema.version',
      `storage version ${schema.storageVersion} is not one this build knows`,
    );
  // An undamaged file needs a recovery only together with another input, or to go back in time.
  if (databases.length === 1 && wals.length === 0 && !options.until) databases[0]!.isSuspect = true;
  const foreign = await findForeignWal({ databases, wals, pacer });
  if (foreign && !options.ignoreClusterId) throw foreign;
  if (foreign) warnings.push(`${foreign.message}; the result can mix the data of two clusters`);
  const applied = trees.map((tree) => ({ index: tree!.index!, term: tree!.schema.term }));
  const version = detectDataVersion(schema, wals[0]?.wal, '3.5');
  const readable = { databases, wals, wal: new MergedWal(wals, applied), version, pacer };
  const { targetVersion = version, keepTail = false, keepsGaps = false } = options;
  const candidates = (await listCandidates(readable)).filter(
    ({ isLoneFile }) => !(isLoneFile && options.prefersMembers),
  );
  return {
    ...readable,
    candidates,
    targetVersion,
    keepTail,
    keepsGaps,
    derived,
    isMixed: foreign !== undefined,
  };
}

/** Finds a deletion or a time in the newest state. If that is compacted, searches the histories of older states. */
async function findGoal({ until, takenAtMs }: PlannerOptions, planning: Planning): Promise<FoundGoal> {
  if (!until) return { goal: EVERYTHING };
  if ('index' in until) return { goal: { ...EVERYTHING, ...until }, message: `entry ${until.index}` };
  if ('revision' in until)
    return { goal: { ...EVERYTHING, ...until }, message: `revision ${until.revision}` };
  const { wal, candidates, pacer } = planning;
  const job = { ...planning, goal: EVERYTHING, keepsHistory: true };
  // The oldest state that the WAL continues has the longest history up to the end.
  const continued = candidates.filter(({ point }) => wal.continues(point)).reverse();
  async function* histories(): AsyncGenerator<Attempt> {
    yield await bestAttempt(EVERYTHING, job);
    let isContinued = false;
    for (const candidate of [...continued, ...candidates.filter((other) => !continued.includes(other))]) {
      const base: RecoveryBase | undefined =
        isContinued && continued.includes(candidate) ? undefined : await candidate.open();
      isContinued ||= base !== undefined;
      if (base) yield (await replayTo(base, job))!;
    }
  }
  let result: FoundGoal | ToolError | undefined;
  let searchedFrom = Infinity;
  for await (const searched of histories()) {
    const { rows, base } = searched;
    const subject = {
      ...base,
      rows,
      revision: searched.revision,
      index: undefined,
      entries: () => [],
      isFromStart: false,
      takenAtMs: result ? undefined : takenAtMs,
      pacer,
    };
    try {
      const { revision, message } = await resolveUntil(until, subject);
      result = { goal: { ...EVERYTHING, revision }, message, searched };
      if (revision >= base.compactRevision) break;
    } catch (error) {
      if (!(error instanceof ToolError) || error.code !== 'recover.until') throw error;
      // The error of the search that covers most history is the most useful one.
      if (!result || (result instanceof ToolError && base.compactRevision <= searchedFrom)) result = error;
      searchedFrom = Math.min(searchedFrom, base.compactRevision);
    }
  }
  if (result instanceof ToolError) throw result;
  return result!;
}

interface FoundGoal {
  goal: Goal;
  message?: string;
  /** The history in which the goal was found. */
  searched?: Attempt;
}

async function bestAttempt(goal: Goal, planning: Planning): Promise<Attempt> {
  const attempt = await findAttempt(goal, planning);
  if (attempt) return attempt;
  throw goal === EVERYTHING ? nothingLeft(planning) : compactedAway(goal);
}

async function findAttempt(goal: Goal, planning: Planning): Promise<Attempt | undefined> {
  const job = { ...planning, goal };
  const exact = await preferCompleteWal(await fromUndamaged(job), job);
  const filled = exact ? undefined : await fromFilled(job);
  if (filled) return filled;
  let isSalvaged = !exact;
  for (const database of exact?.isAtGoal === false ? planning.databases : [])
    isSalvaged ||= await mayBeLater(database, exact!, planning.pacer);
  const salvaged = isSalvaged ? await fromSalvage(exact, job) : undefined;
  // A state whose last entry is unknown may lie past the goal.
  if (salvaged && !salvaged.isAtGoal && !salvaged.point && goal.index < Infinity) return exact;
  if (!salvaged || !exact) return salvaged ?? exact;
  if (!isFurther(salvaged, exact)) return exact;
  // The tree of an uncertain root may lack records without a sign of damage.
  const isCertain = salvaged.salvaged!.isSameHistory && planning.databases[0]!.isRootCertain;
  const isSameHistory = isCertain || exact.base.path === salvaged.base.path;
  return isSameHistory ? salvaged : { ...salvaged, rival: exact };
}

/** Returns whether a database that was not usable may hold later writes. The end of a WAL says nothing about that. */
async function mayBeLater(
  database: InputDatabase,
  { base, revision, point }: Replayed,
  pacer: Pacer,
): Promise<boolean> {
  const { name, live, isRootCertain } = database;
  if (name === base.path && base.kind !== 'older meta page' && isRootCertain) return false;
  if (live && live.revision > revision) return true;
  if (database.endsBeforeWal && name === base.path) return true;
  const hasLaterEntry = (live?.index ?? Infinity) > (point?.index ?? 0);
  if (isRootCertain && !database.damage && (!hasLaterEntry || (await database.check(pacer)))) return false;
  const last = await database.facts.lastPosition();
  return last.revision > revision || (last.revision === revision && last.index > (point?.index ?? 0));
}

/** Advances the newest undamaged base that is not past the goal. Tries more bases only if they may get further. */
async function fromUndamaged(job: Planning & ReplayJob): Promise<Attempt | undefined> {
  const { goal, wal, candidates } = job;
  const later = candidates.filter((candidate) => isPastGoal(candidate, goal));
  let best: Replayed | undefined;
  let unresolved: ToolError | undefined;
  // Another base may hold the records that show the revision of an entry.
  const postpone = (error: unknown): undefined => {
    if (!(error instanceof ToolError) || error.code !== 'recover.until') throw error;
    unresolved ??= error;
  };
  for (const candidate of [...candidates.filter((other) => !later.includes(other)), ...later.reverse()]) {
    const isLater = later.includes(candidate);
    if (best && !isLater && !(isDetached(best, wal) && wal.continues(candidate.point))) continue;
    if (goal.revision < candidate.compactRevision) continue;
    const base = await candidate.open();
    if (base && best?.point && !isLater && job.keepTail && wal.isOverwrittenBy(best.point)) {
      const committed = await replayTo(base, { ...job, keepTail: false });
      if (!isFurther(committed!, best)) continue;
    }
    const attempt = base && (await replayTo(base, job).catch(postpone));
    if (attempt?.isAtGoal) return attempt;
    if (attempt && (!best || isFurther(attempt, best))) best = attempt;
  }
  if (unresolved) throw unresolved;
  return best;
}

/** Replaces an older meta page by the empty database if that has a certain outcome. The older tree can have stale pages too. */
async function preferCompleteWal(
  attempt: Attempt | undefined,
  job: Planning & ReplayJob,
): Promise<Attempt | undefined> {
  if (attempt?.base.kind !== 'older meta page' || !attempt.point || !job.wal.isFromStart) return attempt;
  const rebuilt = await replayTo(emptyBase(job.wals[0]!.path, job.version), job);
  const { ambiguous = [], disputed = [] } = rebuilt?.replay ?? {};
  const isCertain = ambiguous.length + disputed.length === 0 && rebuilt?.point?.index === attempt.point.index;
  if (!isCertain) return attempt;
  const differences = await findDisputedKeys(attempt.rows, [rebuilt.rows], job.pacer);
  return differences.length > 0 || rebuilt.revision !== attempt.revision ? rebuilt : attempt;
}

function isFurther(a: Replayed, b: Replayed): boolean {
  return (a.revision - b.revision || (a.point?.index ?? 0) - (b.point?.index ?? 0)) > 0;
}

/** Returns whether a state does not lie on the WAL. Its consistent index may be damaged. */
function isDetached({ point }: Replayed, wal: MergedWal): boolean {
  return point === undefined || wal.termAt(point.index) === undefined || wal.contradicts(point);
}

/** Advances the only database without a salvage, if its WAL supplies every lost record and agrees with the others. */
async function fromFilled(job: Planning & ReplayJob): Promise<Attempt | undefined> {
  const [database, ...others] = job.databases;
  if (!database?.damage || !database.isRootCertain || database.origin) return undefined;
  const own = database.member?.wal;
  const { index, isOpenEnded, revision, compactRevision, finishedRevision, schema } = database.live!;
  const isWhole = index !== undefined && !isOpenEnded && finishedRevision === compactRevision;
  if (!own || !isWhole || others.length > 0 || job.goal !== EVERYTHING) return undefined;
  // Only a salvage avoids the unreadable sectors.
  const filled = database.facts.sectors.count === 0 ? await database.facts.live.fill(own) : undefined;
  if (!filled || (await filled.compare()).findings.length > 0) return undefined;
  const point = { index, term: schema.term ?? own.wal.termAt(index) };
  const state = { rows: filled.rows, point, revision, compactRevision };
  return await replayTo({ ...state, kind: 'salvaged records', path: database.name, losses: [] }, job);
}

async function fromSalvage(
  exact: Attempt | undefined,
  job: Planning & ReplayJob,
): Promise<Attempt | undefined> {
  const { databases, wals, wal, goal, pacer } = job;
  for (const database of databases) await database.check(pacer);
  const isReplayed = exact?.replay !== undefined && exact.base.losses.length === 0;
  const whole = isReplayed ? await replayTo(exact.base, { ...job, keepsHistory: true }) : undefined;
  const replayed = whole && {
    rows: addedRecords(whole),
    range: { first: whole.base.revision + 1, last: whole.revision },
  };
  const alone = { ...job, walPath: wals[0]?.path ?? '', replayed: undefined, revisionMax: goal.revision };
  // A backup from before a restore can seem to lie on the WAL. Its replay then contradicts the member's records.
  const salvaged = await salvage({ ...alone, replayed }).catch((error: unknown) => {
    const isRefuted = error instanceof RefusedError && replayed && exact!.base.kind === 'backup';
    if (!isRefuted || !wals.some((input) => input.wal.isRestored)) throw error;
    return salvage(alone);
  });
  if (!salvaged) return undefined;
  const { index } = salvaged;
  const point = index === undefined ? undefined : { index, term: salvaged.term ?? wal.termAt(index) };
  const base: RecoveryBase = { ...salvaged, kind: 'salvaged records', path: databases[0]!.name, point };
  const attempt = await replayTo(base, job, salvaged);
  return attempt && { ...attempt, salvaged, warnings: [...salvaged.warnings, ...attempt.warnings] };
}
