/** Sizes as etcdutl prints them: powers of 1000, one decimal below ten (go-humanize v1.0.1 `Bytes`). */

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'];

/** Formats a size, such as `20 kB` or `6.3 MB`. */
export function humanizeBytes(sizeBytes: number): string {
  if (sizeBytes < 10) return `${sizeBytes} B`;
  let exponent = 0;
  while (exponent < UNITS.length - 1 && sizeBytes >= 1000 ** (exponent + 1)) exponent++;
  const value = Math.floor((sizeBytes / 1000 ** exponent) * 10 + 0.5) / 10;
  return `${value < 10 ? value.toFixed(1) : roundHalfEven(value)} ${UNITS[exponent]}`;
}

/** Rounds like Go's `%.0f`: 20.5 to 20, 21.5 to 22. */
function roundHalfEven(value: number): number {
  const below = Math.floor(value);
  if (value - below !== 0.5) return Math.round(value);
  return below % 2 === 0 ? below : below + 1;
}

/** Formats a number with thousands separators. Integers avoid `toLocaleString`, whose first call takes 10 ms. */
export function withCommas(count: number): string {
  return Number.isSafeInteger(count)
    ? String(count).replaceAll(/\B(?=(?:\d{3})+$)/g, ',')
    : count.toLocaleString('en-US');
}

/** Returns a count with its noun: `1 write`, `1,202 writes`. */
export function plural(count: number, noun: string, nouns = `${noun}s`): string {
  return `${withCommas(count)} ${count === 1 ? noun : nouns}`;
}

/** Returns a list for a sentence: `a`, `a and b`, `a, b and c`. */
export const joinWithAnd = (items: readonly string[]): string => new Intl.ListFormat('en-GB').format(items);

/** Returns the end of a message that names only the first item, such as ` (and 2 more findings)`. Empty for 0. */
export function andMore(count: number, noun: string): string {
  return count > 0 ? ` (and ${plural(count, `more ${noun}`)})` : '';
}
