/** The `db page` command; the output matches `bbolt page`. */
import { UsageError } from '../../errors.ts';
import type { Page } from '../../format/bolt/page.ts';
import type { Note } from '../../format/bolt/annotate.ts';
import type { ExplainedPage } from './explain.ts';
import type { ShownPage } from './page.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { writeError, writeBuffered } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { noteEntry, noteText } from './explained.ts';
import { PAGE_SEPARATOR, pageEntry, pageText } from './page-text.ts';
import { openRows } from '../../ui/print/rows.ts';
import { terminalOf } from '../../ui/terminal.ts';

const FLAGS = {
  all: { kind: 'boolean', text: 'Print all pages' },
  explain: { kind: 'boolean', text: 'Annotate every byte with its field, value and meaning' },
  'format-value': {
    kind: 'choice',
    words: ['auto', 'ascii-encoded', 'hex', 'bytes', 'redacted'],
    default: 'auto',
    text: 'Print the values of leaf pages in this format',
  },
} as const satisfies Flags;

type PageCall = CommandCall<typeof FLAGS>;

export const page = defineCommand({
  name: 'db page',
  summary: 'Print the contents of a page, or explain its bytes',
  detail:
    'Shows any page as stored, including free pages. With --explain, each line has an offset, the bytes, the field name, its value and its meaning; etcd records are decoded. Long values are truncated.',
  operands: { usage: '<file> [page]...', min: 1, max: Infinity, upstream: 'cobra' },
  flags: FLAGS,
  examples: [
    ['db page backup.db 5', 'print the contents of a page'],
    ['db page backup.db 5 --explain', 'explain it byte by byte'],
    ['db page backup.db --all --format-value redacted', 'print all pages without values'],
  ],
  run,
});

async function run(call: PageCall): Promise<ExitStatus> {
  const path = call.operands[0]!;
  const pageIds = call.operands.slice(1).map(readPageId);
  const { all, explain } = call.flags;
  if (all === pageIds.length > 0) throw new UsageError('usage', `give pages, or ${flagText('all')}`);
  if (all && explain)
    throw new UsageError('usage', `${flagText('explain')} cannot be combined with ${flagText('all')}`);
  const damage = new DamageReport();
  await (explain ? explained : shown)(call, pageIds, damage);
  return damage.finish(path);
}

function readPageId(text: string): number {
  const id = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(id)) return id;
  throw new UsageError('usage', `${JSON.stringify(text)} is not the number of a page`);
}

/** Returns the reason why a free, lost or overflow page has no contents to show. */
function reasonOf(shownPage: ShownPage): string | undefined {
  if (shownPage.page) return undefined;
  const { id, kind, head } = shownPage;
  if (kind === 'free') return `page ${id} is free: its contents are stale`;
  if (kind === 'lost') return `page ${id} is neither in use nor in the freelist`;
  return kind === 'overflow' ? `page ${id} is overflow of page ${head}` : undefined;
}

async function shown(call: PageCall, pageIds: readonly number[], damage: DamageReport): Promise<void> {
  const format = call.flags['format-value'];
  let isFirst = true;
  const rows = openRows<ShownPage>(call, {
    *text(each) {
      if (!isFirst) yield PAGE_SEPARATOR;
      isFirst = false;
      yield* pageText(each, format);
    },
    entry: (each) => pageEntry(each, format),
  });
  const onPage = (each: ShownPage): boolean => {
    const isWanted = rows.add(each);
    const reason = call.flags.all ? undefined : reasonOf(each);
    if (reason) writeError(`${reason}\n`);
    return isWanted;
  };
  const which = call.flags.all ? {} : { pageIds };
  const { showPages } = await import('./page.ts');
  await showPages(call.operands[0]!, { report: damage.sink, ...which, onPage }, await call.context());
  rows.end();
}

async function explained(call: PageCall, pageIds: readonly number[], damage: DamageReport): Promise<void> {
  const terminal = terminalOf(call.environment);
  const isText = call.flags['write-out'] === 'simple';
  let current: Page | undefined;
  const rows = openRows<Note>(call, {
    text: (note) => [noteText(note, terminal)],
    entry: (note) => [
      { json: 'page', field: 'Page', column: 'page', value: current!.id },
      ...noteEntry(note),
    ],
  });
  const options = {
    report: damage.sink,
    pageIds,
    onPage(next: ExplainedPage) {
      const heading = `${terminal.paint('bold', pageHeading(next))}\n`;
      if (isText) writeBuffered(current ? `\n${heading}` : heading);
      current = next.page;
    },
    onNote: (note: Note) => rows.add(note),
  };
  const { explainPages } = await import('./explain.ts');
  await explainPages(call.operands[0]!, options, await call.context());
  rows.end();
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
