/** The one reader of a WAL. It scans every record once, and a policy decides what happens at damage. */
import { basename } from 'node:path';
import { BadSectors } from '../base/fs/bad-sectors.ts';
import { plural } from '../base/text/humanize.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, type Finding, type FindingSink } from '../errors.ts';
import { SEGMENT_SIZE } from '../format/wal/layout.ts';
import { listSegments, type WalEvent, type Segment } from '../format/wal/reader.ts';
import { hintSteps } from '../base/text/step.ts';
import { EffectiveWal, isCertainSpan } from './effective-wal.ts';
import { checkBeginning, checkFirstEntry, wrongRecordType } from './wal-records.ts';

/**
 * - `start`: reads as etcd does when it starts. Throws the damage that stops it, and ends at a torn write.
 * - `strict`: like `start`, but also throws if etcd would cut off intact records behind a torn write.
 * - `check`: reports all damage, also what etcd overlooks, and ends at a torn write.
 * - `salvage`: like `check`, but reads every intact record, also behind a torn write or an unreadable sector.
 */
export type WalPolicy = 'start' | 'strict' | 'check' | 'salvage';

export interface WalReading {
  wal: EffectiveWal;
  /** Whether any record is damaged. */
  isDamaged: boolean;
  /** The reason why entries may be missing at the end. */
  endLoss: string | undefined;
  findings: readonly Finding[];
  badSectorCount: number;
}

/** Bytes after the last record that must be readable to show that no record follows. */
const END_PROBE_BYTES = 8192;

/** Returns the segments of a directory. Throws `CorruptError` if there are none. */
export function requireSegments(walDir: string): Segment[] {
  const { segments } = listSegments(walDir);
  if (segments.length === 0) throw noSegments(walDir);
  return segments;
}

export function noSegments(walDir: string): CorruptError {
  return new CorruptError('wal.sequence', `there are no segments in ${walDir}`, {
    where: { file: walDir },
    hint: 'use --wal-dir if the WAL is elsewhere',
    upstream: 'failed to open wal: wal: file not found',
  });
}

/** Reads a WAL. Only the policies `check` and `salvage` accept one without segments. */
export async function readWal(
  files: readonly Segment[],
  policy: WalPolicy,
  pacer: Pacer,
): Promise<WalReading> {
  const sectors = files.map(() => new BadSectors());
  const readsPastTear = policy === 'salvage';
  const segments = readsPastTear
    ? files.map((file, i) => ({ ...file, open: () => sectors[i]!.wrap(file.open()) }))
    : files;
  const findings: Finding[] = [];
  const wal =
    policy === 'start' || policy === 'strict'
      ? await scanAsEtcd(segments, policy, pacer)
      : await scanWithChecks(segments, (finding) => findings.push(finding), { pacer, readsPastTear });
  // The entries are read again without their checksums, so a new read error must not yield zeros.
  for (const file of sectors) file.isLenient = false;
  const isDamaged = findings.some(({ severity }) => severity !== 'note');
  const badSectorCount = sectors.reduce((sum, { count }) => sum + count, 0);
  return { wal, isDamaged, endLoss: describeEndLoss(wal, sectors.at(-1)!), findings, badSectorCount };
}

async function scanAsEtcd(
  segments: readonly Segment[],
  policy: WalPolicy,
  pacer: Pacer,
): Promise<EffectiveWal> {
  try {
    const wal = await EffectiveWal.scan(segments, { pacer });
    const { file, offset, intactAfter } = wal.reader.end!;
    if (intactAfter === 0 || policy === 'start') return wal;
    const message = `a server cuts off ${plural(intactAfter, 'intact record')} behind a broken one`;
    throw new CorruptError('wal.torn', message, { where: { file, offset } });
  } catch (error) {
    if (!(error instanceof CorruptError)) throw error;
    const { code, message, where } = error;
    const upstream = `failed to read wal: ${error.upstream ?? message}`;
    throw new CorruptError(code, message, {
      ...(where && { where }),
      hint: hintSteps(error),
      cause: error,
      upstream,
    });
  }
}

async function scanWithChecks(
  segments: readonly Segment[],
  sink: FindingSink,
  options: { pacer: Pacer; readsPastTear: boolean },
): Promise<EffectiveWal> {
  for (const segment of segments) checkBeginning(segment, sink);
  const onEvent = (event: WalEvent): void => {
    const message = wrongRecordType(event);
    if (message) sink({ code: 'wal.record.malformed', severity: 'lossy', where: event.at, message });
  };
  const wal = await EffectiveWal.scan(segments, { ...options, findings: sink, onEvent });
  if (segments.length === 0) return wal;
  checkFirstEntry(wal.reader, segments[0]!, sink);
  // etcd writes the first records of a segment before it gives the file its name.
  const { file, offset, verdict } = wal.reader.end!;
  if (offset === 0 && verdict !== 'corrupt' && wal.reader.metadata) {
    const message = `the last segment, ${basename(file)}, has lost all of its records`;
    sink({ code: 'wal.torn', severity: 'lossy', where: { file, offset }, message });
  }
  return wal;
}

/** Returns a message if the WAL ends before its own commit index. */
export function missingCommitted({ commit, lastIndex }: EffectiveWal): string | undefined {
  if (commit <= lastIndex) return undefined;
  return `the WAL is committed up to entry ${commit}, but ends at entry ${lastIndex}: entries are lost`;
}

/** Returns the last entry up to which the WALs continue `index` without a gap. */
export function lastWithoutGap(wals: readonly EffectiveWal[], index: number): number {
  const spans = wals.flatMap((wal) => wal.spans()).sort((a, b) => a.firstIndex - b.firstIndex);
  return spans.reduce((at, span) => (span.firstIndex <= at + 1 ? Math.max(at, span.lastIndex) : at), index);
}

/** Returns a sentence if an entry after `index` must have existed, but no WAL holds it. `snapIndex` is that of the newest raft snapshot. */
export function describeMissingEntry(
  wals: readonly EffectiveWal[],
  { index, snapIndex }: { index: number; snapIndex: number },
): string | undefined {
  const reach = lastWithoutGap(wals, index);
  const last = Math.max(
    snapIndex,
    ...wals.flatMap((wal) => [wal.lastIndex, wal.commit, wal.segments.at(-1)!.index - 1]),
  );
  return last > reach
    ? `entry ${reach + 1} is missing, and the cluster has reached entry ${last}`
    : undefined;
}

/** Returns whether the last segment is full and trimmed. etcd trims a segment only when it begins the next one. */
export function endsInFullSegment({ reader }: EffectiveWal): boolean {
  const { end, sizeBytes } = reader.summaries.at(-1)!;
  return end.verdict === 'end' && sizeBytes >= SEGMENT_SIZE;
}

function describeEndLoss(wal: EffectiveWal, sectors: BadSectors): string | undefined {
  if (wal.segments.length === 0) return 'has no segments';
  const { end, sizeBytes } = wal.reader.summaries.at(-1)!;
  const last = wal.spans().at(-1);
  if (wal.isEndDamaged || (last && !isCertainSpan(last))) return 'is damaged at its end';
  // etcd writes the first records of a segment before it gives the file its name.
  if (end.offset === 0) return 'has an empty last segment';
  if (sectors.overlaps(end.offset, END_PROBE_BYTES)) return 'is unreadable after its last entry';
  if (endsInFullSegment(wal)) return 'lacks its last segment';
  const isCut = end.isTruncated || (end.verdict === 'torn' && sizeBytes < end.offset + END_PROBE_BYTES);
  return isCut && sizeBytes < SEGMENT_SIZE ? 'is truncated' : undefined;
}
