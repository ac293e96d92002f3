/** Formats the help of a command with yargs. */
import type { Argv } from 'yargs';
import type { Command } from './command.ts';
import type { Flags } from './flags.ts';
import { bareParser } from './parser.ts';
import { proseWidth, wrapped } from './print/text.ts';

/** The parts of a command that its help shows. */
export type DescribedCommand = Omit<Command, 'run'>;

export const helpParser = (): Argv => bareParser().wrap(proseWidth());

export const ARCHIVE_NOTE =
  'The input may be s3://BUCKET/KEY or an archive (tar, zip, gzip, zlib, zstd, age), which is unpacked to TMPDIR. Use backup.tar.gz/PATH to select one of several databases in an archive.';

/**
 * Returns whether the command's first operand is an input path, in which case its help gets the note on archives.
 * Commands that accept `-` for stdin are excluded, because their help has its own text about archives. So are
 * commands that decrypt nothing: they open no input.
 */
const hasInputPath = ({ operands, unusedFlags }: DescribedCommand): boolean =>
  /^<(?:file|dir|before)(?!\|-)/.test(operands.usage) &&
  !operands.isChanged &&
  !unusedFlags?.includes('identity');

/** Returns the first paragraphs of a command's help: the usage line, the summary and the details. */
export function helpParagraphs(command: DescribedCommand, program: string): string[] {
  const usage = [program, command.name, command.operands.usage, '[flags]'].filter((part) => part !== '');
  return [
    usage.join(' '),
    command.summary,
    ...[command.detail].flat(),
    hasInputPath(command) ? ARCHIVE_NOTE : undefined,
  ].filter((text) => text !== undefined);
}

/** Adds the usage and the flags to `help`, and returns the text that follows them. */
export function describeCommand(help: Argv, command: DescribedCommand, program: string): string {
  help.usage(helpParagraphs(command, program).join('\n\n'));
  describeFlags(help, command.flags, 'Flags:');
  for (const name of command.required ?? []) help.demandOption(name);
  return exampleText([command], program);
}

/** Formats examples by hand, because yargs would wrap long command lines. */
export function exampleText(commands: readonly DescribedCommand[], program: string): string {
  const examples = commands.flatMap(({ examples }) =>
    commands.length > 1 ? examples.slice(0, 1) : examples,
  );
  const comment = (purpose: string): string => wrapped('  # ', purpose).replaceAll('\n    ', '\n  # ');
  return `Examples:\n${examples.map(([line, purpose]) => `${comment(purpose)}  ${program} ${line}\n`).join('')}`;
}

export function describeFlags(help: Argv, flags: Flags, group: string): void {
  for (const [name, flag] of Object.entries(flags)) {
    if (flag.isHidden) continue;
    const words = flag.words ? `: ${flag.words.join(', ')}` : '';
    help.option(name, {
      group: flag.group ?? group,
      describe: `${flag.text}${words}`,
      alias: [flag.short, flag.alias].filter((alias) => alias !== undefined),
      ...(flag.default === undefined ? {} : { default: flag.default, defaultDescription: flag.default }),
    });
  }
}
