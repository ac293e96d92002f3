/** The `backup ls` command. */
import { plural } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { step } from '../../base/text/step.ts';
import { timeText } from '../../base/text/time.ts';
import { CorruptError, ToolError } from '../../errors.ts';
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
  check: { kind: 'boolean', text: 'Read each backup and piece, and compare it with the digest in its name' },
  'max-age': SHARED_FLAGS['max-age'],
  'write-out': { ...METRICS_FLAGS['write-out'], isCommandOnly: true },
  output: { ...METRICS_FLAGS.output, isCommandOnly: true },
} as const satisfies Flags;

export const backupLsCommand = defineOperation({
  name: 'backup ls',
  summary: 'List the backups in a directory or a bucket, and check them without a key',
  detail: [
    'Shows each series, which is the backups of one source, with their time, revision, key count and size. It exits with 3 if a file has another size than its name says. With --check, it also compares the digest. Only verify reads the content.',
    'For the pieces of --follow, it shows the windows in which any moment can be restored, and the gaps. It exits with 3 if a piece of the kept periods is missing or altered. Of a long run of backups in a window, it prints the first and the last; -w table has all.',
    'With a --keep flag, it shows why each backup stays, or that a run with these flags would prune it. It removes nothing. The next run also counts its own backup.',
    'With --max-age, it exits with 1 if the newest usable backup of a series is older. If another series has a recent backup of that cluster, it only warns.',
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

/** Lists the backups that `backup` has stored in a directory or at an `s3://` prefix. An old or damaged one is no error, so check `tooOld`, `alteredPaths`, `uncheckedPaths` and `pieces.losses`. Throws `io.` and `s3.` errors. */
export const backupLs = backupLsCommand.call;

async function run(
  call: CommandCall<typeof FLAGS>,
  { perform, print }: CommandSteps<BackupLsOptions, BackupLsResult>,
): Promise<void> {
  const { 'max-age': maxAgeMs, 'write-out': format } = call.flags;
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
  const failure = findFailure(result, call);
  if (failure) throw failure;
}

function findFailure(result: BackupLsResult, call: CommandCall<typeof FLAGS>): ToolError | undefined {
  const { destination, alteredPaths, uncheckedPaths, pieces, tooOld } = result;
  const hint = step('to check their content', sh`etcdkit verify ${argument(destination)} --summary`);
  if (alteredPaths.length > 0) {
    const message = `${destination} has ${plural(alteredPaths.length, 'backup')} that changed after being stored`;
    return new CorruptError('backup.altered', message, {
      hint: 'fetch such a file again from another copy, or delete it',
    });
  }
  if (pieces && pieces.losses.length > 0) {
    const message = `${destination} has missing or altered pieces in ${plural(pieces.losses.length, 'place')}`;
    return new CorruptError('backup.pieces', message, {
      hint: 'fetch them again from another copy; otherwise this error ends when they expire',
    });
  }
  if (tooOld)
    return new ToolError('backup.too-old', describeAge(result, call), {
      hint: 'read the log of the job that runs etcdkit backup',
    });
  if (uncheckedPaths.length === 0) return undefined;
  const message = `not checked: ${plural(uncheckedPaths.length, 'backup')} of an earlier release, without a digest in the name`;
  return new ToolError('backup.unchecked', message, { hint });
}

function describeAge(
  { destination, series }: BackupLsResult,
  { flags, given }: CommandCall<typeof FLAGS>,
): string {
  const limit = `${flagText('max-age')} ${given.get('max-age')}`;
  if (series.length > 1) return `a series in ${destination} has no usable backup within ${limit}`;
  const ofSource = flags.source === undefined ? '' : ` from source ${flags.source}`;
  const newest = series[0]?.newestBackup;
  if (!newest) return `${destination} has no usable backup${ofSource}`;
  return `the newest backup${ofSource} in ${destination}, of ${timeText(newest.takenAt)}, is older than ${limit}`;
}
