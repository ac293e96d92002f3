/**
 * The options of a library function. They are the flags of its command in camel case, so one table of flags yields the
 * command line, the help, the type of the options and their validation.
 */
import { type Finding, UsageError } from '../errors.ts';
import type { Context } from '../context.ts';
import type { Flag, Flags, GivenFlag } from './flags.ts';
import type { ACCESS_FLAGS } from './shared-flags.ts';

/** Cancellation, logging and progress of one call. By default a call prints nothing. */
export type RunOptions = Partial<Pick<Context, 'signal' | 'log' | 'notice' | 'progress'>>;

/** The treatment of damage by functions that return only the readable data. */
export interface DamageOptions {
  /** Receives each finding. Without it, the call throws at its end: `CorruptError` for damage, `ToolError` for a skipped object. */
  onFinding?: ((finding: Finding) => void) | undefined;
}

type CamelCase<Name> = Name extends `${infer Head}-${infer Rest}`
  ? `${Head}${Capitalize<CamelCase<Rest>>}`
  : Name;

/** Types that a text flag can take besides a string. */
interface OtherTypes {
  number: number;
  boolean: boolean;
  Date: Date;
}

interface KindTypes<F> {
  text:
    | string
    | (F extends { also: readonly (infer Type extends keyof OtherTypes)[] } ? OtherTypes[Type] : never);
  choice: F extends { words: readonly (infer Word)[] } ? Word : never;
  boolean: boolean;
  integer: number;
  /** Milliseconds, or a text such as `30s` or `7d`. */
  duration: number | string;
  list: string | readonly string[];
}

type FlagOptions<F extends Flags> = {
  [Name in keyof F as F[Name] extends { isRequired: true } ? CamelCase<Name> : never]: KindTypes<
    F[Name]
  >[F[Name]['kind']];
} & {
  [Name in keyof F as F[Name] extends { isRequired: true } ? never : CamelCase<Name>]?:
    | KindTypes<F[Name]>[F[Name]['kind']]
    | undefined;
};

/** The options of a function whose command has the flags `F`. */
export type OptionsOf<F extends Flags> = FlagOptions<F> &
  FlagOptions<Omit<typeof ACCESS_FLAGS, keyof F>> &
  RunOptions;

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
    return items.map((item) => ({ name, value: textOf(option, flag, item) }));
  });
}

function textOf(option: string, flag: Flag, value: unknown): string {
  const types = [...KIND_TYPES[flag.kind], ...(flag.also ?? [])];
  const isDate = value instanceof Date && !Number.isNaN(value.getTime());
  if (!types.includes(isDate ? 'Date' : typeof value))
    throw new UsageError('usage', `the option ${option} takes a ${types.join(' or a ')}`);
  if (isDate) return value.toISOString();
  if (typeof value === 'number' && flag.kind === 'duration') return `${value}ms`;
  return value === true && flag.bare !== undefined ? flag.bare : String(value);
}
