/** The `runbook` command. The runbooks are part of the program, so that a hint can name them on any host. */
import { readdirSync, readFileSync } from 'node:fs';
import { UsageError } from '../../errors.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { writeOut } from '../../ui/output.ts';
import { wrapped } from '../../ui/print/text.ts';

/** JSON array with the file name and the Markdown of each runbook. Only the bundle defines it. */
declare const EMBEDDED_RUNBOOKS: string | undefined;

const LINK = /\[([^\]]+)\]\(([^)#]*)[^)]*\)/g;
/** A block of code, or a heading, a paragraph or a list item. */
const BLOCK = /^```[^]*?^```\n|^.+\n(?:(?!- ).+\n)*/gm;
const NO_BREAK_SPACE = '\u00a0';
const NAME_WIDTH = 20;

function readPages(): Array<[file: string, markdown: string]> {
  if (typeof EMBEDDED_RUNBOOKS === 'string') return JSON.parse(EMBEDDED_RUNBOOKS);
  const folder = new URL('../../../../docs/guides/runbooks/', import.meta.url);
  return readdirSync(folder).map((file) => [file, readFileSync(new URL(file, folder), 'utf8')]);
}

const runbookName = (file: string): string => file.replace(/\.md$/, '');

/** Markdown by the name of the runbook. */
const PAGES = new Map(readPages().map(([file, markdown]) => [runbookName(file), markdown]));

export const runbook = defineCommand({
  name: 'runbook',
  summary: 'Print the steps for a lost quorum, a full disk and other faults',
  detail: 'Without a name, it lists the runbooks. It changes nothing.',
  operands: {
    usage: '[name]',
    min: 0,
    max: 1,
    isNotInput: true,
    words: [...PAGES.keys()],
    upstream: 'cobra',
  },
  flags: {},
  examples: [
    ['runbook', 'list the runbooks'],
    ['runbook quorum-lost', 'print the steps for a cluster that has lost most of its members'],
  ],
  run,
});

async function run({ operands: [name], flags }: CommandCall): Promise<void> {
  const isJson = flags['write-out'] === 'json';
  if (name === undefined) {
    const rows = Array.from(PAGES, ([each, markdown]) => ({ name: each, title: readTitle(markdown) }));
    const lines = rows.map((row) => wrapped(row.name.padEnd(NAME_WIDTH), row.title));
    return writeOut(isJson ? `${JSON.stringify(rows)}\n` : lines.join(''));
  }
  const markdown = PAGES.get(name);
  if (markdown === undefined)
    throw new UsageError('usage', `there is no runbook ${JSON.stringify(name)}`, {
      hint: 'to list them: etcdkit runbook',
    });
  const text = markdown.replaceAll(BLOCK, (block) => (/^(?:#|```)/.test(block) ? block : proseLines(block)));
  writeOut(isJson ? `${JSON.stringify({ name, title: readTitle(markdown), text })}\n` : text);
}

function readTitle(markdown: string): string {
  return /^# (.*)/.exec(markdown)![1]!;
}

/** Wraps a paragraph or a list item for the terminal. Inline code stays on one line, so that it can be copied. */
function proseLines(block: string): string {
  const sentences = withoutLinks(block.trimEnd().replaceAll(/\n */g, ' '));
  const unbroken = sentences.replaceAll(/`[^`]*`/g, (code) => code.replaceAll(' ', NO_BREAK_SPACE));
  return wrapped('', unbroken, block.startsWith('- ') ? 2 : 0).replaceAll(NO_BREAK_SPACE, ' ');
}

/** Replaces each link with its text. A link to another runbook also gets the command that prints it. */
function withoutLinks(markdown: string): string {
  return markdown.replaceAll(LINK, (_, text: string, file: string) =>
    PAGES.has(runbookName(file)) ? `${text} ("etcdkit runbook ${runbookName(file)}")` : text,
  );
}
