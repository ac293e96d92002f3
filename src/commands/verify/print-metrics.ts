/** The metrics of a summary of backups. docs/reference/metrics.md lists them. */
import { operandDirectory } from '../../input/operand.ts';
import { checkGauge } from '../../ui/print/check-gauges.ts';
import { type Gauge, type GaugeSample, toSeconds } from '../../ui/print/metrics.ts';
import { toSeriesRow } from './print-summary.ts';
import type { VerifyResult } from './result.ts';
import type { VerifiedSeries } from './series-row.ts';
import { BACKUP_STATES, type BackupState } from './states.ts';

const countIn = ({ goodCount, failures }: VerifiedSeries, wanted: BackupState): number =>
  wanted === 'good' ? goodCount : failures.filter(({ state }) => state === wanted).length;

/** Returns one set of samples for each series. In a fleet, each set has the folder of its series as `directory`. */
export function summaryGauges(result: VerifyResult): Gauge[] {
  const { fleet, maxAgeMs } = result;
  const rows = fleet
    ? fleet.series.map((series) => ({ series, own: { directory: operandDirectory(series.path) } }))
    : [{ series: toSeriesRow('', result), own: {} }];
  const each = (read: (series: VerifiedSeries) => GaugeSample[] | number | boolean | null): GaugeSample[] =>
    rows.flatMap(({ series, own }): GaugeSample[] => {
      const value = read(series) ?? [];
      if (typeof value !== 'object') return [[own, Number(value)]];
      return value.map(([labels, number]) => [{ ...own, ...labels }, number]);
    });
  return [
    checkGauge(
      'etcdkit_backups',
      each((series) => BACKUP_STATES.map((state) => [{ state }, countIn(series, state)])),
    ),
    [
      'etcdkit_backup_failed',
      'Set to 1 for each backup that is not good.',
      each(({ failures }) => failures.map(({ path, state }) => [{ file: path, state }, 1])),
    ],
    [
      'etcdkit_backup_skipped_files',
      'Number of skipped directory entries.',
      each(({ skippedCount }) => skippedCount),
    ],
    [
      'etcdkit_backup_newest_timestamp_seconds',
      'Time of the newest backup, or 0.',
      each(({ newestAt }) => toSeconds(newestAt)),
    ],
    checkGauge(
      'etcdkit_backup_newest_good_timestamp_seconds',
      each(({ newestGoodAt }) => toSeconds(newestGoodAt)),
    ),
    checkGauge(
      'etcdkit_backup_newest_good_size_bytes',
      each(({ sizeBytes }) => sizeBytes),
    ),
    checkGauge(
      'etcdkit_backup_newest_good_revision',
      each(({ revision }) => revision),
    ),
    [
      'etcdkit_backup_revision_advanced',
      'Whether that revision is above the previous one.',
      each(({ advanced }) => advanced),
    ],
    checkGauge(
      'etcdkit_backup_max_age_seconds',
      each(() => (maxAgeMs === null ? null : maxAgeMs / 1000)),
    ),
    checkGauge(
      'etcdkit_backup_check_success',
      each(({ verdict }) => verdict === 'good'),
    ),
    checkGauge(
      'etcdkit_backup_check_timestamp_seconds',
      each(({ checkedAt }) => toSeconds(checkedAt)),
    ),
  ];
}
