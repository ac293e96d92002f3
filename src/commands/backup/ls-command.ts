/** The `backup ls` command. */
import { timeText } from '../../base/text/time.ts';
import { ToolError } from '../../errors.ts';
import type { CommandCall } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { type CommandSteps, defineOperation } from '../../ui/operation.ts';
import { writeNotice } from '../../ui/output.ts';
import { METRICS_FLAGS } from '../../ui/print/metrics.ts';
import { runWithMetrics } from '../../ui/metrics-job.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { BackupLsOptions, BackupLsResult } from './list.ts';
import { listEntries, listGauges, listText } from './print-list.ts';
import { RETENTION_FLAGS } from './retention-flags.ts';

const FLAGS = {
  ...RETENTION_FLAGS,
  source: { kind: 'text', text: 'List only the backups of this source' },
  'max-age': SHARED_FLAGS['max-age'],
  'write-out': { ...METRICS_FLAGS['write-out'], isCommandOnly: true },
  output: { ...METRICS_FLAGS.output, isCommandOnly: true },
} as const satisfies Flags;

export const backupLsCommand = defineOperation({
  name: 'backup ls',
  summary: 'List the backups in a directory or a bucket, without a key or a download',
  detail: [
    'Shows each series, which is one cluster id and one source, with the time, revision, key count and size of its backups. It reads only the names; verify reads the content.',
    'With a --keep flag, it shows why each backup stays, or that the rules would prune it. It removes nothing. The next run of backup also counts its own backup.',
    'With --max-age, it exits with 1 if the newest usable backup of all series is older, and warns of each other series that is.',
  ],
  operands: { usage: '<destination>', min: 1, max: 1, isNotInput: true, upstream: 'own' },
  flags: FLAGS,
  unusedFlags: ['identity'],
  examples: [
    ['backup ls /var/backups/etcd', 'list the backups'],
    ['backup ls /var/backups/etcd --keep-daily 14', 'show what this rule would prune'],
    ['backup ls s3://backups/etcd --max-age 26h -w prometheus -o etcdkit-ls.prom', 'write metrics'],
  ],
  load: async () => (await import('./list.ts')).backupLs,
  text: (result, { flags, given }) =>
    listText(result, {
      showsRetention: Object.keys(RETENTION_FLAGS).some((name) => given.has(name)),
      source: flags.source,
    }),
  entries: listEntries,
  run,
});

/** Lists the backups that `backup` has stored in a directory or at an `s3://` prefix. An old one is no error, so check `tooOld`. Throws `io.` and `s3.` errors. */
export const backupLs = backupLsCommand.call;

async function run(
  call: CommandCall<typeof FLAGS>,
  { perform, print }: CommandSteps<BackupLsOptions, BackupLsResult>,
): Promise<void> {
  const { 'max-age': maxAgeMs, source, 'write-out': format } = call.flags;
  const result = await runWithMetrics<BackupLsResult>(call, {
    inputs: [],
    async run() {
      const listed = await perform();
      if (format !== 'prometheus') print(listed);
      for (const warning of listed.warnings) writeNotice(`Warning: ${warning}`);
      return listed;
    },
    gauges: (listed) => listGauges(listed, maxAgeMs),
    failureGauges: () => listGauges(undefined, maxAgeMs),
  });
  if (!result.tooOld) return;
  const { destination, newestBackup: newest } = result;
  const ofSource = source === undefined ? '' : ` from source ${source}`;
  const message = newest
    ? `the newest backup${ofSource} in ${destination}, of ${timeText(newest.takenAt)}, is older than ${flagText('max-age')} ${call.given.get('max-age')}`
    : `${destination} has no usable backup${ofSource}`;
  throw new ToolError('backup.too-old', message, {
    hint: 'read the log of the job that runs etcdkit backup',
  });
}
