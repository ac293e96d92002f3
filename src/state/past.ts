/** Finds a point that the input has compacted, by trying its backups in turn. `past-base.ts` tries one. */
import { basename } from 'node:path';
import { timeInName } from '../backups/layouts.ts';
import { parseBackupName } from '../backups/name.ts';
import { isThere } from '../base/fs/directory.ts';
import { Pacer } from '../base/work/pacer.ts';
import { ignoreDataError, isDataError, ToolError } from '../errors.ts';
import { OpenedInput, openInput } from '../input/input.ts';
import { findDestination, joinPiecesSince } from '../input/pieces.ts';
import { openRunningCopy } from '../output/capture/running-copy.ts';
import { InputFacts } from '../recovery/evidence/facts.ts';
import type { RevisionRange } from '../recovery/evidence/ranges.ts';
import type { Until } from '../recovery/evidence/until.ts';
import { RecoveryInputs } from '../recovery/planner/inputs/inputs.ts';
import { PAST_CODES } from '../store/mvcc/held-revision.ts';
import { type BaseOutcome, type Past, type Search, tryBase } from './past-base.ts';
import { listPastBackups, Misses, type PastBackups, peekAtBackup, type Span } from './past-search.ts';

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
  /** The newest state of the input. */
  own: Span;
  /** The facts about a stopped member, if all its records were checked. They spare a second check. */
  facts?: InputFacts | undefined;
  /** The joined pieces of `backups`. */
  pieces?: OpenedInput[] | undefined;
}

/**
 * The caller disposes of the result. A backup that nothing proves to be of the input's history is the last choice.
 * Throws `mvcc.compacted` with the nearest points if no backup leads to the point, and `agreement.cluster` if only one
 * of another history holds it.
 */
export async function findPast(input: OpenedInput, request: PastRequest): Promise<Past> {
  const { context } = input;
  const destination = await findDestination(request.backups, context);
  if (!destination) return await searchPast(input, request, new DisposableStack());
  // The pieces cost more than the input's own WAL, so they come second.
  const past = await searchPast(input, request, new DisposableStack()).catch((error: unknown) => {
    if (!(error instanceof ToolError) || !PAST_CODES.includes(error.code)) throw error;
  });
  if (past?.isProven && (past.point || !request.until)) return past;
  past?.[Symbol.dispose]();
  const held = new DisposableStack();
  const joined = held.use(await joinPiecesSince(destination, request.until, context));
  const until = request.isWhole ? request.until : (joined?.until ?? request.until);
  return await searchPast(input, { ...request, until, pieces: joined?.wals }, held);
}

/** The result takes over `resources`. */
async function searchPast(
  input: OpenedInput,
  request: PastRequest,
  resources: DisposableStack,
): Promise<Past> {
  using held = resources;
  const { search, all, likely, later } = await startSearch(input, request, held);
  const { until, isWhole } = request;
  const hasWal = search.member !== undefined;
  const skipped = new Set<string>();
  const unproven: Past[] = [];
  const take = (outcome: BaseOutcome): BaseOutcome => {
    if (typeof outcome === 'string') return outcome;
    held.use(outcome);
    if (outcome.isProven) return outcome;
    unproven.push(outcome);
    return 'later';
  };
  const tryPath = async (path: string, point: Until | undefined): Promise<BaseOutcome> => {
    const outcome = await tryBackup(path, { ...search, until: point }, input);
    if (!outcome) skipped.add(path);
    return take(outcome ?? 'later');
  };
  const first = later.slice(0, 1);
  let outcome: BaseOutcome = 'later';
  const tooNew: string[] = [];
  // Without a WAL, the first backup after the point is the likeliest to hold it.
  for (const path of hasWal ? likely : [...first, ...likely]) {
    outcome = await tryPath(path, until);
    if (outcome !== 'later') break;
    if (!skipped.has(path)) tooNew.unshift(path);
  }
  if (typeof outcome !== 'object' && hasWal) {
    const whole = { ...search, until: isWhole ? undefined : until };
    outcome = take((await tryBase(undefined, whole).catch(ignoreDataError)) ?? 'earlier');
  }
  if (typeof outcome !== 'object' && hasWal && isWhole)
    outcome = await findOldestContinued(
      all.filter((path) => tooNew.includes(path) || later.includes(path)),
      (path) => tryPath(path, undefined),
    );
  // A later backup can hold the point in its own history. One behind a gap in the WAL proves less than the next.
  for (const path of typeof outcome !== 'object' && hasWal && !isWhole ? later : []) {
    const countBefore = unproven.length;
    outcome = await tryPath(path, until);
    if (unproven.length === countBefore && !skipped.has(path)) break;
  }
  const past = typeof outcome === 'object' ? outcome : unproven[0];
  if (!past) throw await search.misses.toError();
  const owned = held.move();
  return { ...past, [Symbol.dispose]: () => owned.dispose() };
}

