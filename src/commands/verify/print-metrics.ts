/** The metrics of a summary of backups. docs/reference/metrics.md lists them. */
import type { Gauge } from '../../ui/print/metrics.ts';
import { countState, toState, worstFirst } from './print-summary.ts';
import type { VerifyResult } from './result.ts';
import { BACKUP_STATES } from './states.ts';

const toSeconds = (time?: string | null): number => (time ? Math.floor(Date.parse(time) / 1000) : 0);

export function summaryGauges(result: VerifyResult): Gauge[] {
  const { inputs, maxAgeMs } = result;
  const newest = inputs.find(({ path }) => path === result.newest);
  const newestGood = inputs.find(({ path }) => path === result.newestGood);
  const failed = worstFirst(inputs.filter(({ verdict }) => verdict !== 'good'));
  return [
    [
      'etcdkit_backups',
      'Number of backups by state.',
      BACKUP_STATES.map((state) => [{ state }, countState(result, state)]),
    ],
    [
      'etcdkit_backup_failed',
      'Set to 1 for each backup that is not good.',
      failed.map((input) => [{ file: input.path, state: toState(input) }, 1]),
    ],
    ['etcdkit_backup_skipped_files', 'Number of skipped directory entries.', result.skipped.length],
    [
      'etcdkit_backup_newest_timestamp_seconds',
      'Time of the newest backup, or 0.',
      toSeconds(newest?.modifiedAt),
    ],
    [
      'etcdkit_backup_newest_good_timestamp_seconds',
      'Time of the newest good backup, or 0.',
      toSeconds(newestGood?.modifiedAt),
    ],
    [
      'etcdkit_backup_newest_good_size_bytes',
      'Size of the newest good backup.',
      newestGood?.sizeBytes ?? undefined,
    ],
    [
      'etcdkit_backup_newest_good_revision',
      'Revision of the newest good backup.',
      newestGood?.facts.revision ?? undefined,
    ],
    [
      'etcdkit_backup_revision_advanced',
      'Whether that revision is above the previous one.',
      result.advanced ?? undefined,
    ],
    [
      'etcdkit_backup_max_age_seconds',
      'Value of --max-age.',
      maxAgeMs === null ? undefined : maxAgeMs / 1000,
    ],
    ['etcdkit_backup_check_success', 'Whether the check passed.', result.verdict === 'good'],
    ['etcdkit_backup_check_timestamp_seconds', 'Time of the check.', toSeconds(result.checkedAt)],
  ];
}
