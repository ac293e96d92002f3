/** The `db check` command; with `--compat`, the output matches `bbolt check`. */
import { withCommas } from '../../../bytes/text/humanize.ts';
import { argument, option, sh } from '../../../bytes/text/shell.ts';
import { countsAsDamage } from '../../../check/outcome.ts';
import { describeCode, type ErrorCode, type Finding, labelWhere } from '../../../errors.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import { type Flags } from '../../../library/flags.ts';
import { writeBuffered } from '../../output.ts';
import { DamageReport } from '../../print/damage.ts';
import { formatOf } from '../../print/printer.ts';
import { openRows } from '../../print/rows.ts';
import { headLine, labeledLine, stepLines } from '../../print/text.ts';
import { writeVerdicts } from '../../print/verdict-colours.ts';

const FLAGS = {
  'from-page': {
    kind: 'integer',
    min: 0,
    default: '0',
    text: 'Check only the subtree of this page; 0 checks everything',
  },
} as const satisfies Flags;

export const check = defineCommand({
  name: 'db check',
  summary: 'Check pages, key order and the freelist',
  detail:
    'Reports the same problems as bbolt check, and continues where bbolt stops. With --compat, it prints the messages of bbolt. Also checks meta pages, gaps between elements and unused overflow pages. Exits with 3 if there are findings. To check the contents of records, use snapshot verify.',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: FLAGS,
  examples: [
    ['db check backup.db', 'check the whole database'],
    ['db check backup.db --from-page 5', 'check one page and its subtree'],
  ],
  run,
});

/** The findings with one code. */
interface Group {
  first: Finding;
  count: number;
}

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const isText = formatOf(call) === 'simple';
  const isSummary = isText && !call.style.compat;
  const groups = new Map<ErrorCode, Group>();
  const rows = openRows<Finding>(call, {
    text: ({ message }) => [`${message}\n`],
    entry: ({ code, message, where }) => [
      { json: 'code', field: 'Code', column: 'code', value: code },
      { json: 'message', field: 'Message', column: 'message', value: message },
      { json: 'place', field: 'Place', column: 'place', value: labelWhere(where).unit ?? '' },
      { json: 'bucket', field: 'Bucket', value: labelWhere(where).field ?? '' },
      {
        json: 'offset',
        field: 'Offset',
        column: 'offset',
        value: where.offset ?? null,
        cell: String(where.offset ?? ''),
      },
    ],
  });
  const notes = new DamageReport();
  const report = (finding: Finding): void => {
    if (!countsAsDamage(finding)) return notes.sink(finding);
    const { first = finding, count = 0 } = groups.get(finding.code) ?? {};
    groups.set(finding.code, { first, count: count + 1 });
    if (!isSummary) rows.add(finding);
  };
  const options = { report, fromPage: call.flags['from-page'] };
  const { checkPages } = await import('../../../ops/inspect/db/check.ts');
  await checkPages(path, options, await call.context());
  rows.end();
  const total = [...groups.values()].reduce((sum, { count }) => sum + count, 0);
  if (isSummary) writeVerdicts(call, summaryText(path, [...groups.values()], options));
  else if (isText) writeBuffered(total === 0 ? 'OK\n' : `${total} errors found\n`);
  return total === 0 ? 'good' : 'damage';
}

function summaryText(path: string, groups: readonly Group[], { fromPage }: { fromPage: number }): string {
  if (groups.length === 0) {
    const scope = fromPage === 0 ? 'pages, key order, freelist' : `the subtree of page ${fromPage}`;
    return headLine(path, 'OK') + labeledLine('checked', `${scope}; not checked: the content of records`);
  }
  const lines = groups.map(({ first, count }, at) => {
    const place = labelWhere(first.where).unit ?? 'the file';
    const more = count > 1 ? ` and ${withCommas(count - 1)} more` : '';
    return labeledLine(at === 0 ? 'damage' : '', `${place}${more}: ${describeCode(first.code)}`);
  });
  const subtree = fromPage === 0 ? '' : sh` ${option('from-page', String(fromPage))}`;
  return [
    headLine(path, 'DAMAGED'),
    ...lines,
    stepLines('to list every finding', sh`etcdkit db check ${argument(path)}${subtree} -w table`),
    stepLines('to see what can be recovered', sh`etcdkit verify ${argument(path)}`),
  ].join('');
}
