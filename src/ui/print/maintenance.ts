/** Formats the reports of defrag, edit, migrate and convert. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import type { ConvertReport } from '../../commands/convert/convert.ts';
import type { DefragReport } from '../../commands/defrag/defrag.ts';
import type { EditReport } from '../../commands/edit/edit.ts';
import type { MigrateReport } from '../../commands/migrate/migrate.ts';
import { keyText } from '../key-text.ts';
import { dataLine, labeledLine, stepLines, tookLine } from './text.ts';

export function convertText(report: ConvertReport): string {
  const { path, output, from, to, sizeBeforeBytes, sizeBytes, recordCount, hashKv } = report;
  return (
    `converted ${escapeControls(path)} from ${from} to ${to} as ${escapeControls(output)}\n` +
    labeledLine('size', `${humanizeBytes(sizeBeforeBytes)} → ${humanizeBytes(sizeBytes)}`) +
    labeledLine(
      'holds',
      `${recordCount} records, hashKV ${hashKv.hash} at revision ${hashKv.hashRevision}, as before`,
    ) +
    tookLine(report.tookMs)
  );
}

export function defragText(report: DefragReport): string {
  const { path, output, sizeBeforeBytes, sizeAfterBytes, freeBytes, isDryRun } = report;
  const freed = Math.max(0, sizeBeforeBytes - sizeAfterBytes);
  const sizes = `${humanizeBytes(sizeBeforeBytes)} → ${humanizeBytes(sizeAfterBytes)}`;
  const { historyBytes = 0 } = report;
  const compaction = `a compaction would free about ${humanizeBytes(historyBytes)} more: etcdctl compaction REVISION`;
  const room = `${humanizeBytes(sizeAfterBytes)} needed, of ${humanizeBytes(freeBytes)} free`;
  return (
    `${isDryRun ? 'would defragment' : 'defragmented'} ${escapeControls(path)}${output === path ? '' : ` as ${escapeControls(output)}`}\n` +
    labeledLine('size', `${sizes}, ${humanizeBytes(freed)} less`) +
    (isDryRun ? labeledLine('space', room) : '') +
    (isDryRun && historyBytes ? labeledLine('history', compaction) : '') +
    tookLine(report.tookMs)
  );
}

export function editText(report: EditReport): string {
  const { path, output, deletedKeys, appliedIndex, revision, hashKv, next } = report;
  const unlisted = report.deletedCount - deletedKeys.length;
  const deleted = [...deletedKeys.map(keyText), ...(unlisted > 0 ? [`and ${unlisted} more`] : [])];
  return (
    `${report.isDryRun ? `would edit ${escapeControls(path)}; nothing was written` : `edited ${escapeControls(path)} as ${escapeControls(output!)}`}\n` +
    report.changes.map((change) => labeledLine('change', change)).join('') +
    deleted.map((key, i) => dataLine(i === 0 ? 'deleted' : '', key)).join('') +
    labeledLine('size', `${humanizeBytes(report.sizeBeforeBytes)} → ${humanizeBytes(report.sizeBytes)}`) +
    labeledLine('result', `entry ${appliedIndex}, revision ${revision}, hashKV ${hashKv}`) +
    report.notes.map((note) => labeledLine('note', note)).join('') +
    tookLine(report.tookMs) +
    (next === undefined
      ? ''
      : stepLines('The result starts a new history. Stop all members, and restore them', next))
  );
}

export function migrateText(report: MigrateReport): string {
  const { path, from, to, steps, fixes, remaining, notes, isDryRun } = report;
  const isChanged = steps.length > 0 || fixes.length > 0;
  const done = isDryRun ? 'would migrate' : 'migrated';
  return (
    `${isChanged ? `${done} ${escapeControls(path)} from ${from} to ${to}` : `${escapeControls(path)} is already at ${to} and was not changed`}\n` +
    fixes.map((fix) => labeledLine('fix', fix)).join('') +
    remaining.map((obstacle) => labeledLine('WARNING', `etcd ${to} will not start: ${obstacle}`)).join('') +
    notes.map((note) => labeledLine('note', note)).join('') +
    tookLine(report.tookMs)
  );
}
