/**
 * Flag definitions, and the conversion of flag values. Parsing, help, completion and the library all read these definitions.
 *
 * Two invariants hold across all commands. A flag that is boolean in one command is boolean in every command that has
 * it. A one-letter alias always stands for the same flag.
 */
import { parseDuration } from '../base/text/duration.ts';
import { UsageError } from '../errors.ts';
import type { OutputKind } from '../output/name.ts';
import { parseSize } from '../base/text/size.ts';

interface FlagBase {
  /** One line of help. */
  text: string;
  /** One-letter alias, as in `-w`. */
  short?: string;
  /** Second long name, as in `--to`. */
  alias?: string;
  /** Whether the value is passed to the command as its first operand. */
  isOperand?: boolean;
  /** Index of the optional operand that supplies this option. The command line then has no such flag. */
  position?: number;
  /** Values that help and completion offer. */
  words?: readonly string[];
  /** Whether only the command reads the flag, for example to print. The operation has no such option. */
  isCommandOnly?: true;
  /** Default value, written as on the command line. */
  default?: string;
  /** Value if no number follows the flag. Without it, the flag requires a value. */
  bare?: string;
  /** Whether the items of a list may contain commas. The flag is then repeated for each item. */
  isVerbatim?: boolean;
  /** Whether an empty value stays in a list, so that the operation can reject an unset variable of a script. */
  keepsEmpty?: boolean;
  /** Whether a second value is an error, because a user would expect both to count. */
  isSingle?: true;
  /** Whether a boolean is undefined if it is not given, because `false` has a meaning of its own. */
  isTristate?: true;
  /** Whether the command fails without the flag. */
  isRequired?: true;
  /** Types that the library accepts for a text flag besides a string. `true` stands for `bare`. */
  also?: readonly ('number' | 'boolean' | 'Date')[];
  /** Whether help and completion omit the flag. */
  isHidden?: boolean;
  /** Heading in the help text. */
  group?: string;
  /** Set if the value names an output. Names that this kind cannot follow are refused before the command runs. */
  writes?: OutputKind;
}

export type Flag = FlagBase &
  (
    | { kind: 'text' | 'boolean' | 'duration' | 'list' }
    | { kind: 'choice'; words: readonly string[] }
    | { kind: 'integer'; min?: number; isSize?: true }
  );

/** Flag definitions by name. */
export type Flags = Readonly<Record<string, Flag>>;

interface KindValues {
  text: string;
  choice: string;
  boolean: boolean;
  integer: number;
  /** Duration in milliseconds. */
  duration: number;
  list: readonly string[];
}

type ValueOf<F extends Flag> =
  | (F extends { kind: 'choice'; words: readonly (infer Word)[] } ? Word : KindValues[F['kind']])
  | (F extends { default: string } | { isRequired: true } | { kind: 'boolean' | 'list' } ? never : undefined)
  | (F extends { isTristate: true } ? undefined : never);

/** Validated and converted values of the flags `F`. */
export type FlagValues<F extends Flags> = { -readonly [Name in keyof F]: ValueOf<F[Name]> };

/** One occurrence of a flag, with its unconverted value. A boolean is `true` or `false`. */
export interface GivenFlag {
  name: string;
  value: string;
}

/** Returns a flag as messages show it, such as `--write-out`. */
export function flagText(name: string): string {
  return `--${name}`;
}

/**
 * Validates and converts the values of `flags`, and fills in defaults. Throws `usage` for an invalid value. `formatLabel`
 * names the source of a value in that error.
 */
export function flagValues<F extends Flags>(
  flags: F,
  given: readonly GivenFlag[],
  formatLabel = flagText,
): FlagValues<F> {
  const values: Record<string, unknown> = {};
  for (const [name, flag] of Object.entries(flags)) {
    const texts = given.filter((occurrence) => occurrence.name === name).map(({ value }) => value);
    if (texts.length === 0 && flag.default !== undefined) texts.push(flag.default);
    if (flag.isSingle && texts.length > 1)
      throw new UsageError('usage', `${formatLabel(name)} can be given only once`, {
        hint: 'run the command once for each value',
      });
    // The last value of a repeated flag wins.
    const last = texts.at(-1);
    if (last === undefined && flag.isTristate) values[name] = undefined;
    else if (flag.kind === 'boolean') values[name] = last === 'true';
    else if (flag.kind === 'list') values[name] = readList(texts, flag);
    else values[name] = last === undefined ? undefined : readValue(formatLabel(name), flag, last);
  }
  return values as FlagValues<F>;
}

