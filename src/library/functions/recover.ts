/** The options of `recover`, and its library function. */
import type { Context } from '../../input/context.ts';
import type { RecoverReport } from '../../ops/recover-summary.ts';
import type { Until } from '../../state/until.ts';
import { callFunction, inputListOf } from '../call.ts';
import type { FlagCall, Flags } from '../flags.ts';
import type { OptionsOf } from '../options.ts';
import type { Plain } from '../plain.ts';
import { SHARED_FLAGS } from '../shared-flags.ts';
import { readUntil } from '../until.ts';

export const RECOVER_FLAGS = {
  output: SHARED_FLAGS.output,
  until: SHARED_FLAGS.until,
  'keep-tail': SHARED_FLAGS['keep-tail'],
  lost: {
    kind: 'text',
    writes: 'plain',
    text: 'List every loss and every affected key in this new file, as JSON lines',
  },
  exclude: SHARED_FLAGS.exclude,
  newest: SHARED_FLAGS.newest,
  'wal-dir': SHARED_FLAGS['wal-dir'],
  'ignore-cluster-id': SHARED_FLAGS['ignore-cluster-id'],
} as const satisfies Flags;

/** The options of {@link recover}. */
export type RecoverOptions = OptionsOf<typeof RECOVER_FLAGS>;

/**
 * Builds a sound backup from all that is left of one cluster. Without `output`, only the plan is made. A loss is not an
 * error: `verdict` is then `PARTIAL`. Throws `recover.nothing`, `recover.until`, `agreement.cluster` for two histories,
 * and `restore.target-exists`.
 */
export function recover(
  inputs: string | readonly string[],
  options: RecoverOptions = {},
): Promise<Plain<RecoverReport>> {
  const paths = inputListOf(inputs);
  return callFunction({ flags: RECOVER_FLAGS, inputs: paths, options }, (call, context) =>
    runRecover(paths, call, readUntil(call.flags, context.notice), context),
  );
}

export async function runRecover(
  inputs: readonly string[],
  { flags }: FlagCall<typeof RECOVER_FLAGS>,
  until: Until | undefined,
  context: Context,
): Promise<RecoverReport> {
  const options = {
    output: flags.output,
    lost: flags.lost,
    exclude: flags.exclude,
    newest: flags.newest,
    until,
    keepsTail: flags['keep-tail'],
    walDir: flags['wal-dir'],
    isClusterIdIgnored: flags['ignore-cluster-id'],
  };
  const operation = await import('../../ops/recover.ts');
  return await operation.recover(inputs, options, context);
}
