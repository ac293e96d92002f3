/**
 * Implements `__complete`, which the shell stubs call. The first line of output is `files` (the shell completes a file
 * name), `keys` or `words`. Each further line is a candidate for the whole current word, optionally followed by a tab
 * and a description.
 */
import { homedir } from 'node:os';
import { readCommandLine } from './argv.ts';
import { listSubcommands } from './commands.ts';
import { type CompletionRequest, flagCandidates, printWords } from '../ui/completion.ts';
import { type Flags, flagText } from '../ui/flags.ts';
import { writeOut } from '../ui/output.ts';
import { GLOBAL_FLAGS } from '../ui/shared-flags.ts';

/** Prints the candidates for the current word. `runProgram` runs the command line that lists keys. */
export async function printCompletions(
  { words, current }: CompletionRequest,
  program: string,
  runProgram: (argv: readonly string[]) => Promise<unknown>,
): Promise<void> {
  const hasFlagsEnded = words.includes('--');
  const inlineFlag = hasFlagsEnded ? undefined : /^(--[^=]+)=/.exec(current)?.[1];
  const { command, path, operands, pendingFlag } = await readCommandLine(
    inlineFlag ? [...words, inlineFlag] : words,
    program,
  );
  const flags: Flags = { ...GLOBAL_FLAGS, ...command?.flags };
  const [file] = operands;

  if (pendingFlag !== undefined) {
    const values = flags[pendingFlag]?.words;
    if (values === undefined) return writeOut('files\n');
    return printWords(
      values.map((value) => [inlineFlag ? `${inlineFlag}=${value}` : value]),
      current,
    );
  }
  if (current.startsWith('-') && !hasFlagsEnded) return printWords(flagCandidates(flags), current);
  if (command === undefined) return printWords(await listSubcommands(path[0], program), current);
  if (command.operands.areKeys && file !== undefined) {
    writeOut('keys\n');
    await runProgram(['kv', 'ls', flagText('complete'), '--', file.replace(/^~(?=\/)/, homedir), current]);
    return;
  }
  const { max, words: values } = command.operands;
  if (max > 0 && values === undefined) return writeOut('files\n');
  return printWords(
    (values ?? []).map((value) => [value]),
    current,
  );
}
