/** Builds a command from the command line of this run. */
import {
  argument,
  joinedOption,
  literalWords,
  option,
  sh,
  type ShellText,
  withOperands,
} from '../base/text/shell.ts';
import { formatUntil, parseUntil } from '../recovery/evidence/until-text.ts';
import type { Flag, GivenFlag } from './flags.ts';
import type { TypedLine } from './command.ts';
import { GLOBAL_FLAGS } from './shared-flags.ts';

/** The password, and the flags that shape only the output of one run. */
const NOT_REPEATED = ['password', 'verbose', 'quiet', 'json', 'write-out'];

interface Changes {
  /** Replaces the first operand. */
  input?: string;
  /** The flags to set. Null removes one. */
  flags?: Readonly<Record<string, string | null>>;
}

/** Returns the command line with changes, and without a password. */
export function repeatCommand(line: TypedLine, { input, flags: changed = {} }: Changes = {}): ShellText {
  const { path, words, command, dashAt = words.length } = line;
  const definitions: Record<string, Flag> = { ...GLOBAL_FLAGS, ...command!.flags };
  const isRepeated = (name: string): boolean => !NOT_REPEATED.includes(name) && !definitions[name]?.isOperand;
  const kept = line.flags.filter(({ name }) => Object.hasOwn(changed, name) || isRepeated(name));
  const added = Object.keys(changed).filter((name) => !kept.some((flag) => flag.name === name));
  const flags = [...kept, ...added.map((name) => ({ name, value: '' }))].flatMap(({ name, value }) => {
    const text = Object.hasOwn(changed, name) ? changed[name]! : toLasting({ name, value }, line);
    return text === null ? [] : toWords({ name, value: text }, definitions[name]!);
  });
  const operands = input === undefined ? line.operands : line.operands.with(0, input);
  const paths = command!.operands.areInputs ? operands : operands.slice(0, 1);
  const others = operands.slice(paths.length);
  const start = [path.map(argument), paths.map(argument)];
  const restCount = Math.min(words.length - dashAt, others.length);
  if (restCount === 0) return sh`etcdkit ${[start, withOperands(others, flags)]}`;
  const [before, rest] = [others.slice(0, -restCount), others.slice(-restCount)];
  return sh`etcdkit ${[start, before.map(argument), flags]} -- ${literalWords(rest)}`;
}

function toLasting({ name, value }: GivenFlag, { flags }: TypedLine): string {
  // A time such as `1h ago` would mean a later point at the next run.
  if (name === 'until') return formatUntil(parseUntil(value));
  // Beside --password, a colon is a part of the name.
  const hasPassword = name === 'user' && !flags.some((flag) => flag.name === 'password');
  return hasPassword ? value.split(':')[0]! : value;
}

function toWords({ name, value }: GivenFlag, { kind }: Flag): ShellText {
  if (kind !== 'boolean') return option(name, value);
  return value === 'true' ? option(name) : joinedOption(name, value);
}
