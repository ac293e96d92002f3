/** Generates the man page and the tables of `docs/reference`, and fails if they are out of date. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadCommands } from '../../src/cli/commands.ts';
import { CTL_FLAGS } from '../../src/commands/ctl/global-flags.ts';
import { CTL_COMMANDS } from '../../src/commands/ctl/table.ts';
import { type ExitStatus, EXIT_CODES } from '../../src/ui/exit.ts';
import { CAUSES } from '../../src/host/doctor/causes.ts';
import { CODES } from '../../src/errors.ts';
import { type Flags, flagText } from '../../src/ui/flags.ts';
import { ARCHIVE_NOTE, type DescribedCommand, helpParagraphs } from '../../src/ui/help.ts';
import { GLOBAL_FLAGS } from '../../src/ui/shared-flags.ts';
import { VERSION } from '../../src/version.ts';
import { GOLDEN_VARIABLE } from '../support/golden.ts';
import { projectRoot } from '../support/project.ts';

const REWRITE = `${GOLDEN_VARIABLE}=write .ci/run package/reference`;
const NOTICE = `Generated from the definitions of the commands. To update: ${REWRITE}`;
const MARK = `<!-- The rest of this page is generated. To update: ${REWRITE} -->\n`;
const INTRODUCTION =
  'etcdkit works directly on the files of etcd 3.4 to 3.7. Commands that inspect an input never modify it. Command names can be abbreviated, as in snap stat. Data goes to stdout, everything else to stderr.';

const CTL_NOTE =
  'The ctl commands have these global flags instead, and the exit codes of etcdctl. Each flag can be set as a variable, such as ETCDCTL_DIAL_TIMEOUT.';
const CTL_ROWS = CTL_COMMANDS.map((command): DescribedCommand => ({
  ...command,
  name: `ctl ${command.name}`,
  examples: command.examples.map(([line, purpose]) => [`ctl ${line}`, purpose]),
}));

const MEANINGS: Record<ExitStatus, string> = {
  good: 'Success',
  different: 'The inputs differ (diff, compare)',
  failed: 'Failed: no such file, disk full, timed out (diff and compare exit with 2 instead)',
  usage: 'Invalid flags or arguments',
  damage: 'Damage found, or a recovery is incomplete',
  refused: 'Refused: the target exists, a running etcd holds the lock, or etcd would not start',
  unsupported: 'Unsupported version or feature',
  interrupted: 'Interrupted; no partial output remains',
};

type Row = readonly [term: string, description: string];

const EXIT_ROWS = Object.entries(EXIT_CODES).map(([ending, code]): Row => [
  String(code),
  MEANINGS[ending as ExitStatus],
]);

const ERROR_NOTE =
  'Errors and findings carry one of these codes. Scripts can rely on a code, but not on the wording of a message. With `--json`, a failure prints [an error](json.md#failures) to stdout.';
const CODE_ROWS = Object.entries(CODES)
  .map(([code, [, meaning]]): Row => [code, meaning])
  .sort(([a], [b]) => (a < b ? -1 : 1));

function flagRows(flags: Flags, required: readonly string[] = []): Row[] {
  return Object.entries(flags)
    .filter(([, flag]) => !flag.isHidden)
    .map(([name, flag]) => {
      const value = flag.kind === 'duration' ? 'DURATION' : flag.kind === 'integer' ? 'N' : 'VALUE';
      const operand = flag.kind === 'boolean' ? '' : flag.bare === undefined ? ` ${value}` : ' [N]';
      const description = [
        flag.text,
        flag.words ? `: ${flag.words.join(', ')}` : '',
        flag.default ? ` (default: ${flag.default})` : '',
        required.includes(name) ? ' (required)' : '',
      ];
      return [`${flag.short ? `-${flag.short}, ` : ''}${flagText(name)}${operand}`, description.join('')];
    });
}

const markdown = (text: string): string => text.replace(/[\\<*|]/g, '\\$&');

function markdownTable(heading: string, rows: readonly Row[]): string[] {
  const lines = rows.map(([term, description]) => `| \`${term}\` | ${markdown(description)} |`);
  return rows.length === 0 ? [] : [[`| ${heading} | meaning |`, '|---|---|', ...lines].join('\n')];
}

function markdownSection(command: DescribedCommand): string[] {
  const [usage, summary, ...details] = helpParagraphs(command, 'etcdkit');
  const examples = command.examples.map(([line, purpose]) => `# ${purpose}\netcdkit ${line}`);
  return [
    `## ${command.name}`,
    `\`${usage}\``,
    ...[`${summary}.`, ...details.filter((text) => text !== ARCHIVE_NOTE)].map(markdown),
    ...markdownTable('flag', flagRows(command.flags, command.required)),
    ['```sh', ...examples, '```'].join('\n'),
  ];
}

function markdownPage(commands: readonly DescribedCommand[]): string {
  const index = commands.map(
    ({ name, summary }) => `| [${name}](#${name.replaceAll(' ', '-')}) | ${markdown(summary)} |`,
  );
  const blocks = [
    `<!-- ${NOTICE} -->`,
    '# Commands',
    INTRODUCTION,
    `${markdown(ARCHIVE_NOTE)} [Inputs](inputs.md) has the details.`,
    ['| command | purpose |', '|---|---|', ...index].join('\n'),
    '## Global flags',
    ...markdownTable('flag', flagRows(GLOBAL_FLAGS)),
    CTL_NOTE,
    ...markdownTable('flag', flagRows(CTL_FLAGS)),
    ...commands.flatMap(markdownSection),
  ];
  return `${blocks.join('\n\n')}\n`;
}

const CODE_BLOCKS = [
  '## Exit codes',
  ...markdownTable('code', EXIT_ROWS),
  '## Error codes',
  ERROR_NOTE,
  ...markdownTable('code', CODE_ROWS),
];

const CAUSE_BLOCKS = [
  '## Causes and warnings',
  '`doctor --json` has these ids in `cause`, and for warnings in `risks`. Scripts can rely on an id, but not on the wording of a text.',
  ...markdownTable(
    'id',
    Object.entries(CAUSES).map(([id, { summary }]): Row => [id, summary]),
  ),
];

/** Returns a page with these blocks in place of its generated part. */
function withGenerated(page: string, blocks: readonly string[]): string {
  assert.ok(page.includes(MARK));
  return `${page.split(MARK)[0]}${MARK}\n${blocks.join('\n\n')}\n`;
}

