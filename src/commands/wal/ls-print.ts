/** Formats the report of `wal ls`: one row per segment, then the other files in the directory. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { EntryKind } from '../../format/datadir.ts';
import type { WalLsResult, WalSegment } from './ls.ts';
import { type ReportEntry, sizeItem, toEntry } from '../../ui/report-entry.ts';
import { inColumns, wrapped } from '../../ui/print/text.ts';

const OTHERS: Partial<Record<EntryKind, string>> = {
  'next-segment': 'the next segment, which etcd preallocates',
  'broken-segment': 'set aside by a repair',
  probe: 'left by a write test of the directory',
};

/** Returns the text report. */
export function walText(result: WalLsResult): string {
  const { walDir, memberId, clusterId, commitIndex, snapshotIndex, keptCount, segments, otherFiles } = result;
  const owner = memberId === null ? 'of an unknown member' : `member ${memberId} of cluster ${clusterId}`;
  const snapshot = snapshotIndex === null ? 'no raft snapshot' : `last raft snapshot at ${snapshotIndex}`;
  const committed = commitIndex === null ? 'commit index unknown' : `committed to ${commitIndex}`;
  const rows = segments.map((segment) => [
    segment.name,
    segment.firstIndex === null ? 'no entries' : `entries ${range(segment.firstIndex, segment.lastIndex)}`,
    segment.firstTerm === null ? '' : `term ${range(segment.firstTerm, segment.lastTerm)}`,
    `${humanizeBytes(segment.sizeInUseBytes)} of ${humanizeBytes(segment.sizeBytes)}`,
    segment.end,
    segment.purgeable ? 'would be purged' : '',
  ]);
  const rest = otherFiles.map(({ name, kind, sizeBytes }) => [
    escapeControls(name),
    `${humanizeBytes(sizeBytes)}, ${OTHERS[kind] ?? 'not an etcd file'}`,
  ]);
  const isPurged = segments.some(({ purgeable }) => purgeable);
  const note = `a server keeps ${keptCount} segments, and all entries after the last raft snapshot\n`;
  return `${wrapped('', `${walDir}: ${owner}, ${committed}, ${snapshot}`, 2)}${inColumns(rows)}${inColumns(rest)}${isPurged ? note : ''}`;
}

const range = (first: number, last: number | null): string =>
  first === last ? `${first}` : `${first}–${last}`;

/** Returns a segment for `table` and `fields`. */
export function segmentEntry(segment: WalSegment): ReportEntry {
  return [
    ...toEntry(segment),
    { column: 'name', value: segment.name },
    { column: 'first', value: segment.firstIndex ?? '–' },
    { column: 'last', value: segment.lastIndex ?? '–' },
    { column: 'from term', value: segment.firstTerm ?? '–' },
    { column: 'to term', value: segment.lastTerm ?? '–' },
    { column: 'records', value: segment.recordCount },
    { column: 'size', ...sizeItem(segment.sizeBytes) },
    { column: 'used', ...sizeItem(segment.sizeInUseBytes) },
    { column: 'end', value: segment.end },
    { column: 'purged', value: segment.purgeable },
  ];
}
