/**
 * The layout of all text output. Sentences are wrapped at the width of the terminal, and at 100 columns at most. Data and commands are never wrapped, and a command
 * stands alone on its line, so that it can be copied.
 */
import { escapeControls } from '../../base/text/go-text.ts';
import { sh, type ShellText } from '../../base/text/shell.ts';
import type { HintStep } from '../../errors.ts';

const WIDTH_MAX = 100;
/** On a narrower terminal, the labels of a report would leave no room for its text. */
const WIDTH_MIN = 40;
const LABEL_WIDTH = 13;
/** A word with the spaces before it. Quoted text is data, and counts as one word. */
const WORD = / *(?:"(?:\\.|[^"\\]){0,80}"|[^ ])+/g;
/** A piece of a quoted word, or a space. Data in a sentence can look like a command, so other shell syntax does not count. */
const QUOTED = /[\w@%+=:./ -]|,(?! )|'[^']*'|\\'|"\$\(printf %b (?:'[^']*'|\\')+\)"/.source;
/** A message ends with a command by naming it after a colon, or consists of one. */
const FINAL_COMMAND = new RegExp(
  `^(?:(.*?):? ??(?<=: ))??((?:etcdkit|etcdctl|kubectl) (?:${QUOTED})*(?:> /dev/null)?)$`,
  's',
);

let width = WIDTH_MAX;

/** Wraps all later sentences for a terminal with this many columns. */
export function setTerminalWidth(columns: number): void {
  width = Math.max(WIDTH_MIN, Math.min(columns, WIDTH_MAX));
}

/** Returns the number of columns at which sentences are wrapped. */
export const proseWidth = (): number => width;

/** Breaks a text at spaces. `start` precedes the first line, and the other lines get `indent` spaces. */
export function wrapped(start: string, text: string, indent = start.length): string {
  const lines = [start];
  for (const [at, word] of (escapeControls(text).match(WORD) ?? []).entries()) {
    if (at > 0 && lines.at(-1)!.length + word.length > width)
      lines.push(' '.repeat(indent) + word.trimStart());
    else lines[lines.length - 1] += word;
  }
  return `${lines.join('\n')}\n`;
}

/** A longer path does not count towards the width, so that the verdict stays on the first line. */
const PATH_LENGTH_MAX = 40;

/** Formats the first line of a report. */
export function headLine(path: string, verdict: string): string {
  return path.length > PATH_LENGTH_MAX
    ? `${escapeControls(path)}: ${wrapped('', verdict, 2)}`
    : wrapped('', `${path}: ${verdict}`, 2);
}

/** Splits a message into its words and the command that it ends with. */
export function splitCommand(message: string): { words: string; command: string | undefined } {
  const [, words = '', command] = FINAL_COMMAND.exec(message) ?? [];
  return command === undefined ? { words: message, command } : { words, command };
}

/** Returns whether a line of a hint is an indented command. */
const isCommandLine = (line: string): boolean =>
  line.startsWith(' ') && splitCommand(line.trimStart()).words === '';

/** Like {@link wrapped}, but a final command gets its own line, with `commandIndent` spaces. */
export function messageLines(start: string, message: string, commandIndent = start.length + 2): string {
  const { words, command } = splitCommand(message);
  if (command === undefined) return wrapped(start, message);
  return `${wrapped(start, `${words || 'run'}:`)}${' '.repeat(commandIndent)}${escapeControls(command)}\n`;
}

const padLabel = (label: string): string => `  ${label} `.padEnd(LABEL_WIDTH);

/** Formats an indented message of a report. */
export const labeledLine = (label: string, message: string): string => messageLines(padLabel(label), message);

/** Formats an indented line of a report that holds data, such as a key. */
export const dataLine = (label: string, data: string): string =>
  `${padLabel(label)}${escapeControls(data)}\n`;

/** Names a member with the size of its cluster, which is 0 if it is unknown. */
export function memberText(name: string, memberCount = 0): string {
  if (memberCount === 1) return `${name} (only member)`;
  return memberCount > 0 ? `${name} of ${memberCount}` : name;
}

export const tookLine = (tookMs: number): string => labeledLine('took', `${(tookMs / 1000).toFixed(1)}s`);

/** Formats a next step as a sentence, with its command below it. */
export function stepLines(text: string, command?: ShellText): string {
  return sentenceLines(text, command);
}

/** Formats one line of a hint as a next step. */
export function hintStepLines(line: string): string {
  if (isCommandLine(line)) return `${escapeControls(line)}\n`;
  const { words, command } = splitCommand(line.trimStart());
  return sentenceLines(words.replace(/^; |: ?$/g, '') || 'next, run', command);
}

function sentenceLines(text: string, command: string | undefined): string {
  const sentence = text.replace(/^(?!etcd)[a-z]/, (letter) => letter.toUpperCase());
  // A full stop would look like a part of a final path or flag.
  const end = /(?:^| )[\w']+$/.test(sentence) ? '.' : '';
  return command === undefined
    ? wrapped('', sentence + end)
    : `${wrapped('', `${sentence}:`)}  ${escapeControls(command)}\n`;
}

let inputFlags = sh``;

/** Sets the flags without which the commands in hints could not read the inputs, such as ` --identity key.txt`. */
export function setInputFlags(flags: ShellText): void {
  inputFlags = flags;
}

function withInputFlags(line: string): string {
  const { command = '' } = splitCommand(line.trimStart());
  return /^etcdkit (?!ctl )/.test(command) && !command.includes(inputFlags) ? line + inputFlags : line;
}

/** Formats the hints of an error or a finding. An indented line of a hint is a command. */
export function hintLines(hint: string | undefined, indent = 2): string {
  const margin = ' '.repeat(indent);
  const format = (line: string): string =>
    isCommandLine(line)
      ? `${margin}${escapeControls(line)}\n`
      : messageLines(`${margin}hint: `, line, indent + 2);
  return hint?.split('\n').map(withInputFlags).map(format).join('') ?? '';
}

/** Formats a step of an error like a hint. */
export function errorStepLines({ text, command }: HintStep): string {
  return `${wrapped('  hint: ', `${text}:`)}    ${withInputFlags(command)}\n`;
}
