/** The text, the rows and the metrics of `backup ls`. */
import { basename } from 'node:path';
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { BACKUP_MARKS } from '../../input/backup-name.ts';
import { type Gauge, type GaugeSample, toSeconds } from '../../ui/print/metrics.ts';
import { stepLines } from '../../ui/print/text.ts';
import { type ReportEntry, toEntry } from '../../ui/report-entry.ts';
import type { BackupLsResult, ListedSeries, ListedSeriesBackup } from './list.ts';
import type { KeepReason } from './retention.ts';

const REASON_TEXTS: Record<KeepReason, string> = {
  newest: 'newest',
  last: 'last',
  daily: 'daily',
  weekly: 'weekly',
  monthly: 'monthly',
  'included-files': 'has the included files',
  fall: 'beside a fall',
  'first-marked': 'first of its mark',
  'newest-is-marked': 'the last run failed',
  future: 'dated in the future',
  'no-source': 'of an earlier release',
  'no-rule': 'no rule',
};

/** `showsRetention` adds the column with the decision of the rules. */
export function listText(result: BackupLsResult, showsRetention: boolean): string {
  const { destination, series, otherCount } = result;
  const blocks = series.map((one) => seriesText(one, showsRetention));
  if (series.length === 0) blocks.push(`${escapeControls(destination)}: no backups\n`);
  if (otherCount > 0)
    blocks.push(
      stepLines(
        `Not listed: ${plural(otherCount, 'entry', 'entries')} that backup has not named. To check all files`,
        sh`etcdkit verify ${argument(destination)} --summary`,
      ),
    );
  return blocks.join('\n');
}

function seriesText({ clusterId, source, backups }: ListedSeries, showsRetention: boolean): string {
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
  const widths = rows[0]!.map((_, at) => rows.reduce((width, row) => Math.max(width, row[at]!.length), 0));
  const lines = rows.map(
    (row) =>
      `  ${row
        .map((cell, at) => cell.padEnd(widths[at]!))
        .join('  ')
        .trimEnd()}\n`,
  );
  return `${title}: ${totals.join(', ')}\n${lines.join('')}`;
}

function retentionText({ keptFor }: ListedSeriesBackup): string {
  if (keptFor.length === 0) return 'PRUNE: no rule keeps it';
  return `keep: ${keptFor.map((reason) => REASON_TEXTS[reason]).join(', ')}`;
}

/** Returns one row for each backup. */
export const listEntries = ({ series }: BackupLsResult): ReportEntry[] =>
  series.flatMap(({ clusterId, source, backups }) =>
    backups.map((backup) => toEntry({ clusterId, source, ...backup })),
  );

/** `result` is undefined if the destination cannot be listed. The label `check` keeps the samples apart from those of `verify`. */
export function listGauges(result: BackupLsResult | undefined, maxAgeMs: number | undefined): Gauge[] {
  const { series = [], newestBackup: newest } = result ?? {};
  const backups = series.flatMap((one) => one.backups);
  const one = (value: number | boolean | null | undefined, labels = {}): GaugeSample[] =>
    value === undefined || value === null ? [] : [[{ check: 'ls', ...labels }, Number(value)]];
  return [
    [
      'etcdkit_backups',
      'Number of backups by state.',
      BACKUP_MARKS.flatMap((state) =>
        one(backups.filter((backup) => backup.state === state).length, { state }),
      ),
    ],
    [
      'etcdkit_backup_newest_good_timestamp_seconds',
      'Time of the newest good backup, or 0.',
      one(toSeconds(newest?.takenAt ?? null)),
    ],
    ['etcdkit_backup_newest_good_size_bytes', 'Size of the newest good backup.', one(newest?.sizeBytes)],
    ['etcdkit_backup_newest_good_revision', 'Revision of the newest good backup.', one(newest?.revision)],
    [
      'etcdkit_backup_series_newest_timestamp_seconds',
      'Time of the newest good backup of each cluster and source, or 0.',
      series.flatMap(({ clusterId: cluster, source, newestBackup: own }) =>
        source === null ? [] : one(toSeconds(own?.takenAt ?? null), { cluster, source }),
      ),
    ],
    ['etcdkit_backup_max_age_seconds', 'Value of --max-age.', one(maxAgeMs && maxAgeMs / 1000)],
    ['etcdkit_backup_check_success', 'Whether the check passed.', one(Boolean(newest) && !result?.tooOld)],
    ['etcdkit_backup_check_timestamp_seconds', 'Time of the check.', one(Math.floor(Date.now() / 1000))],
  ];
}
