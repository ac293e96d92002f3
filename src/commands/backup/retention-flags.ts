/** The flags of retention, which `backup` and `backup prune` apply, and `backup ls` previews. */
import type { RetentionRules } from '../../backups/retention.ts';
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import type { Flags } from '../../ui/flags.ts';

export const RETENTION_FLAGS = {
  keep: { kind: 'integer', min: 1, text: 'Keep this many of the newest backups' },
  'keep-daily': { kind: 'integer', min: 1, text: 'Keep the first backup of this many days, in UTC' },
  'keep-weekly': { kind: 'integer', min: 1, text: 'Keep the first backup of this many weeks' },
  'keep-monthly': { kind: 'integer', min: 1, text: 'Keep the first backup of this many months' },
} as const satisfies Flags;

/** Returns the command that applies these rules to all backups of a source. It asks before it removes any. */
export function pruneCommand(destination: string, source: string, rules: RetentionRules): ShellText {
  const counts: Record<keyof typeof RETENTION_FLAGS, number | undefined> = {
    keep: rules.keep,
    'keep-daily': rules.keepDaily,
    'keep-weekly': rules.keepWeekly,
    'keep-monthly': rules.keepMonthly,
  };
  const given = Object.entries(counts).flatMap(([name, count]) => (count ? option(name, String(count)) : []));
  const flags = [option('source', source), ...(given.length > 0 ? given : [option('keep', 'COUNT')])];
  return sh`etcdkit backup prune ${[argument(destination), flags]}`;
}
