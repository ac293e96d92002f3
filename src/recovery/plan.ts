/**
 * Decides how to recover: which state is the base, which WAL entries follow, and what is lost. An undamaged base is
 * preferred. Records are salvaged only if a damaged database may be newer than the result. Nothing is written.
 */
import type { Pacer } from '../bytes/work/pacer.ts';
import { CorruptError, ToolError, UnsupportedError } from '../errors.ts';
import { dataVersionOf } from '../member/data-version.ts';
import type { Replay } from '../member/replay.ts';
import { schemaOfView } from '../member/schema-reader.ts';
import { resolveUntil, type Until } from '../state/until.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { encodeOrigin, ORIGIN_KEY, originOf } from '../store/schema/origin.ts';
import { schemaVersionOf } from '../store/schema/state.ts';
import type { Version } from '../store/versions.ts';
import {
  findForeignWal,
  type BaseCandidate,
  listCandidates,
  type RecoveryBase,
  type ReadableInputs,
} from './bases.ts';
import type { InputDatabase } from './inputs/database.ts';
import type { RecoveryInputs } from './inputs/inputs.ts';
import { MergedWal } from './inputs/merged-wal.ts';
import { type LossReport, reportLosses, mayBeNewer } from './loss-report.ts';
import type { Loss } from '../state/losses.ts';
import { byRecency } from './pages/tree.ts';
import { addedRecords, replayTo, type Replayed, type ReplayJob, type Goal, isPastGoal } from './replay-to.ts';
import { salvage, type Salvaged } from './salvage/salvage.ts';

export interface RecoveryOptions {
  /** The point at which to stop. By default everything is recovered. */
  until?: Until | undefined;
  /** Applies entries that are not known to be committed. */
  keepsTail?: boolean | undefined;
  /** The etcd version whose rules apply the WAL. Defaults to the version of the data. */
  targetVersion?: Version | undefined;
  /** Accepts a WAL even if it belongs to a different cluster than the database. */
  isClusterIdIgnored?: boolean | undefined;
}

export interface RecoveryPlan extends LossReport {
  base: Pick<RecoveryBase, 'kind' | 'path' | 'revision'> & { index: number | undefined };
  /** The entries that are applied to the base, if any. */
  replay: Omit<Replay, 'lastIndex'> | undefined;
  /** The recovered state. */
  rows: BackendView;
  revision: number;
  /** Description of the point that `until` names. */
  until: string | undefined;
}

/** A state that a base was advanced to. */
export interface Attempt extends Replayed {
  salvaged?: Salvaged;
}

type Planning = ReadableInputs &
  Omit<ReplayJob, 'goal'> & { candidates: BaseCandidate[]; inputLosses: readonly Loss[] };

const EVERYTHING: Goal = { revision: Infinity, index: Infinity };

/** Throws `recover.nothing` if no state can be built, and `agreement.cluster` for the files of different clusters. */
export async function planRecovery(
  recoveryInputs: RecoveryInputs,
  options: RecoveryOptions,
  pacer: Pacer,
): Promise<RecoveryPlan> {
  const planning = startPlanning(recoveryInputs, options, pacer);
  let { goal, message } = await findGoal(options.until, planning);
  let attempt = await bestAttempt(goal, planning);
  if (await hasRejectedTxns(attempt, planning)) {
    planning.keepsTxnReads = true;
    ({ goal, message } = await findGoal(options.until, planning));
    attempt = await bestAttempt(goal, planning);
  }
  const lossReport = await reportLosses(attempt, { ...planning, recoveryInputs });
  if (options.until && !attempt.isAtGoal && lossReport.losses.length === 0) {
    const last = 'index' in options.until ? `entry ${attempt.point?.index}` : `revision ${attempt.revision}`;
    throw new ToolError('mvcc.future', `${message} is in the future: the inputs end at ${last}`);
  }
  const { base, replay, rows, revision } = attempt;
  if (message !== undefined && (!attempt.point || attempt.salvaged)) markOrigin(attempt, message);
  const { kind, path, point } = base;
  return {
    ...lossReport,
    base: { kind, path, revision: base.revision, index: point?.index },
    replay,
    rows,
    revision,
    until: message,
  };
}

