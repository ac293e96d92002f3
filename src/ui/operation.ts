/**
 * Defines a command and its library function from one operation. The options of the operation are the flags in camel
 * case, and its result is the JSON. The compiler checks that flags and options agree.
 */
import type { ShellText } from '../base/text/shell.ts';
import type { Context } from '../context.ts';
import type { FindingSink } from '../errors.ts';
import { callFromLibrary, callOperation, throwingOnDamage, withNotices } from './call.ts';
import { type Command, type CommandCall, defineCommand } from './command.ts';
import type { ExitStatus } from './exit.ts';
import type { Flags, FlagValues } from './flags.ts';
import { iterate } from './iterate.ts';
import {
  type CamelCase,
  type DamageOptions,
  type Filled,
  type ItemOptions,
  type RunOptions,
  toOptions,
  type Warned,
} from './options.ts';
import { DamageReport } from './print/damage.ts';
import { chooseFormat, type ResultText, writeResult } from './print/printer.ts';

/** An operation: `(...inputs, options, context)`. */
type Operation = (...parameters: never[]) => Promise<unknown>;

type Inputs<Op extends Operation> = Parameters<Op> extends [...infer Head, unknown, Context] ? Head : never;
type Options<Op extends Operation> = Parameters<Op> extends [...unknown[], infer Own, Context] ? Own : never;
type Result<Op extends Operation> = Awaited<ReturnType<Op>>;
type Item<Op extends Operation> = Options<Op> extends ItemOptions<infer Listed> ? Listed : never;

/** The methods that a listing expects in its option `printer`, which only the command sets. They receive what is not an item. */
type PrinterHooks<Op extends Operation> = Options<Op> extends { printer?: infer Hooks } ? Hooks : unknown;

/** The options that a listing receives if it skips damage. */
export type WithItems<Own extends DamageOptions, Listed> = Filled<Own, 'onFinding'> & ItemOptions<Listed>;

/** Options whose names have no flag: the callbacks, those of every function, and facts that only a command can pass. */
type Unflagged = 'fromCommand' | `on${Capitalize<string>}` | 'printer' | keyof RunOptions;

type FlagOptions<F extends Flags> = {
  [Name in keyof F as F[Name] extends { isCommandOnly: true } ? never : CamelCase<Name>]: FlagValues<F>[Name];
};

type Unmatched<F extends Flags, Own> = Exclude<
  Exclude<keyof FlagOptions<F>, keyof Own> | Exclude<keyof Own, keyof FlagOptions<F>>,
  Unflagged
>;

/** Makes a definition invalid, and names the reason, unless each flag has an option of its type and vice versa. */
type Agreement<F extends Flags, Own> = [Unmatched<F, Own>] extends [never]
  ? FlagOptions<F> extends Omit<Own, Unflagged>
    ? unknown
    : { 'a flag has another type than its option': never }
  : { 'only one of the flags and the options has': Unmatched<F, Own> };

/** Requires the number of arguments before the options, unless it is 1. */
type Counted<Op extends Operation> = Inputs<Op>['length'] extends 1
  ? { inputCount?: 1 }
  : { inputCount: Inputs<Op>['length'] };

type RequiredNames<F extends Flags> = {
  [Name in keyof F]: F[Name] extends { isRequired: true } ? CamelCase<Name> : never;
}[keyof F];

/** The options as a caller gives them. Flags supply the defaults. */
type Given<F extends Flags, Own> = Omit<
  { [Name in keyof Own]?: Own[Name] | undefined },
  'onItem' | 'printer' | 'fromCommand'
> &
  Pick<Own, RequiredNames<F> & keyof Own>;

type LibraryParameters<F extends Flags, Op extends Operation> =
  {} extends Given<F, Options<Op>>
    ? [...Inputs<Op>, options?: Given<F, Options<Op>>]
    : [...Inputs<Op>, options: Given<F, Options<Op>>];

interface Definition<F extends Flags, Op extends Operation> extends Omit<
  Command,
  'flags' | 'required' | 'run'
