/** The order in which backups are tried for a point, and the nearest points if none has it. */
import { basename } from 'node:path';
import { argument, option } from '../base/text/shell.ts';
import { formatTime } from '../base/text/time.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { readClock } from '../check/kube-clock.ts';
import type { Context } from '../context.ts';
import type { EffectiveWal } from '../datadir/effective-wal.ts';
import { CorruptError, RefusedError, ToolError } from '../errors.ts';
import type { OpenedInput } from '../input/input.ts';
import { readTakenAtMs } from '../input/taken-at.ts';
import type { InputFacts } from '../recovery/evidence/facts.ts';
import { RecoveryInputs } from '../recovery/planner/inputs/inputs.ts';
import { BoltView } from '../store/backend/bolt-view.ts';
import { inOrderOfTime } from '../backups/order.ts';
import { listBackups, noBackupError } from '../input/backup-list.ts';
import { FAILED_SUFFIX, parseBackupName } from '../backups/name.ts';
import { isNamedAsBackup, timeInName, zoneUncertaintyMs } from '../backups/layouts.ts';
import { formatUntil } from '../recovery/evidence/until-text.ts';
import {
  consistentIndexOf,
  type ResolvedUntil,
  resolveInMember,
  UndatedError,
  type Until,
} from '../recovery/evidence/until.ts';
import type { BackendView } from '../store/backend/backend.ts';
import { EMPTY_STORE_REVISION } from '../store/mvcc/newest-revision.ts';

/** Rows that hold every revision from `compactRevision` to `revision`. */
export interface Span {
  rows: BackendView;
  revision: number;
  compactRevision: number;
  /** The WAL that has led to them. */
  wal?: EffectiveWal | undefined;
  /** The time up to which they have every write. */
  takenAtMs: number;
}

/** Reads the position of a backup, and checks none of its records. Throws if it is no backup, or has no readable tree. */
export async function peekAtBackup(
  backup: OpenedInput,
  facts: InputFacts,
): Promise<{ files: RecoveryInputs; span: Span }> {
  backup.assertSound();
  if (!backup.isFile) throw new CorruptError('kind.unknown', `it is a ${backup.kind}, and not a backup`);
  const files = await RecoveryInputs.read([backup], facts);
  const [database] = files.databases;
  const tree = database?.live;
  if (!tree) throw database?.damage ?? new CorruptError('kind.unknown', 'it holds no database');
  const { revision, compactRevision, source } = tree;
  return {
    files,
    span: { rows: new BoltView(source), revision, compactRevision, takenAtMs: readTakenAtMs(backup) },
  };
}

