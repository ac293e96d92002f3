/** The options of `convert`, and its library function. */
import type { Context } from '../../input/context.ts';
import type { ConvertReport } from '../../ops/maintenance/convert.ts';
import { callFunction } from '../call.ts';
import type { FlagCall, Flags } from '../flags.ts';
import type { OptionsOf } from '../options.ts';
import { SHARED_FLAGS } from '../shared-flags.ts';

export const CONVERT_FLAGS = {
  to: { kind: 'choice', words: ['bolt', 'level'], text: 'Convert to this storage engine', isRequired: true },
  output: { ...SHARED_FLAGS.output, isRequired: true },
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

/** The options of {@link convert}. */
export type ConvertOptions = OptionsOf<typeof CONVERT_FLAGS>;

/** Copies a database or a stopped member to the other storage engine. Sizes are in bytes. Throws `restore.target-exists` and `CorruptError`. */
export function convert(input: string, options: ConvertOptions): Promise<ConvertReport> {
  return callFunction({ flags: CONVERT_FLAGS, inputs: [input], options }, (call, context) =>
    runConvert(input, call, context),
  );
}

export async function runConvert(
  path: string,
  { flags }: FlagCall<typeof CONVERT_FLAGS>,
  context: Context,
): Promise<ConvertReport> {
  const operation = await import('../../ops/maintenance/convert.ts');
  return await operation.convert(
    { path, walDir: flags['wal-dir'], output: flags.output, to: flags.to },
    context,
  );
}
