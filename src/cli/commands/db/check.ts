/** The `db check` command; the output matches `bbolt check`. */
import { countsAsDamage } from '../../../check/outcome.ts';
import { type Finding, labelWhere } from '../../../errors.ts';
import { type CommandCall, defineCommand } from '../../command.ts';
import type { ExitStatus } from '../../exit.ts';
import type { Flags } from '../../flags.ts';
import { writeBuffered } from '../../output.ts';
import { DamageReport } from '../../print/damage.ts';
import { openRows } from '../../print/rows.ts';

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
    'Reports the same problems as bbolt check, with the same messages, and continues where bbolt stops. Also checks meta pages, gaps between elements and unused overflow pages. Exits with 3 if there are findings. To check the contents of records, use snapshot verify.',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: FLAGS,
  examples: [
    ['db check backup.db', 'check the whole database'],
    ['db check backup.db --from-page 5', 'check one page and its subtree'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<ExitStatus> {
  let count = 0;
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
    count++;
    rows.add(finding);
  };
  const options = { report, fromPage: call.flags['from-page'] };
  const { checkPages } = await import('../../../ops/inspect/db/check.ts');
  await checkPages(call.operands[0]!, options, await call.context());
  rows.end();
  if (call.flags['write-out'] === 'simple') writeBuffered(count === 0 ? 'OK\n' : `${count} errors found\n`);
  return count === 0 ? 'good' : 'damage';
}