> {
  flags: F;
  /** Imports the operation. */
  load(): Promise<Op>;
  /** Number of arguments before the options. Defaults to 1. */
  inputCount?: number;
  /** Returns those arguments. Defaults to the first operands. */
  inputs?(call: CommandCall<NoInfer<F>>): ReadonlyArray<string | readonly string[] | undefined>;
  /** The callbacks that a caller of the library may pass, besides `onFinding` and those of every function. */
  callbacks?: ReadonlyArray<keyof Options<NoInfer<Op>> & `on${string}`>;
  /** Whether the operation passes findings to its option `onFinding` and continues. They decide the exit code. */
  skipsDamage?: boolean;
  /** The command that is suggested after damage. Defaults to `verify`. If it is empty, none is suggested. */
  damageCheck?: ShellText;
}

/** The steps of a command, for a definition that adds its own. */
export interface CommandSteps<Own, Outcome> {
  /** Runs the operation. `more` adds to the options from the flags, or replaces some. */
  perform: (more?: Partial<Own>) => Promise<Outcome>;
  /** Prints the result in the requested format, and returns the exit status. */
  print: (result: Outcome) => ExitStatus;
}

interface OperationDefinition<F extends Flags, Op extends Operation>
  extends Definition<F, Op>, ResultText<Result<NoInfer<Op>>, CommandCall<NoInfer<F>>> {
  /** Whether etcdutl accepts any output format here, because it prints nothing. */
  ignoresFormatUpstream?: boolean;
  /** Whether the result is a list that was asked for, so that `--quiet` does not hide it. */
  isList?: boolean;
  /** Returns the exit status. Defaults to `good`. */
  status?(result: Result<NoInfer<Op>>): ExitStatus;
  /** Replaces `print(await perform())`, for example to behave like etcdutl. */
  run?(
    call: CommandCall<NoInfer<F>>,
    steps: CommandSteps<Options<NoInfer<Op>>, Result<NoInfer<Op>>>,
  ): Promise<ExitStatus | void>;
}

/** Prints the items of a listing while they arrive. */
export interface ItemPrinter<Listed, Summary = unknown> {
  /** Returns false once stdout is closed. */
  add(item: Listed): boolean;
  /** Ends the output. May return an exit status, which damage overrides. */
  end(summary: Summary): ExitStatus | void;
}

interface ListingDefinition<F extends Flags, Op extends Operation, Yielded> extends Definition<F, Op> {
  /** Returns the printer for the requested format. It is called before the input is opened. */
  printer(
    call: CommandCall<NoInfer<F>>,
    damage: DamageReport,
  ): ItemPrinter<Item<NoInfer<Op>>, Result<NoInfer<Op>>> & PrinterHooks<NoInfer<Op>>;
  /** Converts an item for the library, if the operation passes on borrowed bytes or other internal values. */
  toItem?(item: Item<NoInfer<Op>>): Yielded;
}

/** A command with its library function. */
export interface Defined<Parameters extends unknown[], Returned> extends Command {
  readonly call: (...parameters: Parameters) => Returned;
}

/** A command from which others may be built. */
export interface Callable<Op extends Operation> {
  /** Runs the library function within another operation, whose context follows the options. */
  readonly callWithin: (...parameters: Parameters<Op>) => Promise<Result<Op>>;
}

const QUIET = {
  quiet: { kind: 'boolean', isCommandOnly: true, text: 'Print only failures and warnings' },
} as const;

/** Makes a definition invalid, and names the reason, unless its result has `warnings` or the form of etcdutl. */
type HasWarnings<Outcome> = Outcome extends Warned
  ? unknown
  : { hasEtcdutlForm: true } | { 'the result lacks the field warnings': never };

/** Defines a command that has one result. It also gets `--quiet`. */
export function defineOperation<const F extends Flags, Op extends Operation>(
  definition: OperationDefinition<F, Op> &
    Agreement<NoInfer<F>, Options<NoInfer<Op>>> &
    Counted<NoInfer<Op>> &
    HasWarnings<Result<NoInfer<Op>>>,
): Defined<LibraryParameters<F, Op>, Promise<Result<Op>>> & Callable<Op> {
  const command = defineCommand<F>({
    ...definition,
    flags: { ...selectNamedFlags(definition.flags), ...QUIET },
    async run(given) {
      const call = withPositions(definition.flags, given);
      // An unknown format fails before the work. A command with formats of its own checks them itself.
      const ignoresFormat = definition.ignoresFormatUpstream && call.style.compat;
      if (!('write-out' in definition.flags) && !ignoresFormat) chooseFormat(call);
      const { perform, finish, notices } = startCommand(definition, call);
      const print = (result: Result<Op>): ExitStatus => {
        const status = definition.status?.(result) ?? 'good';
        // The notices are already on stderr, so a text does not repeat them.
        const shown = chooseFormat(call) === 'simple' ? result : withNotices(result, notices);
        const isPlainSuccess = status === 'good' && !(shown as Partial<Warned>).warnings?.length;
        if (!call.flags.quiet || !isPlainSuccess || definition.isList) writeResult(call, shown, definition);
        return status;
      };
      return finish(definition.run ? await definition.run(call, { perform, print }) : print(await perform()));
    },
  });
  return {
    ...command,
    call: (...parameters) => callLibrary(definition, parameters),
    async callWithin(...parameters): Promise<Result<Op>> {
      const operation = await definition.load();
      return (await operation(...parameters)) as Result<Op>;
    },
  };
}

