/** Rewrites the times that `date`, Go, systemd and etcdkit print into the order of ISO 8601. All texts are in lower case. */

const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const MONTH = `(?<month>${MONTHS.join('|')})`;
const DAY = String.raw`(?<day>\d\d?)`;
const YEAR = String.raw`(?<year>\d{4})`;
const CLOCK = String.raw`(?<clock>\d?\d:[\d:.]+(?: [ap]m)?)`;
const ZONE = String.raw`(?<zone> \S+)?`;
const WITH_MONTH_NAME = [
  `${MONTH} ${DAY} ${CLOCK}${ZONE} ${YEAR}`,
  `${DAY} ${MONTH} ${CLOCK}${ZONE} ${YEAR}`,
  `${DAY} ${MONTH} ${YEAR} ${CLOCK}${ZONE}`,
].map((form) => new RegExp(`^${form}$`));

/**
 * The abbreviations that have one meaning in the time zone database; CST, CDT, IST and PST have several. They count only
 * after a date and seconds, as programs print them. People also write CET in summer.
 */
const ZONES_BY_OFFSET = {
  '-10:00': ['hst'],
  '-09:00': ['akst'],
  '-08:00': ['akdt'],
  '-07:00': ['mst', 'pdt'],
  '-06:00': ['mdt'],
  '-05:00': ['est'],
  '-04:00': ['edt'],
  '-03:00': ['adt'],
  '+00:00': ['wet'],
  '+01:00': ['bst', 'cet', 'wat', 'west'],
  '+02:00': ['cat', 'cest', 'eet', 'sast'],
  '+03:00': ['eat', 'eest', 'idt', 'msk'],
  '+05:00': ['pkt'],
  '+07:00': ['wib'],
  '+08:00': ['awst', 'hkt'],
  '+09:00': ['jst', 'kst'],
  '+09:30': ['acst'],
  '+10:00': ['aest'],
  '+10:30': ['acdt'],
  '+11:00': ['aedt'],
  '+12:00': ['nzst'],
  '+13:00': ['nzdt'],
};

/** Returns a text such as `2026-03-02 09:01:40 +01:00`. A zone that is not known stays as a word at the end. */
export function toIsoOrder(given: string): string {
  const text = given
    .replaceAll(/\s+/g, ' ')
    .replace(/^~|^(?:mon|tue|wed|thu|fri|sat|sun),? /, '')
    // Go adds the name of the zone, and the reading of its monotonic clock.
    .replace(/( [+-]\d{4}) (?:[a-z]+|[+-]\d+)(?: m=\S+)?$/, '$1')
    .replace(/^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)/, '$1-$2-$3t$4:$5:$6')
    .replace(/^(\d{4})\/(\d\d)\/(\d\d)/, '$1-$2-$3')
    .replace(/(?<=:\d\d),(?=\d)/, '.');
  return withNumericMonth(text)
    .replace(
      /\b(0?[1-9]|1[0-2])(:[\d:.]+) ?([ap])m\b/,
      (_, hour: string, rest: string, half: string) =>
        `${(Number(hour) % 12) + (half === 'p' ? 12 : 0)}${rest}`,
    )
    .replace(/(?<=:[\d.]+ ?)[+-]\d\d$/, '$&:00')
    .replace(/ gmt$/, ' utc')
    .replace(/(?<=^\d{4}-\S+ \d+:\d\d:[\d.]+ )[a-z]+$/, (name) => offsetOf(name) ?? name);
}

function withNumericMonth(text: string): string {
  const parts = WITH_MONTH_NAME.map((form) => form.exec(text)?.groups).find(Boolean);
  if (!parts) return text;
  const { year, month, day, clock, zone = '' } = parts;
  const date = [String(MONTHS.indexOf(month!) + 1), day!].map((part) => part.padStart(2, '0'));
  return `${year}-${date.join('-')} ${clock}${zone}`;
}

const offsetOf = (name: string): string | undefined =>
  Object.entries(ZONES_BY_OFFSET).find(([, names]) => names.includes(name))?.[0];
