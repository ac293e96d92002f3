/** Formats the report of `wal ls`: one row per segment, then the other files in the directory. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { EntryKind } from '../../format/datadir.ts';
import { formatId } from '../../format/ids.ts';
import { type WalReport, type SegmentReport, WALS_MAX } from './ls.ts';
import { documentOf, type ReportEntry, type ReportValue } from '../../ui/report-entry.ts';
import { wrapped } from '../../ui/print/text.ts';

const OTHERS: Partial<Record<EntryKind, string>> = {
  'next-segment': 'the next segment, preallocated; left behind when etcd was killed',
  'broken-segment': 'set aside by a repair',
  probe: 'left by a write test of the directory',
};

/** Returns the text report. */
export function logText(report: WalReport): string {
  const { walDir, metadata, commit, snapshotIndex, segments, others } = report;
  const owner = metadata
    ? `member ${formatId(metadata.nodeId)} of cluster ${formatId(metadata.clusterId)}`
    : 'of an unknown member';
  const snapshot = snapshotIndex === 0 ? 'no raft snapshot' : `last raft snapshot at ${snapshotIndex}`;
  const committed = commit === undefined ? 'commit index unknown' : `committed to ${commit}`;
  const rows = segments.map((segment) => [
    segment.name,
    segment.entries
      ? `entries ${range(segment.entries.firstIndex, segment.entries.lastIndex)}`
      : 'no entries',
    segment.entries ? `term ${range(segment.entries.firstTerm, segment.entries.lastTerm)}` : '',
    `${humanizeBytes(segment.usedBytes)} of ${humanizeBytes(segment.sizeBytes)}`,
    segment.end,
    segment.isOld ? 'would be purged' : '',
  ]);
  const rest = others.map(({ name, kind, sizeBytes }) => [
    escapeControls(name),
    `${humanizeBytes(sizeBytes)}, ${OTHERS[kind] ?? 'not an etcd file'}`,
  ]);
  const isPurged = segments.some(({ isOld }) => isOld);
  const note = `a server keeps ${WALS_MAX} segments, and all entries after the last raft snapshot\n`;
  return `${wrapped('', `${walDir}: ${owner}, ${committed}, ${snapshot}`, 2)}${inColumns(rows)}${inColumns(rest)}${isPurged ? note : ''}`;
}

const range = (first: number, last: number): string => (first === last ? `${first}` : `${first}–${last}`);

function inColumns(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((width, row) => Math.max(width, row[column]!.length), 0),
  );
  const line = (row: readonly string[]): string =>
    `  ${row.map((cell, column) => cell.padEnd(widths[column]!)).join('  ')}`.trimEnd();
  return rows.map((row) => `${line(row)}\n`).join('');
}

/** Returns the report entry of a WAL segment, for output formats other than text. */
export function segmentEntry(segment: SegmentReport): ReportEntry {
  const { name, sequence, entries, recordCount, sizeBytes, usedBytes, end, isOld } = segment;
  const { firstIndex = null, lastIndex = null, firstTerm = null, lastTerm = null } = entries ?? {};
  const cell = (value: number | null): string => (value === null ? '–' : String(value));
  return [
    { json: 'name', field: 'Name', column: 'name', value: name },
    { json: 'sequence', field: 'Sequence', value: sequence },
    { json: 'firstIndex', field: 'First index', column: 'first', value: firstIndex, cell: cell(firstIndex) },
    { json: 'lastIndex', field: 'Last index', column: 'last', value: lastIndex, cell: cell(lastIndex) },
    { json: 'firstTerm', field: 'First term', column: 'from term', value: firstTerm, cell: cell(firstTerm) },
    { json: 'lastTerm', field: 'Last term', column: 'to term', value: lastTerm, cell: cell(lastTerm) },
    { json: 'records', field: 'Records', column: 'records', value: recordCount },
    { json: 'size', field: 'Size', column: 'size', value: sizeBytes, cell: humanizeBytes(sizeBytes) },
    { json: 'used', field: 'Used', column: 'used', value: usedBytes, cell: humanizeBytes(usedBytes) },
    { json: 'end', field: 'End', column: 'end', value: end },
    { json: 'purged', field: 'Purged', column: 'purged', value: isOld },
  ];
}

/** Returns one JSON document with the WAL's metadata, its segments and the other files. */
export function logJson({ segments, others, metadata, ...log }: WalReport): ReportValue {
  return {
    ...log,
    ...(metadata ? { memberId: formatId(metadata.nodeId), clusterId: formatId(metadata.clusterId) } : {}),
    segments: segments.map((segment) => documentOf(segmentEntry(segment))),
    others: others.map(({ name, kind, sizeBytes }) => ({ name, kind, size: sizeBytes })),
  };
}
