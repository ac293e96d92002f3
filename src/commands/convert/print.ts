/** The text of `convert`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { labeledLine, tookLine } from '../../ui/print/text.ts';
import type { ConvertResult } from './convert.ts';

export function convertText(result: ConvertResult): string {
  const { path, output, from, to, sizeBeforeBytes, sizeBytes, recordCount, hashKv, revision } = result;
  return (
    `converted ${escapeControls(path)} from ${from} to ${to} as ${escapeControls(output)}\n` +
    labeledLine('size', `${humanizeBytes(sizeBeforeBytes)} → ${humanizeBytes(sizeBytes)}`) +
    labeledLine('holds', `${recordCount} records, hashKV ${hashKv} at revision ${revision}, as before`) +
    tookLine(result.tookMs)
  );
}
