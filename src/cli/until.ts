/** Reads the value of `--until`. */
import { UsageError } from '../errors.ts';
import type { Until } from '../state/until.ts';
import { flagText } from './flags.ts';
import { contradiction } from './key-range.ts';

/** RFC 3339, in which the seconds may be omitted. The time zone is required, so that no host guesses it. */
const TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/;

/** Returns undefined if the flag is absent. Throws `usage` for an invalid value, or if `--rev` is set too. */
export function readUntil({
  until: text,
  rev = 0,
}: {
  until: string | undefined;
  rev?: number;
}): Until | undefined {
  if (text === undefined) return undefined;
  if (rev !== 0) throw contradiction('until', 'rev');
  const [, index, digits] = /^(index:)?([1-9]\d{0,14})$/.exec(text) ?? [];
  if (digits !== undefined) return index ? { index: Number(digits) } : { revision: Number(digits) };
  const deletedKey = /^before-delete:(.+)$/s.exec(text)?.[1];
  if (deletedKey !== undefined) return { deletedKey };
  const timeMs = TIME.test(text) ? Date.parse(text) : Number.NaN;
  // `Date.parse` accepts February 31 as a day in March.
  if (!Number.isNaN(timeMs) && new Date(text.slice(0, 10)).getUTCDate() === Number(text.slice(8, 10)))
    return { timeMs };
  throw new UsageError(
    'usage',
    `${flagText('until')}: ${JSON.stringify(text)} is not a point in the history`,
    {
      hint: 'pass a revision, index:N, before-delete:KEY, or a time with a zone, such as 2026-03-02T09:00Z',
    },
  );
}
