/** The text of `defrag`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { labeledLine, tookLine } from '../../ui/print/text.ts';
import type { DefragReport } from './defrag.ts';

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
