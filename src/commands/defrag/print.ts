/** The text of `defrag`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { labeledLine, tookLine } from '../../ui/print/text.ts';
import { step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import type { DefragResult } from './defrag.ts';

export function defragText(result: DefragResult): string {
  const { database, output, dryRun, sizeBeforeBytes, sizeBytes } = result;
  const verb = dryRun ? 'would defragment' : 'defragmented';
  const target = output === database ? '' : ` as ${escapeControls(output)}`;
  const sizes = `${humanizeBytes(sizeBeforeBytes)} → ${humanizeBytes(sizeBytes)}`;
  const freed = humanizeBytes(Math.max(0, sizeBeforeBytes - sizeBytes));
  return (
    `${verb} ${escapeControls(database)}${target}\n` +
    labeledLine('size', `${sizes}, ${freed} less`) +
    (dryRun ? forecastLines(result) : '') +
    tookLine(result.tookMs)
  );
}

function forecastLines({ sizeBytes, diskFreeBytes, historyBytes }: DefragResult): string {
  const space = labeledLine(
    'space',
    `${humanizeBytes(sizeBytes)} needed, of ${humanizeBytes(diskFreeBytes)} free`,
  );
  if (!historyBytes) return space;
  const saving = `a compaction would free about ${humanizeBytes(historyBytes)} more; while etcd runs`;
  return space + labeledLine('history', step(saving, sh`etcdkit ctl --host compaction REVISION`));
}
