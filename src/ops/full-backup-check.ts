/** The check that a full backup of gardener must pass before its deltas are applied. `input` cannot import `check`. */
import type { MergeOptions } from '../input/gardener/merge.ts';

/** Checks every page and row, and loads the code for that on demand. */
export const checkFullBackup: MergeOptions['checkFull'] = async (source, pacer) =>
  await (await import('../state/base.ts')).assertUndamaged(source, pacer);
