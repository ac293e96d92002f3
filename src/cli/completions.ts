/**
 * Implements `__complete`, which the shell stubs call. The first line of output is `files` (the shell completes a file
 * name), `keys` or `words`. Each further line is a candidate for the whole current word, optionally followed by a tab
 * and a description.
 */
import { homedir } from 'node:os';
import { readCommandLine } from './argv.ts';
import { listSubcommands } from './commands.ts';
import { completeFlag, type CompletionRequest, printWords, wordsToParse } from '../ui/completion.ts';
import { flagText } from '../ui/flags.ts';
import { inheritedFlags } from '../ui/global-flags.ts';
import { writeOut } from '../ui/output.ts';
import { GLOBAL_FLAGS } from '../ui/shared-flags.ts';

/** Prints the candidates for the current word. `runProgram` runs the command line that lists keys. */
export async function printCompletions(
  request: CompletionRequest,
  program: string,
  runProgram: (argv: readonly string[]) => Promise<unknown>,
): Promise<void> {
  const { current } = request;
  const { command, path, operands, pendingFlag } = await readCommandLine(wordsToParse(request), program);
  const [file] = operands;
  if (completeFlag(request, { ...inheritedFlags(GLOBAL_FLAGS, command), ...command?.flags }, pendingFlag))
    return;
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
