/** The `report` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { worstOutcome } from '../../check/outcome.ts';
import { describeVerifyVerdict } from '../../check/verdict-text.ts';
import { REPORT_FLAGS, reportedInputEntry, runReport } from './options.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';

export const report = defineCommand({
  name: 'report',
  summary: 'Write an HTML report on a backup or a data directory',
  detail:
    'Writes one file that needs no network: the verdict and findings of snapshot verify, the next command, the space by prefix, kind and namespace, a map of the pages, the writes and the busiest keys. With a second input, it adds the differences from the first to the second. Values are never included. A damaged input also gets a report, and the exit code is then 3.',
  operands: { usage: '<file|dir> [other]', min: 1, max: 2, areInputs: true, upstream: 'own' },
  flags: REPORT_FLAGS,
  isHashed: true,
  examples: [
    ['report backup.db -o report.html', 'report on a backup'],
    ['report /var/lib/etcd -o report.html --hide-keys', 'leave out key names, for a public ticket'],
    ['report yesterday.db today.db -o report.html', 'add the differences between two backups'],
  ],
  run,
});

async function run(call: CommandCall<typeof REPORT_FLAGS>): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const { output, sizeBytes, inputs } = await runReport(call.operands, call, await call.context());
  if (formatOf(call) === 'simple') {
    const lines = inputs.map((input) => `${input.path}: ${describeVerifyVerdict(input)}`);
    lines.push(`wrote ${output} (${humanizeBytes(sizeBytes)})`);
    writeVerdicts(call, `${lines.map(escapeControls).join('\n')}\n`);
  } else print({ entries: inputs.map((input) => reportedInputEntry(input, output)), isList: true });
  return worstOutcome(inputs);
}
