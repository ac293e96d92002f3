/** Recovers a state from the destination of `backup --follow`. `backups/route.ts` chooses the files. */
import { describeFall, isFall } from '../backups/falls.ts';
import { chooseNewest, type Doubt } from '../backups/newest.ts';
import { PIECES_FOLDER } from '../backups/piece-name.ts';
import {
  findEndMs,
  findLastMsBefore,
  findTimeOf,
  findWay,
  findWayBack,
  findWayToLastFile,
  hasOtherSource,
  isContinued,
  planRoute,
  type PieceRoute,
  type Way,
} from '../backups/route.ts';
import { type FollowedFiles, type FollowedBackup, isFollowed } from '../backups/streams.ts';
import { describeShortfall } from '../backups/warnings.ts';
import { plural } from '../base/text/humanize.ts';
import { argument, sh } from '../base/text/shell.ts';
import { step } from '../base/text/step.ts';
import { formatTime } from '../base/text/time.ts';
import type { Context } from '../context.ts';
import { CorruptError, RefusedError, ToolError } from '../errors.ts';
import { type OpenedInput, openInput } from '../input/input.ts';
import { assertChosen, type FolderUse, isRefused } from '../input/newest-backup.ts';
import { type JoinedPieces, joinPieces } from '../input/pieces.ts';
import type { Loss } from './evidence/losses.ts';
import { UndatedError } from './evidence/until.ts';
import { openLaterBackup } from './later-backup.ts';
import { type OpenedOptions, openRecovery, type Recovery } from './recover-opening.ts';

export interface FollowedRequest extends OpenedOptions {
  folder: string;
  destination: FollowedFiles;
  use: FolderUse;
}

/** A recovery, whose disposal also removes the unpacked files. */
export interface Followed extends Recovery {
  /** The backup under the result. */
  base: OpenedInput;
  /** The time by which the cluster had committed the result. */
  timeMs: number;
}

/**
 * Returns the newest state, or that of `until`. Returns undefined if that is a matter of the backups alone. Throws
 * `backup.choice`, `mvcc.future` for a time after the last file, and like `openRecovery`.
 */
export async function openFollowed(
  request: FollowedRequest,
  context: Context,
): Promise<Followed | undefined> {
  const { folder, destination, until, use } = request;
  const way = findWayToLastFile(destination, until) ?? findWay(destination, until);
  if (!way) {
    assertOneCluster(request);
    // A restore goes on to choose its backup as a reader, which warns.
    if (until && 'timeMs' in until && use !== 'restore') warnIfEarly(until.timeMs, request, context);
    return undefined;
  }
  if (until && 'timeMs' in until) assertReached(until.timeMs, request);
  const doubts = listDoubts(destination, way.bases[0]!).filter(({ kind }) => !until || kind === 'several');
  assertDecided(doubts, request);
  assertChosen(folder, doubts, use, ', or a point with --until');
  for (const { text } of doubts) context.notice?.(`Warning: ${text}`);
  try {
    return await openWay(way, request, context);
  } catch (error) {
    // The pieces end before the next backup if the member has skipped entries, as in a repair.
    const isFuture = error instanceof ToolError && error.code === 'mvcc.future';
    const back = isFuture && until && 'revision' in until && findWayBack(destination, until.revision);
    if (!back) throw error;
    return await openWay(back, request, context);
  }
}

/** Recovers from the first base that is sound. The search for a deletion goes on in the older ones. */
async function openWay(way: Way, request: FollowedRequest, context: Context): Promise<Followed | undefined> {
  const { destination, until } = request;
  let failure: unknown;
  for (const backup of way.bases) {
    const isSearch = until !== undefined && 'deletedKey' in until;
    const route = planRoute(way, backup);
    if (isSearch && (!isContinued(destination, backup) || route.lastIndex < (way.end?.index ?? 0))) break;
    using held = new DisposableStack();
    const base = await openSound(backup.path, held, context);
    if (base instanceof ToolError) {
      failure ??= base;
      continue;
    }
    try {
      const followed = await openRoute({ route, earlier: base, held }, { ...request, way }, context);
      const owned = held.move();
      return { ...followed, [Symbol.dispose]: () => owned.dispose() };
    } catch (error) {
      if (error instanceof UndatedError) throw undated(request, error);
      if (!(error instanceof ToolError)) throw error;
      if (error.code === 'agreement.cluster' && hasOtherSource(route))
        throw new RefusedError(error.code, error.message, {
          hint: moveAside('of the job with the wrong history'),
        });
      if (!isSearch || error.code !== 'recover.until') throw error;
      way = { ...way, end: backup };
    }
  }
  if (failure) throw failure;
  return undefined;
}

