/** The format-independent report that commands pass to a printer. */

/** A value that `encodeJson` accepts. */
export type ReportValue =
  | string
  | number
  | bigint
  | boolean
  | null
  | readonly ReportValue[]
  | { readonly [key: string]: ReportValue | undefined };

/** A value and its name in each output format. If the item has no name for a format, that format omits it. */
export interface Item {
  value: ReportValue;
  /** Key in `json`. */
  json?: string;
  /** Name in `fields`. */
  field?: string;
  /** Column heading in the `table` format. The `simple` format prints only items that have a heading. */
  column?: string;
  /** Text in `table` and `simple`, if it differs from the value. */
  cell?: string;
}

/** One row of a report. */
export type ReportEntry = readonly Item[];

export interface Report {
  entries: readonly ReportEntry[];
  /** Whether `json` prints an array even for a single entry. */
  isList?: boolean;
  /** Whether `simple` names each value, unless it matches etcdutl. */
  isLabeled?: boolean;
}

/** Formats a value like Go's `fmt.Sprint`. */
export function plainText(value: ReportValue): string {
  if (value === null) return '<nil>';
  if (Array.isArray(value)) return `[${value.map((item: ReportValue) => plainText(item)).join(' ')}]`;
  return typeof value === 'object' ? JSON.stringify(value, idsAsText) : String(value);
}

const idsAsText = (_key: string, value: unknown): unknown =>
  typeof value === 'bigint' ? String(value) : value;

export function cellText(item: Item): string {
  return item.cell ?? plainText(item.value);
}
