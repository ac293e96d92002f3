/**
 * Reads a command line with yargs. Like cobra, it first selects the command, and then parses with that command's flags.
 * No positionals are declared, because yargs would empty the operand `-` and lose those after `--`.
 */
import yargs, { type Argv, type CommandModule } from 'yargs';
import { UsageError } from '../errors.ts';
import { type Flags, flagText, type GivenFlag } from './flags.ts';
import { normalize, withoutSecret } from './pflag.ts';
import { similarNames } from './suggest.ts';

/** Keys, values and 64-bit ids must reach a command as they were typed. */
const VERBATIM = {
  'parse-numbers': false,
  'parse-positional-numbers': false,
  'boolean-negation': false,
  'camel-case-expansion': false,
  'dot-notation': false,
  'populate--': true,
};

/** A command, or a word that groups commands. */
export interface Branch {
  word: string;
  /** Full name, such as `snapshot status`. */
  name: string;
  aliases?: readonly string[];
  /** Whether a prefix does not select it. */
  isExact?: boolean;
  /** Whether it is a command although words can follow. */
  isCommand?: boolean;
  /** Words that can follow. */
  branches: readonly Branch[];
}

export interface CommandSelection {
  /** Recognized command words, with prefixes expanded. */
  path: string[];
  /** The same words as they were typed, with a leading `help`. */
  words: string[];
  /** The word that names no command, with the words that could stand there. */
  unknown: { word: string; choices: string[] } | undefined;
}

export interface ParsedFlags {
  /** Command words and operands. */
  words: string[];
  /** Number of words before `--`, if the line has it. */
  dashAt: number | undefined;
  /** Flags in the order of their first occurrence. A boolean has only its last value. */
  flags: readonly GivenFlag[];
  /** Last value of each flag, by name. */
  given: ReadonlyMap<string, string>;
  wantsHelp: boolean;
  /** Name of the flag at the end of the line, if its value is missing. */
  pendingFlag: string | undefined;
  /** A syntax error. */
  problem: UsageError | undefined;
}

/**
 * Returns a parser that prints nothing. Its own help is off, because it would take the last word of `put key help` for
 * a request. It gets a directory, because it would fail if the working directory has been removed.
 */
export function bareParser(): Argv {
  return yargs([], '/')
    .detectLocale(false)
    .exitProcess(false)
    .version(false)
    .help(false)
    .parserConfiguration(VERBATIM);
}

/** Selects a command. Each word may be an unambiguous prefix. `flags` are those that may precede the last word. */
export function selectCommand(
  argv: readonly string[],
  roots: readonly Branch[],
  flags: Flags,
): CommandSelection {
  const { words } = normalize(argv, flags);
  const help: Branch = { word: 'help', name: 'help', isExact: true, branches: roots };
  const selected: Branch[] = [];
  const register = (parser: Argv, branches: readonly Branch[]): Argv => {
    const prefixes = words.map((word) => ({ word, branch: abbreviated(word, branches) }));
    const toCommandModule = (branch: Branch): CommandModule => ({
      command: branch.word,
      aliases: [
        ...(branch.aliases ?? []),
        ...prefixes.filter((prefix) => prefix.branch === branch).map(({ word }) => word),
      ],
      describe: false,
      builder(inner) {
        selected.push(branch);
        // yargs would lay out the usage after each command, even if it is not shown.
        return register(inner.usage(null as never), branch.branches);
      },
      handler() {},
    });
    return parser.command(branches.map(toCommandModule));
  };
  const parser = register(bareParser(), [...roots, help]);
  const typed = parser.parseSync(words)._.map(String);
  const last = selected.at(-1);
  const choices = (last?.branches ?? roots).map(({ word }) => word);
  const next = typed[selected.length];
  // After a mistyped flag, such as `--pasword`, the word is its value. The parser then rejects the flag.
  const flagBefore = /^--([^=]+)$/.exec(argv[argv.indexOf(next!) - 1] ?? '')?.[1];
  const word = flagBefore === undefined || Object.hasOwn(flags, flagBefore) ? next : undefined;
  return {
    path: last === undefined || last === help ? [] : last.name.split(' '),
    words: typed.slice(0, selected.length),
    unknown: word === undefined || choices.length === 0 || last?.isCommand ? undefined : { word, choices },
  };
}

/** Returns the only branch that `word` abbreviates. A group wins over a longer one, as `snap` over `snapshot`. */
function abbreviated(word: string, branches: readonly Branch[]): Branch | undefined {
  if (word === '' || branches.some((branch) => branch.word === word)) return undefined;
  const matches = branches.filter((branch) => !branch.isExact && branch.word.startsWith(word));
  const winsOver = (branch: Branch, other: Branch): boolean =>
    branch === other || (branch.branches.length > 0 && other.word.startsWith(branch.word));
  return matches.find((match) => matches.every((other) => winsOver(match, other)));
}

/** Parses flags and operands. `parents` are the program and the command words, for hints. */
export function parseFlags(
  argv: readonly string[],
  accepted: Flags,
  parents: readonly string[],
  hasGoFlags = false,
): ParsedFlags {
  const { words, problems, pendingFlag } = normalize(argv, accepted, hasGoFlags);
  const names = Object.keys(accepted);
  const booleans = names.filter((name) => accepted[name]!.kind === 'boolean');
  const texts = names.filter((name) => accepted[name]!.kind !== 'boolean');
  let isRejected = false;
  const parsed = bareParser()
    .boolean(booleans)
    .string(texts)
    // Without `nargs`, yargs strips the quotes of `--value="a"`.
    .nargs(Object.fromEntries(texts.map((name) => [name, 1])))
    .strictOptions()
    .fail(() => void (isRejected = true))
    .parseSync(words);
  const { _: before, '--': after = [], $0: _, ...values } = parsed;
  const flags = Object.entries(values).flatMap(([name, all]) =>
    [all].flat().map((value) => ({ name, value: String(value) })),
  );
  const given = new Map(flags.map(({ name, value }) => [name, value]));
  if (isRejected) problems.push(unknownFlag(flags, accepted, parents));
  return {
    words: [...before, ...(after as string[])].map(String),
    dashAt: words.includes('--') ? before.length : undefined,
    flags,
    given,
    wantsHelp: before[0] === 'help' || given.get('help') === 'true',
    pendingFlag,
    problem: problems[0],
  };
}

/** Returns the error for the first flag that is not accepted, in the words of cobra. */
function unknownFlag(flags: readonly GivenFlag[], accepted: Flags, parents: readonly string[]): UsageError {
  const unknown = flags.find(({ name }) => !Object.hasOwn(accepted, name))!.name;
  const names = Object.keys(accepted).filter((name) => !accepted[name]!.isHidden);
  return new UsageError('usage', `unknown flag: ${flagText(unknown)}`, {
    hint: choiceHint(similarNames(unknown, names).map(flagText), parents),
  });
}

export function unknownCommand(
  word: string,
  parents: readonly string[],
  choices: readonly string[],
): UsageError {
  const message = `unknown command ${JSON.stringify(withoutSecret(word))} for ${JSON.stringify(parents.join(' '))}`;
  return new UsageError('usage.command', message, { hint: choiceHint(choices, parents) });
}

function choiceHint(choices: readonly string[], parents: readonly string[]): string {
  const choice = choices.length > 0 ? `it could be ${choices.join(' or ')}; ` : '';
  return `${choice}run ${parents.join(' ')} ${flagText('help')}`;
}
