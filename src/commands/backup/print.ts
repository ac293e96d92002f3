/** The text and the metrics of `backup`. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes, plural } from '../../base/text/humanize.ts';
import { option, sh, type ShellText } from '../../base/text/shell.ts';
import { describeNeeds } from '../../check/kube-needs.ts';
import type { Gauge } from '../../ui/print/metrics.ts';
import { labeledLine, stepLines } from '../../ui/print/text.ts';
import type { FollowStatus } from './follow/types.ts';
import type { BackupResult } from './take.ts';

export const oldVersionsLine = (): string =>
  labeledLine('versions', 'old versions stay until a lifecycle rule of the bucket expires them');

/** `prune` is the command that applies the rules of this run to all backups of its source. */
export function backupText(result: BackupResult, prune: ShellText): string {
  const { output, endpoint, revision, keyCount, sizeBytes, prunedPaths, keptCount } = result;
  const content = `revision ${revision}, ${plural(keyCount, 'key')}, ${humanizeBytes(sizeBytes)}`;
  const needs = describeNeeds(result.kubernetes);
  return [
    `stored ${escapeControls(output)}\n`,
    labeledLine('backup', `${content}, verified and read back`),
    labeledLine('from', `${endpoint}, cluster ${result.clusterId}`),
    result.includedCount > 0 ? labeledLine('included', plural(result.includedCount, 'file')) : '',
    needs ? labeledLine('needs', needs) : '',
    ...prunedPaths.map((path) => labeledLine('removed', path)),
    result.hasOldVersions ? oldVersionsLine() : '',
    labeledLine('kept', `${plural(keptCount, 'backup')} from source ${result.source}`),
    otherRulesLines(result, prune),
    missingPathsLines(result),
  ].join('');
}

function otherRulesLines({ otherRulesCount }: BackupResult, prune: ShellText): string {
  if (otherRulesCount === 0) return '';
  const count = plural(otherRulesCount, 'backup');
  return stepLines(
    `Not pruned: ${count} from runs with other --keep flags, or from an earlier release. Unless another job still keeps them, apply these flags to them too`,
    prune,
  );
}

function missingPathsLines({ missingPaths, output }: BackupResult): string {
  if (missingPaths.length === 0) return '';
  const flags = missingPaths.map((path) => option('include', path));
  if (!output.endsWith('.age')) flags.push(option('encrypt-to', 'AGE-PUBLIC-KEY'));
  return stepLines(
    'On a new host, the cluster also needs its CAs and keys. To store them too, add',
    sh`${flags}`,
  );
}

/** `result` is undefined if no good backup was stored. */
export function backupGauges(result: BackupResult | undefined, endMs = Date.now()): Gauge[] {
  const hasRegressed = result && result.failure === 'backup.regressed';
  return [
    ['etcdkit_backup_job_success', 'Whether the job passed.', result !== undefined && !result.failure],
    ['etcdkit_backup_job_timestamp_seconds', 'Time at which the job ended.', Math.floor(endMs / 1000)],
    ['etcdkit_backup_job_duration_seconds', 'Duration of the job.', result && result.tookMs / 1000],
    ['etcdkit_backup_job_size_bytes', 'Size of the stored backup.', result?.sizeBytes],
    ['etcdkit_backup_job_revision', 'Revision of the stored backup.', result?.revision],
    ['etcdkit_backup_job_regressed', 'Whether the revision or the key count fell.', hasRegressed],
    ['etcdkit_backup_job_kept', 'Number of backups of the series that remain.', result?.keptCount],
    ['etcdkit_backup_job_pruned', 'Number of backups that the job removed.', result?.prunedPaths.length],
  ];
}

/** The gauges of the last backup, and those of the pieces. */
export function followGauges({ lagMs, storesPieces, backup, backupAt, failure }: FollowStatus): Gauge[] {
  const hasEnded = backupAt !== null || failure !== null;
  return [
    ...(hasEnded ? backupGauges(backup ?? undefined, backup ? Date.parse(backupAt!) : undefined) : []),
    ['etcdkit_follow_lag_seconds', 'Age of the oldest write that may not be stored.', lagMs / 1000],
    [
      'etcdkit_follow_timestamp_seconds',
      'Time at which the lag was measured.',
      Math.floor(Date.now() / 1000),
    ],
    ['etcdkit_follow_stores_pieces', 'Whether the job may store the WAL.', storesPieces],
  ];
}
