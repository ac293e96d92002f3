/** The `db pages` command; the output matches `bbolt pages`. */
import { defineListing } from '../../ui/operation.ts';
import type { DbPagesItem } from './pages.ts';
import { openRows } from './rows-print.ts';

const HEADING = 'ID       TYPE       ITEMS  OVRFLW\n======== ========== ====== ======\n';

export const dbPagesCommand = defineListing({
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
  skipsDamage: true,
  load: async () => (await import('./pages.ts')).dbPages,
  printer: (call) =>
    openRows<DbPagesItem>(call, {
      text: (item) => [item.page === 0 ? HEADING : '', pageLine(item)],
      item: (page) => page,
    }),
});

/**
 * Lists the pages in file order, without overflow pages.
 * Throws `CorruptError` for damage, unless `onFinding` is set.
 */
export const dbPages = dbPagesCommand.call;

function pageLine({ page, type, kind, elementCount: count, overflowCount: overflow }: DbPagesItem): string {
  const isFree = kind === 'free';
  const cells = [
    String(page).padEnd(8),
    (isFree ? 'free' : type).padEnd(10),
    (isFree ? '' : String(count)).padEnd(6),
    (isFree || overflow === 0 ? '' : String(overflow)).padEnd(6),
  ];
  return `${cells.join(' ')}\n`;
}
