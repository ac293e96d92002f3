/** Reads a password from standard input, so that it never appears in the process list. */
import { createInterface } from 'node:readline';
import { ToolError, UsageError } from '../errors.ts';
import { assertSmall, decodeText } from '../base/fs/small-file.ts';
import { writeError } from './output.ts';

/** Lines that arrived together with an earlier one, as from a paste. */
const typedAhead: string[] = [];

/** Prompts on the terminal, and returns the next line without an echo. It is empty at the end of the input. */
export async function readPassword(prompt: string): Promise<string> {
  writeError(prompt);
  try {
    if (typedAhead.length === 0) await readTyped();
    return typedAhead.shift() ?? '';
  } finally {
    writeError('\n');
  }
}

/** Asks on a terminal, or reads the first line of a pipe or a file. Throws `usage` for characters that a login would not repeat. */
export async function readNewPasswordOf(user: string): Promise<string> {
  const password = await (process.stdin.isTTY ? readPassword(`New password of ${user}: `) : readPiped());
  const fault = /^\s|\s$/.test(password)
    ? 'begins or ends with white space'
    : /[\p{Cc}\ufffd]/u.test(password) && 'has a control character, or is not UTF-8';
  if (fault)
    throw new UsageError('usage', `the password in line 1 of standard input ${fault}; nothing was changed`);
  return password;
}

/** Reads up to the first line break, because the writer may keep the pipe open. */
async function readPiped(): Promise<string> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    assertSmall('standard input', (sizeBytes += chunk.length));
    chunks.push(chunk);
    if (chunk.includes('\n')) break;
  }
  return decodeText(Buffer.concat(chunks)).split(/[\r\n]/, 1)[0]!;
}

async function readTyped(): Promise<void> {
  const lines = createInterface({ input: process.stdin, terminal: true });
  lines.on('line', (line) => typedAhead.push(line));
  await new Promise((resolve, reject) => {
    lines.once('line', resolve).once('close', resolve);
    lines.once('SIGINT', () => reject(new ToolError('interrupted', 'interrupted; nothing was changed')));
  }).finally(() => lines.close());
}
