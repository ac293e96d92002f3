/** The `recover` command. */
import type { Flags } from '../../ui/flags.ts';
import { RECOVER_FLAGS, recoverEntry, runRecover } from './options.ts';
import { repeatCommand } from '../../ui/repeat.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { readUntil } from '../../ui/until.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { writeNotice } from '../../ui/output.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';

const FLAGS = {
  ...RECOVER_FLAGS,
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

export const recover = defineCommand({
  name: 'recover',
  summary: 'Write a sound backup from damaged files, WALs and older backups',
  detail:
    'Takes all that is left of one cluster, in any order: data directories, databases, backups, folders of backups and WAL directories. Without -o it prints the plan and writes no backup. An audit decides the verdict. CONSISTENT exits with 0: the cluster had this state, and no input suggests a later one. PARTIAL exits with 3, and the report lists what is lost or uncertain. The inputs are not changed.',
  operands: { usage: '<file|dir>...', min: 1, max: Infinity, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['recover /var/lib/etcd', 'show what can be recovered from a damaged member'],
    ['recover /var/lib/etcd last-night.db -o rescued.db', 'fill the holes from an older backup'],
    ['recover a.etcd b.etcd -o rescued.db --lost lost.jsonl', 'combine two members, and list the losses'],
    ['recover a.etcd -o before.db --until before-delete:/registry/namespaces/shop', 'stop before a deletion'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const { flags, operands } = call;
  const print = choosePrinter(call);
  const until = readUntil(flags, writeNotice);
  const { recoverText } = await import('./print.ts');
  const context = await call.context();
  const report = await runRecover(operands, call, until, context);
  const command = repeatCommand('recover', call, ['data-dir', 'output', 'lost'], until);
  if (formatOf(call) === 'simple')
    writeVerdicts(
      call,
      recoverText(report, {
        lost: flags.lost,
        command,
        inputFlags: context.inputFlags,
        isVerbose: flags.verbose,
      }),
    );
  else print({ entries: [recoverEntry(report)] });
  return report.verdict === 'PARTIAL' ? 'damage' : 'good';
}
