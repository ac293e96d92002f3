/** Finds the writes that a member has, and that the source of a restore lacks. */
import { isDirectory } from '../base/fs/directory.ts';
import type { Pacer } from '../base/work/pacer.ts';
import type { EffectiveWal, WalEntry } from '../datadir/effective-wal.ts';
import type { SourceRecord } from '../datadir/source-record.ts';
import { type MemberSummary, readMemberSummary } from '../datadir/summary.ts';
import { type WalReading, readWal } from '../datadir/wal-reading.ts';
import { ToolError } from '../errors.ts';
import { formatId } from '../format/ids.ts';
import { listSegments } from '../format/wal/reader.ts';
import { countWrites } from './agreement/writes.ts';

export interface LaterWrites {
  /** Number of the writes that the readable files show. */
  count: number;
  /** Whether damage can hide further ones. */
  isIncomplete: boolean;
}

/** Returns undefined if the member is of another history. It may be damaged, or running. */
export async function findLaterWrites(
  paths: { memberDir: string; walDir: string },
  source: SourceRecord,
  pacer: Pacer,
): Promise<LaterWrites | undefined> {
  const summary = readMemberSummary(paths);
  const examined = await examineWal(paths.walDir, pacer);
  const { clusterId = summary.clusterId, nodeId = summary.memberId } = examined?.wal.reader.metadata ?? {};
  const isSame = isSameHistory({ ...summary, clusterId, memberId: nodeId }, source);
  if (isSame === false) return undefined;
  if (isSame === undefined) return { count: 0, isIncomplete: true };
  // The database also has the entries that the WAL has dropped, and those of a raft snapshot from the leader.
  const { schema, revision = 0 } = summary;
  const storedCount = (schema?.consistentIndex ?? 0) > source.index ? revision - source.revision : 0;
  const count = Math.max(
    0,
    storedCount,
    examined ? countWrites(listFurtherEntries(examined.wal, source)) : 0,
  );
  if (!examined) return { count, isIncomplete: true };
  const { wal, isDamaged, endLoss } = examined;
  const isDatabaseCurrent =
    schema !== undefined && !summary.isDatabaseUnreadable && !summary.isBehindSnapshot;
  const hasGap = wal.firstIndex > source.index + 1 && (isDamaged || !isDatabaseCurrent);
  return { count, isIncomplete: hasGap || endLoss !== undefined };
}

/** Returns undefined if there is no readable segment. */
export async function examineWal(walDir: string, pacer: Pacer): Promise<WalReading | undefined> {
  try {
    const { segments } = isDirectory(walDir) ? listSegments(walDir) : { segments: [] };
    return segments.length > 0 ? await readWal(segments, 'salvage', pacer) : undefined;
  } catch (error) {
    if (!(error instanceof ToolError) || error.code === 'interrupted') throw error;
    return undefined;
  }
}

/** Returns undefined if the member has lost all of its ids. */
function isSameHistory(
  {
    clusterId,
    memberId,
    schema,
  }: Omit<MemberSummary, 'clusterId' | 'memberId'> & Record<'clusterId' | 'memberId', bigint | undefined>,
  source: SourceRecord,
): boolean | undefined {
  if (clusterId !== undefined && source.clusterId !== undefined)
    return formatId(clusterId) === source.clusterId;
  const ids = [
    memberId ?? [],
    (schema?.members ?? []).map(({ id }) => id),
    schema?.removedMembers ?? [],
  ].flat();
  if (ids.length === 0) return undefined;
  return source.members.some(({ id }) => ids.map(formatId).includes(id));
}

/** Raft orders entries by term, and then by index. The tail of an earlier term was never committed. */
function* listFurtherEntries(wal: EffectiveWal, source: SourceRecord): Generator<WalEntry> {
  for (const span of wal.spans())
    for (const entry of span.entries({ after: span.firstIndex - 1, upTo: span.lastIndex })) {
      const { term = entry.term, index } = source;
      if (entry.term === term ? entry.index > index : entry.term > term) yield entry;
    }
}
