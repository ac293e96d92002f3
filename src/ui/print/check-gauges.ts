/** The gauges that both `verify` and `backup ls` write. The node exporter rejects a metric that has two help texts. */
import type { Gauge } from './metrics.ts';

const HELP_TEXTS = {
  etcdkit_backups: 'Number of backups by state.',
  etcdkit_backup_newest_good_timestamp_seconds: 'Time of the newest good backup, or 0.',
  etcdkit_backup_newest_good_size_bytes: 'Size of the newest good backup.',
  etcdkit_backup_newest_good_revision: 'Revision of the newest good backup.',
  etcdkit_backup_max_age_seconds: 'Value of --max-age.',
  etcdkit_backup_check_success: 'Whether the check passed.',
  etcdkit_backup_check_timestamp_seconds: 'Time of the check.',
} as const;

/** Returns one of these gauges with its help text. */
export function checkGauge(name: keyof typeof HELP_TEXTS, value: Gauge[2]): Gauge {
  return [name, HELP_TEXTS[name], value];
}
