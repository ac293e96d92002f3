/** Detects the width and colour support of stdout. Pipes and files have neither. */
import { styleText } from 'node:util';
import { isTerminalOutput } from './output.ts';

const STDOUT = 1;

export type Colour = 'red' | 'green' | 'yellow' | 'cyan' | 'dim' | 'bold';

export interface Terminal {
  /** Width in columns, or undefined if it is unlimited. */
  width: number | undefined;
  /** Colours the text if colours are enabled. */
  paint: (colour: Colour, text: string) => string;
}

/** Describes stdout. Colours require a terminal and are disabled by `NO_COLOR` (no-color.org). */
export function detectTerminal(environment: Readonly<Record<string, string | undefined>>): Terminal {
  const isTerminal = isTerminalOutput(STDOUT);
  const isPlain = !isTerminal || (environment['NO_COLOR'] ?? '') !== '' || environment['TERM'] === 'dumb';
  return {
    width: isTerminal ? process.stdout.columns || 80 : undefined,
    paint: (colour, text) => (isPlain ? text : styleText(colour, text)),
  };
}
