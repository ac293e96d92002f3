/** Takes a point from the backup after it, if the audit does not vouch for the pieces that lead to it. */
import type { StoredBackup } from '../backups/catalog.ts';
import { findBackupWith, hasOtherSource, type PieceRoute } from '../backups/route.ts';
import { type FollowedFiles, splitAtGaps } from '../backups/streams.ts';
import { Pacer } from '../base/work/pacer.ts';
import type { Context } from '../context.ts';
import { ignoreDataError, ToolError } from '../errors.ts';
import { type OpenedInput, openInput } from '../input/input.ts';
import { ACCOUNT_BUCKETS, findDifferentRow } from './evidence/comparison.ts';
import type { LossKind } from './evidence/losses.ts';
import type { Until } from './evidence/until.ts';
import { openRecovery, type Recovery } from './recover-opening.ts';

/** The losses that equal rows refute. With any other, the revision of the replay may be too low. */
const DOUBTS: ReadonlySet<LossKind> = new Set(['unproven', 'values', 'history']);
/** Leases come and go all the time, and the result says that they are those of the backup. */
const COMPARED_BUCKETS = ['auth', ...ACCOUNT_BUCKETS, 'key'] as const;

export interface LaterBackup extends Disposable {
  base: OpenedInput;
  recovery: Recovery;
  /** The time of the backup, unless the pieces date the result. */
  timeMs: number | undefined;
}

interface Replayed {
  replay: Recovery;
  route: PieceRoute;
  /** Whether each piece of the route could be read. */
  isRead: boolean;
}

/**
 * Returns undefined unless the audit vouches for a backup at the point. If the point is no revision, the replay names one,
 * and the backup must have the same rows there.
 */
export async function openLaterBackup(
  replayed: Replayed,
  { until, destination }: { until?: Until | undefined; destination: FollowedFiles },
  context: Context,
): Promise<LaterBackup | undefined> {
  const { replay, route } = replayed;
  // A backup of one job does not settle a doubt about the files of another one.
  if (!until || replay.report.verdict === 'CONSISTENT' || hasOtherSource(route)) return undefined;
  const isGiven = 'revision' in until;
  const isUnlinked = lacksOnlyLink(replayed);
  if (!isGiven && !isUnlinked) return undefined;
  const { revision } = isGiven ? until : replay.report;
  const backup = findBackupWith(revision, route.base, destination);
  if (backup)
    return await openAt(backup, revision, isGiven ? undefined : replay, context).catch(ignoreUnusable);
  if (isUnlinked)
    context.notice?.(
      `Warning: no backup confirms revision ${revision} of the restored cluster; a running job stores one within six intervals`,
    );
  return undefined;
}

/** Returns whether all pieces are there, and only their link to the backup is in doubt, as for the first writes after a restore. */
function lacksOnlyLink({ replay: { report, wal }, route, isRead }: Replayed): boolean {
  const isWhole = isRead && route.streams.every((stream) => splitAtGaps(stream).length === 1);
  return wal?.isRestored === true && isWhole && report.losses.every(({ kind }) => DOUBTS.has(kind));
}

const ignoreUnusable = (error: unknown): undefined =>
  error instanceof ToolError && error.code === 'mvcc.compacted' ? undefined : ignoreDataError(error);

async function openAt(
  { path, timeMs }: StoredBackup,
  revision: number,
  expected: Recovery | undefined,
  context: Context,
): Promise<LaterBackup | undefined> {
  using held = new DisposableStack();
  const base = held.use(await openInput(path, {}, context));
  const recovery = held.use(await openRecovery([base], { until: { revision }, isEarlier: true }, context));
  if (recovery.report.verdict !== 'CONSISTENT') return undefined;
  const pacer = new Pacer({ signal: context.signal });
  const difference =
    expected && (await findDifferentRow(recovery.rows, expected.rows, COMPARED_BUCKETS, pacer));
  if (difference) {
    context.notice?.(`Warning: ${path} does not confirm revision ${revision}: ${difference}`);
    return undefined;
  }
  const owned = held.move();
  return { base, recovery, timeMs: expected ? undefined : timeMs, [Symbol.dispose]: () => owned.dispose() };
}
