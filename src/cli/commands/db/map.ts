/** The `db map` command. */
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import type { Flags } from '../../../library/flags.ts';
import { writeOut, writeReport } from '../../output.ts';
import { DamageReport } from '../../print/damage.ts';
import { openList } from '../../print/list.ts';
import { formatOf } from '../../print/printer.ts';
import { terminalOf } from '../../terminal.ts';
import { mapText, runEntry } from './map-printer.ts';

const FLAGS = {
  output: {
    kind: 'text',
    short: 'o',
    writes: 'stream',
    text: 'Write an SVG to this new file; - is stdout, and .gz is gzip',
  },
} as const satisfies Flags;

export const map = defineCommand({
  name: 'db map',
  summary: 'Draw a map of the pages in the terminal or as SVG',
  detail:
    'Each cell is one page, or several if the map would not fit. A cell shows the most common kind among its pages, but damaged and lost pages take precedence.',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['db map backup.db', 'show used and free pages'],
    ['db map /var/lib/etcd -o pages.svg', 'write an SVG'],
    ['db map backup.db -w jsonl', 'print runs of pages of the same kind as JSON lines'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const { output } = call.flags;
  const isPicture = formatOf(call) === 'simple';
  const damage = new DamageReport();
  const { mapPages } = await import('../../../ops/inspect/db/map.ts');
  const pages = await mapPages(path, { report: damage.sink, output }, await call.context());
  if (!isPicture) {
    const list = openList(call);
    for (const run of pages.runs()) if (!list.add(runEntry(run))) break;
    list.end();
  } else if (output === undefined) writeOut(mapText(pages, terminalOf(call.environment)));
  else writeReport(`drew ${pages.pageCount} pages in ${output}\n`);
  return damage.finish(path, 'db check');
}
