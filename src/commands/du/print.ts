/** Formats the result of `du`: rows that add up to the file size, and the size after a defragmentation. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, withCommas } from '../../base/text/humanize.ts';
import { sumCategories } from '../../inspect/space/parts.ts';
import { type BarRow, printBars } from './bars.ts';
import { labeledLine as line } from '../../ui/print/text.ts';
import { type ReportEntry, toRow } from '../../ui/report-entry.ts';
import type { DuFiles, DuOptions, DuPart, DuResult, DuRow, DuSelection, DuSums } from './du.ts';
import { addSums, sumBytes } from '../../inspect/space/rows.ts';

/** Number of groups in the text. */
const SHOWN_GROUPS = 20;
const HEADINGS = ['size', 'live', 'history', 'keys', 'revisions', 'tombstones'];

interface SpaceTextOptions extends Pick<DuOptions, 'by' | 'top'> {
  /** Terminal width. If it is set, rows have bars. */
  width: number | undefined;
  /** Whether to print the account of all bytes. */
  verbose: boolean;
}

export function spaceText(
  result: DuResult,
  { by = 'prefix', top, width, verbose }: SpaceTextOptions,
): string {
  const { path, written, sizeBytes, parts } = result;
  let text = `${escapeControls(path)}: ${humanizeBytes(sizeBytes)}${historyText(result)}\n`;
  if (result.selection) text += selectionText(result.selection);
  if (written) text += `Written in revisions ${written.fromRevision} to ${written.toRevision}:\n`;
  const heading = { cells: HEADINGS, name: top === undefined ? by : 'key', size: 0 };
  text += printBars([heading, ...barRows(result, top ?? SHOWN_GROUPS)], width);
  if (verbose) text += line('bytes', `${partsText(parts)} = ${withCommas(sizeBytes)}`);
  return text + forecastText(result) + filesText(result.files, width);
}

function filesText(files: readonly DuFiles[], width: number | undefined): string {
  if (files.length === 0) return '';
  const sum = (some: readonly DuFiles[]): number => some.reduce((total, one) => total + one.sizeBytes, 0);
  const row = (name: string, size: number): BarRow => ({ cells: [humanizeBytes(size)], name, size });
  const rest = files.slice(SHOWN_GROUPS);
  const rows = [
    { cells: ['size'], name: 'files of the member', size: 0 },
    ...files
      .slice(0, SHOWN_GROUPS)
      .map(({ name, sizeBytes, used }) => row(used ? name : `${name} (not used by this member)`, sizeBytes)),
    ...(rest.length > 0 ? [row(`(${withCommas(rest.length)} more)`, sum(rest))] : []),
    { ...row('(in all)', sum(files)), size: 0 },
  ];
  return `\n${printBars(rows, width)}`;
}

function selectionText({ under, namespace }: DuSelection): string {
  const conditions = [namespace && `in namespace ${namespace}`, under && `under ${under}`];
  return `Only keys ${escapeControls(conditions.filter(Boolean).join(' and '))}:\n`;
}

function partsText(parts: readonly DuPart[]): string {
  return parts.map(({ name, sizeBytes }) => `${name} ${withCommas(sizeBytes)}`).join(' + ');
}

function historyText({ revision, compactRevision }: DuResult): string {
  const text = revision === null ? '' : `, revision ${revision}`;
  if (compactRevision === null) return text;
  return `${text}, ${compactRevision < 0 ? 'never compacted' : `compacted at ${compactRevision}`}`;
}

function forecastText({ defrag, levelBytes }: DuResult): string {
  if (levelBytes !== null)
    return line(
      'level',
      `has ${humanizeBytes(levelBytes)} on disk after compression; the sizes shown are those of an equivalent bbolt file`,
    );
  if (!defrag) return line('defrag', 'refuses this file');
  const sizes = (ours: number, etcds: number): string =>
    `${humanizeBytes(ours)} (with etcd's defrag: ${humanizeBytes(etcds)})`;
  const compacted = sizes(defrag.compactedBytes, defrag.etcdCompactedBytes);
  return (
    line('defrag', `would leave ${sizes(defrag.sizeBytes, defrag.etcdSizeBytes)}`) +
    line('', `after a compaction to revision ${defrag.compactRevision}: ${compacted}`)
  );
}

function barRows(result: DuResult, limit: number): BarRow[] {
  const blanks = HEADINGS.slice(1).map(() => '');
  const shown = [
    ...labelRows(result, limit).map((row) => ({
      cells: sumsCells(row),
      name: row.name,
      size: row.sizeBytes,
    })),
    ...sumOverhead(result).map(([name, size]) => ({ cells: [humanizeBytes(size), ...blanks], name, size })),
  ];
  const sizeBytes = shown.reduce((sum, row) => sum + row.size, 0);
  return [...shown, { cells: sumsCells({ ...result.total, sizeBytes }), name: '(in all)', size: 0 }];
}

/** Returns the first rows with their labels, and one row for the sum of the rest. */
function labelRows({ rows, others, otherRowCount }: DuResult, limit = Infinity): DuRow[] {
  const shown = rows.slice(0, limit).map((row) => ({ ...row, name: row.name || '(no prefix)' }));
  const restCount = otherRowCount + rows.length - shown.length;
  if (restCount === 0) return shown;
  const rest = { ...others };
  for (const row of rows.slice(limit)) addSums(rest, row);
  return [...shown, { name: `(${withCommas(restCount)} more)`, ...rest, sizeBytes: sumBytes(rest) }];
}

/** Returns the space not used by keys, by category. There is none for the write volume or a selection. */
function sumOverhead({ parts, written, selection }: DuResult): Array<[label: string, sizeBytes: number]> {
  const shown = (written || selection ? [] : parts).map(({ name, sizeBytes, category }) => ({
    what: name,
    bytes: sizeBytes,
    ...(category !== null && { kind: category }),
  }));
  return sumCategories(shown).map(({ what, bytes }) => [`(${what})`, bytes]);
}

function sumsCells({
  sizeBytes,
  liveBytes,
  historyBytes,
  keyCount,
  recordCount,
  tombstoneBytes,
}: DuSums): string[] {
  return [
    humanizeBytes(sizeBytes),
    humanizeBytes(liveBytes),
    humanizeBytes(historyBytes),
    withCommas(keyCount),
    withCommas(recordCount),
    humanizeBytes(tombstoneBytes),
  ];
}

/** Returns the rows for `table` and `fields`, with one for each remaining part of the file. */
export function spaceRows(result: DuResult): ReportEntry[] {
  const blanks = {
    liveBytes: null,
    historyBytes: null,
    tombstoneBytes: null,
    keyCount: null,
    recordCount: null,
  };
  const overhead = sumOverhead(result).map(([name, sizeBytes]) => ({ name, sizeBytes, ...blanks }));
  return [...labelRows(result), ...overhead].map(toRow);
}
