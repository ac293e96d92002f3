/** Parses durations in Go's syntax: `10s`, `1m30s`, `500ms`, `0` (`time.ParseDuration`). */

const UNITS_MS: Record<string, number> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};

/** Longest duration in milliseconds that Go can represent. Go stores a duration as an int64 of nanoseconds. */
const MAX_MS = 2 ** 63 / 1e6;

/** A parse error with Go's message. */
export interface DurationProblem {
  problem: string;
}

/** Returns the duration in milliseconds, or Go's error message. `hasDays` adds the unit `d`, which Go lacks. */
export function parseDuration(text: string, { hasDays = false } = {}): number | DurationProblem {
  const units: typeof UNITS_MS = hasDays ? { ...UNITS_MS, d: 24 * UNITS_MS['h']! } : UNITS_MS;
  const quoted = JSON.stringify(text);
  const invalid = { problem: `time: invalid duration ${quoted}` };
  const negative = text.startsWith('-');
  let rest = text.replace(/^[+-]/, '');
  if (rest === '0') return 0;
  if (rest === '') return invalid;

  let totalMs = 0;
  while (rest !== '') {
    const match = /^(\d*(?:\.\d*)?)([^\d.]*)/.exec(rest)!;
    const [part, amount = '', unit = ''] = match;
    if (!/\d/.test(amount)) return invalid;
    if (unit === '') return { problem: `time: missing unit in duration ${quoted}` };
    const unitMs = Object.hasOwn(units, unit) ? units[unit] : undefined;
    if (unitMs === undefined) {
      return { problem: `time: unknown unit ${JSON.stringify(unit)} in duration ${quoted}` };
    }
    totalMs += Number(amount) * unitMs;
    rest = rest.slice(part.length);
  }
  if (totalMs >= MAX_MS) return invalid;
  return negative ? -totalMs : totalMs;
}

/** Formats a duration that is not negative as Go's `Duration.String` does: `750µs`, `1.5ms`, `2m0.25s`. */
export function formatDuration(durationMs: number): string {
  const ns = Math.round(durationMs * 1e6);
  if (ns === 0) return '0s';
  if (ns < 1e3) return `${ns}ns`;
  if (ns < 1e6) return `${ns / 1e3}µs`;
  if (ns < 1e9) return `${ns / 1e6}ms`;
  const minutes = Math.floor(ns / 60e9);
  const seconds = `${((ns % 60e9) / 1e9).toFixed(9).replace(/\.?0+$/, '')}s`;
  if (minutes >= 60) return `${Math.floor(minutes / 60)}h${minutes % 60}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}

/** The longest delay of a timer. */
export const TIMER_MS_MAX = 2 ** 31 - 1;
