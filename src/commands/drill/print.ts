/** The text of `drill`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plural } from '../../base/text/humanize.ts';
import { describeKeys } from '../../check/kube-needs.ts';
import { labeledLine } from '../../ui/print/text.ts';
import type { JudgedText } from '../../ui/print/verdict-colours.ts';
import type { DrillResult } from './drill.ts';
import { listDrillLimits } from './limits.ts';

const seconds = (tookMs: number): string => `${(tookMs / 1000).toFixed(1)}s`;

export function drillText(result: DrillResult): JudgedText {
  const { path, server, revision, keyCount, keysSha256, notes, output, restoreMs, startMs } = result;
  const limits = listDrillLimits(result);
  const keys = result.kubernetes?.encryptionKeys ?? [];
  const times = `restore ${seconds(restoreMs)}, start ${seconds(startMs)}`;
  const text = [
    `${escapeControls(path)}: COMES UP${limits.length > 0 ? `, but ${limits.join(', and ')}` : ''}\n`,
    labeledLine('server', server),
    labeledLine(
      'read',
      `${plural(keyCount, 'key')} at revision ${revision}; hash ${keysSha256.slice(0, 16)} matches`,
    ),
    keys.length > 0 ? labeledLine('needs', describeKeys(keys)) : '',
    ...notes.map((note) => labeledLine('origin', note)),
    labeledLine('recovery', `${seconds(result.recoveryMs)} (${times})`),
    output === null ? '' : labeledLine('kept', `${output}, with authentication off`),
  ].join('');
  return { text, path, verdict: result.verdict, isLimited: limits.length > 0 };
}
