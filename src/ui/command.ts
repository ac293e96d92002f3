/** The definition of a command, and the arguments that it runs with. */
import type { Readable } from 'node:stream';
import type { ShellText } from '../base/text/shell.ts';
import type { Context } from '../context.ts';
import type { ExitStatus } from './exit.ts';
import type { Flag, Flags, FlagValues } from './flags.ts';
import type { ParsedFlags } from './parser.ts';
import { CONNECTION_FLAGS, type GLOBAL_FLAGS } from './shared-flags.ts';
import type { Style } from './style.ts';

export interface Invocation {
  /** Arguments after the program's name. */
  argv: readonly string[];
  /** Path the program was started by. */
  programPath: string;
  environment: Readonly<Record<string, string | undefined>>;
  /** Input of `ctl`. Defaults to the standard input of the process. */
  stdin?: Readable | undefined;
}

/** The command line of a run, as `repeatCommand` needs it. @internal */
export interface TypedLine extends Pick<ParsedFlags, 'words' | 'dashAt' | 'flags'> {
  /** Selected command. Undefined if the words name no command, or only a noun. */
  command: Command | undefined;
  /** Recognized command words, with prefixes expanded. */
  path: readonly string[];
  operands: readonly string[];
}

/** Arguments of one run of a command that defines the flags `F`. */
export interface CommandCall<F extends Flags = typeof GLOBAL_FLAGS> {
  /** Positional arguments. Their number has been validated. */
  operands: readonly string[];
  flags: FlagValues<F> & FlagValues<typeof GLOBAL_FLAGS> & { quiet?: boolean };
  /** Unparsed values of the flags on the command line, by name. The last value of a repeated flag wins. */
  given: ReadonlyMap<string, string>;
  /** @internal */
  line: TypedLine;
  /** The flags that a suggested command needs to read the same inputs, each with a leading space. */
  inputFlags: ShellText;
  environment: Readonly<Record<string, string | undefined>>;
  style: Style;
  /** Returns the operation's context: logger, disk, abort signal and progress. The first call creates it. */
  context(): Promise<Context>;
}

export interface Operands {
  /** Placeholder in the usage line, such as `<file>`. */
  usage: string;
  min: number;
  max: number;
  /** Values that completion offers instead of file names. */
  words?: readonly string[];
  /** Whether the first operand is a file and the remaining operands are keys in that file. Used by completion. */
  areKeys?: boolean;
  /** Whether each operand is an input that is opened on its own. A stream can then be named only once. */
  areInputs?: boolean;
  /** Whether the operand is one backup. If it is a directory of backups, the error offers the newest. */
  isOneBackup?: boolean;
  /** Flags that the only operand can stand for. The command reads the flags. */
  flags?: readonly string[];
  /** Whether the command changes its input by default, so that its help does not offer archives. */
  isChanged?: boolean;
  /** Set if the first operand is not the input of the command. */
  isNotInput?: boolean;
  /**
   * How etcdutl handles a wrong number of operands. With `own`, it prints its own message and exits with 128. With
   * `cobra`, it prints `accepts 1 arg(s)` and exits with 1. With `ignore`, it runs the command anyway. The commands of `ctl`
   * have `problem` instead.
   */
  upstream?: 'own' | 'cobra' | 'ignore';
  /** The message of etcdctl for a wrong number of operands, which exits with 128. Without it, `ctl` checks nothing. */
  problem?: string;
}

/** The outcome of a command, or the exit code of a program that it has run for the user. */
export type Ending = ExitStatus | number;

/** A command that runs with `Call`, and ends with `Outcome`. Only `ctl` has types of its own for them. */
export interface Command<Call = CommandCall, Outcome = Ending> {
  /** Full name, such as `snapshot status`. */
  name: string;
  /** One line that starts with an imperative verb. */
  summary: string;
  /** Further paragraphs for `--help`, each of a few sentences. */
  detail?: string | readonly string[];
  operands: Operands;
  /** Flags in addition to the global ones. A flag with the name of a global flag overrides it. */
  flags: Flags;
  /** Names of the flags with `isRequired`. */
  required?: readonly string[];
  /** The values of `--write-out` that the command prints, if it lacks some of the usual ones. */
  formats?: readonly string[];
  /** Global flags that the command accepts but does not use. Help and completion omit them. */
  unusedFlags?: readonly string[];
  /** Whether etcdutl has the command, so that `--compat` has an output to match. */
  isInEtcdutl?: boolean;
  /** Whether exit codes follow diff(1), where 1 means that the inputs differ. */
  isComparison?: boolean;
  /** Whether the command accepts {@link IGNORED_FLAGS}. They never reach `run`. */
  ignoresConnection?: boolean;
  /** Whether long flags also work with one dash, as in Go's `flag` package. */
  hasGoFlags?: boolean;
  /**
   * Whether the command computes the SHA-256 of the file in its first operand. If so, the hashing thread is started
   * before the command runs.
   */
  isHashed?: boolean;
  /** Command lines without the program name, each with its purpose. */
  examples: readonly (readonly [line: string, purpose: string])[];
  /** Runs the command and returns its outcome, which defaults to `good`. Throws on failure. */
  run(call: Call): Promise<Outcome | void>;
}

const INPUT_FLAG: Flag = {
  kind: 'text',
  isOperand: true,
  text: 'Use this path as the first argument',
};

/** The connection flags of etcdctl. It has them for every command, so copied command lines have them too. */
export const IGNORED_FLAGS: Flags = Object.fromEntries(
  Object.entries({
    ...CONNECTION_FLAGS,
    'command-timeout': CONNECTION_FLAGS['dial-timeout'],
    'insecure-transport': CONNECTION_FLAGS['insecure-skip-tls-verify'],
  }).map(([name, flag]) => [name, { ...flag, isHidden: true }]),
);

/**
 * Adds `--data-dir` to a command outside `ctl` that takes an input, unless it defines that flag itself. The signature makes the
 * compiler check that `run` reads only defined flags.
 */
export function defineCommand<const F extends Flags, Call = CommandCall, Outcome = Ending>(
  command: Omit<Command, 'flags' | 'required' | 'run'> & {
    flags: F;
    run: (call: NoInfer<Call> & { flags: FlagValues<NoInfer<F>> }) => Promise<NoInfer<Outcome> | void>;
  },
): Command<Call, Outcome> {
  const { max, isNotInput, upstream } = command.operands;
  const hasInput = max > 0 && !isNotInput && upstream !== undefined;
  const flags =
    hasInput && !('data-dir' in command.flags) ? { ...command.flags, 'data-dir': INPUT_FLAG } : command.flags;
  const required = Object.keys(command.flags).filter((name) => command.flags[name]!.isRequired);
  const ignored = command.ignoresConnection ? IGNORED_FLAGS : {};
  return { ...command, flags: { ...flags, ...ignored }, required } as Command<Call, Outcome>;
}
