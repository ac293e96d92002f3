/**
 * The options of an operation. They are the flags of its command in camel case, so one table of flags yields the
 * command line, the help, the defaults and the validation.
 */
import type { Log } from '../context.ts';
import { type Finding, UsageError } from '../errors.ts';
import type { Flag, Flags, GivenFlag } from './flags.ts';
import { ACCESS_FLAGS } from './shared-flags.ts';

/** The options of every function. By default a call prints nothing. */
export interface RunOptions {
  /** Signal that ends the call with `interrupted`, after it has cleaned up. */
  signal?: AbortSignal | undefined;
  /** A logger such as pino's. */
  log?: Log | undefined;
  /** Receives lines for the operator, such as a note that an archive was unpacked. */
  onNotice?: ((line: string) => void) | undefined;
  /** Receives the progress of long phases, up to fifty times a second. */
  onProgress?: ((progress: ProgressEvent) => void) | undefined;
  /** Milliseconds to wait for a lock (10 s by default), for S3 (30 s) and for a stalled backup (5 min). 0 waits forever. */
  timeout?: number | undefined;
  /** Files with the secret keys of age, for encrypted inputs. */
  identity?: readonly string[] | undefined;
}

/** The field that every result has, except those in the form of another tool. */
export interface Warned {
  /** A sentence for each loss, and for each condition that asks for an action. `--quiet` prints a success only if there is one. */
  warnings: string[];
}

/** The state of one phase of a call. */
export interface ProgressEvent {
  /** Name of the phase, such as `defragmenting`. */
  phase: string;
  /** Name of the current step, if the phase has several, such as `scanning the WAL`. */
  step: string | undefined;
  /** Amounts of the current pass. Each is 0 if it is unknown. */
  done: number;
  total: number;
  /** Unit of the amounts, such as `bytes`, `entries` or `keys`. */
  unit: string;
}

/** Options as their operation receives them: the flags `Names` have a default, so they are never undefined. */
export type Filled<Options, Names extends keyof Options> = Options & {
  [Name in Names]-?: Exclude<Options[Name], undefined>;
};

/** The treatment of damage by functions that return only the readable data. */
export interface DamageOptions {
  /** Receives each finding. Without it, the call throws at its end: `CorruptError` for damage, `ToolError` for a skipped object. */
  onFinding?: ((finding: Finding) => void) | undefined;
}

/** The option through which a listing passes on its items. It stops once `onItem` returns false. */
export interface ItemOptions<Listed> {
  onItem: (item: Listed) => boolean | Promise<boolean>;
}

export type CamelCase<Name> = Name extends `${infer Head}-${infer Rest}`
  ? `${Head}${Capitalize<CamelCase<Rest>>}`
  : Name;

const KIND_TYPES: Readonly<Record<Flag['kind'], readonly string[]>> = {
  text: ['string'],
  choice: ['string'],
  boolean: ['boolean'],
  integer: ['number'],
  duration: ['number', 'string'],
  list: ['string'],
};

/** Returns the name of the option for a flag: `dataDir` for `data-dir`. */
export function optionName(flag: string): string {
  return flag.replaceAll(/-(\w)/g, (_, letter: string) => letter.toUpperCase());
}

/** Returns the flags of a command that its operation receives. */
export function selectOptionFlags(flags: Flags): Flags {
  const own = Object.entries(flags).filter(([, flag]) => !flag.isCommandOnly);
  return { ...ACCESS_FLAGS, ...Object.fromEntries(own) };
}

/** Returns the options for the values of a command's flags. */
export function toOptions(flags: Flags, values: object): Record<string, unknown> {
  const names = Object.keys(selectOptionFlags(flags));
  return Object.fromEntries(names.map((name) => [optionName(name), Reflect.get(values, name)]));
}

/** Returns the first of these options that is set. False and an empty list are the values of absent flags. */
export function findSetOption<Name extends string>(
  options: Readonly<Partial<Record<NoInfer<Name>, unknown>>>,
  names: readonly Name[],
): Name | undefined {
  return names.find((name) => [options[name]].flat().some((value) => value !== undefined && value !== false));
}

/** Returns the option for each flag, for the errors of the library. */
export function listOptionNames(flags: Flags): Map<string, string> {
  return new Map(Object.keys(flags).map((name) => [name, optionName(name)]));
}

/**
 * Returns the options as they would stand on a command line. Throws `usage` for an unknown option, a wrong type or a
 * missing option, because JavaScript has no compiler that would.
 */
export function asGivenFlags(flags: Flags, options: Readonly<Record<string, unknown>>): GivenFlag[] {
  const names = Object.keys(flags).map(optionName);
  const unknown = Object.keys(options).find((option) => !names.includes(option));
  if (unknown !== undefined)
    throw new UsageError('usage', `there is no option ${unknown}`, { hint: `use ${names.join(', ')}` });
  return Object.entries(flags).flatMap(([name, flag]) => {
    const option = optionName(name);
    const value = options[option];
    if (value === undefined && flag.isRequired)
      throw new UsageError('usage', `the option ${option} is required`);
    if (value === undefined || (value === false && flag.bare !== undefined)) return [];
    const items: unknown[] = flag.kind === 'list' && Array.isArray(value) ? value : [value];
    return items.map((item) => ({ name, value: toFlagText(option, flag, item) }));
  });
}

function toFlagText(option: string, flag: Flag, value: unknown): string {
  const types = [...KIND_TYPES[flag.kind], ...(flag.also ?? [])];
  const isDate = value instanceof Date && !Number.isNaN(value.getTime());
  if (!types.includes(isDate ? 'Date' : typeof value))
    throw new UsageError('usage', `the option ${option} takes a ${types.join(' or a ')}`);
  if (isDate) return value.toISOString();
  if (typeof value === 'number' && flag.kind === 'duration') return `${value}ms`;
  return value === true && flag.bare !== undefined ? flag.bare : String(value);
}
