/** The text of `snapshot save`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { describeAssumption } from '../../recovery/recover-summary.ts';
import { labeledLine as line, tookLine, wrapped } from '../../ui/print/text.ts';
import { BASE_NAMES } from '../../recovery/evidence/claim.ts';
import type { SaveReplay, SaveResult } from './types.ts';

/** Maximum number of rejected requests printed. The rest are only counted. */
const SHOWN_REJECTIONS = 10;

export function saveText(result: SaveResult, { verbose }: { verbose: boolean }): string {
  const source = result.replay ? memberLines(result, result.replay, verbose) : serverLines(result);
  return source + line('SHA-256', result.sha256) + (verbose ? tookLine(result.tookMs) : '');
}

function serverLines({
  endpoint,
  output,
  storageVersion,
  revision,
  keyCount,
  sizeBytes,
  warnings,
}: SaveResult): string {
  return (
    `${escapeControls(`saved ${endpoint} as ${output}`)}\n` +
    warnings.map((warning) => line('warning', warning)).join('') +
    line('server', storageVersion === null ? 'version not reported' : `storage version ${storageVersion}`) +
    line(
      'backup',
      `revision ${revision}, ${plural(keyCount ?? 0, 'key')}, ${humanizeBytes(sizeBytes)}, verified`,
    )
  );
}

function memberLines(result: SaveResult, replay: SaveReplay, verbose: boolean): string {
  const { baseIndex, appliedIndex, lastIndex, rejected } = replay;
  let text = wrapped('', `saved ${result.path} as ${result.output}: ${replay.summary}`, 2);
  for (const warning of result.warnings) text += line('warning', warning);
  text += line(
    'base',
    `${BASE_NAMES[replay.baseKind]}, at entry ${baseIndex}, revision ${replay.baseRevision}`,
  );
  const requests = replay.requests.map(({ kind, entryCount }) => `${entryCount} ${kind}`).join(', ');
  const entries = `entries ${baseIndex + 1} to ${appliedIndex}${verbose ? `: ${requests}` : ''}`;
  text += line('WAL', appliedIndex > baseIndex ? entries : 'nothing to add');
  for (const { index, kind, reason } of rejected.slice(0, SHOWN_REJECTIONS))
    text += line('no effect', `entry ${index} (${kind}) failed in the cluster too: ${reason}`);
  if (rejected.length > SHOWN_REJECTIONS) text += line('', `and ${rejected.length - SHOWN_REJECTIONS} more`);
  if (lastIndex > appliedIndex) {
    const why = 'the WAL does not show that they were committed';
    text += line('left out', `entries ${appliedIndex + 1} to ${lastIndex}: ${why}`);
  }
  for (const sentence of describeAssumption({ uncoveredCount: replay.unconfirmedValueCount ?? 0 }))
    text += line('assumed', sentence);
  return text + line('backup', `revision ${result.revision}, ${humanizeBytes(result.sizeBytes)}`);
}
