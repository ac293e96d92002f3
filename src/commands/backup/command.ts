/** The `backup` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { formatId } from '../../format/ids.ts';
import { locationOf } from '../../input/operand.ts';
import { BACKUP_FLAGS, backupJobEntry, runBackup } from './options.ts';
import type { BackupReport } from './backup.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { type Flags } from '../../ui/flags.ts';
import { writeNotice, writeReport } from '../../ui/output.ts';
import { formatOrMetrics, type Gauge, METRICS_FLAGS, metricsText } from '../../ui/print/metrics.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { labeledLine } from '../../ui/print/text.ts';

const FLAGS = {
  ...BACKUP_FLAGS,
  ...METRICS_FLAGS,
} as const satisfies Flags;

export const backup = defineCommand({
  name: 'backup',
  summary: 'Store a verified backup in a directory or a bucket, and prune older ones',
  detail:
    'Without --endpoints, it uses the etcd of this host. Takes a backup from the healthy endpoint with the highest revision, verifies and compresses it in TMPDIR, stores it atomically under a dated name, and reads it back. Only then does --keep remove older backups: only files that this command has named, and only those of this cluster. If the revision has fallen, or the key count by more than half, that run exits with 3, and the backups on both sides stay until you delete them. Two jobs at once are safe.',
  operands: { usage: '<destination>', min: 1, max: 1, isNotInput: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['backup /var/backups/etcd --keep 14', 'keep the last 14 backups of the etcd of this host'],
    ['backup /var/backups/etcd --endpoints 10.0.0.1:2379,10.0.0.2:2379', 'use a healthy member'],
    ['backup s3://backups/etcd/ --keep 14 --encrypt-to "$PUBLIC_KEY"', 'encrypt, and store in a bucket'],
    ['backup /var/backups/etcd -w prometheus -o etcdkit-job.prom', 'write metrics for the node exporter'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<void> {
  const { flags } = call;
  const destination = call.operands[0]!;
  const format = formatOrMetrics(call);
  const file = flags.output === undefined ? undefined : await import('../../output/metrics-file.ts');
  file?.assertMetricsPath(flags.output!, []);
  const context = await call.context();
  const writeMetrics = (report: BackupReport | undefined): void => {
    const text = metricsText(jobGauges(report), locationOf(destination));
    if (file) file.writeMetricsFile(flags.output!, text, context);
    else if (format === 'prometheus') writeReport(text);
  };

  const report = await runBackup(destination, call, context).catch((error: unknown) => {
    try {
      writeMetrics(undefined);
    } catch (failure) {
      context.log.warn({ error: failure }, 'cannot write the metrics');
    }
    throw error;
  });
  for (const warning of report.warnings) writeNotice(`Warning: ${warning}`);
  if (format === 'simple' || file) writeReport(jobText(report));
  else if (format !== 'prometheus')
    choosePrinter({ ...call, flags: { ...flags, 'write-out': format } })({
      entries: [backupJobEntry(report)],
    });
  writeMetrics(report);
  if (report.failure) throw report.failure;
}

function jobText(report: BackupReport): string {
  const { path, endpoint, revision, keyCount, sizeBytes, pruned, keptCount, tookMs } = report;
  const content = `revision ${revision}, ${plural(keyCount, 'key')}, ${humanizeBytes(sizeBytes)}`;
  return [
    `stored ${escapeControls(path)}\n`,
    labeledLine('backup', `${content}, verified and read back`),
    labeledLine('from', `${endpoint}, cluster ${formatId(report.clusterId)}`),
    ...pruned.map((one) => labeledLine('removed', one)),
    labeledLine('kept', `${plural(keptCount, 'backup')} of this cluster`),
    labeledLine('took', `${(tookMs / 1000).toFixed(1)}s`),
  ].join('');
}

/** `report` is undefined if no good backup was stored. */
function jobGauges(report: BackupReport | undefined): Gauge[] {
  const hasRegressed = report && report.failure?.code === 'backup.regressed';
  return [
    ['etcdkit_backup_job_success', 'Whether the job passed.', report !== undefined && !report.failure],
    ['etcdkit_backup_job_timestamp_seconds', 'Time at which the job ended.', Math.floor(Date.now() / 1000)],
    [
      'etcdkit_backup_job_duration_seconds',
      'Duration of the job.',
      report && Math.round(report.tookMs) / 1000,
    ],
    ['etcdkit_backup_job_size_bytes', 'Size of the stored backup.', report?.sizeBytes],
    ['etcdkit_backup_job_revision', 'Revision of the stored backup.', report?.revision],
    ['etcdkit_backup_job_regressed', 'Whether the revision or the key count fell.', hasRegressed],
    ['etcdkit_backup_job_kept', 'Number of backups of the cluster that remain.', report?.keptCount],
    ['etcdkit_backup_job_pruned', 'Number of backups that the job removed.', report?.pruned.length],
  ];
}
