/**
 * Commands that the operator copies into a shell. Only {@link sh} builds one, from text in the source code and from quoted
 * words. A value from the data therefore cannot become an option or a second command.
 */
import { hasControls } from './go-text.ts';

declare const KIND: unique symbol;

/** A command or a part of one. It is a string at run time. */
export type ShellText = string & { readonly [KIND]: 'text' };

/** A quoted value. It is not a command by itself. */
export type ShellWord = string & { readonly [KIND]: 'word' };

/** Any string that is not a command. */
export type Words = string & { readonly [KIND]?: never };

/** A value that {@link sh} accepts. The items of a list are joined with spaces, and empty ones are skipped. */
export type ShellPart = ShellText | ShellWord | number | bigint | '' | readonly ShellPart[];

const PLAIN_WORD = /^[\w@%+=:,./-]+$/;

/** Builds a command. A placeholder must not stand directly inside quotes, or in a comment. */
export function sh(source: TemplateStringsArray, ...parts: readonly ShellPart[]): ShellText {
  return String.raw({ raw: source }, ...parts.map(joinPart)) as ShellText;
}

function joinPart(part: ShellPart): string {
  return Array.isArray(part) ? part.map(joinPart).filter(Boolean).join(' ') : String(part);
}

/** Quotes a value. One that would be read as an option gets the prefix `./`, with which a path names the same file. */
export function argument(value: string): ShellWord {
  return shellQuote(/^-./s.test(value) ? `./${value}` : value) as ShellWord;
}

/** Returns `--name`, `--name value`, or `--name=value` if the value begins with a dash. */
export function option(name: string, value?: string): ShellText {
  if (value === undefined) return sh`--${argument(name)}`;
  return /^-./s.test(value) ? joinedOption(name, value) : sh`--${argument(name)} ${argument(value)}`;
}

/** Returns `--name=value`. */
export function joinedOption(name: string, value: string): ShellText {
  return shellQuote(`--${name}=${value}`) as ShellText;
}

/** Quotes words that follow `--`, where a leading dash is harmless. */
export function literalWords(values: readonly string[]): ShellWord[] {
  return values.map((value) => shellQuote(value) as ShellWord);
}

/** Returns operands that are not paths, and the options. If one begins with a dash, they follow `--`, and end the command. */
export function withOperands(values: readonly string[], options: ShellPart): ShellText {
  const words = literalWords(values);
  const hasDash = values.some((value) => value.startsWith('-'));
  return sh`${hasDash ? [options, sh`--`, words] : [words, options]}`;
}

/** Returns whether the host of a URL is a name or an address. etcd also accepts `$( )` there. */
export function isHostName(host: string): boolean {
  return /^(?:\w[\w.-]*|\[[\da-f:.]+\])$/i.test(host);
}

/**
 * Quotes a word for a POSIX shell if necessary. Control characters are written as `printf` escapes, so that the result
 * is one line, and safe to print to a terminal. It can be an option, so {@link sh} does not accept it.
 */
export function shellQuote(word: string): string {
  if (PLAIN_WORD.test(word)) return word;
  if (hasControls(word)) return `"$(printf %b ${shellQuote(word.replaceAll(/./gsu, escapeForPrintf))})"`;
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

function escapeForPrintf(character: string): string {
  if (!hasControls(character) && !'\\!'.includes(character)) return character;
  return Array.from(Buffer.from(character), (byte) => `\\0${byte.toString(8).padStart(3, '0')}`).join('');
}
