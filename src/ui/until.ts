/** Reads the value of `--until`. */
import type { Context } from '../context.ts';
import { parseUntil } from '../replay/until-text.ts';
import type { Until } from '../replay/until.ts';
import { contradiction } from './flags.ts';

/** Returns undefined if the flag is absent. Throws `usage` for an invalid value, or if `--rev` is set too. */
export function readUntil(
  { until, rev = 0 }: { until?: string | number | Date | undefined; rev?: number | undefined },
  notice?: Context['notice'],
): Until | undefined {
  if (until === undefined) return undefined;
  if (rev !== 0) throw contradiction('until', 'rev');
  return parseUntil(until instanceof Date ? until.toISOString() : String(until), notice);
}
