/** Scans a WAL with all checks of its records, and selects the segments that can be applied. */
import { basename } from 'node:path';
import { BadSectors } from '../base/fs/bad-sectors.ts';
import { isThere } from '../base/fs/directory.ts';
import type { Pacer } from '../base/work/pacer.ts';
import { CorruptError, type Finding, type FindingSink } from '../errors.ts';
import { SEGMENT_SIZE } from '../format/wal/layout.ts';
import { listSegments, type WalEvent, type Segment } from '../format/wal/reader.ts';
import { EffectiveWal, isCertainSpan } from './effective-wal.ts';
import { checkBeginning, checkFirstEntry, wrongRecordType } from './wal-records.ts';

/** Reads every record once and reports damage to `sink`. `segments` must not be empty. */
export async function scanWal(
  segments: readonly Segment[],
  sink: FindingSink,
  pacer: Pacer,
  { readsPastTear = false } = {},
): Promise<EffectiveWal> {
  for (const segment of segments) checkBeginning(segment, sink);
  const onEvent = (event: WalEvent): void => {
    const message = wrongRecordType(event);
    if (message) sink({ code: 'wal.record.malformed', severity: 'lossy', where: event.at, message });
  };
  const wal = await EffectiveWal.scan(segments, { pacer, findings: sink, onEvent, readsPastTear });
  checkFirstEntry(wal.reader, segments[0]!, sink);
  // etcd writes the first records of a segment before it gives the file its name.
  const { file, offset, verdict } = wal.reader.end!;
  if (offset === 0 && verdict !== 'corrupt' && wal.reader.metadata) {
    const message = `the last segment, ${basename(file)}, has lost all of its records`;
    sink({ code: 'wal.torn', severity: 'lossy', where: { file, offset }, message });
  }
  return wal;
}

export interface UsableWal {
  wal: EffectiveWal;
  /** Damage in older segments that were left out. It can be ignored unless the base needs entries from them. */
  olderDamage?: CorruptError;
  /** The reason why entries may be missing at the end. */
  loss?: string | undefined;
}

/** Returns the undamaged segments that hold the end of the WAL. Throws `CorruptError` if there are none. */
export async function readUsableWal(walDir: string, pacer: Pacer): Promise<UsableWal> {
  const segments = isThere(walDir) ? listSegments(walDir).segments : [];
  if (segments.length > 0) return selectSegments(segments, pacer);
  throw new CorruptError('wal.sequence', `there are no segments in ${walDir}`, {
    where: { file: walDir },
    hint: 'if the WAL is elsewhere, name it with --wal-dir (snapshot restore: --source-wal-dir)',
  });
}

async function selectSegments(segments: readonly Segment[], pacer: Pacer): Promise<UsableWal> {
  const firstDamage = new Map<string | undefined, Finding>();
  let loss: string | undefined;
  const sink: FindingSink = (finding) => {
    const { code, severity, where, message } = finding;
    if (code === 'wal.torn' && severity === 'lossy') loss = message;
    else if (severity !== 'note' && !firstDamage.has(where.file)) firstDamage.set(where.file, finding);
  };
  const wal = await scanWal(segments, sink, pacer);
  const [damage] = firstDamage.values();
  if (!damage) return { wal, loss: loss ?? missingCommitted(wal) };

  const lastDamaged = segments.findLastIndex(({ path }) => firstDamage.has(path));
  // etcd trims a segment before it starts the next one. A segment that is still untrimmed was therefore copied while it
  // was the last one, and the segments after it may not continue it.
  const lastOwn = wal.reader.summaries.findIndex(
    ({ end, sizeBytes }) => end.verdict === 'preallocated' && sizeBytes <= SEGMENT_SIZE,
  );
  const foreign = lastOwn < 0 ? undefined : segments[lastOwn + 1];
  if (foreign && firstDamage.get(foreign.path)?.where.offset === 0) {
    const own = await selectSegments(segments.slice(0, lastOwn + 1), pacer);
    const ignored = `the segments from ${basename(foreign.path)} on are ignored`;
    return { ...own, loss: `${ignored}: they do not continue entry ${own.wal.lastIndex}` };
  }
  const olderDamage = new CorruptError(damage.code, damage.message, { where: damage.where });
  if (segments.length === 1) throw olderDamage;
  // The last damaged segment may have been reported only because the segment before it is damaged. Try again without
  // the earlier segments.
  return { olderDamage, ...(await selectSegments(segments.slice(Math.max(1, lastDamaged)), pacer)) };
}

/** Returns a message if the WAL ends before its own commit index. */
export function missingCommitted({ commit, lastIndex }: EffectiveWal): string | undefined {
  if (commit <= lastIndex) return undefined;
  return `the WAL is committed up to entry ${commit}, but ends at entry ${lastIndex}: entries are lost`;
}

export interface ExaminedWal {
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

/** Reads a WAL past any damage, and returns whether entries may be missing at its end. */
export async function examineWal(files: readonly Segment[], pacer: Pacer): Promise<ExaminedWal> {
  const sectors = files.map(() => new BadSectors());
  const segments = files.map((file, i) => ({ ...file, open: () => sectors[i]!.wrap(file.open()) }));
  const findings: Finding[] = [];
  const wal = await scanWal(segments, (finding) => findings.push(finding), pacer, { readsPastTear: true });
  // The entries are read again without their checksums, so a new read error must not yield zeros.
  for (const file of sectors) file.isLenient = false;
  const isDamaged = findings.some(({ severity }) => severity !== 'note');
  const badSectorCount = sectors.reduce((sum, { count }) => sum + count, 0);
  return { wal, isDamaged, endLoss: describeEndLoss(wal, sectors.at(-1)!), findings, badSectorCount };
}

/** Returns whether the last segment is full and trimmed. etcd trims a segment only when it begins the next one. */
export function endsInFullSegment({ reader }: EffectiveWal): boolean {
  const { end, sizeBytes } = reader.summaries.at(-1)!;
  return end.verdict === 'end' && sizeBytes >= SEGMENT_SIZE;
}

function describeEndLoss(wal: EffectiveWal, sectors: BadSectors): string | undefined {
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
