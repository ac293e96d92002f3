/** Writes a text report with its verdicts in colour. */
import { escapeControlsInLines } from '../../base/text/go-text.ts';
import type { CommandCall } from '../command.ts';
import { writeOut } from '../output.ts';
import { type Colour, type Terminal, detectTerminal } from '../terminal.ts';

/** A verdict with a limit comes before its plain form. */
const COLOURS: ReadonlyArray<readonly [Colour, readonly string[]]> = [
  [
    'yellow',
    [
      'GOOD, but',
      'COMES UP, but',
      'HEALTHY, with',
      'UNCHECKED',
      'UNDECIDED',
      'MISSING',
      'TOO OLD',
      'CHANGED WHILE READ',
    ],
  ],
  ['green', ['GOOD', 'COMES UP', 'HEALTHY', 'CONSISTENT', 'READY', 'FAST ENOUGH']],
  ['red', ['DAMAGED', 'FOREIGN', 'PARTIAL', 'CAUSE FOUND', 'NOT READY', 'TOO SLOW']],
];
/** A verdict begins a line, or follows the name of its input there. */
const VERDICT = new RegExp(
  `^((?:\\S.*?: )??)(${COLOURS.flatMap(([, words]) => words).join('|')})(?=[ ,]|: |$)`,
  'gm',
);

export function paintVerdicts(text: string, { paint }: Pick<Terminal, 'paint'>): string {
  return text.replace(VERDICT, (_, before: string, verdict: string) => {
    const [colour] = COLOURS.find(([, words]) => words.includes(verdict))!;
    const [word = '', ...rest] = verdict.split(',');
    return before + [paint(colour, word), ...rest].join(',');
  });
}

/** Like `writeReport`. Colours need a terminal, and `NO_COLOR` turns them off. */
export function writeVerdicts({ environment }: Pick<CommandCall, 'environment'>, text: string): void {
  writeOut(paintVerdicts(escapeControlsInLines(text), detectTerminal(environment)));
}