/** Defines a command that prints items while it reads. Its library function yields them, and keeps the input open meanwhile. */
export function defineListing<const F extends Flags, Op extends Operation, Yielded = Item<Op>>(
  definition: ListingDefinition<F, Op, Yielded> &
    Agreement<NoInfer<F>, Options<NoInfer<Op>>> &
    Counted<NoInfer<Op>>,
): Defined<LibraryParameters<F, Op>, AsyncIterable<Yielded>> {
  const command = defineCommand<F>({
    ...definition,
    flags: selectNamedFlags(definition.flags),
    async run(given) {
      const call = withPositions(definition.flags, given);
      const { perform, finish, damage } = startCommand(definition, call);
      const printer = definition.printer(call, damage);
      const onItem = (item: Item<Op>): boolean => printer.add(item);
      return finish(printer.end(await perform({ onItem, printer })));
    },
  });
  const toItem = (item: Item<Op>): Yielded => definition.toItem?.(item) ?? (item as Yielded);
  const call = (...parameters: unknown[]): AsyncIterable<Yielded> =>
    iterate((give) =>
      callLibrary(definition, parameters, { onItem: (item: Item<Op>) => give(toItem(item)) }),
    );
  return { ...command, call };
}

function selectNamedFlags<F extends Flags>(flags: F): F {
  return Object.fromEntries(Object.entries(flags).filter(([, flag]) => flag.position === undefined)) as F;
}

/** Adds the operands that stand for options to the flags of a call. */
function withPositions<F extends Flags>(flags: F, call: CommandCall<F>): CommandCall<F> {
  const values = Object.entries(flags).flatMap(([name, { position, kind }]) => {
    if (position === undefined) return [];
    return [[name, kind === 'list' ? call.operands.slice(position) : call.operands[position]] as const];
  });
  return { ...call, flags: { ...call.flags, ...Object.fromEntries(values) } };
}

/** Returns the steps of a command that prints by itself: `perform` runs the operation, and `finish` reports damage. */
export function startCommand<F extends Flags, Op extends Operation>(
  definition: Definition<F, Op>,
  call: CommandCall<F>,
) {
  const { flags, skipsDamage, inputCount = 1 } = definition;
  const inputs: readonly unknown[] =
    definition.inputs?.(call) ?? Array.from({ length: inputCount }, (_, index) => call.operands[index]);
  let context: Context | undefined;
  const damage = new DamageReport(call, (operand) => context?.inputs?.get(operand)?.path ?? operand);
  const notices: string[] = [];
  return {
    damage,
    notices,
    perform: async (more: object = {}): Promise<Result<Op>> => {
      const options = {
        ...toOptions(flags, call.flags),
        ...(skipsDamage && { onFinding: damage.sink }),
        ...more,
      };
      // etcdutl reports the first error as it is.
      const request = { inputs, options, explainsErrors: !call.style.compat, notices };
      context = await call.context();
      return (await callOperation(definition, request, context)) as Result<Op>;
    },
    finish: (status: ExitStatus | void): ExitStatus => {
      const found = damage.finish(String(inputs[0]), definition.damageCheck);
      return found === 'good' ? (status ?? 'good') : found;
    },
  };
}

async function callLibrary<F extends Flags, Op extends Operation>(
  definition: Definition<F, Op>,
  parameters: readonly unknown[],
  more: object = {},
): Promise<Result<Op>> {
  const run = (onFinding?: FindingSink): Promise<unknown> =>
    callFromLibrary(definition, parameters, { ...(onFinding && { onFinding }), ...more });
  return (await (definition.skipsDamage ? throwingOnDamage(run) : run())) as Result<Op>;
}
