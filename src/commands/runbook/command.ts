/** The `runbook` command. The runbooks are part of the program, so that a hint can name them on any host. */
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { UsageError } from '../../errors.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { writeOut } from '../../ui/output.ts';
import { wrapped } from '../../ui/print/text.ts';
import { step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import { WORK_FLAG_NAMES } from '../../ui/shared-flags.ts';

/** JSON array with the file name and the Markdown of each runbook. Only the bundle defines it. */
declare const EMBEDDED_RUNBOOKS: string | undefined;

const LINK = /\[([^\]]+)\]\(([^)#]*)[^)]*\)/g;
/** A block of code, or a heading, a table, a paragraph or a list item. */
const BLOCK = /^```[^]*?^```\n|^.+\n(?:(?!- |\d+\. ).+\n)*/gm;
const LIST_MARKER = /^(?:-|\d+\.) /;
const NO_BREAK_SPACE = '\u00a0';
const NAME_WIDTH = 20;

function readPages(): Array<[file: string, markdown: string]> {
  if (typeof EMBEDDED_RUNBOOKS === 'string') return JSON.parse(EMBEDDED_RUNBOOKS);
  const folder = new URL('../../../../docs/guides/runbooks/', import.meta.url);
  const files = [...readdirSync(folder), '../upgrade.md'];
  return files.map((file) => [file, readFileSync(new URL(file, folder), 'utf8')]);
}

const runbookName = (file: string): string => basename(file, '.md');

/** Markdown by the name of the runbook. */
const PAGES = new Map(readPages().map(([file, markdown]) => [runbookName(file), markdown]));

/** A runbook. With a name, the list has only that one. */
export interface RunbookItem {
  /** The name that the command takes. */
  name: string;
  /** The heading. */
  title: string;
  /** The steps, wrapped for a terminal. */
  text: string;
}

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
  formats: ['simple', 'json'],
  unusedFlags: WORK_FLAG_NAMES,
  examples: [
    ['runbook', 'list the runbooks'],
    ['runbook quorum-lost', 'print the steps for a cluster that has lost most of its members'],
  ],
  run,
});

async function run({ operands: [name], flags }: CommandCall): Promise<void> {
  if (name !== undefined && !PAGES.has(name))
    throw new UsageError('usage', `there is no runbook ${JSON.stringify(name)}`, {
      hint: step('to list them', sh`etcdkit runbook`),
    });
  const items = (name === undefined ? [...PAGES.keys()] : [name]).map(readRunbook);
  if (flags['write-out'] === 'json') writeOut(`${JSON.stringify(items)}\n`);
  else if (name !== undefined) writeOut(items[0]!.text);
  else writeOut(items.map((item) => wrapped(item.name.padEnd(NAME_WIDTH), item.title)).join(''));
}

function readRunbook(name: string): RunbookItem {
  const markdown = PAGES.get(name)!;
  return { name, title: /^# (.*)/.exec(markdown)![1]!, text: terminalText(markdown) };
}

/** Wraps the prose of a page. Headings, code and tables keep their lines. */
export function terminalText(markdown: string): string {
  return markdown.replaceAll(BLOCK, (block) => (/^(?:#|```|\|)/.test(block) ? block : proseLines(block)));
}

/** Wraps a paragraph or a list item for the terminal. Inline code stays on one line, so that it can be copied. */
function proseLines(block: string): string {
  const sentences = withoutLinks(block.trimEnd().replaceAll(/\n */g, ' '));
  const unbroken = sentences.replaceAll(/`[^`]*`/g, (code) => code.replaceAll(' ', NO_BREAK_SPACE));
  return wrapped('', unbroken, LIST_MARKER.exec(block)?.[0].length ?? 0).replaceAll(NO_BREAK_SPACE, ' ');
}

/** Replaces each link with its text. A link to another runbook also gets the command that prints it. */
function withoutLinks(markdown: string): string {
  return markdown.replaceAll(LINK, (_, text: string, file: string) =>
    PAGES.has(runbookName(file)) ? `${text} ("etcdkit runbook ${runbookName(file)}")` : text,
  );
}
