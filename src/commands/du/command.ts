/** The `du` command. */
import { DU_FLAGS, runDu, spaceDocument } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags } from '../../ui/flags.ts';
import { writeReport } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { terminalOf } from '../../ui/terminal.ts';
import { spaceRows, spaceText } from './print.ts';

const FLAGS = {
  ...DU_FLAGS,
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

type DuCall = CommandCall<typeof FLAGS>;

export const du = defineCommand({
  name: 'du',
  summary: 'Show disk usage by prefix, and the size after a defragmentation',
  detail:
    'Reads the database once, without locking or changing it. The rows account for every byte of the file, and --verbose prints their sum. Live data is the latest record of each existing key; history is the data that a compaction removes. The size after a defragmentation is estimated to within 1%, both for etcdkit and for etcd, which leaves room in its pages. A running etcd preallocates up to 16 MB more.',
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['du backup.db', 'show the largest prefixes, history and free space'],
    ['du backup.db --by namespace', 'group by Kubernetes namespace'],
    ['du /var/lib/etcd --top 10', 'list the ten largest keys'],
    [
      'du backup.db --top 10 --top-by churn --from-rev 1200',
      'list the most written keys since revision 1200',
    ],
    ['du backup.db --compact-rev 1200', 'estimate the gain of a compaction to revision 1200'],
  ],
  run,
});

/** Number of groups in text output. */
const SHOWN_GROUPS = 20;

async function run(call: DuCall): Promise<ExitStatus> {
  const { flags, operands } = call;
  const format = formatOf(call);
  const print = choosePrinter(call);
  const damage = new DamageReport();
  const path = operands[0]!;
  const groupsMax = format === 'simple' ? SHOWN_GROUPS : undefined;
  const report = await runDu(path, call, { report: damage.sink, groupsMax }, await call.context());
  if (format === 'simple') {
    const heading = flags.top === undefined ? flags.by : 'key';
    writeReport(
      spaceText(report, { heading, isVerbose: flags.verbose, width: terminalOf(call.environment).width }),
    );
  } else if (format === 'json') writeReport(`${encodeJson(spaceDocument(report))}\n`);
  else print(spaceRows(report));
  return damage.finish(path);
}
