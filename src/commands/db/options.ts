/** The options that the `db` commands share. */
import type { DamageOptions, RunOptions } from '../../ui/options.ts';

/** The options of the functions that read the pages of a database. */
export interface DbOptions extends RunOptions, DamageOptions {}
