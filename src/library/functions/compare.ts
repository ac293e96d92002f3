/** The options of `compare`, and its library function. */
import type { CompareReport } from '../../ops/inspect/compare.ts';
import { callFunction, inputListOf } from '../call.ts';
import type { OptionsOf } from '../options.ts';
import type { Plain } from '../plain.ts';

/** Compares stopped members or backups, and ranks them. Damage is part of the report. Throws `io.` errors and `kind.unknown`. */
export function compare(
  inputs: readonly string[],
  options: OptionsOf<{}> = {},
): Promise<Plain<CompareReport>> {
  const paths = inputListOf(inputs);
  return callFunction({ flags: {}, inputs: paths, options }, async (_, context) => {
    const { compareMembers } = await import('../../ops/inspect/compare.ts');
    return await compareMembers(paths, context);
  });
}
