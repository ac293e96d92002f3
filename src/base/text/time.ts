/** Parses and formats points in time. Forms that differ by country, such as 03/02/2026, are rejected. */
import { parseDuration } from './duration.ts';
import { toIsoOrder } from './time-forms.ts';

export interface ParsedTime {
  /** Milliseconds since 1970. */
  timeMs: number;
  /** How the text was read. Undefined if it names its own zone. */
  reading: string | undefined;
}

export const TIME_EXAMPLES = "'2026-03-02 09:00', 2026-03-02T09:00Z or '1h ago'";

const DAY = String.raw`(?<day>\d{4}-\d\d-\d\d|today|yesterday)`;
const CLOCK = String.raw`(?<clock>\d?\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?<zone>z|utc|[+-]\d\d:?\d\d)?`;
const ABSOLUTE = new RegExp(`^(?:${DAY}(?:[t ](?=.)|$))?(?:${CLOCK})?$`);
const UNIT_WORD = / ?(?:(s)ec(?:ond)?|(m)in(?:ute)?|(h)(?:ou)?r|(d)ay)s?\b ?/g;
const DAY_MS = 24 * 3_600_000;

/** Formats a time in UTC, such as `2026-03-02T09:00:00Z`. Milliseconds are shown only if there are any. */
export const formatTime = (timeMs: number): string => new Date(timeMs).toISOString().replace('.000', '');

/**
 * Parses a date, a time of day, both, or a duration before now. A time without a zone is local. A time without a date is
 * the last one that has passed. Returns undefined for any other text.
 */
export function parseTime(given: string, nowMs: number): ParsedTime | undefined {
  const text = given.trim().toLowerCase();
  const agoMs = parseDuration(text.replace(/ ago$/, '').replace(UNIT_WORD, '$1$2$3$4'), { hasDays: true });
  if (typeof agoMs === 'number')
    return agoMs > 0
      ? { timeMs: Math.floor((nowMs - agoMs) / 1000) * 1000, reading: 'by the clock of this host' }
      : undefined;
  if (/^@\d{1,11}(?:\.\d+)?$/.test(text))
    return { timeMs: Math.floor(Number(text.slice(1)) * 1000), reading: undefined };
  const { day, clock, zone } = ABSOLUTE.exec(toIsoOrder(text))?.groups ?? {};
  if (day === undefined && clock === undefined) return undefined;
  const offset = zone === undefined ? '' : /\d/.test(zone) ? zone.replace(/:?(\d\d)$/, ':$1') : 'Z';
  const timeOn = (date: string): number =>
    Date.parse(`${date}T${(clock ?? '00:00').replace(/^\d:/, '0$&')}${offset}`);
  if (Number.isNaN(timeOn('2000-01-01'))) return undefined;
  const [today, yesterday] = [0, 1].map((count) => dateBefore(nowMs, offset, count)) as [string, string];
  const date = { today, yesterday }[day ?? (timeOn(today) <= nowMs ? 'today' : 'yesterday')] ?? day!;
  const timeMs = timeOn(date);
  // `Date.parse` accepts February 31 as a day in March.
  if (Number.isNaN(timeMs) || !formatTime(Date.parse(date)).startsWith(date)) return undefined;
  if (zone !== undefined) return { timeMs, reading: date === day ? undefined : 'by the clock of this host' };
  return {
    timeMs,
    reading: `in the time zone of this host, ${Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'UTC'}`,
  };
}

/** Returns the abbreviation that keeps {@link parseTime} from reading a text, such as `CST`. */
export function findUnclearZone(given: string): string | undefined {
  const [, rest, zone] = /^(.*:[\d.]+) ([a-z]{2,5})$/.exec(toIsoOrder(given.trim().toLowerCase())) ?? [];
  return rest !== undefined && ABSOLUTE.test(rest) ? zone!.toUpperCase() : undefined;
}

/** Returns the date some days before now, at an offset such as `+01:00`. An empty offset is the local zone. */
function dateBefore(nowMs: number, offset: string, daysBefore: number): string {
  const shiftMs =
    offset === ''
      ? -new Date(nowMs).getTimezoneOffset() * 60_000
      : -Date.parse(`1970-01-01T00:00${offset}`) || 0;
  return formatTime(nowMs + shiftMs - daysBefore * DAY_MS).slice(0, 10);
}

/** Formats a time without its milliseconds. */
export function timeText(time: number | string): string {
  return new Date(time).toISOString().replace(/\.\d+Z$/, 'Z');
}
