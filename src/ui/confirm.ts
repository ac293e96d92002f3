/** Asks the operator before a command changes a host or removes files. */
import { createInterface } from 'node:readline';
import { RefusedError, ToolError, UsageError } from '../errors.ts';
import { flagText } from './flags.ts';
import { writeError } from './output.ts';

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

/** Throws `usage` if there is no way to confirm the plan, and `declined` unless the callback returns true. */
export async function confirmPlan<Plan>(
  plan: Plan,
  { onConfirm }: { onConfirm?: ((plan: Plan) => unknown) | undefined },
): Promise<void> {
  if (!onConfirm)
    throw new UsageError('usage', 'nothing was changed: the plan is not confirmed', {
      hint: 'pass the option yes or onConfirm',
    });
  // A caller in JavaScript may return an answer such as 'no'.
  const answer: unknown = await onConfirm(plan);
  if (answer !== true) throw new RefusedError('declined', 'nothing was changed');
}
