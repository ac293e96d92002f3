/** Finds the revision that `--until` names in a state. A time must lie in only one history. */
import { isDeepStrictEqual } from 'node:util';
import { timeInName, zoneUncertaintyMs } from '../backups/layouts.ts';
import { isDirectory } from '../base/fs/directory.ts';
import { argument, option, type ShellText } from '../base/text/shell.ts';
import { formatTime } from '../base/text/time.ts';
import { Pacer } from '../base/work/pacer.ts';
import { bracketTime, type DatedRevision, isPrecise } from '../check/kube-clock.ts';
import type { Context } from '../context.ts';
import { readWal, requireSegments } from '../datadir/wal-reading.ts';
import { listSegments } from '../format/wal/reader.ts';
import { type Finding, isDataError, RefusedError, ToolError } from '../errors.ts';
import { type ListedBackup, listBackups } from '../input/backup-list.ts';
import { type OpenedInput, openInput } from '../input/input.ts';
import { openRunningCopy } from '../output/capture/running-copy.ts';
import { InputFacts } from '../recovery/evidence/facts.ts';
import { describeRestoreAround } from '../recovery/evidence/restored-bracket.ts';
import { rowsAt } from '../recovery/evidence/shared-history.ts';
import { type ResolvedUntil, resolveInMember, type Until } from '../recovery/evidence/until.ts';
import { sampleOverlap } from './overlap.ts';
import { peekAtBackup, type Span } from './past-search.ts';

type Bracket = NonNullable<ResolvedUntil['bracket']>;

interface PointRequest {
  until: Until;
  /** The point, if a search has found it already. */
  found: ResolvedUntil | undefined;
  /** The input, and the flags that go with it in a hint. */
  path: string;
  inputFlags?: ShellText;
  backups: string | undefined;
  /** The input, if etcd runs on it. Its span has no WAL then. */
  running?: OpenedInput | undefined;
}

/** Throws like `resolveInMember`, and `agreement.cluster` if a backup of another history covers the time too. */
export async function resolvePoint(
  span: Span,
  request: PointRequest,
  context: Context,
): Promise<ResolvedUntil & { doubt: Finding | undefined }> {
  const { until, found, path, backups, running } = request;
  const { rows, wal } = span;
  const pacer = new Pacer({ signal: context.signal });
  const point = found ?? (await resolveInMember(until, { ...span, pacer }, { ...request, wal }));
  const { bracket } = point;
  if (backups !== undefined && bracket && !isPrecise(bracket.before, bracket.after ?? bracket))
    await assertOnlyHistory(span, { bracket, path, backups, pacer }, context);
  using copy =
    !wal && bracket && running && hasFirstSegment(running) ? await openRunningCopy(running) : undefined;
  const first = copy ? (await readWal(requireSegments(copy.path), 'salvage', pacer)).wal : wal;
  const message = first && describeRestoreAround(point, rows, first);
  if (message === undefined) return { ...point, doubt: undefined };
  return { ...point, doubt: { code: 'recover.doubt', severity: 'lossy', where: { file: path }, message } };
}

/** Only the first segment shows a restore. */
function hasFirstSegment({ files: { walDir } }: OpenedInput): boolean {
  return walDir !== undefined && isDirectory(walDir) && listSegments(walDir).segments[0]?.index === 0;
}

interface RivalSearch {
  bracket: Bracket;
  path: string;
  backups: string;
  pacer: Pacer;
}

async function assertOnlyHistory(own: Span, search: RivalSearch, context: Context): Promise<void> {
  const { bracket, path, backups } = search;
  const list = await listBackups(backups, {}, context);
  if (list.error) throw list.error;
  for (const backup of list.backups.filter((listed) => listed.path !== path && mayBeFrom(bracket, listed))) {
    const write = await findRivalWrite(backup.path, own, search, context).catch((error: unknown) => {
      if (!isDataError(error) || error.code === 'bundle.identity') throw error;
      context.notice?.(`${backup.path} is skipped: ${error.message}`);
    });
    if (!write) continue;
    const { before, after, timeMs } = bracket;
    if (!after && write.isContinuation) {
      const message = `cannot read ${formatTime(timeMs)}: ${path} ends earlier, and ${backup.path} shows later writes`;
      throw new ToolError('mvcc.future', message, {
        hint: `pass ${argument(backups)}, or a current member, as the input`,
      });
    }
    const end = after ? ` and before ${formatTime(after.timeMs)}` : '';
    const idle = `${path} has no dated write after ${formatTime(before.timeMs)}${end}`;
    const rival = `${backup.path} has one at ${formatTime(write.timeMs)}`;
    throw new RefusedError(
      'agreement.cluster',
      `two histories cover ${formatTime(timeMs)}: ${idle}, but ${rival}`,
      {
        hint: [
          `for the first, ask for revision ${before.revision}`,
          `for the second, pass ${argument(backup.path)} as the input, without ${option('backups', backups)}`,
        ],
      },
    );
  }
}

/** Returns whether a backup may have been taken between the two writes. A copy has a later time than its content. */
function mayBeFrom({ before, after }: Bracket, { path, modifiedMs = Infinity }: ListedBackup): boolean {
  const [timeMs, slackMs] = [timeInName(path), zoneUncertaintyMs(path)];
  if (Number.isNaN(timeMs)) return modifiedMs > before.timeMs;
  // A name can have only a date.
  const latestMs = timeInName(path, Infinity) + slackMs;
  return latestMs > before.timeMs && timeMs - slackMs < (after?.timeMs ?? Infinity);
}

/** Returns a write of the backup that is dated between the two writes, and that the input's history does not have. */
async function findRivalWrite(
  path: string,
  own: Span,
  { bracket: { before, after, timeMs }, pacer }: RivalSearch,
  context: Context,
): Promise<{ timeMs: number; isContinuation: boolean } | undefined> {
  using backup = await openInput(path, {}, context);
  using facts = new InputFacts(pacer);
  const { span } = await peekAtBackup(backup, facts);
  const { isContradicted, hasCommonRecord, hasCommonMember } = sampleOverlap(own, span, pacer);
  // An unrelated cluster says nothing about this one.
  if (!hasCommonRecord && !hasCommonMember) return undefined;
  const isBetween = (dated: DatedRevision): boolean =>
    before.timeMs < dated.timeMs && dated.timeMs < (after?.timeMs ?? Infinity);
  const isAbsent = ({ revision }: DatedRevision): boolean =>
    revision > own.compactRevision &&
    !isDeepStrictEqual(rowsAt(own.rows, revision), rowsAt(span.rows, revision));
  const nearest = await bracketTime(span.rows, timeMs, pacer);
  const write = [nearest.before, nearest.after].find(
    (dated) => dated && isBetween(dated) && (isContradicted || isAbsent(dated)),
  );
  return write && { timeMs: write.timeMs, isContinuation: !isContradicted && write.revision > own.revision };
}
