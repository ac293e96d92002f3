/** The metrics of a summary of backups. docs/reference/metrics.md lists them. */
import type { BackupSummary, CheckedBackup } from './backup-summary.ts';
import type { Gauge } from '../../ui/print/metrics.ts';

export function summaryGauges(summary: BackupSummary): Gauge[] {
  const { backups, counts, newest, newestGood, maxAgeMs } = summary;
  const secondsOf = (backup: CheckedBackup | undefined): number =>
    Math.floor((backup?.modifiedMs ?? 0) / 1000);
  const failed = backups.filter(({ state }) => state !== 'good');
  return [
    [
      'etcdkit_backups',
      'Number of backups by state.',
      Object.entries(counts).map(([state, count]) => [{ state }, count]),
    ],
    [
      'etcdkit_backup_failed',
      'Set to 1 for each backup that is not good.',
      failed.map(({ path, state }) => [{ file: path, state }, 1]),
    ],
    ['etcdkit_backup_skipped_files', 'Number of skipped directory entries.', summary.skipped.length],
    ['etcdkit_backup_newest_timestamp_seconds', 'Time of the newest backup, or 0.', secondsOf(newest)],
    [
      'etcdkit_backup_newest_good_timestamp_seconds',
      'Time of the newest good backup, or 0.',
      secondsOf(newestGood),
    ],
    ['etcdkit_backup_newest_good_size_bytes', 'Size of the newest good backup.', newestGood?.sizeBytes],
    ['etcdkit_backup_newest_good_revision', 'Revision of the newest good backup.', newestGood?.revision],
    [
      'etcdkit_backup_revision_advanced',
      'Whether that revision is above the previous one.',
      summary.hasAdvanced,
    ],
    ['etcdkit_backup_max_age_seconds', 'Value of --max-age.', maxAgeMs && maxAgeMs / 1000],
    ['etcdkit_backup_check_success', 'Whether the check passed.', summary.outcome === 'good'],
    ['etcdkit_backup_check_timestamp_seconds', 'Time of the check.', Math.floor(summary.checkedMs / 1000)],
  ];
}
