/** Writes a text report with its verdicts in colour. The printer names each verdict, so a file name never gets a colour. */
import { escapeControls, escapeControlsInLines } from '../../base/text/go-text.ts';
import type { CommandCall } from '../command.ts';
import { writeOut } from '../output.ts';
import { type Colour, type Terminal, detectTerminal } from '../terminal.ts';

/** The colour of each verdict of the JSON. The text has it in capitals, and with spaces for its dashes. */
const COLOURS = {
  good: 'green',
  'comes-up': 'green',
  healthy: 'green',
  consistent: 'green',
  ready: 'green',
  'fast-enough': 'green',
  unchecked: 'yellow',
  undecided: 'yellow',
  missing: 'yellow',
  'too-old': 'yellow',
  changed: 'yellow',
  'changed-while-read': 'yellow',
  damaged: 'red',
  foreign: 'red',
  partial: 'red',
  'cause-found': 'red',
  'not-ready': 'red',
  'too-slow': 'red',
} as const satisfies Record<string, Colour>;

/** A text that begins with a verdict. */
export interface JudgedText {
  text: string;
  verdict: keyof typeof COLOURS;
  /** The input, if the text begins with `PATH: ` before the verdict. */
  path?: string;
  /** Whether a good verdict has a limit or a warning. */
  isLimited?: boolean;
}

/** A report, or its parts in order. */
export type ReportText = string | JudgedText | ReadonlyArray<string | JudgedText>;

/** Returns the report with control characters escaped. */
export function paintVerdicts(report: ReportText, paint: Terminal['paint']): string {
  const paintPart = (part: string | JudgedText): string => {
    if (typeof part === 'string') return escapeControlsInLines(part);
    const { verdict, path, isLimited } = part;
    const text = escapeControlsInLines(part.text);
    const start = path === undefined ? 0 : `${escapeControls(path)}: `.length;
    const end = start + verdict.length;
    const colour = isLimited && COLOURS[verdict] === 'green' ? 'yellow' : COLOURS[verdict];
    return text.slice(0, start) + paint(colour, text.slice(start, end)) + text.slice(end);
  };
  return [report].flat().map(paintPart).join('');
}

/** Like `writeReport`. Colours need a terminal, and `NO_COLOR` turns them off. */
export function writeVerdicts({ environment }: Pick<CommandCall, 'environment'>, report: ReportText): void {
  writeOut(paintVerdicts(report, detectTerminal(environment).paint));
}
