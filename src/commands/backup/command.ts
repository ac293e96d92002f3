/** The `backup` command. */
import type { ToolError } from '../../errors.ts';
import { HOST_FLAGS } from '../../host/flags.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { type CommandSteps, defineOperation } from '../../ui/operation.ts';
import { writeNotice, writeReport } from '../../ui/output.ts';
import { METRICS_FLAGS } from '../../ui/print/metrics.ts';
import { CONNECTION_FLAGS } from '../../ui/shared-flags.ts';
import { runWithMetrics } from '../../ui/metrics-job.ts';
import type { BackupOptions } from './backup.ts';
import { backupGauges, backupText, followGauges } from './print.ts';
import { pruneCommand, RETENTION_FLAGS } from './retention-flags.ts';
import { SSE_FLAGS } from './sse.ts';
import type { BackupResult } from './take.ts';

const FLAGS = {
  ...RETENTION_FLAGS,
  source: { kind: 'text', text: 'Name of this job in its file names (default: a hash of the endpoints)' },
  compress: {
    kind: 'choice',
    words: ['gzip', 'zstd'],
    default: 'gzip',
    text: 'Compress with this method; zstd is faster, and its files are smaller',
  },
  'encrypt-to': {
    kind: 'list',
    keepsEmpty: true,
    text: 'Encrypt to this public key of age, age1…; may be repeated',
  },
  include: {
    kind: 'list',
    isVerbatim: true,
    text: 'Store this file or folder too, such as /etc/kubernetes/pki; may be repeated',
  },
  follow: { kind: 'boolean', text: "Keep running, and also store what the member's WAL commits" },
  interval: { kind: 'duration', text: 'With --follow, store the new writes this often (default: 10s)' },
  'backup-interval': { kind: 'duration', text: 'With --follow, take a backup this often (default: 1h)' },
  'data-dir': { kind: 'text', text: "With --follow, read this data directory (default: this host's)" },
  'wal-dir': { kind: 'text', text: 'With --follow, read the WAL in this directory' },
  ...SSE_FLAGS,
  ...HOST_FLAGS,
  ...CONNECTION_FLAGS,
  endpoints: {
    ...CONNECTION_FLAGS.endpoints,
    text: 'Use a healthy one of these members (env ETCDCTL_ENDPOINTS)',
  },
  'write-out': { ...METRICS_FLAGS['write-out'], isCommandOnly: true },
  output: { ...METRICS_FLAGS.output, isCommandOnly: true },
} as const satisfies Flags;

export const backupCommand = defineOperation({
  name: 'backup',
  summary: 'Store a verified snapshot in a directory or a bucket, and prune older ones',
  detail: [
    'Without --endpoints, it uses the etcd of this host.',
    'Takes a backup from the healthy endpoint with the highest revision, verifies it in TMPDIR, zeroes its free pages, compresses it, stores it atomically under a dated name, and reads it back.',
    'Only then does it prune. A backup stays if any --keep flag keeps it; without one, all stay. A run prunes only the backups of its source that were stored under the same --keep flags. For the others, run etcdkit backup prune.',
    'If an included file cannot be read or has the wrong encryption keys, or the endpoints have different histories, the backup is stored with -incomplete in its name, the run fails, and no unmarked backup is removed. If S3 does not confirm --sse, the mark is -unencrypted.',
    'To list the backups, run etcdkit backup ls. A folder that is named ls is ./ls.',
    'If the new backup has a lower revision than the previous one, or less than half of its keys, the run exits with 3. No run prunes the backups around the latest such fall, or around the one that lost the most keys. Two jobs can safely run at once.',
    'If a member sends nothing for 5 minutes, or for --timeout, the next endpoint is tried.',
    'With --follow, it runs on the host of a member until it is stopped. It stores the committed entries of the WAL as pieces, and a backup in each period and after each break in the WAL. --keep then counts periods, and any moment in them can be restored with --until. A cluster with logins needs --encrypt-to.',
    'With --include, the result is a bundle, which needs --encrypt-to. Every command reads it as a backup, and restore --all-members unpacks the files below its output.',
  ],
  operands: { usage: '<destination>', min: 1, max: 1, isNotInput: true, upstream: 'own' },
  flags: FLAGS,
  unusedFlags: ['identity'],
  examples: [
    ['backup /var/backups/etcd --keep 14', 'keep the last 14 backups of the etcd of this host'],
    ['backup /var/backups/etcd --keep-daily 14 --keep-monthly 12', 'keep backups by age'],
    ['backup s3://backups/etcd --follow --keep 24 --keep-daily 14', 'lose only seconds at a total loss'],
    ['backup /var/backups/etcd --endpoints 10.0.0.1:2379,10.0.0.2:2379', 'use a healthy member'],
    ['backup s3://backups/etcd/ --keep 14 --encrypt-to "$PUBLIC_KEY"', 'encrypt, and store in a bucket'],
    ['backup /var/backups/etcd --include /etc/kubernetes/pki --encrypt-to "$PUBLIC_KEY"', 'keep the CAs too'],
    ['backup /var/backups/etcd -w prometheus -o etcdkit-job.prom', 'write metrics for the node exporter'],
  ],
  callbacks: ['onFailure', 'onBackup', 'onStatus'],
  load: async () => (await import('./backup.ts')).backup,
  text: resultText,
  run,
});

/**
 * Stores a dated backup in a directory or at an `s3://` prefix, and prunes older ones. Throws `rpc.status`,
 * `backup.unhealthy`, `CorruptError` and `s3.` errors if no good backup was stored. A later error is not thrown, so
 * check `failure`. With `follow`, it runs until `signal` aborts, and then throws `interrupted`.
 */
export const backup = backupCommand.call;

function resultText(result: BackupResult, { operands, flags }: CommandCall<typeof FLAGS>): string {
  const rules = {
    keep: flags.keep,
    keepDaily: flags['keep-daily'],
    keepWeekly: flags['keep-weekly'],
    keepMonthly: flags['keep-monthly'],
  };
  return backupText(result, pruneCommand(operands[0]!, result.source, rules));
}

async function run(
  call: CommandCall<typeof FLAGS>,
  { perform, print }: CommandSteps<BackupOptions & { fromCommand?: { isCompatible: boolean } }, BackupResult>,
): Promise<void> {
  const { output, quiet, follow, 'write-out': format } = call.flags;
  const report = (result: BackupResult): void => {
    for (const warning of result.warnings) writeNotice(`Warning: ${warning}`);
    if (format !== 'prometheus') print(result);
    else if (output !== undefined && !quiet) writeReport(resultText(result, call));
  };
  let failure: ToolError | undefined;
  await runWithMetrics<BackupResult>(call, {
    inputs: [],
    async run(_, publish) {
      const result = await perform({
        fromCommand: { isCompatible: call.style.compat !== undefined },
        onFailure: (error) => (follow ? writeNotice(`Warning: ${error.message}`) : (failure = error)),
        onBackup: report,
        onStatus: (status) => publish(followGauges(status)),
      });
      report(result);
      return result;
    },
    gauges: backupGauges,
    failureGauges: () => backupGauges(undefined),
  });
  if (failure) throw failure;
}
