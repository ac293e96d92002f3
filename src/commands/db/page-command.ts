/** The `db page` command; the output matches `bbolt page`. */
import { UsageError } from '../../errors.ts';
import type { CommandCall } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineListing, type ItemPrinter } from '../../ui/operation.ts';
import { writeError } from '../../ui/output.ts';
import { detectTerminal } from '../../ui/terminal.ts';
import type { ExplainedPage } from './explain.ts';
import { noteText, toAnnotation } from './explained.ts';
import { type DbPageItem, summarizePage, toPageItem } from './page-item.ts';
import { PAGE_SEPARATOR, pageText } from './page-print.ts';
import type { DbPageOptions, ShownPage } from './page.ts';
import { openRows } from './rows-print.ts';

const FLAGS = {
  all: { kind: 'boolean', isCommandOnly: true, text: 'Print all pages' },
  explain: { kind: 'boolean', text: 'Annotate every byte with its field, value and meaning' },
  'format-value': {
    kind: 'choice',
    words: ['auto', 'ascii-encoded', 'hex', 'bytes', 'redacted'],
    default: 'auto',
    text: 'Print the values of leaf pages in this format',
  },
} as const satisfies Flags;

export const dbPageCommand = defineListing({
  name: 'db page',
  summary: 'Print the contents of a page, or explain its bytes',
  detail: [
    'Shows any page as stored, including free pages.',
    'With --explain, each line has an offset, the bytes, the field name, its value and its meaning; etcd records are decoded. Long values are truncated.',
  ],
  operands: { usage: '<file> [page]...', min: 1, max: Infinity, upstream: 'cobra' },
  flags: FLAGS,
  examples: [
    ['db page backup.db 5', 'print the contents of a page'],
    ['db page backup.db 5 --explain', 'explain it byte by byte'],
    ['db page backup.db --all --format-value redacted', 'print all pages without values'],
  ],
  skipsDamage: true,
  load: async () => (await import('./page.ts')).showPages,
  inputCount: 2,
  inputs({ operands: [path, ...pages], flags }) {
    if (flags.all === pages.length > 0) throw new UsageError('usage', `give pages, or ${flagText('all')}`);
    return [path!, flags.all ? 'all' : pages];
  },
  printer: openPrinter,
});

/** Lists pages as they are stored, whether or not they are in use. Throws `bolt.not-found` for an id beyond the file. */
export async function* dbPage(
  path: string,
  pages: readonly number[] | 'all',
  options?: DbPageOptions,
): AsyncIterable<DbPageItem> {
  const selected = typeof pages === 'object' ? pages.map(String) : pages;
  for await (const shown of dbPageCommand.call(path, selected, options))
    yield toPageItem(shown, options?.formatValue ?? 'auto');
}

/** Returns the reason why a free, lost or overflow page has no contents to show. */
function describeUnused(shownPage: ShownPage): string | undefined {
  if (shownPage.page) return undefined;
  const { id, kind, head } = shownPage;
  if (kind === 'free') return `page ${id} is free: its contents are stale`;
  if (kind === 'lost') return `page ${id} is neither in use nor in the freelist`;
  return kind === 'overflow' ? `page ${id} is overflow of page ${head}` : undefined;
}

function openPrinter(call: CommandCall<typeof FLAGS>): ItemPrinter<ShownPage> {
  const { all, explain, 'format-value': format } = call.flags;
  const terminal = detectTerminal(call.environment);
  let count = 0;
  const rows = openRows<ShownPage>(call, {
    *text(shown) {
      if (count++ > 0) yield explain ? '\n' : PAGE_SEPARATOR;
      if (!shown.explained) return yield* pageText(shown, format);
      yield `${terminal.paint('bold', pageHeading(shown.explained))}\n`;
      for (const note of shown.explained.notes) yield noteText(note, terminal);
    },
    item: (shown) => toPageItem(shown, format),
    cells: (shown) =>
      shown.explained
        ? Array.from(shown.explained.notes, (note) => ({ page: shown.id, ...toAnnotation(note) }))
        : [summarizePage(shown)],
  });
  return {
    ...rows,
    add(shown) {
      const isWanted = rows.add(shown);
      const reason = all ? undefined : describeUnused(shown);
      if (reason) writeError(`${reason}\n`);
      return isWanted;
    },
  };
}

/** Returns a heading such as `page 5: leaf of bucket key, 4096 bytes from 20480 on`. */
function pageHeading({ page: { id, offset, size }, owner, asked }: ExplainedPage): string {
  const { kind, bucketPath, isLive } = owner;
  const parts: string[] = [kind];
  if (bucketPath)
    parts.push(bucketPath.length === 0 ? 'of the root bucket' : `of bucket ${bucketPath.join(' / ')}`);
  if (isLive !== undefined) parts.push(isLive ? 'that is live' : 'that is not live');
  const overflow = asked === id ? '' : `page ${asked} is overflow of `;
  return `${overflow}page ${id}: ${parts.join(' ')}, ${size} bytes from ${offset} on`;
}
