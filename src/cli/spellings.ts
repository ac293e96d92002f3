/** Rewrites the other spellings of a command line, so that a command reads each value from one place. */
import { UsageError } from '../errors.ts';
import type { CommandLine } from './argv.ts';
import { IGNORED_FLAGS } from '../ui/command.ts';
import { commandVerb } from './commands.ts';
import { writeNotice } from '../ui/output.ts';
import { flagText, type GivenFlag } from '../ui/flags.ts';

function withFlags(line: CommandLine, flags: readonly GivenFlag[]): CommandLine {
  return { ...line, flags, given: new Map(flags.map(({ name, value }) => [name, value])) };
}

/** Throws `usage` if two spellings contradict each other. */
export function withOneSpelling(line: CommandLine): CommandLine {
  if (!line.command || line.problem || line.wantsHelp) return line;
  return [withJsonAsFormat, withDataDirAsOperand, withOperandAsFlag, withoutIgnoredFlags].reduce(
    (last, rewrite) => rewrite(last),
    line,
  );
}

function withJsonAsFormat(line: CommandLine): CommandLine {
  if (line.given.get('json') !== 'true') return line;
  const format = line.given.get('write-out') ?? 'json';
  if (format !== 'json')
    throw new UsageError(
      'usage',
      `${flagText('json')} cannot be combined with ${flagText('write-out')} ${format}`,
    );
  return withFlags(line, [...line.flags, { name: 'write-out', value: format }]);
}

function withDataDirAsOperand(line: CommandLine): CommandLine {
  if (!line.command!.flags['data-dir']?.isOperand) return line;
  const inputs = line.flags.filter(({ name }) => name === 'data-dir').map(({ value }) => value);
  return { ...line, operands: [...inputs, ...line.operands] };
}

/** The only operand stands for the first of the command's flags that is not given, as in `snapshot save FILE`. */
function withOperandAsFlag(line: CommandLine): CommandLine {
  const { command, operands, given } = line;
  const names = command!.operands.flags;
  if (names === undefined || operands.length !== 1) return line;
  const name = names.find((candidate) => !given.has(candidate));
  if (name === undefined)
    throw new UsageError(
      'usage.arguments',
      `${command!.name} takes either an argument or ${flagText(names.at(-1)!)}`,
    );
  return withFlags({ ...line, operands: [] }, [...line.flags, { name, value: operands[0]! }]);
}

/** Removes the flags with a notice, so that no printed command repeats a password. */
function withoutIgnoredFlags(line: CommandLine): CommandLine {
  const { name: command, ignoresConnection } = line.command!;
  const ignored = Object.keys(IGNORED_FLAGS).filter((name) => line.given.has(name));
  if (!ignoresConnection || ignored.length === 0) return line;
  writeNotice(
    `${commandVerb(command)} connects to no server, and ignores ${ignored.map(flagText).join(', ')}`,
  );
  return withFlags(
    line,
    line.flags.filter(({ name }) => !ignored.includes(name)),
  );
}
