/** Asks the operator before a command changes a host. */
import { createInterface } from 'node:readline';
import { RefusedError, ToolError, UsageError } from '../../errors.ts';
import { flagText } from '../../ui/flags.ts';
import { writeError } from '../../ui/output.ts';

/** Returns after the answer yes. Throws `usage` without a terminal, `declined` for any other answer, and `interrupted`. */
export async function askToContinue(signal: AbortSignal | undefined): Promise<void> {
  if (!process.stdin.isTTY)
    throw new UsageError('usage', 'nothing was changed: there is no terminal on which to confirm this plan', {
      hint: `add ${flagText('yes')}`,
    });
  writeError('Go on? [y/N] ');
  const lines = createInterface({ input: process.stdin, terminal: false, signal });
  const answer = await new Promise<string>((resolve) =>
    lines.once('line', resolve).once('close', () => resolve('')),
  );
  lines.close();
  if (signal?.aborted) throw new ToolError('interrupted', 'interrupted; nothing was changed');
  if (!/^y(?:es)?$/i.test(answer.trim())) throw new RefusedError('declined', 'nothing was changed');
}
