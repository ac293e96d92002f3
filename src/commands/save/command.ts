/** The `snapshot save` command. */
import { fetchEntry, runSave, SAVE_FLAGS, saveEntry } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { type Flags } from '../../ui/flags.ts';
import { writeReport } from '../../ui/output.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { saveText } from './print.ts';
import { fetchText } from './print-server.ts';

const FLAGS = {
  ...SAVE_FLAGS,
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
  const context = await call.context();
  const report = await runSave(call, context);
  if ('endpoint' in report) {
    if (isSimple) writeReport(fetchText(report));
    else print({ entries: [fetchEntry(report)] });
  } else if (isSimple) writeVerdicts(call, saveText(report, { isVerbose: call.flags.verbose }));
  else {
    for (const warning of report.warnings) context.log.warn({ path: report.path }, warning);
    print({ entries: [saveEntry(report)] });
  }
}