function readList(texts: readonly string[], { isVerbatim, keepsEmpty }: Flag): readonly string[] {
  return isVerbatim ? texts : texts.flatMap((text) => (text === '' && !keepsEmpty ? [] : text.split(',')));
}

function readValue(label: string, flag: Flag, text: string): string | number {
  switch (flag.kind) {
    case 'integer':
      return readInteger(label, flag.isSize ? withoutUnit(label, text) : text, flag.min);
    case 'duration':
      return readDuration(label, text);
    case 'choice': {
      const word = withoutPatch(text);
      if (flag.words.includes(word)) return word;
      throw new UsageError('usage', `${label} takes ${flag.words.join(', ')}, not ${JSON.stringify(text)}`);
    }
    default:
      return text;
  }
}

/** Returns `3.7` for a release such as `v3.7.1`, and any other text unchanged. */
export const withoutPatch = (text: string): string => text.replace(/^v?(\d+\.\d+)(?:\.\d+)?$/, '$1');

function withoutUnit(label: string, text: string): string {
  if (GO_INTEGER.test(text)) return text;
  const sizeBytes = parseSize(text);
  if (sizeBytes !== undefined) return BigInt(sizeBytes).toString();
  const go = `strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw invalidValue(label, text, { native: 'is not a size such as 1048576, 500MB or 8GiB', go });
}

/** Returns the error for an invalid flag value. The error carries both our message and the message of Go's pflag. */
export function invalidValue(
  label: string,
  text: string,
  reason: { native: string; go: string },
  short?: string,
): UsageError {
  const pflagName = short ? `-${short}, ${label}` : label;
  return new UsageError('usage', `${label}: ${JSON.stringify(text)} ${reason.native}`, {
    upstream: `invalid argument ${JSON.stringify(text)} for ${JSON.stringify(pflagName)} flag: ${reason.go}`,
  });
}

const GO_INTEGER = /^[+-]?(?:0x[0-9a-f]+|0b[01]+|0o?[0-7]+|[1-9]\d*|0)$/i;
const INT64_MAX = 2n ** 63n - 1n;

function readInteger(label: string, text: string, min: number | undefined): number {
  const go = (why: string): string => `strconv.ParseInt: parsing ${JSON.stringify(text)}: ${why}`;
  if (!GO_INTEGER.test(text)) {
    throw invalidValue(label, text, { native: 'is not a whole number', go: go('invalid syntax') });
  }
  const sign = text.startsWith('-') ? -1n : 1n;
  const digits = text.replace(/^[+-]/, '').replace(/^0(?=[0-7])/, '0o');
  const value = sign * BigInt(digits);
  if (value > INT64_MAX || value < -INT64_MAX - 1n) {
    throw invalidValue(label, text, { native: 'does not fit into 64 bits', go: go('value out of range') });
  }
  if (!Number.isSafeInteger(Number(value))) {
    throw invalidValue(label, text, { native: 'is beyond any real file', go: go('value out of range') });
  }
  if (min !== undefined && value < min) {
    throw invalidValue(label, text, { native: `is less than ${min}`, go: go('value out of range') });
  }
  return Number(value);
}

function readDuration(label: string, text: string): number {
  const value = parseDuration(text, { hasDays: true });
  if (typeof value === 'number' && value >= 0) return value;
  const go = typeof value === 'number' ? `time: invalid duration ${JSON.stringify(text)}` : value.problem;
  throw invalidValue(label, text, { native: 'is not a duration such as 500ms, 1m30s, 26h or 7d', go });
}

/** Returns the error for two flags that cannot be combined. */
export function contradiction(a: string, b: string): UsageError {
  return new UsageError('usage', `${flagText(a)} and ${flagText(b)} contradict each other`);
}
