/**
 * Finds a point that the input has compacted. It lies in the history of a backup, or in the entries of the input's WAL
 * that follow one. The planner applies those entries without their compactions, so the result has every revision since.
 */
import { compareBytes } from '../base/bytes/order.ts';
import { Pacer } from '../base/work/pacer.ts';
import { schemaOfView } from '../datadir/schema-reader.ts';
import { CorruptError, ignoreDataError, isDataError } from '../errors.ts';
import { OpenedInput, openInput } from '../input/input.ts';
import { openRunningCopy } from '../output/capture/running-copy.ts';
import { shareMember } from '../recovery/evidence/shared-history.ts';
import type { ResolvedUntil, Until } from '../recovery/evidence/until.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { AtRevision } from '../store/mvcc/at-revision.ts';
import { encodeRevision } from '../store/mvcc/record.ts';
import type { SchemaState } from '../store/schema/state.ts';
import { InputFacts } from '../recovery/evidence/facts.ts';
import { RecoveryInputs } from '../recovery/planner/inputs/inputs.ts';
import { describeOutcomes, type MemberRows, openBaseFile } from './member-state.ts';
import { listPastBackups, Misses, placePoint, type Span } from './past-search.ts';
import { planHistory } from '../recovery/planner/plan.ts';

/** Number of records at either end of a backup that are compared with the input. */
const COMPARED_COUNT = 500;

export interface PastRequest {
  /** A backup, or a folder of backups. */
  backups: string;
  /** The point that the result must hold. Without one, the newest backup that the WAL continues is taken. */
  until: Until | undefined;
  /** Whether the input is the newest backup in `backups`. */
  isFolder: boolean | undefined;
  /**
   * Whether the result must reach the newest revision of the input. If no such history holds the point, the result is
   * the longest one, and begins after the point.
   */
  isWhole?: boolean | undefined;
  /** The newest state of the input. Undefined if the database of a running member cannot be copied. */
  own: Span | undefined;
}

export interface Past extends MemberRows, Disposable {
  /** The backup and its revision. Undefined if the WAL is complete, and needs none. */
  base: { path: string; revision: number } | undefined;
  /** The files that this backup includes. */
  includedFiles?: OpenedInput['includedFiles'] | undefined;
  /** The point of the request. */
  point: ResolvedUntil | undefined;
  /** A sentence on the sources. */
  origin: string;
}

interface Search extends PastRequest {
  wal: OpenedInput | undefined;
  facts: InputFacts;
  misses: Misses;
}

/** The caller disposes of the result. Throws `mvcc.compacted` with the nearest points if no backup leads to the point. */
export async function findPast(input: OpenedInput, request: PastRequest): Promise<Past> {
  const { context } = input;
  const { signal, progress, notice } = context;
  const held = new DisposableStack();
  try {
    const { walDir } = input.files;
    const isCopied = walDir !== undefined && input.isLocked();
    const wal = isCopied
      ? held.use(await openRunningCopy(input))
      : walDir === undefined
        ? undefined
        : new OpenedInput(walDir, {}, context);
    const pacer = new Pacer({ signal, progress: progress?.('reading the history', { isPreparation: true }) });
    const facts = held.use(new InputFacts(pacer));
    const search = { ...request, wal, facts, misses: new Misses(input.name, request, pacer) };
    const clusterId =
      wal && (await RecoveryInputs.read([wal], facts)).wals[0]?.wal.reader.metadata?.clusterId;
    const { likely, later } = await listPastBackups({ ...request, clusterId, skipped: input.name }, context);
    const skipped = new Set<string>();
    const tryPath = async (path: string, until: Until | undefined): Promise<Outcome> => {
      let backup: OpenedInput | undefined;
      try {
        backup = await openInput(path, {}, context);
        backup.assertSound();
        if (!backup.isFile)
          throw new CorruptError('kind.unknown', `it is a ${backup.kind}, and not a backup`);
        const outcome = await tryBase(backup, { ...search, until });
        if (typeof outcome === 'object') held.use(backup);
        else backup[Symbol.dispose]();
        return outcome;
      } catch (error) {
        backup?.[Symbol.dispose]();
        if (!isDataError(error) || error.code === 'bundle.identity') throw error;
        if (error.code === 'io.not-found' && path === request.backups) throw error;
        notice?.(`${path} is skipped: ${context.names.withDisplayPaths(error.message)}`);
        skipped.add(path);
        return 'later';
      }
    };
    const { until, isWhole } = request;
    const first = later.slice(0, 1);
    let outcome: Outcome = 'later';
    const tooNew: string[] = [];
    // Without a WAL, the first backup after the point is the likeliest to hold it.
    for (const path of wal ? likely : [...first, ...likely]) {
      outcome = await tryPath(path, until);
      if (outcome !== 'later') break;
      if (!skipped.has(path)) tooNew.unshift(path);
    }
    if (typeof outcome !== 'object' && wal) {
      const whole = { ...search, until: isWhole ? undefined : until };
      outcome = (await tryBase(undefined, whole).catch(ignoreDataError)) ?? outcome;
    }
    if (typeof outcome !== 'object' && wal && isWhole)
      outcome = await findOldestContinued([...tooNew, ...later], (path) => tryPath(path, undefined));
    else if (typeof outcome !== 'object' && wal && first[0]) outcome = await tryPath(first[0], until);
    if (typeof outcome !== 'object') throw await search.misses.toError();
    return { ...outcome, [Symbol.dispose]: () => held.dispose() };
  } catch (error) {
    held.dispose();
    throw error;
  }
}

