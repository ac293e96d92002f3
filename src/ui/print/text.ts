/**
 * The layout of all text output. Sentences are wrapped at the width of the terminal, and at 100 columns at most. Data and commands are never wrapped, and a command
 * stands alone on its line, so that it can be copied.
 */
import { escapeControls } from '../../base/text/go-text.ts';
import { type Audience, render } from '../../base/text/render.ts';
import type { ShellText } from '../../base/text/shell.ts';
import { type Hint, listSteps, type Sentence, step, type Step, toSteps } from '../../base/text/step.ts';

const WIDTH_MAX = 100;
/** On a narrower terminal, the labels of a report would leave no room for its text. */
const WIDTH_MIN = 40;
export const LABEL_WIDTH = 13;
/** A word with the spaces before it. Quoted text is data, and counts as one word. */
const WORD = / *(?:"(?:\\.|[^"\\]){0,80}"|[^ ])+/g;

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
    : wrapped(`${escapeControls(path)}: `, verdict, 2);
}

const commandLines = (commands: readonly string[], indent: number): string =>
  commands.map((command) => `${' '.repeat(indent)}${escapeControls(command)}\n`).join('');

/** Like {@link wrapped}, but each command follows on its own line, with `commandIndent` spaces. */
export function sentenceLines(start: string, { text, commands }: Step, commandIndent: number): string {
  if (commands.length === 0) return wrapped(start, text);
  return wrapped(start, `${text || 'run'}:`) + commandLines(commands, commandIndent);
}

const padLabel = (label: string): string => `  ${label} `.padEnd(LABEL_WIDTH);

/** Formats an indented message of a report. */
export function labeledLine(label: string, sentence: Sentence): string {
  const start = padLabel(label);
  return sentenceLines(start, toSteps(sentence)[0]!, start.length + 2);
}

/** Formats a list of a result, such as its warnings, with the same label for each item. */
export function labeledLines(label: string, texts: readonly string[], audience?: Audience): string {
  return listSteps(texts)
    .map((sentence) => labeledLine(label, { ...sentence, text: render(sentence.text, audience) }))
    .join('');
}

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
  return nextStepLines(command === undefined ? step(text) : step(text, command));
}

/** Like {@link stepLines}, for a step of a result. */
export function nextStepLines({ text, commands }: Step): string {
  const sentence = (text || 'next, run').replace(/^(?!etcd)[a-z]/, (letter) => letter.toUpperCase());
  // A full stop would look like a part of a final path or flag.
  const end = commands.length === 0 && /(?:^| )[\w']+$/.test(sentence) ? '.' : '';
  return sentenceLines('', { text: sentence + end, commands }, 2);
}

/** Formats the hint of an error or a finding. */
export function hintLines(hint: Hint, indent = 2): string {
  const start = `${' '.repeat(indent)}hint: `;
  return toSteps(hint)
    .map((sentence) => sentenceLines(start, sentence, indent + 2))
    .join('');
}

/** Returns indented lines with the cells in columns. */
export function inColumns(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((width, row) => Math.max(width, row[column]!.length), 0),
  );
  const line = (row: readonly string[]): string =>
    `  ${row.map((cell, column) => cell.padEnd(widths[column]!)).join('  ')}`.trimEnd();
  return rows.map((row) => `${line(row)}\n`).join('');
}