/** Yields the backups that hold some of the revisions in their own history, the oldest first. Each is valid until the next. */
export async function* openBackupsWithin(
  input: OpenedInput,
  { first, last }: RevisionRange,
  request: Omit<PastRequest, 'until'>,
): AsyncGenerator<Past, void> {
  using held = new DisposableStack();
  const { search, all } = await startSearch(input, { ...request, until: undefined }, held);
  let next = first;
  const isWanted = ({ revision, compactRevision }: Span): boolean =>
    revision >= next && compactRevision <= last;
  for (const path of await inOrderOfRevision(all, search, input)) {
    if (next > last) return;
    if ((parseBackupName(basename(path))?.revision ?? Infinity) < next) continue;
    const outcome = await tryBackup(path, { ...search, until: undefined, isWanted }, input);
    if (typeof outcome !== 'object') continue;
    using past = outcome;
    yield past;
    next = past.plan.revision + 1;
  }
}

/** A copy has a new time, so only the content orders the backups whose names have none. An unreadable one comes last. */
async function inOrderOfRevision(
  paths: string[],
  { pacer }: Search,
  { context }: OpenedInput,
): Promise<string[]> {
  if (paths.length < 2 || paths.every((path) => !Number.isNaN(timeInName(path)))) return paths;
  const readRevision = async (path: string): Promise<number> => {
    using backup = await openInput(path, {}, context);
    using facts = new InputFacts(pacer);
    return (await peekAtBackup(backup, facts)).span.revision;
  };
  const revisions = new Map<string, number>();
  for (const path of paths)
    revisions.set(path, (await readRevision(path).catch(ignoreDataError)) ?? Number.MAX_SAFE_INTEGER);
  return paths.toSorted((a, b) => revisions.get(a)! - revisions.get(b)!);
}

/** Returns the member, or a copy of it if it runs. */
export async function openStopped(member: OpenedInput, held: DisposableStack): Promise<OpenedInput> {
  return member.isLocked() ? held.use(await openRunningCopy(member, { hasDatabase: true })) : member;
}

async function startSearch(
  input: OpenedInput,
  request: PastRequest,
  held: DisposableStack,
): Promise<PastBackups & { search: Search }> {
  const { context, files } = input;
  const { signal, progress } = context;
  const pacer = new Pacer({ signal, progress: progress?.('reading the history', { isPreparation: true }) });
  const facts = request.facts ?? held.use(new InputFacts(pacer));
  const { pieces = [] } = request;
  let member: Search['member'] = pieces.length > 0 ? { input, wals: pieces } : undefined;
  if (files.walDir !== undefined && isThere(files.walDir)) {
    const stopped = await openStopped(input, held);
    member = {
      input: stopped,
      wals: [...pieces, new OpenedInput(stopped.walFiles.walDir, {}, stopped.context)],
    };
  }
  const wal = member && (await RecoveryInputs.read(member.wals.slice(-1), facts)).wals[0]?.wal;
  const clusterId = wal?.reader.metadata?.clusterId;
  const isRestored = wal?.isRestored === true && wal.spans()[0]?.firstIndex === 1;
  const misses = new Misses(input.name, { ...request, hasWal: member !== undefined, isRestored }, pacer);
  const skipped = pieces.length > 0 ? '' : input.name;
  const paths = await listPastBackups({ ...request, clusterId, skipped }, context);
  return { search: { ...request, member, facts, misses, pacer, disk: context.disk }, ...paths };
}

/** Returns undefined, and says why, if the backup is damaged or of another history. */
async function tryBackup(
  path: string,
  search: Search,
  { context }: OpenedInput,
): Promise<BaseOutcome | undefined> {
  using held = new DisposableStack();
  try {
    const backup = held.use(await openInput(path, {}, context));
    // An open file would keep the space of an unpacked backup.
    if (backup.isUnpacked && !context.unpacked) held.defer(() => search.facts.release(backup.path));
    const outcome = await tryBase(backup, search);
    if (typeof outcome === 'string') return outcome;
    const owned = held.move();
    return { ...outcome, [Symbol.dispose]: () => owned.dispose() };
  } catch (error) {
    if (!isDataError(error) || error.code === 'bundle.identity') throw error;
    if (error.code === 'io.not-found' && path === search.backups) throw error;
    context.notice?.(`${path} is skipped: ${error.message}`);
    return undefined;
  }
}

/** Bisects backups, which come oldest first. A WAL that continues one continues all later ones. */
async function findOldestContinued(
  paths: readonly string[],
  tryPath: (path: string) => Promise<BaseOutcome>,
): Promise<BaseOutcome> {
  let oldest: BaseOutcome = 'earlier';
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
