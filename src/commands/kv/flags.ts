/** The flags that `kv events` and `kv history` share. */
import type { Flags } from '../../ui/flags.ts';

export const REVISION_RANGE_FLAGS = {
  'from-rev': { kind: 'integer', min: 0, text: 'Start at this revision (default: the oldest retained)' },
  'to-rev': { kind: 'integer', min: 0, text: 'End at this revision (default: the latest)' },
} as const satisfies Flags;
