/** The `drill` command. */
import { findMemberDir } from '../../datadir/paths.ts';
import { UsageError } from '../../errors.ts';
import { isLocalDirectory } from '../../input/operand.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { runWithMetrics } from '../../ui/metrics-job.ts';
import { type CommandSteps, defineOperation } from '../../ui/operation.ts';
import { METRICS_FLAGS } from '../../ui/print/metrics.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { DrillOptions, DrillResult } from './drill.ts';
import { drillGauges, drillText } from './print.ts';

const FLAGS = {
  etcd: { kind: 'text', text: 'Start this etcd program instead of the bundled server' },
  output: {
    ...SHARED_FLAGS.output,
    text: 'Keep the data directory at this new path; with -w prometheus, the *.prom file',
  },
  'write-out': { ...METRICS_FLAGS['write-out'], isCommandOnly: true },
  'max-age': SHARED_FLAGS['max-age'],
  'start-timeout': { kind: 'duration', default: '10m', text: 'Wait this long for the server to answer' },
  exclude: SHARED_FLAGS.exclude,
  source: { kind: 'text', text: 'Use only the backups of this source in a folder' },
  'encryption-config': {
    ...SHARED_FLAGS['encryption-config'],
    text: 'Fail unless this file of the API server decrypts every live object',
  },
  until: SHARED_FLAGS.until,
  backups: SHARED_FLAGS.backups,
  'target-version': SHARED_FLAGS['target-version'],
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': SHARED_FLAGS['accept-loss'],
  'skip-hash-check': SHARED_FLAGS['skip-hash-check'],
} as const satisfies Flags;

export const drillCommand = defineOperation({
  name: 'drill',
  summary: 'Restore a backup, start a server on it, and read every key',
  detail: [
    'Restores the input as one member, without a revision bump and with authentication off. Starts a server on it, reads every key through the API, and compares their hash with that of the stored keys. Prints a record: the time, the host, the SHA-256 of the backup, the version of the server, and the time that the recovery took.',
    'Of a folder of backups, the newest is used. If the folder has several series, select one with --source. After a loss of data, name a backup. The member is written to TMPDIR and removed, unless -o is given. The input is not changed.',
    'With -w prometheus, -o names the file of metrics instead, which a failed drill replaces too. A backup that exceeds --max-age is still tried, and the exit code is 1.',
    'The server listens only on sockets in a private directory in TMPDIR, which is also its working directory.',
  ],
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['drill backup.db', 'use the bundled server'],
    [
      'drill s3://backups/etcd/ --etcd /usr/local/bin/etcd',
      'start real etcd on the newest backup in a bucket',
    ],
    ['drill backup.db -o drill.etcd', 'keep the data directory'],
    ['drill /backups --max-age 26h -w prometheus -o drill.prom', 'write metrics for the node exporter'],
  ],
  load: async () => (await import('./drill.ts')).drill,
  text: drillText,
  status: toExitStatus,
  run,
});

/**
 * Restores a backup, starts a server on it, and reads every key. Throws `drill.failed` if the server does not come up or
 * has other keys, and the errors of `restore`. A backup that exceeds `maxAge` is not an error: read `verdict`.
 */
export const drill = drillCommand.call;

function toExitStatus({ verdict }: DrillResult): ExitStatus {
  return verdict === 'comes-up' ? 'good' : 'failed';
}

async function run(
  call: CommandCall<typeof FLAGS>,
  { perform, print }: CommandSteps<DrillOptions, DrillResult>,
): Promise<ExitStatus> {
  const { output, quiet, 'write-out': format } = call.flags;
  if (format !== 'prometheus') {
    chooseFormat(call);
    if (output?.endsWith('.prom'))
      throw new UsageError('usage', `a file of metrics requires ${flagText('write-out')} prometheus`);
    return print(await perform());
  }
  const path = call.operands[0]!;
  const result = await runWithMetrics<DrillResult>(call, {
    inputs: [{ path, isFolder: isLocalDirectory(path) && findMemberDir(path) === undefined }],
    async run() {
      const drilled = await perform({ output: undefined });
      const isPlainSuccess = drilled.verdict === 'comes-up' && drilled.warnings.length === 0;
      // If the metrics go to a file, stdout has the record, for the log of the job.
      if (output !== undefined && !(quiet && isPlainSuccess)) writeVerdicts(call, drillText(drilled));
      return drilled;
    },
    gauges: drillGauges,
    failureGauges: () => drillGauges(undefined),
  });
  return toExitStatus(result);
}
