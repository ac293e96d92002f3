/** Reads the value of `--until`. */
import type { Context } from '../context.ts';
import { parseUntil } from '../recovery/evidence/until-text.ts';
import type { Until } from '../recovery/evidence/until.ts';
import { UsageError } from '../errors.ts';
import { contradiction, flagText } from './flags.ts';

/** Returns undefined if the flag is absent. Throws `usage` for an invalid value, or if `--rev` is set too. */
export function readUntil(
  { until, rev = 0 }: { until?: string | number | Date | undefined; rev?: number | undefined },
  notice?: Context['notice'],
): Until | undefined {
  if (until === undefined) return undefined;
  if (rev !== 0) throw contradiction('until', 'rev');
  return parseUntil(until instanceof Date ? until.toISOString() : String(until), notice);
}

/** Throws `usage` for `--backups` without a point. */
export function assertPointFor({
  backups,
  until,
  rev,
}: {
  backups?: unknown;
  until?: unknown;
  rev?: unknown;
}): void {
  if (backups === undefined || (backups !== '' && (until !== undefined || rev))) return;
  const problem = backups === '' ? 'is empty' : `needs a point, such as ${flagText('until')} "1h ago"`;
  throw new UsageError('usage', `${flagText('backups')} ${problem}`);
}
