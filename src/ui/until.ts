/** Reads the value of `--until`. */
import type { Context } from '../context.ts';
import { parseUntil } from '../replay/until-text.ts';
import type { Until } from '../replay/until.ts';
import { contradiction } from './key-range.ts';

/** Returns undefined if the flag is absent. Throws `usage` for an invalid value, or if `--rev` is set too. */
export function readUntil(
  {
    until: text,
    rev = 0,
  }: {
    until: string | undefined;
    rev?: number;
  },
  notice?: Context['notice'],
): Until | undefined {
  if (text === undefined) return undefined;
  if (rev !== 0) throw contradiction('until', 'rev');
  return parseUntil(text, notice);
}
