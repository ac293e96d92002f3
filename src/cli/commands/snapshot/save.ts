/** The `snapshot save` command. */
import { UsageError } from '../../../errors.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import { askedOrHostCluster, onlyMember } from '../../connection-flags.ts';
import { type Flags, flagText } from '../../../library/flags.ts';
import { writeReport } from '../../output.ts';
import { choosePrinter } from '../../print/printer.ts';
import { writeVerdicts } from '../../print/verdict-colours.ts';
import { CONNECTION_FLAGS, HOST_FLAGS, SHARED_FLAGS } from '../../../library/shared-flags.ts';
import { parseTargetVersion } from '../../target-version.ts';
import { saveEntry, saveText } from './save-printer.ts';
import { fetchEntry, fetchText } from './save-server-printer.ts';

const FLAGS = {
  ...CONNECTION_FLAGS,
  ...HOST_FLAGS,
  'data-dir': SHARED_FLAGS['data-dir'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the backup to this new file; - is stdout, and .gz is gzip',
  },
  'target-version': SHARED_FLAGS['target-version'],
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  'keep-tail': SHARED_FLAGS['keep-tail'],
  'accept-loss': { kind: 'boolean', text: 'Save what is left, even if the last writes of the WAL are lost' },
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

type SaveCall = CommandCall<typeof FLAGS>;

export const save = defineCommand({
  name: 'snapshot save',
  summary: 'Save a backup from a running server or a stopped member',
  detail:
    'With --output, the argument is the data directory of a stopped member. Without it, the argument names the backup, as with etcdctl. Without --endpoints and a directory, the etcd of this host is saved. The backup appears only after it has been verified; for stdout, it is staged in TMPDIR until then. The database of a stopped member lags behind its WAL, so a plain copy of member/snap/db loses the last acknowledged writes. This command checks every WAL record and applies it as a server would. If the cluster has other voting members, the last writes may not be known to be committed; the command then needs --keep-tail or --accept-loss. The data directory is not changed.',
  operands: { usage: '[dir|output]', min: 0, max: 1, flags: ['output', 'data-dir'], upstream: 'own' },
  flags: FLAGS,
  required: ['output'],
  examples: [
    ['snapshot save --endpoints http://127.0.0.1:2379 -o backup.db', 'save a running server'],
    ['snapshot save --endpoints http://127.0.0.1:2379 -o backup.db.gz', 'compress the backup'],
    ['snapshot save /var/lib/etcd -o backup.db', 'save a member that was killed or lost its quorum'],
    [
      'snapshot save /var/lib/etcd --wal-dir /wal -o backup.db',
      'save a member whose WAL is on a separate disk',
    ],
  ],
  run,
});

async function run(call: SaveCall): Promise<void> {
  const print = choosePrinter(call);
  const isSimple = call.flags['write-out'] === 'simple';
  const { 'data-dir': dataDir, 'wal-dir': walDir, endpoints } = call.flags;
  const output = call.flags.output!;
  const targetVersion = parseTargetVersion(call.flags['target-version']);
  const {
    'ignore-cluster-id': isClusterIdIgnored,
    'keep-tail': keepsTail,
    'accept-loss': acceptsLoss,
  } = call.flags;
  const { saveSnapshot } = await import('../../../ops/snapshot/save.ts');
  if (dataDir !== undefined && endpoints.length === 0) {
    const context = await call.context();
    const report = await saveSnapshot(
      { dataDir, walDir, output, targetVersion, isClusterIdIgnored, keepsTail, acceptsLoss },
      context,
    );
    if (!isSimple) for (const warning of report.warnings) context.log.warn({ path: dataDir }, warning);
    if (isSimple) writeVerdicts(call, saveText(report, { isVerbose: call.flags.verbose }));
    else print({ entries: [saveEntry(report)] });
    return;
  }
  const server = dataDir === undefined ? onlyMember(await askedOrHostCluster(call)) : undefined;
  if (server === undefined) {
    throw new UsageError(
      'usage.arguments',
      `snapshot save takes either ${flagText('endpoints')} or ${flagText('data-dir')}`,
      { hint: 'use the endpoint of a running server, or the data directory of a stopped one' },
    );
  }
  for (const name of [
    'wal-dir',
    'target-version',
    'ignore-cluster-id',
    'keep-tail',
    'accept-loss',
    'verbose',
  ] as const)
    if (call.flags[name])
      throw new UsageError('usage.arguments', `${flagText(name)} requires ${flagText('data-dir')}`);
  const { fetchSnapshot } = await import('../../../ops/snapshot/fetch.ts');
  const { warnWithoutLeader } = await import('../../../ops/backup/member.ts');
  const context = await call.context();
  const report = await fetchSnapshot({ ...server, output }, context);
  await warnWithoutLeader(server, context);
  if (isSimple) writeReport(fetchText(report));
  else print({ entries: [fetchEntry(report)] });
}
