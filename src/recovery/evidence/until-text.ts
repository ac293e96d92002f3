/** Parses the value of `--until`, for the command line and for the library. */
import {
  findUnclearZone,
  formatTime,
  type ParsedTime,
  parseTime,
  TIME_EXAMPLES,
} from '../../base/text/time.ts';
import type { Context } from '../../context.ts';
import { UsageError } from '../../errors.ts';
import type { Until } from './until.ts';

type Notice = Context['notice'];

/** Throws `usage` for an invalid value. `notice` receives the meaning of a time that names no zone. */
export function parseUntil(text: string, notice?: Notice): Until {
  const [, index, digits] = /^(index:)?([1-9]\d{0,14})$/.exec(text) ?? [];
  if (digits !== undefined) return index ? { index: Number(digits) } : { revision: Number(digits) };
  const deletedKey = /^before-delete:(.+)$/s.exec(text)?.[1];
  if (deletedKey !== undefined) return { deletedKey };
  const time = readTime('--until', text);
  if (time) return { timeMs: announce(text, time, notice) };
  throw new UsageError('usage', `--until: ${JSON.stringify(text)} is not a point in the history`, {
    hint: `pass a revision, index:N, before-delete:KEY, or a time such as ${TIME_EXAMPLES}`,
  });
}

/** Returns the text for {@link parseUntil}. A time is absolute, because `2m ago` would mean a later point at the next run. */
export function formatUntil(until: Until): string {
  if ('revision' in until) return String(until.revision);
  if ('index' in until) return `index:${until.index}`;
  if ('deletedKey' in until) return `before-delete:${until.deletedKey}`;
  return new Date(until.timeMs).toISOString().replace('.000', '');
}

/** Returns the value of `--since` in milliseconds since 1970. Throws and notifies like {@link parseUntil}. */
export function parseSince(text: string, notice?: Notice): number {
  const time = readTime('--since', text);
  if (time) return announce(text, time, notice);
  throw new UsageError('usage', `--since: ${JSON.stringify(text)} is not a time`, {
    hint: `pass a time such as ${TIME_EXAMPLES}`,
  });
}

/** Throws `usage` for a zone that has no single meaning. */
function readTime(label: string, text: string): ParsedTime | undefined {
  const time = parseTime(text, Date.now());
  const zone = time ? undefined : findUnclearZone(text);
  if (zone === undefined) return time;
  throw new UsageError('usage', `${label}: the zone ${zone} is ambiguous or unknown`, {
    hint: `replace ${zone} with an offset such as +01:00, or leave it out for the zone of this host`,
  });
}

function announce(text: string, { timeMs, reading }: ParsedTime, notice: Notice): number {
  if (reading !== undefined)
    notice?.(`${JSON.stringify(text)} is ${formatTime(timeMs)}, ${reading}`, 'routine');
  return timeMs;
}
