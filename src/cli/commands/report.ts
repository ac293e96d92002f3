/** The `report` command. */
import { escapeControls } from '../../bytes/text/go-text.ts';
import { humanizeBytes } from '../../bytes/text/humanize.ts';
import { worstOutcome } from '../../check/outcome.ts';
import { describeVerifyVerdict } from '../../check/verdict-text.ts';
import { type CommandCall, defineCommand } from '../command.ts';
import type { ExitStatus } from '../exit.ts';
import type { Flags } from '../../library/flags.ts';
import { choosePrinter, formatOf } from '../print/printer.ts';
import { writeVerdicts } from '../print/verdict-colours.ts';
import { SHARED_FLAGS } from '../../library/shared-flags.ts';

const FLAGS = {
  output: {
    ...SHARED_FLAGS.output,
    writes: 'stream',
    text: 'Write the HTML to this new file; - is stdout, and .gz is gzip',
  },
  'hide-keys': { kind: 'boolean', text: 'Replace the names of keys, prefixes and namespaces with numbers' },
  depth: {
    kind: 'integer',
    min: 0,
    default: '2',
    text: 'Group by prefixes of this many path segments; 0 means no limit',
  },
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

export const report = defineCommand({
  name: 'report',
  summary: 'Write an HTML report on a backup or a data directory',
  detail:
    'Writes one file that needs no network: the verdict and findings of snapshot verify, the next command, the space by prefix, kind and namespace, a map of the pages, the writes and the busiest keys. With a second input, it adds the differences from the first to the second. Values are never included. A damaged input also gets a report, and the exit code is then 3.',
  operands: { usage: '<file|dir> [other]', min: 1, max: 2, areInputs: true, upstream: 'own' },
  flags: FLAGS,
  required: ['output'],
  isHashed: true,
  examples: [
    ['report backup.db -o report.html', 'report on a backup'],
    ['report /var/lib/etcd -o report.html --hide-keys', 'leave out key names, for a public ticket'],
    ['report yesterday.db today.db -o report.html', 'add the differences between two backups'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const { flags, operands } = call;
  const print = choosePrinter(call);
  const { writeHtmlReport } = await import('../../ops/report/report.ts');
  const { output, sizeBytes, inputs } = await writeHtmlReport(
    operands[0]!,
    {
      output: flags.output!,
      other: operands[1],
      hidesKeys: flags['hide-keys'],
      depth: flags.depth,
      registryPrefix: flags['registry-prefix'],
      walDir: flags['wal-dir'],
    },
    await call.context(),
  );
  if (formatOf(call) === 'simple') {
    const lines = inputs.map((input) => `${input.path}: ${describeVerifyVerdict(input)}`);
    lines.push(`wrote ${output} (${humanizeBytes(sizeBytes)})`);
    writeVerdicts(call, `${lines.map(escapeControls).join('\n')}\n`);
  } else {
    const entries = inputs.map(({ path, verdict, damageCount }) => [
      { json: 'path', field: 'Path', column: 'path', value: path },
      { json: 'verdict', field: 'Verdict', column: 'verdict', value: verdict },
      { json: 'damageCount', field: 'Findings', column: 'findings', value: damageCount },
      { json: 'output', field: 'Output', column: 'output', value: output },
    ]);
    print({ entries, isList: true });
  }
  return worstOutcome(inputs);
}
