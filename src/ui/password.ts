/** Reads a password from standard input, so that it never appears in the process list. */
import { createInterface } from 'node:readline';
import { ToolError } from '../errors.ts';
import { writeError } from './output.ts';

/** Lines that arrived together with an earlier one, as from a paste. */
const typedAhead: string[] = [];

/** Returns the next line, or an empty string if there is none. On a terminal it prompts, and does not echo. */
export async function readPassword(prompt: string): Promise<string> {
  const terminal = process.stdin.isTTY;
  if (terminal) writeError(prompt);
  try {
    if (typedAhead.length === 0) await readLines(terminal);
    return typedAhead.shift() ?? '';
  } finally {
    if (terminal) writeError('\n');
  }
}

async function readLines(terminal: boolean): Promise<void> {
  const lines = createInterface({ input: process.stdin, terminal });
  lines.on('line', (line) => typedAhead.push(line));
  await new Promise((resolve, reject) => {
    lines.once('line', resolve).once('close', resolve);
    lines.once('SIGINT', () => reject(new ToolError('interrupted', 'interrupted; nothing was changed')));
  }).finally(() => lines.close());
}
