/** Formats a summary of backups in the text format of Prometheus. docs/nightly.md lists the metrics. */
import { escapeControls } from '../../../bytes/text/go-text.ts';
import type { BackupSummary, CheckedBackup } from '../../../ops/snapshot/backup-summary.ts';

type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];
/** A gauge. It is omitted if its value is unknown. */
type Gauge = readonly [name: string, help: string, value: number | boolean | undefined | readonly Sample[]];

/** Returns the metrics. Every sample has the label `directory`, so that several checks can share a node exporter. */
export function backupMetrics(summary: BackupSummary, directory: string): string {
  return gaugesOf(summary)
    .flatMap(([name, help, value]) => {
      if (value === undefined) return [];
      const samples: readonly Sample[] = typeof value === 'object' ? value : [[{}, Number(value)]];
      if (samples.length === 0) return [];
      const lines = samples.map(
        ([labels, number]) => `${name}{${labelText({ directory, ...labels })}} ${number}\n`,
      );
      // A path that was given twice must not repeat a series.
      return [`# HELP ${name} ${help}\n`, `# TYPE ${name} gauge\n`, ...new Set(lines)];
    })
    .join('');
}

function gaugesOf(summary: BackupSummary): Gauge[] {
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

function labelText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${escapeControls(value).replaceAll(/["\\]/g, '\\$&')}"`)
    .join(',');
}
