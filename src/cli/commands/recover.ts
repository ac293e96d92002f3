/** The `recover` command. */
import { type CommandCall, defineCommand } from '../command.ts';
import type { ExitStatus } from '../exit.ts';
import type { Flags } from '../../library/flags.ts';
import { choosePrinter, formatOf } from '../print/printer.ts';
import { writeVerdicts } from '../print/verdict-colours.ts';
import { repeatCommand } from '../repeat.ts';
import { SHARED_FLAGS } from '../../library/shared-flags.ts';
import { readUntil } from '../until.ts';

const FLAGS = {
  output: SHARED_FLAGS.output,
  until: SHARED_FLAGS.until,
  'keep-tail': SHARED_FLAGS['keep-tail'],
  lost: {
    kind: 'text',
    writes: 'plain',
    text: 'List every loss and every affected key in this new file, as JSON lines',
  },
  exclude: SHARED_FLAGS.exclude,
  newest: SHARED_FLAGS.newest,
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
  verbose: SHARED_FLAGS.verbose,
} as const satisfies Flags;

export const recover = defineCommand({
  name: 'recover',
  summary: 'Write a sound backup from damaged files, WALs and older backups',
  detail:
    'Takes all that is left of one cluster, in any order: data directories, databases, backups, folders of backups and WAL directories. Without -o it prints the plan and writes no backup. An audit decides the verdict. COMPLETE: no write was acknowledged after the result. CONSISTENT: the cluster had this state, but later writes may have existed. Both exit with 0. PARTIAL exits with 3, and the report lists what is lost or uncertain. The inputs are not changed.',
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
  const options = {
    output: flags.output,
    lost: flags.lost,
    exclude: flags.exclude,
    newest: flags.newest,
    until: readUntil(flags),
    keepsTail: flags['keep-tail'],
    walDir: flags['wal-dir'],
    isClusterIdIgnored: flags['ignore-cluster-id'],
  };
  const { recover: recoverInputs } = await import('../../ops/recover.ts');
  const { recoverEntry, recoverText } = await import('./recover-printer.ts');
  const context = await call.context();
  const report = await recoverInputs(operands, options, context);
  const command = repeatCommand('recover', call, ['data-dir', 'output', 'lost'], options.until);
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
