/** Calls an operation, for a command or for the library. This is the one place for all that surrounds an operation. */
import { Pacer } from '../base/work/pacer.ts';
import { render } from '../base/text/render.ts';
import { type Context, plainContext, renderingContext } from '../context.ts';
import {
  affectedBy,
  CorruptError,
  type Finding,
  type FindingSink,
  ToolError,
  UsageError,
} from '../errors.ts';
import { assertOutputName } from '../output/name.ts';
import type { Command } from './command.ts';
import { type Flags, flagValues } from './flags.ts';
import { type AccessFlags, readInputAccess } from './input-access.ts';
import {
  asGivenFlags,
  type ItemOptions,
  listOptionNames,
  optionName,
  type RunOptions,
  selectOptionFlags,
  toOptions,
  type Warned,
} from './options.ts';

export interface CallDefinition extends Pick<Command, 'flags' | 'operands'> {
  load(): Promise<(...parameters: never[]) => Promise<unknown>>;
  inputCount?: number;
  callbacks?: readonly string[];
  skipsDamage?: boolean;
}

interface CallRequest {
  /** The arguments before the options. */
  inputs: readonly unknown[];
  options: Readonly<Record<string, unknown>>;
  /** Whether an error of a bad input is replaced by the one that every command gives for that input. */
  explainsErrors: boolean;
  /** Receives each notice that is not routine. */
  notices: string[];
}

/** Runs an operation, and renders its result, findings and log. The caller renders an error. */
export async function callOperation(
  definition: CallDefinition,
  { inputs, options, explainsErrors, notices }: CallRequest,
  context: Context,
): Promise<unknown> {
  const { signal } = context;
  const operation = (await definition.load()) as (...parameters: unknown[]) => Promise<unknown>;
  const { onItem } = options as Partial<ItemOptions<unknown>>;
  const pacer = new Pacer({ signal });
  const named = {
    ...renderCallbacks(options, context),
    // Items are data, and need no rendering. A listing that has its items in memory would not notice the signal.
    ...(onItem && {
      onItem(item: unknown) {
        pacer.check();
        return onItem(item);
      },
    }),
  };
  const notice: Context['notice'] = (line, kind) => {
    if (kind === undefined) notices.push(line);
    context.notice?.(line, kind);
  };
  try {
    const result = await operation(...inputs, named, renderingContext({ ...context, notice }));
    return render(result, context);
  } catch (error) {
    if (!explainsErrors) throw error;
    const { blameInput } = await import('../check/input-error.ts');
    throw await blameInput(error, [...(context.inputs?.values() ?? [])], context);
  }
}

/** Returns the options with callbacks that receive rendered arguments. */
function renderCallbacks(options: CallRequest['options'], context: Context): CallRequest['options'] {
  const entries = Object.entries(options).map(([name, value]): [string, unknown] =>
    typeof value === 'function' && name.startsWith('on')
      ? [name, (...values: unknown[]): unknown => value(...render(values, context))]
      : [name, value],
  );
  return Object.fromEntries(entries);
}

/** Adds the notices of a call to the warnings of its result, so that a program sees them too. */
export function withNotices<Result>(result: Result, notices: readonly string[]): Result {
  const { warnings } = (result ?? {}) as Partial<Warned>;
  return warnings ? { ...result, warnings: [...new Set([...notices, ...warnings])] } : result;
}

/**
 * Runs an operation with the arguments of a library function. They are validated like a command line, because
 * JavaScript has no compiler that would. `callbacks` apply unless the caller gives its own. Throws `usage`.
 */
export async function callFromLibrary(
  definition: CallDefinition,
  parameters: readonly unknown[],
  callbacks: object,
): Promise<unknown> {
  const { inputCount = 1 } = definition;
  const inputs = Array.from({ length: inputCount }, (_, index) => parameters[index]);
  const { min, max, areInputs = false, flags: standIns } = definition.operands;
  const isOptional = min === 0 && standIns === undefined;
  if (
    !inputs.every(
      (input) =>
        isText(input, { mayBeList: areInputs || max === Infinity }) || (isOptional && input === undefined),
    )
  )
    throw new UsageError('usage', 'an input or a key is missing, or is not a string');
  const flags = selectOptionFlags(definition.flags);
  const accepted = [...(definition.callbacks ?? []), ...(definition.skipsDamage ? ['onFinding'] : [])];
  const { options, context } = readLibraryOptions(flags, parameters[inputCount] ?? {}, accepted);
  const request = { inputs, options: { ...callbacks, ...options }, explainsErrors: true, notices: [] };
  const result = await callOperation(definition, request, context).catch((error: unknown) => {
    throw render(error, { ...context, optionNames: listOptionNames(flags) });
  });
  return withNotices(result, request.notices);
}

/** Validates the options of a library function. Returns them with their defaults, as flags, and as a context. */
export function readLibraryOptions(flags: Flags, argument: unknown, callbacks: readonly string[] = []) {
  if (typeof argument !== 'object') throw new UsageError('usage', 'the options must be an object');
  const { signal, log, onNotice, onProgress, ...own } = argument as RunOptions & Record<string, unknown>;
  if (signal !== undefined && !(signal instanceof AbortSignal))
    throw new UsageError('usage', 'the option signal takes an AbortSignal');
  const { options, given, access } = readOptions(flags, own, callbacks);
  const context = plainContext({
    ...access,
    ...(signal && { signal }),
    ...(log && { log }),
    ...(onNotice && { notice: (line) => onNotice(line) }),
    ...(onProgress && {
      progress: (phase) => (done, total, detail) =>
        onProgress({ phase, done, total, unit: detail?.unit ?? 'bytes', step: detail?.step }),
    }),
    inputs: new Map(),
  });
  new Pacer({ signal }).check();
  return { options, given, context };
}

/** Returns whether an argument is a string, or a list of at least one. */
function isText(value: unknown, { mayBeList }: { mayBeList: boolean }): boolean {
  const items: unknown[] = mayBeList ? [value].flat() : [value];
  return items.length > 0 && items.every((item) => typeof item === 'string');
}

/** Returns the options with their defaults and callbacks, and the part of the context that they determine. */
function readOptions(flags: Flags, own: Readonly<Record<string, unknown>>, callbacks: readonly string[]) {
  const entries = Object.entries(own).filter(([, value]) => value !== undefined);
  const isCallback = ([name, value]: [string, unknown]): boolean =>
    callbacks.includes(name) && typeof value === 'function';
  const given = asGivenFlags(flags, Object.fromEntries(entries.filter((entry) => !isCallback(entry))));
  for (const { name, value } of given) {
    const kind = flags[name]?.writes;
    if (kind) assertOutputName(value, kind, `the option ${optionName(name)}`);
  }
  const values = flagValues(flags, given, optionName) as AccessFlags['flags'];
  const texts = new Map(given.map(({ name, value }) => [name, value]));
  return {
    given: texts,
    options: { ...toOptions(flags, values), ...Object.fromEntries(entries.filter(isCallback)) },
    access: readInputAccess({ flags: values, given: texts }),
  };
}

/** Calls `run` with a sink, and afterwards throws the first damage that the sink has received. */
export async function throwingOnDamage<T>(run: (onFinding: FindingSink) => Promise<T>): Promise<T> {
  let first: Finding | undefined;
  const result = await run((finding) => {
    if (finding.severity !== 'note') first ??= finding;
  });
  if (!first) return result;
  const { code, message, where } = first;
  throw new (affectedBy(first) === 'call' ? ToolError : CorruptError)(code, message, { where });
}
