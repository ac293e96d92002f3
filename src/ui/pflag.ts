/** Rewrites the spellings of Go's pflag that yargs would misread, such as `-wjson`, `--rev -5` and `--prefix true`. */
import { UsageError } from '../errors.ts';
import { type Flag, type Flags, flagText, invalidValue } from './flags.ts';

const TRUE = ['1', 't', 'T', 'TRUE', 'true', 'True'];
const FALSE = ['0', 'f', 'F', 'FALSE', 'false', 'False'];
/** A time without its quotes, as in `--until 2026-03-02 09:00`. Its end would be taken for an operand. */
const SPLIT_TIME = /^--(?:since|until)=(?:\d\w* ?[a-z]+ ago|\d{4}-\d\d-\d\d \d\d?:\d\d\S*)$/;
const LOGIN_FLAG = /^--(?:user|(?:new-user-)?password)(?:=|$)/;

export interface Normalized {
  /** The arguments, with each flag as `--name=value`. */
  words: string[];
  /** Name of the flag at the end of the line, if its value is missing. */
  pendingFlag?: string;
  /** Errors of the flags that `words` omits. */
  problems: UsageError[];
}

/** Returns the arguments in the form that yargs reads as pflag does. `hasGoFlags` allows long flags with one dash. */
export function normalize(argv: readonly string[], flags: Flags, hasGoFlags = false): Normalized {
  const entries = Object.entries(flags);
  const rest = [...argv];
  const line: Normalized = { words: [], problems: [] };
  const reject = (message: string): void => void line.problems.push(new UsageError('usage', message));
  // After an empty variable, as in `--keep $N --password=x`, a message would repeat the login as the wrong value.
  const nextValue = (): string | undefined => (LOGIN_FLAG.test(rest[0] ?? '') ? undefined : rest.shift());

  const add = ([name, flag]: [string, Flag], given: string | undefined, spelling: string): void => {
    const value = given ?? impliedValue(flag, rest[0]) ?? nextValue();
    if (value === undefined) {
      line.pendingFlag = name;
      reject(`flag needs an argument: ${spelling}`);
    } else if (flag.kind !== 'boolean') line.words.push(withWholeTime(`${flagText(name)}=${value}`, rest));
    else if ([...TRUE, ...FALSE].includes(value))
      line.words.push(`${flagText(name)}=${TRUE.includes(value)}`);
    else line.problems.push(invalidBoolean(name, flag, value));
  };

  const addLong = (name: string, given: string | undefined): void => {
    const entry = entries.find(([long, { alias }]) => name === long || name === alias);
    if (entry) add(entry, given, flagText(name));
    else if (isReserved(name)) reject(`unknown flag: ${flagText(withoutSecret(name))}`);
    // yargs rejects it. Without `=`, it would take the next word for the value.
    else line.words.push(`${flagText(name)}=`);
  };

  /** Reads `-w json`, `-w=json`, `-wjson`, and combined booleans such as `-hw json`. */
  const addShort = (letters: string): void => {
    const entry = entries.find(([, { short }]) => short === letters[0]);
    const spelling = `'${letters[0]}' in -${withoutSecret(letters)}`;
    const tail = letters.slice(1);
    if (!entry) reject(`unknown shorthand flag: ${spelling}`);
    else if (tail === '') add(entry, undefined, spelling);
    else if (tail.startsWith('=')) add(entry, tail.slice(1), spelling);
    else if (entry[1].kind !== 'boolean') add(entry, tail, spelling);
    else {
      add(entry, 'true', spelling);
      addShort(tail);
    }
  };

  while (rest.length > 0 && rest[0] !== '--') {
    const word = rest.shift()!;
    const [, dashes, name = '', given] = /^(--?)([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (dashes === undefined || word === '-') line.words.push(word);
    else if (dashes === '--' || (hasGoFlags && Object.hasOwn(flags, name))) addLong(name, given);
    else addShort(word.slice(1));
  }
  return { ...line, words: [...line.words, ...rest] };
}

/** Returns the value of a flag that does not take the next word. */
function impliedValue({ kind, bare }: Flag, next = ''): string | undefined {
  if (kind === 'boolean') return 'true';
  return /^\d+$/.test(next) ? undefined : bare;
}

/** Appends the words of a split time to its flag, and removes them from `rest`. */
function withWholeTime(flag: string, rest: string[]): string {
  const count = [2, 1].find((n) => SPLIT_TIME.test([flag, ...rest.slice(0, n)].join(' '))) ?? 0;
  return [flag, ...rest.splice(0, count)].join(' ');
}

/** Returns whether yargs would fail to reject a flag: `--_=x` adds an operand, and `--toString` throws a TypeError. */
function isReserved(name: string): boolean {
  return !/^[a-z][\w.-]*$/i.test(name) || name in Object.prototype || name === 'get-yargs-completions';
}

function invalidBoolean(name: string, { short }: Flag, value: string): UsageError {
  const go = `strconv.ParseBool: parsing ${JSON.stringify(value)}: invalid syntax`;
  return invalidValue(flagText(name), value, { native: 'is neither true nor false', go }, short);
}

/** Cuts a misplaced word for a message. In `-password=x` and `root:x`, the rest is a password. */
export function withoutSecret(word: string): string {
  return word.replace(/([:=]).+/s, '$1…');
}
