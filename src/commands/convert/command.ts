/** The `convert` command. */
import { CONVERT_FLAGS, convertEntry, runConvert } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { writeReport } from '../../ui/output.ts';
import { convertText } from './print.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';

export const convert = defineCommand({
  name: 'convert',
  summary: 'Convert a database or a stopped member to the other storage engine',
  detail:
    "bolt is etcd's database file; level is the LevelDB directory of `serve --backend level`; writing one needs the package classic-level, and room for it in TMPDIR. A backup or database converts to a new database. A data directory converts to a new data directory, including the WAL and raft snapshots. The input is not changed, and the result appears only after it has been verified. Checks the pages and the history while it copies; only verify checks the WAL and the other buckets.",
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: CONVERT_FLAGS,
  examples: [
    [
      'convert /var/lib/etcd --to level -o /var/lib/etcd-level',
      'convert a stopped member for serve --backend level',
    ],
    [
      'convert /var/lib/etcd-level --to bolt -o /var/lib/etcd',
      'convert back, so that etcd can start from it',
    ],
    ['convert backup.db --to level -o backup.level', 'convert a backup'],
  ],
  run,
});

async function run(call: CommandCall<typeof CONVERT_FLAGS>): Promise<void> {
  const print = choosePrinter(call);
  const report = await runConvert(call.operands[0]!, call, await call.context());
  if (formatOf(call) === 'simple') writeReport(convertText(report));
  else print({ entries: [convertEntry(report)] });
}
