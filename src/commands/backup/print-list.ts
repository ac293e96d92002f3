/** The text, the rows and the metrics of `backup ls`. */
import { basename } from 'node:path';
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { BACKUP_MARKS } from '../../backups/name.ts';
import { checkGauge } from '../../ui/print/check-gauges.ts';
import { type Gauge, type GaugeSample, toSeconds } from '../../ui/print/metrics.ts';
import { inColumns, stepLines } from '../../ui/print/text.ts';
import { type ReportEntry, toRow } from '../../ui/report-entry.ts';
import type { BackupLsResult } from './list.ts';
import type { ListedSeries, ListedSeriesBackup } from './listed-series.ts';
import type { KeepReason } from '../../backups/retention.ts';

const REASON_TEXTS: Record<KeepReason, string> = {
  newest: 'newest',
  last: 'last',
  daily: 'daily',
  weekly: 'weekly',
  monthly: 'monthly',
  'included-files': 'has the included files',
  fall: 'revision or key count fell',
  'last-of-cluster': 'last with its cluster id',
  'other-cluster': 'two clusters may share the source',
  'first-marked': 'first of the failed runs',
  'newest-is-marked': 'the last run failed',
  future: 'dated in the future',
  'other-rules': 'other rules',
  'no-source': 'of an earlier release',
  'no-rule': 'no rule',
};

interface ListStyle {
  /** Whether to add the column with the decision of the rules. */
  showsRetention: boolean;
  /** The only source that was listed. */
  source: string | undefined;
}

export function listText(result: BackupLsResult, { showsRetention, source }: ListStyle): string {
  const { destination, series, otherCount } = result;
  const blocks = series.map((listed) => seriesText(listed, showsRetention));
  const ofSource = source === undefined ? '' : ` from source ${source}`;
  if (series.length === 0) blocks.push(`${escapeControls(`${destination}: no backups${ofSource}`)}\n`);
  if (otherCount > 0)
    blocks.push(
      stepLines(
        `Not listed: ${plural(otherCount, 'entry', 'entries')} that etcdkit backup did not write. To check all files`,
        sh`etcdkit verify ${argument(destination)} --summary`,
      ),
    );
  return blocks.join('\n');
}

export function seriesText({ clusterId, source, backups }: ListedSeries, showsRetention: boolean): string {
  const totalBytes = backups.reduce((sum, { sizeBytes }) => sum + (sizeBytes ?? 0), 0);
  const expiredCount = backups.filter(({ keptFor }) => keptFor.length === 0).length;
  const title = `cluster ${clusterId} from ${source ?? 'an earlier release'}`;
  const totals = [plural(backups.length, 'backup'), humanizeBytes(totalBytes)];
  if (showsRetention) totals.push(`${expiredCount} to prune`);
  const rows = [
    ['TIME (UTC)', 'REVISION', 'KEYS', 'SIZE', 'STATE', ...(showsRetention ? ['RETENTION'] : []), 'FILE'],
    ...backups.map((backup) => [
      backup.takenAt.slice(0, 19).replace('T', ' '),
      String(backup.revision),
      String(backup.keyCount),
      backup.sizeBytes === null ? '?' : humanizeBytes(backup.sizeBytes),
      backup.state,
      ...(showsRetention ? [retentionText(backup)] : []),
      basename(backup.path),
    ]),
  ];
  return `${title}: ${totals.join(', ')}\n${inColumns(rows)}`;
}

function retentionText({ keptFor }: ListedSeriesBackup): string {
  if (keptFor.length === 0) return 'PRUNE';
  return `keep: ${keptFor.map((reason) => REASON_TEXTS[reason]).join(', ')}`;
}

/** Returns one row for each backup. */
export const listEntries = ({ series }: BackupLsResult): ReportEntry[] =>
  series.flatMap(({ source, backups }) => backups.map((backup) => toRow({ source, ...backup })));

function hasPassed({ newestBackup, tooOld, alteredPaths, uncheckedPaths }: BackupLsResult): boolean {
  return newestBackup !== null && !tooOld && alteredPaths.length + uncheckedPaths.length === 0;
}

/** `result` is undefined if the destination cannot be listed. The label `check` keeps the samples apart from those of `verify`. */
export function listGauges(result: BackupLsResult | undefined, maxAgeMs: number | undefined): Gauge[] {
  const { series = [], newestBackup: newest } = result ?? {};
  const backups = series.flatMap((listed) => listed.backups);
  const sample = (value: number | boolean | null | undefined, labels = {}): GaugeSample[] =>
    value === undefined || value === null ? [] : [[{ check: 'ls', ...labels }, Number(value)]];
  return [
    checkGauge(
      'etcdkit_backups',
      BACKUP_MARKS.flatMap((state) =>
        sample(backups.filter((backup) => backup.state === state).length, { state }),
      ),
    ),
    checkGauge('etcdkit_backup_newest_good_timestamp_seconds', sample(toSeconds(newest?.takenAt ?? null))),
    checkGauge('etcdkit_backup_newest_good_size_bytes', sample(newest?.sizeBytes)),
    checkGauge('etcdkit_backup_newest_good_revision', sample(newest?.revision)),
    [
      'etcdkit_backup_series_newest_timestamp_seconds',
      'Time of the newest good backup of each series, or 0.',
      series.flatMap(({ clusterId: cluster, source, newestBackup: own }) =>
        source === null ? [] : sample(toSeconds(own?.takenAt ?? null), { cluster, source }),
      ),
    ],
    checkGauge('etcdkit_backup_max_age_seconds', sample(maxAgeMs && maxAgeMs / 1000)),
    checkGauge('etcdkit_backup_check_success', sample(result !== undefined && hasPassed(result))),
    checkGauge('etcdkit_backup_check_timestamp_seconds', sample(Math.floor(Date.now() / 1000))),
  ];
}
