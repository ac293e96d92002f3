/** The text and the metrics of `drill`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plural } from '../../base/text/humanize.ts';
import { timeText } from '../../base/text/time.ts';
import { describeNeeds } from '../../check/kube-needs.ts';
import { flagText } from '../../ui/flags.ts';
import { type Gauge, toSeconds } from '../../ui/print/metrics.ts';
import { labeledLine } from '../../ui/print/text.ts';
import type { JudgedText } from '../../ui/print/verdict-colours.ts';
import type { DrillResult } from './drill.ts';
import { listDrillLimits } from './limits.ts';

const seconds = (tookMs: number): string => `${(tookMs / 1000).toFixed(1)}s`;

export function drillText(result: DrillResult): JudgedText {
  const { path, server, revision, keyCount, keysSha256, notes, output, restoreMs, startMs } = result;
  const limits = listDrillLimits(result);
  const needs = describeNeeds(result.kubernetes);
  const times = `restore ${seconds(restoreMs)}, start ${seconds(startMs)}`;
  const isTooOld = result.verdict === 'too-old';
  const verdict = isTooOld ? `TOO OLD for ${flagText('max-age')}; it comes up` : 'COMES UP';
  const text = [
    `${escapeControls(path)}: ${verdict}${limits.length > 0 ? `, but ${limits.join(', and ')}` : ''}\n`,
    labeledLine('drilled', `${timeText(result.drilledAt)} on ${result.host}`),
    labeledLine('backup', describeBackupTime(result)),
    result.sha256 === null ? '' : labeledLine('SHA-256', result.sha256),
    labeledLine('server', server),
    labeledLine(
      'read',
      `${plural(keyCount, 'key')} at revision ${revision}; hash ${keysSha256.slice(0, 16)} matches`,
    ),
    needs ? labeledLine('needs', needs) : '',
    ...notes.map((note) => labeledLine('origin', note)),
    labeledLine('recovery', `${seconds(result.recoveryMs)} (${times})`),
    output === null ? '' : labeledLine('kept', `${output}, with authentication off`),
  ].join('');
  return { text, path, verdict: result.verdict, isLimited: limits.length > 0 };
}

function describeBackupTime({ backupAt }: DrillResult): string {
  return backupAt === null ? 'its time is unknown, or in the future' : `data of ${timeText(backupAt)}`;
}

/** `result` is undefined if the drill has thrown. */
export function drillGauges(result: DrillResult | undefined): Gauge[] {
  const { drilledAt = new Date().toISOString(), backupAt } = result ?? {};
  const record = result && {
    file: result.path,
    sha256: result.sha256 ?? '',
    host: result.host,
    server_version: result.serverVersion,
  };
  return [
    ['etcdkit_drill_success', 'Whether the drill passed.', result?.verdict === 'comes-up'],
    ['etcdkit_drill_timestamp_seconds', 'Time at which the drill ended.', toSeconds(drilledAt)],
    ['etcdkit_drill_info', 'The backup, the host and the server of the drill.', record && [[record, 1]]],
    [
      'etcdkit_drill_backup_timestamp_seconds',
      'Time of the restored backup.',
      backupAt ? toSeconds(backupAt) : undefined,
    ],
    ['etcdkit_drill_recovery_seconds', 'Time to restore and start.', result && result.recoveryMs / 1000],
    ['etcdkit_drill_revision', 'Revision at which the keys were read.', result?.revision],
    ['etcdkit_drill_keys', 'Number of keys that the server returned.', result?.keyCount],
  ];
}
