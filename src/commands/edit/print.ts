/** The text of `edit`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { dataLine, labeledLine, labeledLines, stepLines } from '../../ui/print/text.ts';
import type { EditResult } from './edit.ts';

const WHOLE_STEP = 'The result starts a new history. Stop all members, and restore them';
const PART_STEP = 'To preview the restore of these keys into a running cluster';

export function editText(result: EditResult): string {
  const { path, output, deletedKeys, consistentIndex, revision, hashKv } = result;
  const [next] = result.next;
  const unlisted = result.deletedCount - deletedKeys.length;
  const deleted = [...deletedKeys.map(({ key }) => key), ...(unlisted > 0 ? [`and ${unlisted} more`] : [])];
  return (
    `${result.dryRun ? `would edit ${escapeControls(path)}; nothing was written` : `edited ${escapeControls(path)} as ${escapeControls(output!)}`}\n` +
    labeledLines('change', result.changes) +
    deleted.map((key, i) => dataLine(i === 0 ? 'deleted' : '', key)).join('') +
    labeledLine('size', `${humanizeBytes(result.sizeBeforeBytes)} → ${humanizeBytes(result.sizeBytes)}`) +
    labeledLine('result', `entry ${consistentIndex}, revision ${revision}, hashKV ${hashKv}`) +
    labeledLines('note', result.notes) +
    labeledLines('warning', result.warnings) +
    (next === undefined ? '' : stepLines(result.prefix === null ? WHOLE_STEP : PART_STEP, next))
  );
}
