/** The order in which backups are tried for a point, and the nearest points if none has it. */
import { basename } from 'node:path';
import { option } from '../base/text/shell.ts';
import { formatTime } from '../base/text/time.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { readClock } from '../check/kube-clock.ts';
import type { Context } from '../context.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { ToolError } from '../errors.ts';
import { inOrderOfTime } from '../backups/order.ts';
import { listBackups, noBackupError } from '../input/backup-list.ts';
import { FAILED_SUFFIX, parseBackupName } from '../backups/name.ts';
import { isNamedAsBackup, timeInName, zoneUncertaintyMs } from '../backups/layouts.ts';
import { formatUntil } from '../recovery/evidence/until-text.ts';
import {
  consistentIndexOf,
  type ResolvedUntil,
  resolveInMember,
  type Until,
} from '../recovery/evidence/until.ts';
import type { BackendView } from '../store/backend/backend.ts';

/** Rows that hold every revision from `compactRevision` to `revision`. */
export interface Span {
  rows: BackendView;
  revision: number;
  compactRevision: number;
  /** The WAL that has led to them. */
  wal?: EffectiveWal | undefined;
  /** Whether they are those of a data directory. */
  isMember?: boolean;
  /** Whether no later write is known, so that any later time means `revision`. */
  isNewest?: boolean;
}

/** Returns the point, or whether the span is `later` or `earlier` than it. */
export async function placePoint(
  until: Until,
  span: Span,
  pacer: Pacer,
): Promise<ResolvedUntil | 'later' | 'earlier'> {
  try {
    const point = await resolveInMember(until, { ...span, pacer }, { wal: span.wal, path: '' });
    if (point.revision > span.revision || (point.isOpenEnded && !span.isNewest)) return 'earlier';
    return point.revision < span.compactRevision ? 'later' : point;
  } catch (error) {
    if (!(error instanceof ToolError) || !['recover.until', 'mvcc.compacted'].includes(error.code))
      throw error;
    return 'index' in until && !span.wal && until.index > consistentIndexOf(span.rows) ? 'earlier' : 'later';
  }
}

interface Question {
  backups: string;
  until: Until | undefined;
  /** The cluster of the WAL. */
  clusterId: bigint | undefined;
  /** The input, which may be one of the backups. */
  skipped: string;
}

/**
 * Returns the backups that may be from before the point, the newest first, and those after it, the oldest first. Only a
 * name shows that a backup is later, because a copy has a later time than its content.
 */
export async function listPastBackups(
  { backups, until, clusterId, skipped }: Question,
  context: Context,
): Promise<Record<'likely' | 'later', string[]>> {
  const list = await listBackups(backups, {}, context);
  if (list.error) throw list.error;
  if (list.backups.length === 0) throw noBackupError(list);
  const isCandidate = (path: string): boolean => {
    const own = parseBackupName(basename(path))?.clusterId;
    const isForeign = own !== undefined && own !== (clusterId ?? own);
    return !list.isFolder || (path !== skipped && !isForeign && !FAILED_SUFFIX.test(path));
  };
  const isLater = (path: string): boolean => {
    if (until && 'revision' in until)
      return (parseBackupName(basename(path))?.revision ?? 0) > until.revision;
    if (!until || !('timeMs' in until) || !isNamedAsBackup(path)) return false;
    return timeInName(path) - zoneUncertaintyMs(path) > until.timeMs;
  };
  const paths = inOrderOfTime(list.backups, Date.now())
    .map(({ path }) => path)
    .filter(isCandidate);
  return {
    likely: paths.filter((path) => !isLater(path)).toReversed(),
    later: paths.filter(isLater),
  };
}

interface NearestPoint {
  revision: number;
  timeMs: number | undefined;
}

const describePoint = ({ revision, timeMs }: NearestPoint): string =>
  `revision ${revision}${timeMs === undefined ? '' : ` (about ${formatTime(timeMs)})`}`;

const memberAdvice = (backups: string): string =>
  `pass the data directory of a member as the input, with ${option('backups', backups)}`;

/** Returns the error for a time after the last dated write of a folder's newest backup. */
export async function afterNewestError(
  { backups, until }: { backups: string; until: Until },
  { rows, revision }: Span,
  pacer: Pacer,
): Promise<ToolError> {
  const end = describePoint({ revision, timeMs: (await readClock(rows, pacer)).at(-1)?.timeMs });
  return new ToolError(
    'mvcc.future',
    `cannot read ${formatUntil(until)}: the newest backup in ${backups} ends at ${end}`,
    { hint: `ask for revision ${revision}, or ${memberAdvice(backups)}` },
  );
}

/** Collects the ends of the spans on both sides of a point. */
export class Misses {
  readonly #input: string;
  readonly #request: { backups: string; until: Until | undefined; own: Span | undefined };
  readonly #pacer: Pacer;
  #before: NearestPoint | undefined;
  #after: NearestPoint | undefined;

  constructor(
    input: string,
    request: { backups: string; until: Until | undefined; own: Span | undefined },
    pacer: Pacer,
  ) {
    this.#input = input;
    this.#request = request;
    this.#pacer = pacer;
  }

  /** Returns `side`. The rows of the span are read only during the call. */
  async add<Side extends 'later' | 'earlier'>(
    side: Side,
    { rows, revision, compactRevision }: Span,
  ): Promise<Side> {
    const { until } = this.#request;
    const clock = until && 'timeMs' in until ? await readClock(rows, this.#pacer) : [];
    if (side === 'earlier' && revision > (this.#before?.revision ?? 0))
      this.#before = { revision, timeMs: clock.at(-1)?.timeMs };
    const first = Math.max(compactRevision, 1);
    if (side === 'later' && first < (this.#after?.revision ?? Infinity))
      this.#after = { revision: first, timeMs: clock.find((dated) => dated.revision >= first)?.timeMs };
    return side;
  }

  async toError(): Promise<ToolError> {
    const { backups, until, own } = this.#request;
    if (own) await this.add('later', own);
    const subject = !until
      ? 'the history'
      : 'revision' in until
        ? `revision ${until.revision}`
        : formatUntil(until);
    const hasWal = own?.isMember ?? true;
    const gap = hasWal ? `, and the WAL of ${this.#input} reaches back to none before it` : '';
    const reason = `no backup in ${backups} holds it${gap}`;
    const otherWay = hasWal ? 'try the directory of another member' : memberAdvice(backups);
    const nearest = [this.#before ?? [], this.#after ?? []].flat();
    const revisions = nearest.map(({ revision }) => revision).join(' or ');
    const points = nearest.map(describePoint).join(' and ');
    const isPoint = nearest.length > 0 && until !== undefined && !('deletedKey' in until);
    const others = isPoint
      ? `; the nearest that can be read ${nearest.length > 1 ? 'are' : 'is'} ${points}`
      : '';
    return new ToolError('mvcc.compacted', `cannot read ${subject}: ${reason}${others}`, {
      hint: isPoint ? `ask for revision ${revisions}, or ${otherWay}` : undefined,
    });
  }
}