/**
 * Marks a result from which later records were dropped. It keeps their consistent index, so no WAL may be applied to
 * it.
 */
function markOrigin({ base, rows, revision }: Attempt, until: string): void {
  const schema = schemaOfView(rows, base.path, () => {});
  const changes = [...(originOf(schema, base.revision)?.changes ?? []), `stopped at ${until}`];
  rows.put(
    'meta',
    Buffer.from(ORIGIN_KEY),
    encodeOrigin({ command: 'recover', changes }, { ...schema, revision }),
  );
}

function startPlanning(
  { databases: found, wals, warnings, losses: inputLosses }: RecoveryInputs,
  options: RecoveryOptions,
  pacer: Pacer,
): Planning {
  const treeOf = ({ live, older }: InputDatabase): InputDatabase['live'] => live ?? older;
  const databases = [
    ...found.filter(treeOf).sort((a, b) => byRecency(treeOf(a)!, treeOf(b)!)),
    ...found.filter((database) => !treeOf(database)),
  ];
  const trees = databases
    .flatMap(({ live, older }) => [live, older])
    .filter((tree) => tree?.index !== undefined);
  const schema = trees[0]?.schema;
  if (schema && schemaVersionOf(schema) === undefined)
    throw new UnsupportedError(
      'schema.version',
      `storage version ${schema.storageVersion} is not one this build knows`,
    );
  // An undamaged file needs a recovery only together with another input, or to go back in time.
  if (databases.length === 1 && wals.length === 0 && !options.until) databases[0]!.isSuspect = true;
  const foreign = findForeignWal({ databases, wals });
  if (foreign && !options.isClusterIdIgnored) throw foreign;
  if (foreign) warnings.push(`${foreign.message}; the result can mix the data of two clusters`);
  const applied = trees.map((tree) => ({ index: tree!.index!, term: tree!.schema.term }));
  const version = dataVersionOf(schema, wals[0]?.wal, '3.5');
  const readable = { databases, wals, wal: new MergedWal(wals, applied), version, pacer };
  const { targetVersion = version, keepsTail = false } = options;
  return { ...readable, candidates: listCandidates(readable), targetVersion, keepsTail, inputLosses };
}

/** Finds a deletion or a time in the newest state, or else in the history that the WAL adds to an older state. */
async function findGoal(
  until: Until | undefined,
  planning: Planning,
): Promise<{ goal: Goal; message?: string }> {
  if (!until) return { goal: EVERYTHING };
  if ('index' in until) return { goal: { ...EVERYTHING, ...until }, message: `entry ${until.index}` };
  if ('revision' in until)
    return { goal: { ...EVERYTHING, ...until }, message: `revision ${until.revision}` };
  const { wal, candidates, pacer } = planning;
  const job = { ...planning, goal: EVERYTHING, keepsHistory: true };
  const oldestFirst = candidates.filter(({ point }) => wal.continues(point)).reverse();
  const searches = [
    () => bestAttempt(EVERYTHING, job),
    async () => {
      for (const candidate of oldestFirst) {
        const base = await candidate.open();
        if (base) return await replayTo(base, job);
      }
      return undefined;
    },
  ];
  let result: { goal: Goal; message: string } | ToolError | undefined;
  for (const search of searches) {
    const attempt = await search();
    if (!attempt) continue;
    const { rows, revision: newest, base } = attempt;
    const subject = {
      ...base,
      rows,
      revision: newest,
      index: undefined,
      entries: () => [],
      isFromStart: false,
      pacer,
    };
    try {
      const { revision, message } = await resolveUntil(until, subject);
      result = { goal: { ...EVERYTHING, revision }, message };
      if (revision >= base.compactRevision) break;
    } catch (error) {
      if (!(error instanceof ToolError) || error.code !== 'recover.until') throw error;
      // The second search covers more history, so its error replaces that of the first.
      if (!result || result instanceof ToolError) result = error;
    }
  }
  if (result instanceof ToolError) throw result;
  return result!;
}

