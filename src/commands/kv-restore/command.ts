/** The `kv restore` command. */
import { argument, joinedOption, option, sh, type ShellText, withOperands } from '../../base/text/shell.ts';
import { isLocalDirectory } from '../../input/operand.ts';
import { KV_RESTORE_FLAGS, readRestoreKeysOptions, restoredKeysEntry } from './options.ts';
import type { KeysPreview } from './plan.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeError, writeReport } from '../../ui/output.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { dryRunText, keysBesideTable, type NextRun, previewText, restoredKeysText } from './print.ts';

export const restore = defineCommand({
  name: 'kv restore',
  summary: 'Write keys from a file back into a running cluster',
  detail:
    'Prints a preview against the live keys, and then writes in small transactions. By default no existing key is overwritten. --dry-run prints the command for the real run, with the reviewed revision as its guard. After an interruption, run the same command again. At the end, every selected key is read. Exits with 0 only if each is equal, was named as kept, or was changed by a client after this run wrote it. Exits with 4 if another client changed a key first, and with 1 if a key is missing for another reason, such as its size.',
  operands: { usage: '<file|dir> <key>', min: 2, max: 2, areKeys: true, upstream: 'own' },
  flags: KV_RESTORE_FLAGS,
  examples: [
    [
      'kv restore backup.db app/ --prefix --endpoints 127.0.0.1:2379 --dry-run',
      'preview the restore of a prefix',
    ],
    ['kv restore backup.db app/ --prefix --endpoints 127.0.0.1:2379', 'bring back the deleted keys'],
    [
      'kv restore backup.db mode --rev 1200 --if unchanged --endpoints etcd:2379 --dry-run',
      'review setting a key back to an earlier value',
    ],
  ],
  run,
});

async function run(call: CommandCall<typeof KV_RESTORE_FLAGS>): Promise<ExitStatus> {
  const { operands } = call;
  const [path, key] = [operands[0]!, operands[1]!];
  const print = choosePrinter(call);
  const format = formatOf(call);
  const isSimple = format === 'simple';
  const context = await call.context();
  const options = await readRestoreKeysOptions(key, call, context);
  const { restoreKeys } = await import('./kv-restore.ts');
  const report = await restoreKeys(
    path,
    { ...options, onPreview: (preview) => isSimple && writeReport(previewText(preview, path, options)) },
    context,
  );
  const next = options.isDryRun ? nextRun(call, report.preview) : undefined;
  if (isSimple) writeReport(next ? dryRunText(next) : restoredKeysText(report, options));
  else print({ entries: [restoredKeysEntry(report, options, next)] });
  if (format === 'table' || format === 'fields') writeError(keysBesideTable(report, next));
  if (report.missed.length === 0) return 'good';
  return report.missed.every(({ reason }) => reason === 'conflict') ? 'refused' : 'failed';
}

/** Returns the command that writes what a dry run has shown. It never contains a password. */
function nextRun(
  { flags, given, operands }: CommandCall<typeof KV_RESTORE_FLAGS>,
  preview: KeysPreview,
): NextRun {
  const [path, key] = [operands[0]!, operands[1]!];
  const values = new Map(given);
  const notes: string[] = [];
  values.delete('dry-run');
  // The parser has turned it into --write-out.
  values.delete('json');
  if (given.has('endpoints')) values.set('endpoints', flags.endpoints.join(','));
  const isPasswordInUser = flags.password === undefined && flags.user?.includes(':');
  if (isPasswordInUser) values.set('user', flags.user!.split(':')[0]!);
  if (values.delete('password') || isPasswordInUser) notes.push('Set ETCDCTL_PASSWORD first.');
  if (preview.leasedCount > 0 && flags.leases === undefined) {
    values.set('leases', 'recreate');
    notes.push(`Keys that had a lease will expire again; ${flagText('leases')} drop keeps them forever.`);
  }
  // A time such as `1h ago`, and the end of a member, both advance between the two runs.
  if (flags.until !== undefined) values.set('until', String(preview.sourceRevision));
  const isLatest = flags.rev === 0 && flags.until === undefined;
  if (isLatest && isLocalDirectory(path)) values.set('rev', String(preview.sourceRevision));
  if (flags.if === 'any')
    notes.push(`${flagText('if')} any also overwrites every change since this preview.`);
  const previewRevision = flags.if === 'any' ? undefined : (flags['preview-rev'] ?? preview.clusterRevision);
  if (previewRevision !== undefined) values.set('preview-rev', String(previewRevision));
  const flagWords = [...values].map(([name, value]) => flagWord(name, value));
  return {
    command: sh`etcdkit kv restore ${argument(path)} ${withOperands([key], flagWords)}`,
    previewRevision,
    notes,
  };
}

function flagWord(name: string, value: string): ShellText {
  const isBoolean = (KV_RESTORE_FLAGS as Flags)[name]?.kind === 'boolean';
  if (!isBoolean) return option(name, value);
  return value === 'true' ? option(name) : joinedOption(name, value);
}