/** Returns the point, or whether the span is `later` or `earlier` than it. */
export async function placePoint(
  until: Until,
  span: Span,
  pacer: Pacer,
): Promise<ResolvedUntil | 'later' | 'earlier'> {
  try {
    const point = await resolveInMember(until, { ...span, pacer }, { wal: span.wal, path: '' });
    if (point.revision > span.revision) return 'earlier';
    return point.revision < span.compactRevision ? 'later' : point;
  } catch (error) {
    if (error instanceof ToolError && error.code === 'mvcc.future') return 'earlier';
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

export interface PastBackups {
  /** The oldest first. */
  all: string[];
  /** The backups that may be from before the point, the newest first. */
  likely: string[];
  /** The backups after it, the oldest first. */
  later: string[];
}

/** Only a name shows that a backup is later than the point, because a copy has a later time than its content. */
export async function listPastBackups(
  { backups, until, clusterId, skipped }: Question,
  context: Context,
): Promise<PastBackups> {
  const list = await listBackups(backups, {}, context);
  if (list.error) throw list.error;
  if (list.backups.length === 0) throw noBackupError(list);
  const isCandidate = (path: string): boolean => {
    const own = parseBackupName(basename(path))?.clusterId;
    // Before a restore, the cluster had another id. The refusal for such a time names the backup.
    const isForeign = own !== undefined && own !== (clusterId ?? own) && !(until && 'timeMs' in until);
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
    all: paths,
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

interface MissedRequest {
  backups: string;
  until: Until | undefined;
  own: Span;
  hasWal: boolean;
  /** Whether that WAL begins at a restore, as those of the other members then do. */
  isRestored: boolean;
  isWhole?: boolean | undefined;
}

/** Collects the ends of the spans on both sides of a point. */
export class Misses {
  readonly #input: string;
  readonly #request: MissedRequest;
  readonly #pacer: Pacer;
  #before: NearestPoint | undefined;
  #after: NearestPoint | undefined;
  /** The newest backup of another history that holds the point. */
  #rival: string | undefined;
  #hasTimes = false;
  /** Whether a span has every revision of the input's history. */
  #isComplete = false;

  constructor(input: string, request: MissedRequest, pacer: Pacer) {
    this.#input = input;
    this.#request = request;
    this.#pacer = pacer;
  }

  /** Returns `side`. The rows of the span are read only during the call. */
  async add<Side extends 'later' | 'earlier'>(
    side: Side,
    { rows, revision, compactRevision }: Span,
  ): Promise<Side> {
    const { until, own } = this.#request;
    const clock = until && 'timeMs' in until ? await readClock(rows, this.#pacer) : [];
    this.#hasTimes ||= clock.length > 0;
    this.#isComplete ||= compactRevision <= 0 && revision >= own.revision;
    if (side === 'earlier' && revision > (this.#before?.revision ?? EMPTY_STORE_REVISION))
      this.#before = { revision, timeMs: clock.at(-1)?.timeMs };
    const dated = clock.find((each) => each.revision >= compactRevision);
    // The first revision of a cluster has no keys.
    const first = compactRevision > EMPTY_STORE_REVISION ? compactRevision : dated?.revision;
    if (side === 'later' && first !== undefined && first < (this.#after?.revision ?? Infinity))
      this.#after = { revision: first, timeMs: dated?.timeMs };
    return side;
  }

  addRival(path: string): void {
    this.#rival ??= path;
  }

  async toError(): Promise<ToolError> {
    const { backups, until, own, hasWal, isRestored, isWhole } = this.#request;
    await this.add('later', own);
    const subject = !until
      ? 'the history'
      : 'revision' in until
        ? `revision ${until.revision}`
        : formatUntil(until);
    const isTime = until !== undefined && 'timeMs' in until;
    if (this.#rival !== undefined && (hasWal || isTime))
      return new RefusedError(
        'agreement.cluster',
        `cannot read ${subject}: ${this.#rival} holds it, but is of another history than ${this.#input}`,
        { hint: `to read that history, pass ${argument(this.#rival)} as the input` },
      );
    if (isTime && !this.#hasTimes) return new UndatedError(until.timeMs);
    const nearest = [this.#before ?? [], this.#after ?? []].flat();
    const isPoint = nearest.length > 0 && until !== undefined && !('deletedKey' in until);
    const points = nearest.map(describePoint).join(' and ');
    const others = isPoint
      ? `; the nearest that can be read ${nearest.length > 1 ? 'are' : 'is'} ${points}`
      : '';
    const revisions = `ask for revision ${nearest.map(({ revision }) => revision).join(' or ')}`;
    if (this.#isComplete && !isWhole)
      return new ToolError(
        'recover.until',
        `cannot read ${subject}: it is not in the whole history of ${this.#input}${others}`,
        {
          hint: isPoint ? revisions : undefined,
        },
      );
    const start = isRestored ? 'begins at a later restore' : 'reaches back to none before it';
    const gap = hasWal ? `, and the WAL of ${this.#input} ${start}` : '';
    const otherWay = !hasWal
      ? `pass the data directory of a member as the input, with ${option('backups', backups)}`
      : isRestored
        ? 'pass the data directory from before the restore as the input'
        : 'try the directory of another member';
    return new ToolError(
      'mvcc.compacted',
      `cannot read ${subject}: no backup in ${backups} holds it${gap}${others}`,
      {
        hint: isPoint ? `${revisions}, or ${otherWay}` : undefined,
      },
    );
  }
}
