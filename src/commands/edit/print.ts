/** The text of `edit`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { keyText } from '../../ui/key-text.ts';
import { dataLine, labeledLine, stepLines, tookLine } from '../../ui/print/text.ts';
import type { EditReport } from './edit.ts';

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