async function bestAttempt(goal: Goal, planning: Planning): Promise<Attempt> {
  const job = { ...planning, goal };
  const exact = await fromUndamaged(job);
  const isSalvaged =
    !exact || (!exact.isAtGoal && planning.databases.some((one) => mayBeNewer(one, exact, planning)));
  const salvaged = isSalvaged ? await fromSalvage(exact, job) : undefined;
  const best = salvaged && salvaged.revision > (exact?.revision ?? 0) ? salvaged : exact;
  if (best) return best;
  throw goal === EVERYTHING ? nothingLeft(planning) : compactedAway(goal);
}

/** Advances the newest undamaged base that is not past the goal. Tries more bases only if they may get further. */
async function fromUndamaged(job: Planning & ReplayJob): Promise<Attempt | undefined> {
  const { goal, wal, candidates } = job;
  const later = candidates.filter((candidate) => isPastGoal(candidate, goal));
  let best: Replayed | undefined;
  for (const candidate of [...candidates.filter((one) => !later.includes(one)), ...later.reverse()]) {
    const isLater = later.includes(candidate);
    if (best && !isLater && !(isDetached(best, wal) && wal.continues(candidate.point))) continue;
    if (goal.revision < candidate.compactRevision) continue;
    const base = await candidate.open();
    const attempt = base && (await replayTo(base, job));
    if (attempt?.isAtGoal) return attempt;
    if (attempt && attempt.revision > (best?.revision ?? 0)) best = attempt;
  }
  return best;
}

/** Returns whether a state does not lie on the WAL. Its consistent index may be damaged. */
function isDetached({ point }: Replayed, wal: MergedWal): boolean {
  return point === undefined || wal.termAt(point.index) === undefined || wal.contradicts(point);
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
  const salvaged = await salvage({
    ...job,
    walPath: wals[0]?.path ?? '',
    replayed,
    revisionMax: goal.revision,
  });
  if (!salvaged) return undefined;
  const { index, revision, keys } = salvaged;
  const point = index === undefined ? undefined : { index, term: salvaged.term ?? wal.termAt(index) };
  const base: RecoveryBase = { ...salvaged, kind: 'salvaged records', path: databases[0]!.name, point };
  const attempt = await replayTo(base, job, { keys, revision });
  return attempt && { ...attempt, salvaged, warnings: [...salvaged.warnings, ...attempt.warnings] };
}

function nothingLeft({ databases, wals, inputLosses }: Planning): CorruptError {
  const reasons = [
    ...inputLosses.map(({ message }) => message),
    ...databases.map(
      ({ name, damage }) => `${name} holds no record${damage ? `, and ${damage.message}` : ''}`,
    ),
    ...wals.map(({ wal }) => wal.whyIncomplete ?? 'the WAL has no complete history'),
  ];
  return new CorruptError(
    'recover.nothing',
    `nothing can be recovered: ${reasons.join('; ') || 'there is no WAL'}`,
    {
      hint: 'add a backup or the data directory of another member to the inputs',
    },
  );
}

function compactedAway({ revision, index }: Goal): ToolError {
  const point = revision < Infinity ? `revision ${revision}` : `the state after entry ${index}`;
  return new ToolError('mvcc.compacted', `${point} was compacted in every input`, {
    hint: 'add a backup from before that point to the inputs; the WAL then fills the rest',
  });
}

/** Returns whether the replay applied such transactions, although the revision of a later database excludes them. */
export async function hasRejectedTxns(
  { base, replay }: Replayed,
  job: ReadableInputs & Omit<ReplayJob, 'goal'>,
): Promise<boolean> {
  const [first] = replay?.ambiguous ?? [];
  if (!first || base.kind === 'salvaged records') return false;
  const witness = job.databases.find(
    ({ live }) => live && !live.isOpenEnded && (live.index ?? 0) >= first.index,
  )?.live;
  if (!witness) return false;
  const goal = { revision: Infinity, index: witness.index! };
  const strict = await replayTo(base, { ...job, goal, keepsTxnReads: true });
  return strict?.isAtGoal === true && strict.revision === witness.revision;
}