/** Escapes text for roff. Dashes and quotes stay ASCII, so that commands can be copied from the page. */
function roff(text: string): string {
  return text
    .replaceAll('\\', '\\e')
    .replaceAll('-', '\\-')
    .replaceAll("'", '\\(aq')
    .replace(/^\./gm, '\\&.')
    .replace(
      /[^\n -~]/gu,
      (sign) => `\\[u${sign.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}]`,
    );
}

const roffList = (rows: readonly Row[]): string[] =>
  rows.flatMap(([term, description]) => ['.TP', `\\fB${roff(term)}\\fR`, roff(description)]);

function roffSection(command: DescribedCommand): string[] {
  const [usage = '', summary, ...details] = helpParagraphs(command, 'etcdkit');
  return [
    `.SS ${roff(usage)}`,
    [`${summary}.`, ...details.filter((text) => text !== ARCHIVE_NOTE)].map(roff).join('\n.PP\n'),
    ...roffList(flagRows(command.flags, command.required)),
    '.PP',
    '.nf',
    ...command.examples.flatMap(([line, purpose]) => [roff(`# ${purpose}`), roff(`etcdkit ${line}`)]),
    '.fi',
  ];
}

function manPage(commands: readonly DescribedCommand[]): string {
  const lines = [
    `.\\" ${NOTICE}`,
    `.TH ETCDKIT 1 "" "etcdkit ${VERSION}" "User Commands"`,
    '.nh',
    '.ad l',
    '.SH NAME',
    'etcdkit \\- recover and maintain etcd data offline',
    '.SH SYNOPSIS',
    '\\fBetcdkit\\fR \\fIcommand\\fR [\\fIflags\\fR]',
    '.SH DESCRIPTION',
    roff(INTRODUCTION),
    '.PP',
    roff(ARCHIVE_NOTE),
    '.SH GLOBAL FLAGS',
    ...roffList(flagRows(GLOBAL_FLAGS)),
    '.PP',
    roff(CTL_NOTE),
    ...roffList(flagRows(CTL_FLAGS)),
    '.SH COMMANDS',
    ...commands.flatMap(roffSection),
    '.SH EXIT STATUS',
    ...roffList(EXIT_ROWS),
    '.SH SEE ALSO',
    '\\fBetcd\\fR(1), \\fBetcdctl\\fR(1)',
  ];
  return `${lines.join('\n')}\n`;
}

const GENERATORS: Record<string, (commands: readonly DescribedCommand[], page: string) => string> = {
  'docs/reference/commands.md': markdownPage,
  'docs/reference/verdicts.md': (_, page) => withGenerated(page, CODE_BLOCKS),
  'docs/reference/doctor.md': (_, page) => withGenerated(page, CAUSE_BLOCKS),
  'packaging/etcdkit.1': manPage,
};

for (const [name, generate] of Object.entries(GENERATORS)) {
  test(`${name} is up to date`, async () => {
    const path = join(projectRoot(), name);
    const text = generate([...(await loadCommands()), ...CTL_ROWS], readFileSync(path, 'utf8'));
    if (process.env[GOLDEN_VARIABLE] === 'write') writeFileSync(path, text);
    assert.ok(readFileSync(path, 'utf8') === text, `${name} is out of date; run ${REWRITE}`);
  });
}
