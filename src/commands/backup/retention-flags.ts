/** The flags of retention, which `backup` applies and `backup ls` previews. */
import type { Flags } from '../../ui/flags.ts';

export const RETENTION_FLAGS = {
  keep: { kind: 'integer', min: 1, text: 'Keep this many of the newest backups' },
  'keep-daily': { kind: 'integer', min: 1, text: 'Keep the first backup of this many days, in UTC' },
  'keep-weekly': { kind: 'integer', min: 1, text: 'Keep the first backup of this many weeks' },
  'keep-monthly': { kind: 'integer', min: 1, text: 'Keep the first backup of this many months' },
} as const satisfies Flags;
