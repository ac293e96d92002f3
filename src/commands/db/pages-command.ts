/** The `db pages` command; the output matches `bbolt pages`. */
import type { ListedPage } from './pages.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { openRows } from '../../ui/print/rows.ts';

export const pages = defineCommand({
  name: 'db pages',
  summary: 'List pages with their type, item count and overflow',
  detail:
    'Free pages have no items or overflow. Formats other than simple also show the use of each page: free, lost, damaged, or its type.',
  operands: { usage: '<file>', min: 1, max: 1, upstream: 'cobra' },
  flags: {},
  examples: [
    ['db pages backup.db', 'print one line per page'],
    ['db pages backup.db -w jsonl', 'print JSON lines that include the use of each page'],
  ],
  run,
});

const HEADING = 'ID       TYPE       ITEMS  OVRFLW\n======== ========== ====== ======\n';

async function run(call: CommandCall): Promise<ExitStatus> {
  const path = call.operands[0]!;
  let isFirst = true;
  const rows = openRows<ListedPage>(call, {
    *text(page) {
      if (isFirst) yield HEADING;
      isFirst = false;
      yield lineOf(page);
    },
    entry: ({ id, type, kind, count, overflow }) => [
      { json: 'id', field: 'ID', column: 'id', value: id },
      { json: 'type', field: 'Type', column: 'type', value: type },
      { json: 'kind', field: 'Kind', column: 'kind', value: kind },
      { json: 'count', field: 'Items', column: 'items', value: count },
      { json: 'overflow', field: 'Overflow', column: 'overflow', value: overflow },
    ],
  });
  const damage = new DamageReport();
  const { listPages } = await import('./pages.ts');
  await listPages(path, { report: damage.sink, onPage: (page) => rows.add(page) }, await call.context());
  rows.end();
  return damage.finish(path);
}

function lineOf({ id, type, kind, count, overflow }: ListedPage): string {
  const isFree = kind === 'free';
  const cells = [
    String(id).padEnd(8),
    (isFree ? 'free' : type).padEnd(10),
    (isFree ? '' : String(count)).padEnd(6),
    (isFree || overflow === 0 ? '' : String(overflow)).padEnd(6),
  ];
  return `${cells.join(' ')}\n`;
}
