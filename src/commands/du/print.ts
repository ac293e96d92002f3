/** Formats the report of `du`: rows that add up to the file size, and the size after a defragmentation. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, withCommas } from '../../base/text/humanize.ts';
import { sumsValue } from './options.ts';
import type { SpaceReport } from './du.ts';
import type { SpacePart } from './parts.ts';
import { bytesOf, type SpaceRow, type SpaceSums } from './rows.ts';
import { type BarRow, printBars } from '../../ui/print/bars.ts';
import { keyText } from '../../ui/key-text.ts';
import type { ReportEntry, Item, Report } from '../../ui/report-entry.ts';
import { labeledLine as line } from '../../ui/print/text.ts';

const partsText = (parts: readonly SpacePart[]): string =>
  parts.map(({ what, bytes }) => `${what} ${withCommas(bytes)}`).join(' + ');

interface SpaceTextOptions {
  /** Heading of the name column. */
  heading: string;
  /** Terminal width. If it is set, rows have bars. */
  width: number | undefined;
  /** Whether to print the account of all bytes. */
  isVerbose: boolean;
}

export function spaceText(report: SpaceReport, { heading, width, isVerbose }: SpaceTextOptions): string {
  const { path, written, sizeBytes, beside } = report;
  let text = `${escapeControls(path)}: ${humanizeBytes(sizeBytes)}${historyText(report)}\n`;
  if (written) text += `Written in revisions ${written.from} to ${written.to}:\n`;
  text += printBars(barRows(report, heading), width);
  if (isVerbose) text += line('bytes', `${partsText(report.parts)} = ${withCommas(sizeBytes)}`);
  if (isVerbose && beside.length > 0) text += line('beside', partsText(beside));
  return text + forecastText(report);
}

function historyText({ revision, compactRevision }: SpaceReport): string {
  const text = revision === undefined ? '' : `, revision ${revision}`;
  if (compactRevision === undefined) return text;
  return `${text}, ${compactRevision < 0 ? 'never compacted' : `compacted at ${compactRevision}`}`;
}

function forecastText({ forecast, levelBytes }: SpaceReport): string {
  if (levelBytes !== undefined)
    return line(
      'level',
      `has ${humanizeBytes(levelBytes)} on disk after compression; the sizes shown are those of an equivalent bbolt file`,
    );
  if (!forecast) return line('defrag', 'refuses this file');
  const { defragmented, compacted, compactRevision } = forecast;
  const sizes = ({ ours, etcds }: typeof compacted): string =>
    `${humanizeBytes(ours)} (with etcd's defrag: ${humanizeBytes(etcds)})`;
  return (
    line('defrag', `would leave ${sizes(defragmented)}`) +
    line('', `after a compaction to revision ${compactRevision}: ${sizes(compacted)}`)
  );
}

const HEADINGS = ['size', 'live', 'history', 'keys', 'revisions', 'tombstones'];

function barRows(report: SpaceReport, heading: string): BarRow[] {
  const { rows, others, total } = report;
  const shown = rows.map((row) => sumsRow(nameText(row), row));
  if (others.rowCount > 0) shown.push(sumsRow(`(${withCommas(others.rowCount)} more)`, others));
  shown.push(...overhead(report).map(overheadRow));
  const size = shown.reduce((sum, row) => sum + row.size, 0);
  const all = { ...sumsRow('(in all)', total), size: 0 };
  return [
    { cells: HEADINGS, name: heading, size: 0 },
    ...shown,
    { ...all, cells: [humanizeBytes(size), ...all.cells.slice(1)] },
  ];
}

/** Returns the label of a row. Keys without a slash have no prefix. */
const nameText = ({ name }: SpaceRow): string => (name === '' ? '(no prefix)' : keyText(name));

/**
 * Returns the space not used by keys, by kind. Returns an empty list if the report shows write volume, because such a
 * report does not break down the file size.
 */
function overhead({ parts, written }: SpaceReport): Array<{ kind: string; bytes: number }> {
  const sums = new Map<string, number>();
  for (const { kind, bytes } of written ? [] : parts)
    if (kind !== undefined) sums.set(kind, (sums.get(kind) ?? 0) + bytes);
  return Array.from(sums, ([kind, bytes]) => ({ kind, bytes }));
}

function sumsRow(name: string, sums: SpaceSums): BarRow {
  const { liveBytes, historyBytes, keyCount, recordCount, tombstoneBytes } = sums;
  const cells = [
    humanizeBytes(bytesOf(sums)),
    humanizeBytes(liveBytes),
    humanizeBytes(historyBytes),
    withCommas(keyCount),
    withCommas(recordCount),
    humanizeBytes(tombstoneBytes),
  ];
  return { cells, name, size: bytesOf(sums) };
}

const overheadRow = ({ kind, bytes }: ReturnType<typeof overhead>[number]): BarRow => ({
  cells: [humanizeBytes(bytes), ...HEADINGS.slice(1).map(() => '')],
  name: `(${kind})`,
  size: bytes,
});

/** Returns entries for `table`, `fields` and `jsonl`: one per row and one per remaining part of the file. */
export function spaceRows(report: SpaceReport): Report {
  const { rows, others } = report;
  const entries = rows.map((row) => sumsEntry(nameText(row), row));
  if (others.rowCount > 0) entries.push(sumsEntry(`(${others.rowCount} more)`, others));
  entries.push(...overhead(report).map(({ kind, bytes }) => overheadEntry(`(${kind})`, bytes)));
  return { entries };
}

const NAMES = ['live', 'history', 'tombstones', 'keys', 'revisions'] as const;

function sumsEntry(name: string, sums: SpaceSums): ReportEntry {
  const values = sumsValue(sums);
  const items = NAMES.map((column): Item => {
    const value = values[column];
    const isCount = column === 'keys' || column === 'revisions';
    return {
      json: column,
      field: column,
      column,
      value,
      cell: isCount ? String(value) : humanizeBytes(value),
    };
  });
  return [...nameItems(name, values.size), ...items];
}

function overheadEntry(name: string, bytes: number): ReportEntry {
  return [...nameItems(name, bytes), ...NAMES.map((column): Item => ({ column, value: 0, cell: '' }))];
}

const nameItems = (name: string, bytes: number): Item[] => [
  { json: 'name', field: 'Name', column: 'name', value: name },
  { json: 'size', field: 'Size', column: 'size', value: bytes, cell: humanizeBytes(bytes) },
];
