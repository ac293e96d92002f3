/** Reads a command line of `ctl`, or a line of its input, as cobra does. */
import { type Flags, flagValues } from '../../ui/flags.ts';
import { type Branch, type ParsedFlags, parseFlags, selectCommand, unknownCommand } from '../../ui/parser.ts';
import { similarNames } from '../../ui/suggest.ts';
import type { Operands } from '../../ui/command.ts';
import type { CtlArguments, CtlCommand } from './command.ts';
import { CtlError } from './exit.ts';
import { CTL_FLAGS } from './global-flags.ts';

export interface CtlLine extends ParsedFlags {
  /** Selected command. Undefined if the words name no command, or only a group. */
  command: CtlCommand | undefined;
  /** Recognized command words, with prefixes expanded. */
  path: readonly string[];
}

/** Returns the words that can follow `path`. */
export function wordsAfter(path: readonly string[], commands: readonly CtlCommand[]): string[] {
  return [
    ...new Set(commandsUnder(path, commands).flatMap(({ name }) => name.split(' ')[path.length] ?? [])),
  ];
}

export function commandsUnder(path: readonly string[], commands: readonly CtlCommand[]): CtlCommand[] {
  return commands.filter(({ name }) => path.every((word, index) => name.split(' ')[index] === word));
}

function branchesAfter(path: readonly string[], commands: readonly CtlCommand[]): Branch[] {
  return wordsAfter(path, commands).map((word) => {
    const own = [...path, word];
    return { word, name: own.join(' '), branches: branchesAfter(own, commandsUnder(own, commands)) };
  });
}

/** Selects the command. Syntax errors are returned in {@link CtlLine.problem}. */
export function findCtlCommand(
  argv: readonly string[],
  commands: readonly CtlCommand[],
  program: string,
): CtlLine {
  // A command's flag may precede it, as in `endpoint --cluster health`.
  const all: Flags = Object.assign({}, ...commands.map(({ flags }) => flags), CTL_FLAGS);
  const { path, unknown } = selectCommand(argv, branchesAfter([], commands), all);
  const command = commands.find(({ name }) => name === path.join(' '));
  const parents = [program, ...path];
  const line = { ...parseFlags(argv, { ...CTL_FLAGS, ...command?.flags }, parents), command, path };
  if (!unknown) return line;
  const { word, choices } = unknown;
  return { ...line, problem: unknownCommand(word, parents, similarNames(word, choices)) };
}

/** Reads the flags and operands that follow the first `wordCount` words. Throws `usage`. */
export function readCtlArguments<F extends Flags>(
  argv: readonly string[],
  accepted: F,
  wordCount: number,
): CtlArguments<F> {
  return toCtlArguments(parseFlags(argv, accepted, ['etcdkit ctl']), accepted, wordCount);
}

/** Like {@link readCtlArguments}, for a line that has been parsed. */
export function toCtlArguments<F extends Flags>(
  { words, dashAt, flags, given, problem }: ParsedFlags,
  accepted: F,
  wordCount: number,
): CtlArguments<F> {
  if (problem) throw problem;
  return {
    operands: words.slice(wordCount),
    dashAt: dashAt === undefined ? undefined : dashAt - wordCount,
    flags: flagValues(accepted, flags),
    given,
  };
}

export function checkCtlOperands({ min, max, problem }: Operands, { length }: readonly string[]): void {
  if (problem !== undefined && (length < min || length > max)) throw new CtlError('badArguments', problem);
}
