/** The options of `defrag`, and its library function. */
import { isFile } from '../../bytes/disk/directory.ts';
import { argument, sh } from '../../bytes/text/shell.ts';
import { UsageError } from '../../errors.ts';
import type { Context } from '../../input/context.ts';
import type { DefragReport, DefragTarget } from '../../ops/maintenance/defrag.ts';
import { callFunction } from '../call.ts';
import { type FlagCall, type Flags, flagText } from '../flags.ts';
import { contradiction } from '../key-range.ts';
import type { OptionsOf } from '../options.ts';
import { SHARED_FLAGS } from '../shared-flags.ts';

export const DEFRAG_FLAGS = {
  output: SHARED_FLAGS.output,
  'in-place': { kind: 'boolean', text: 'Replace the input after the result has been verified' },
  'dry-run': SHARED_FLAGS['dry-run'],
  'no-lock': SHARED_FLAGS['no-lock'],
} as const satisfies Flags;

/** The options of {@link defrag}. */
export type DefragOptions = OptionsOf<typeof DEFRAG_FLAGS>;

/**
 * Rewrites a database without its free space. A data directory is replaced by default, and a file needs `output` or
 * `inPlace`. Sizes are in bytes. Throws `CorruptError`, and `RefusedError` if etcd runs on it.
 */
export function defrag(input: string, options: DefragOptions = {}): Promise<DefragReport> {
  return callFunction({ flags: DEFRAG_FLAGS, inputs: [input], options }, (call, context) =>
    runDefrag(defragTargetOf(input, call), call, context),
  );
}

export async function runDefrag(
  target: DefragTarget,
  { flags }: FlagCall<typeof DEFRAG_FLAGS>,
  context: Context,
): Promise<DefragReport> {
  const options = { timeoutMs: flags.timeout, isDryRun: flags['dry-run'], noLock: flags['no-lock'] };
  const { defragment } = await import('../../ops/maintenance/defrag.ts');
  return await defragment(target, options, context);
}

/** As in etcdutl, a data directory is defragmented in place by default. Throws `usage` for a file without a flag. */
export function defragTargetOf(path: string, { flags }: FlagCall<typeof DEFRAG_FLAGS>): DefragTarget {
  const { output, 'in-place': isInPlace } = flags;
  if (output !== undefined && isInPlace) throw contradiction('output', 'in-place');
  if (output !== undefined) return { file: path, output };
  if (isInPlace || flags['dry-run']) return { file: path, inPlace: true };
  if (!isFile(path)) return { dataDir: path };
  throw new UsageError(
    'io.not-a-directory',
    `defrag of a file needs ${flagText('output')} or ${flagText('in-place')}`,
    {
      hint: `to write a new file: ${sh`etcdkit defrag ${argument(path)} -o small.db`}`,
    },
  );
}