function assertReached(timeMs: number, { folder, destination }: FollowedRequest): void {
  const endMs = findEndMs(destination);
  if (timeMs <= endMs) return;
  throw new ToolError(
    'mvcc.future',
    `cannot read ${formatTime(timeMs)}: the last file in ${folder} is of ${formatTime(endMs)}`,
    { hint: 'leave out --until to get the newest state' },
  );
}

/** The times in Kubernetes objects can still date such a point. */
function warnIfEarly(timeMs: number, { folder, destination }: FollowedRequest, { notice }: Context): void {
  const startMs = Math.min(...destination.series.map(({ backups }) => backups[0]!.timeMs));
  if (timeMs < startMs)
    notice?.(
      `Warning: that time is before the first backup in ${folder}, which is of ${formatTime(startMs)}`,
    );
}

/** The backup of another cluster can hide the pieces that lead to the point. Throws `backup.choice`. */
function assertOneCluster(request: FollowedRequest): void {
  const { destination } = request;
  const followed = destination.series.flatMap(({ backups }) => backups).find(isFollowed);
  const doubts = followed ? listDoubts(destination, followed) : [];
  assertDecided(
    doubts.filter(({ kind }) => kind === 'several'),
    request,
  );
}

const moveAside = (which: string): string =>
  `move the files ${which} to another folder, also those in ${PIECES_FOLDER}; one backup lacks the writes after it`;

/** One backup lacks what the pieces after it have, so these hints lead to the pieces instead. Throws `backup.choice`. */
function assertDecided([doubt]: readonly Doubt[], { folder, destination, use }: FollowedRequest): void {
  if (!doubt || !isRefused(doubt.kind, use)) return;
  const refusal = (hint: string): RefusedError =>
    new RefusedError('backup.choice', `cannot choose a state in ${folder}: ${doubt.text}`, { hint });
  if (doubt.kind === 'several') throw refusal(moveAside('with the id of each other cluster'));
  const fall = destination.series.find(({ openFall }) => openFall)?.openFall;
  if (!fall || !isFollowed(fall.before)) return;
  const lastMs = findLastMsBefore(destination, fall);
  const earlier = lastMs === undefined ? 'before-delete:KEY or a time' : formatTime(lastMs);
  throw refusal(
    `pass --until ${earlier} for the state before that, or --until ${formatTime(findEndMs(destination))} for the newest one`,
  );
}

function undated({ folder }: FollowedRequest, cause: ToolError): ToolError {
  return new ToolError(
    'recover.until',
    `the job did not follow the cluster at that time, so no piece dates it`,
    {
      hint: step('pass a revision, or a time within a window of', sh`etcdkit backup ls ${argument(folder)}`),
      cause,
    },
  );
}

/** The series of one cluster are one input. A backup that has failed is no doubt, because the pieces lead past it. */
function listDoubts({ series }: FollowedFiles, newest: FollowedBackup): Doubt[] {
  const own = series.find(({ backups }) => backups.some(({ path }) => path === newest.path))!;
  const ownIds = new Set(own.backups.map(({ clusterId }) => clusterId));
  const isOneCluster = series.every((other) => other.rivals.length === 0 && ownIds.has(other.clusterId));
  const { doubts } = chooseNewest(
    series.flatMap(({ backups }) => backups),
    Date.now(),
  )!;
  return doubts.filter(({ kind }) => kind !== 'suspect' && !(kind === 'several' && isOneCluster));
}

/** Returns the error of a backup that is damaged or gone, and says that it is skipped. */
async function openSound(
  path: string,
  held: DisposableStack,
  context: Context,
): Promise<OpenedInput | ToolError> {
  try {
    const input = held.use(await openInput(path, {}, context));
    input.assertSound();
    return input;
  } catch (error) {
    const isLost =
      error instanceof CorruptError || (error instanceof ToolError && error.code === 'io.not-found');
    if (!isLost) throw error;
    context.notice?.(`Warning: ${path} is skipped: ${error.message}`);
    return error;
  }
}

