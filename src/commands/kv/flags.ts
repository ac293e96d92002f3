/** The flags that `kv events` and `kv history` share. */
import type { Flags } from '../../ui/flags.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const REVISION_RANGE_FLAGS = {
  'from-rev': { kind: 'integer', min: 0, text: 'Start at this revision (default: the oldest retained)' },
  'to-rev': { kind: 'integer', min: 0, text: 'End at this revision (default: the latest)' },
  backups: {
    ...SHARED_FLAGS.backups,
    text: 'Add the compacted history from this backup or folder, and from the WAL',
  },
} as const satisfies Flags;