/** After `later`, an older backup may hold the point. After `earlier`, none can. */
type Outcome = Omit<Past, typeof Symbol.dispose> | 'later' | 'earlier';

/** Bisects backups, which come oldest first. A WAL that continues one continues all later ones. */
async function findOldestContinued(
  paths: readonly string[],
  tryPath: (path: string) => Promise<Outcome>,
): Promise<Outcome> {
  let oldest: Outcome = 'earlier';
  for (let rest = paths; rest.length > 0;) {
    const middle = Math.floor(rest.length / 2);
    const outcome = await tryPath(rest[middle]!);
    if (outcome === 'later') rest = rest.toSpliced(middle, 1);
    else if (outcome === 'earlier') rest = rest.slice(middle + 1);
    else {
      oldest = outcome;
      rest = rest.slice(0, middle);
    }
  }
  return oldest;
}

/** Tries a backup, or else the empty database. Throws if it is damaged, or of another history. */
async function tryBase(backup: OpenedInput | undefined, search: Search): Promise<Outcome> {
  const { wal, own, until, isWhole, facts, misses } = search;
  const { pacer } = facts;
  const alone = backup && (await RecoveryInputs.read([backup], facts));
  const tree = alone?.databases[0]?.live;
  if (tree && until && !('deletedKey' in until)) {
    // This spares the check and the replay of a backup that is too new.
    const span = { ...tree, rows: new BoltView(tree.source) };
    if (own) countCommonRecords(own, span, tree.revision, pacer);
    if ((await placePoint(until, span, pacer)) === 'later') return await misses.add('later', span);
  }
  const files = await RecoveryInputs.read([wal ?? [], backup ?? []].flat(), facts);
  // The database of the input shows which entries are committed, and the rest is cut off below.
  const linked =
    wal && (await planHistory(files, { keepTail: own !== undefined }, pacer).catch(ignoreDataError));
  const isLinked =
    linked !== undefined &&
    (linked.base.kind === 'empty database') === (backup === undefined) &&
    (own ? linked.revision >= own.revision : (linked.replay?.to ?? 0) >= files.wals[0]!.wal.commit);
  const plan = isLinked ? linked : alone && (await planHistory(alone, {}, pacer));
  if (!plan || (isWhole && !isLinked)) return 'earlier';
  const revision = isLinked && own ? own.revision : plan.revision;
  if (revision < plan.base.revision) return 'later';
  const rows = revision < plan.revision ? new AtRevision(plan.rows, revision) : plan.rows;
  const entries = isLinked ? files.wals[0]!.wal : undefined;
  const span = {
    rows,
    revision,
    compactRevision: plan.base.compactRevision,
    wal: entries,
    isNewest: isLinked,
  };
  const isUnproven = own !== undefined && countCommonRecords(own, span, plan.base.revision, pacer) === 0;
  const schemaOf = (view: BackendView): SchemaState => schemaOfView(view, '', () => {});
  // The backups of one folder can be so far apart that they have no record in common.
  if (isUnproven && !isLinked && !(search.isFolder && shareMember(schemaOf(own.rows), schemaOf(rows))))
    throw otherHistory('it has no record in common with');
  const point = until && (await placePoint(until, span, pacer));
  // An older backup without a WAL can hold a deletion, but not the last one.
  if (point === 'later' && wal && !isLinked && until && 'deletedKey' in until)
    return await misses.add('earlier', span);
  if (typeof point === 'string') return await misses.add(point, span);
  const base = backup && { path: backup.name, revision: plan.base.revision };
  const sources = [base?.path ?? [], entries && plan.replay ? 'the WAL' : []].flat();
  return {
    base,
    includedFiles: backup?.includedFiles,
    point,
    origin: sources.join(' and '),
    plan: { revision, replay: plan.replay },
    rows,
    database: openBaseFile(plan, facts),
    wal: entries,
    damage: [],
    warnings: entries ? describeOutcomes(plan, entries, {}) : [],
    notes: [],
    assertUnchanged: () => (isLinked ? files : alone!).assertUnchanged(),
  };
}

/**
 * Returns how many of the input's records the span has too, and throws if it lacks one or has another. A record that has
 * survived in the input was in every earlier state too. Up to `baseRevision`, only a sample is compared.
 */
function countCommonRecords(own: Span, span: Span, baseRevision: number, pacer: Pacer): number {
  const end = encodeRevision(span.revision + 1, 0);
  const recent = encodeRevision(Math.max(baseRevision - COMPARED_COUNT, 0), 0);
  let commonCount = 0;
  const compare = (from: Uint8Array, countMax: number): void => {
    let count = 0;
    for (const { key, value } of own.rows.scan('key', { from })) {
      if (count++ >= countMax || compareBytes(key, end) >= 0) break;
      pacer.check();
      const twin = span.rows.get('key', key);
      // Releases differ in the tombstones that a compaction keeps.
      const mayBeDropped = key.length > end.length || span.compactRevision > own.compactRevision;
      if (twin ? compareBytes(twin, value) !== 0 : !mayBeDropped)
        throw otherHistory('it is of another history than');
      if (twin) commonCount++;
    }
  };
  compare(encodeRevision(0, 0), COMPARED_COUNT);
  compare(recent, Infinity);
  return commonCount;
}

const otherHistory = (problem: string): CorruptError =>
  new CorruptError('agreement.cluster', `${problem} the input`);
