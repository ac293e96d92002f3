/** The `hashkv` command. */
import { HASHKV_FLAGS } from './options.ts';
import type { HashKVReport } from './hashkv.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import type { Report } from '../../ui/report-entry.ts';

export const hashkv = defineCommand({
  name: 'hashkv',
  summary: 'Print the hash of all keys and their history',
  detail:
    'The hash equals that of `etcdctl endpoint hashkv` on a server with the same data. The file is not changed. Its SHA-256 is not checked; verify does that.',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: HASHKV_FLAGS,
  examples: [
    ['hashkv backup.db', 'hash a backup at its latest revision'],
    ['hashkv backup.db --rev 1200 -w json', 'hash it at revision 1200, to compare it with a lagging member'],
  ],
  run,
});

async function run(call: CommandCall<typeof HASHKV_FLAGS>): Promise<void> {
  const print = choosePrinter(call);
  const { hashKV } = await import('./hashkv.ts');
  const report = await hashKV(call.operands[0]!, { revision: call.flags.rev }, await call.context());
  print(describeHash(report));
}

function describeHash({ hash, hashRevision, compactRevision }: HashKVReport): Report {
  return {
    isLabeled: true,
    entries: [
      [
        { json: 'hash', field: 'Hash', column: 'hash', value: hash },
        { json: 'hashRevision', field: 'Hash revision', column: 'hash revision', value: hashRevision },
        {
          json: 'compactRevision',
          field: 'Compact revision',
          column: 'compact revision',
          value: compactRevision,
        },
      ],
    ],
  };
}