async function openRoute(
  { route, earlier, held }: { route: PieceRoute; earlier: OpenedInput; held: DisposableStack },
  { way, ...request }: FollowedRequest & { way: Way },
  context: Context,
): Promise<Followed> {
  const joined = held.use(await joinPieces(route.streams, context));
  const inputs = [earlier, ...joined.wals];
  const losses = [...route.losses];
  for (const { path } of route.witnesses) {
    const witness = await openSound(path, held, context);
    if (witness instanceof ToolError) losses.push(`${path} is unreadable, and may be of another history`);
    else inputs.push(witness);
  }
  const until = way.isAtEnd ? undefined : request.until;
  const findLosses = (reached: Position): Loss[] =>
    [...losses, ...listShortfalls(reached, route, joined, until)].map((message) => ({
      kind: 'later-writes',
      message,
    }));
  const isEarlier = request.until !== undefined;
  // A later backup can still have an earlier state, so its refusal waits.
  const options = {
    ...request,
    until,
    findLosses,
    isEarlier,
    refusal: isEarlier ? undefined : request.refusal,
  };
  const replay = held.use(await openRecovery(inputs, options, context));
  const unproven = { replay, route, isRead: joined.unread.length === 0 };
  const later = held.use(await openLaterBackup(unproven, request, context));
  const { recovery, base } = later ?? { recovery: replay, base: earlier };
  const timeMs =
    later?.timeMs ?? findTimeOf(replay.report.replay?.to ?? replay.report.base.index ?? 0, route);
  const own = recovery.report;
  if (own.verdict === 'PARTIAL' && request.refusal) throw request.refusal(own, undefined);
  const state = `revision ${own.revision}, as stored at ${formatTime(timeMs)}`;
  const report = {
    ...own,
    paths: [request.folder],
    laterPaths: [],
    until: request.until && (own.until ?? state),
    // Pieces end at a commit, so their time says more than the number of voters whose WALs end there.
    walEnds: undefined,
    limits: [`as stored at ${formatTime(timeMs)}`, ...own.limits],
    warnings: [
      ...own.warnings,
      ...joined.unread.map(({ message }) => message),
      ...describeShortfall(base.name),
    ],
  };
  if (!request.until) await assertNoFall(recovery, route, request, context);
  const pieceCount = later ? 0 : route.streams.flat().length;
  const pieces = pieceCount > 0 ? ` and ${plural(pieceCount, 'piece')}` : '';
  context.notice?.(`${request.folder}: reading ${state}, from ${base.name}${pieces}`, 'routine');
  return { ...recovery, clusterId: replay.clusterId, term: replay.term, report, base, timeMs };
}

type Position = Parameters<NonNullable<OpenedOptions['findLosses']>>[0];

/** Returns a sentence for each later write that the names show. Behind a point that was searched, only an unread piece counts. */
function listShortfalls(
  { index, revision }: Position,
  { lastIndex, revisionMin, base }: PieceRoute,
  { unread }: JoinedPieces,
  searched: OpenedOptions['until'],
): string[] {
  const lacking = unread.filter(({ piece }) => piece.lastIndex > index && piece.lastIndex > base.index);
  if (searched) {
    const mayHoldPoint = ({ piece }: (typeof unread)[number]): boolean =>
      'deletedKey' in searched || piece.firstIndex <= index + 1;
    const isReached =
      'revision' in searched
        ? revision === searched.revision
        : 'index' in searched && index === searched.index;
    return isReached ? [] : lacking.filter(mayHoldPoint).map(({ message }) => message);
  }
  const cause = lacking[0] ? `: ${lacking[0].message}` : '';
  if (index < lastIndex)
    return [`the result ends at entry ${index}, but entry ${lastIndex} was stored${cause}`];
  if (revision < revisionMin)
    return [`the result ends at revision ${revision}, but the cluster had reached ${revisionMin}`];
  return [];
}

/** Throws `backup.choice` if more than half of the keys have vanished since the backup, unless that is only a warning. */
async function assertNoFall(
  recovery: Recovery,
  { base }: PieceRoute,
  { folder, use }: FollowedRequest,
  { notice }: Context,
): Promise<void> {
  const { revision } = recovery.report;
  if (revision === base.revision) return;
  const { keyCount } = await recovery.countLive();
  const fall = { before: base, after: { revision, keyCount } };
  if (!isFall(fall)) return;
  const text = `${describeFall(fall)} after ${formatTime(base.timeMs)}`;
  if (!isRefused('fall', use)) return notice?.(`Warning: ${text}`);
  throw new RefusedError('backup.choice', `the cluster may have lost data: ${text}`, {
    hint: [
      step('to find the deletion', sh`etcdkit kv events ${argument(folder)}`),
      `then pass a point before it with --until, or --until ${revision} for the newest state`,
    ],
  });
}
