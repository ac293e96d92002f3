/** The `snapshot restore` command. */
import { UsageError } from '../../errors.ts';
import { RESTORE_FLAGS, restoreJson, runRestore } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeReport } from '../../ui/output.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { ETCDUTL_TRAITS } from '../../ui/style.ts';
import { restoreEntries, restoreText } from './print.ts';

const FLAGS = {
  ...RESTORE_FLAGS,
  verbose: SHARED_FLAGS.verbose,
  'initial-memory-map-size': {
    kind: 'integer',
    min: 0,
    text: 'Do nothing; accepted for compatibility with etcdutl',
  },
} as const satisfies Flags;

type RestoreCall = CommandCall<typeof FLAGS>;

export const restore = defineCommand({
  name: 'snapshot restore',
  summary: 'Restore a backup to the data directory of a new cluster',
  detail:
    'Checks the data while copying it, writes under a temporary name, verifies the result and then renames it. A failed run leaves nothing behind. The target directory must be absent or empty. A stopped member or a damaged file is recovered first, as by etcdkit recover, and refused if data would be lost. If one run makes the whole cluster, the token is random, and the revision of Kubernetes data is raised by auto: to 1,000,000,000 above the highest revision of any input. One member of several, and --compat, keep the defaults of etcdutl. Without --all-members, --name and --initial-cluster, the result is one member on localhost. The printed steps are those of this host. On a server of k3s or RKE2, it checks the token, writes a plain backup with a raised revision to the directory of --all-members or the current one, and prints the steps that reset the cluster to it.',
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  ignoresConnection: true,
  isHashed: true,
  examples: [
    ['snapshot restore backup.db --all-members out', 'restore every member that the backup lists'],
    [
      'snapshot restore backup.db --all-members out --old-data-dir /var/lib/etcd',
      'also raise the revision above that of the directory that is replaced',
    ],
    ['snapshot restore b.db --all-members out --initial-cluster "$CLUSTER"', 'restore to other members'],
    [
      'snapshot restore b.db --name a --initial-cluster "$CLUSTER" --initial-cluster-token "$NEW"',
      'restore one member to a.etcd; repeat on each host with its own name',
    ],
    ['snapshot restore backup.db --data-dir new.etcd', 'restore one member on localhost'],
    [
      'snapshot restore /var/lib/etcd --all-members out --keep-tail',
      'restore from a surviving member after quorum loss',
    ],
    [
      'snapshot restore backup.db --all-members out --dry-run',
      'check the backup and show the result without writing',
    ],
  ],
  run,
});

async function run(call: RestoreCall): Promise<void> {
  // etcdutl prints nothing here and ignores the output format.
  const print = call.style.compat ? undefined : choosePrinter(call);
  assertDataDir(call);
  const context = await call.context();
  const etcdutl = call.style.compat && { initialMemoryMapSizeBytes: call.flags['initial-memory-map-size'] };
  const report = await runRestore(call.operands[0]!, call, context, etcdutl);
  const format = call.flags['write-out'];
  const isJson = format === 'json' || format === 'jsonl';
  const printsWarnings = print && (format === 'simple' || isJson);
  if (!printsWarnings) for (const warning of report.warnings) context.log.warn({}, warning);
  if (print || report.isDryRun) {
    if (isJson) writeReport(`${encodeJson(restoreJson(report))}\n`);
    else if (format === 'simple' || !print)
      writeReport(restoreText(report, { isVerbose: call.flags.verbose }));
    else print({ entries: restoreEntries(report), isList: true });
  }
  const { assertSpace } = await import('./restore.ts');
  assertSpace(report.space);
}

function assertDataDir({ flags, style }: RestoreCall): void {
  const requiresDataDir = style.compat !== undefined && ETCDUTL_TRAITS[style.compat].requiresDataDir;
  if (requiresDataDir && flags['data-dir'] === undefined && flags['all-members'] === undefined) {
    throw new UsageError('usage', `snapshot restore needs ${flagText('data-dir')}`, {
      upstream: 'required flag(s) "data-dir" not set',
    });
  }
}
