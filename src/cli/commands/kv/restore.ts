/** The `kv restore` command. */
import { UsageError } from '../../../errors.ts';
import { scanOf } from '../../../store/mvcc/key-values.ts';
import { askedCluster } from '../../asked-server.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { Ending } from '../../exit.ts';
import { type Flags, flagText } from '../../flags.ts';
import { keyRangeOf } from '../../key-range.ts';
import { writeReport } from '../../output.ts';
import { choosePrinter, formatOf } from '../../print/printer.ts';
import { previewText, restoredKeysEntry, restoredKeysText } from '../../print/restored-keys.ts';
import { CONNECTION_FLAGS, SHARED_FLAGS } from '../../shared-flags.ts';
import { readUntil } from '../../until.ts';

const FLAGS = {
  prefix: SHARED_FLAGS.prefix,
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  if: {
    kind: 'choice',
    words: ['absent', 'unchanged', 'any'],
    default: 'absent',
    text: 'Write a key only if it is absent, or unchanged since the preview',
  },
  leases: {
    kind: 'choice',
    words: ['recreate', 'drop'],
    text: 'Grant new leases for the keys that had one, or drop them',
  },
  record: {
    kind: 'text',
    default: 'kv-restore.jsonl',
    text: 'Record the writes in this file, and resume from it',
  },
  'dry-run': SHARED_FLAGS['dry-run'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
  ...CONNECTION_FLAGS,
} as const satisfies Flags;

export const restore = defineCommand({
  name: 'kv restore',
  summary: 'Write keys from a file back into a running cluster',
  detail:
    'Prints a preview against the live keys, and then writes in small transactions. By default no existing key is overwritten. After an interruption, run the same command again to resume. Exits with 4 if another client changed a key first, which is then left alone.',
  operands: { usage: '<file|dir> <key>', min: 2, max: 2, areKeys: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    [
      'kv restore backup.db app/ --prefix --endpoints 127.0.0.1:2379 --dry-run',
      'preview the restore of a prefix',
    ],
    ['kv restore backup.db app/ --prefix --endpoints 127.0.0.1:2379', 'bring back the deleted keys'],
    [
      'kv restore backup.db app/mode --rev 1200 --if unchanged --endpoints 127.0.0.1:2379',
      'set a key back to an earlier value',
    ],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<Ending> {
  const { flags, operands } = call;
  const [path, key] = [operands[0]!, operands[1]!];
  const print = choosePrinter(call);
  const isSimple = formatOf(call) === 'simple';
  const server = askedCluster(flags, call.environment);
  if (!server) throw new UsageError('usage.arguments', `kv restore needs ${flagText('endpoints')}`);
  const options = {
    range: scanOf(keyRangeOf({ key, end: undefined }, { prefix: flags.prefix, 'from-key': false })),
    revision: flags.rev,
    until: readUntil(flags),
    walDir: flags['wal-dir'],
    server,
    guard: flags.if,
    leases: flags.leases,
    record: flags.record,
    isDryRun: flags['dry-run'],
  };
  const { restoreKeys } = await import('../../../ops/cluster/restore-keys.ts');
  const report = await restoreKeys(
    path,
    { ...options, onPreview: (preview) => isSimple && writeReport(previewText(preview, path, options)) },
    await call.context(),
  );
  if (isSimple) writeReport(restoredKeysText(report, options));
  else print({ entries: [restoredKeysEntry(report, options)] });
  return report.conflictCount > 0 ? 'refused' : 'good';
}
