/** The format-independent report that commands pass to a printer, and that the library returns as JSON. */
import { humanizeBytes } from '../base/text/humanize.ts';
import type { Layer } from '../check/report.ts';
import { type Finding, labelWhere } from '../errors.ts';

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

/** The JSON object of an entry: each item that has a `json` name, with the type of its value. */
export type DocumentOf<Entry extends ReportEntry> = {
  [One in Entry[number] as One extends { json: infer Name extends string } ? Name : never]: One['value'];
};

export function documentOf<Entry extends ReportEntry>(entry: Entry): DocumentOf<Entry> {
  const fields: Record<string, ReportValue> = {};
  for (const item of entry) if (item.json !== undefined) fields[item.json] = item.value;
  return fields as DocumentOf<Entry>;
}

/** Returns the fields of a result or an item, under their own names in `json` and `fields`. */
export function toEntry(document: object): ReportEntry {
  const fields = Object.entries(document) as Array<[string, ReportValue | undefined]>;
  return fields.flatMap(([name, value]) => (value === undefined ? [] : { json: name, field: name, value }));
}

/** Returns the value of a size in bytes, and its text for a table. */
export const sizeItem = (bytes: number): { value: number; cell: string } => ({
  value: bytes,
  cell: humanizeBytes(bytes),
});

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

/** Returns a finding as JSON has it. */
export function findingJson({ code, severity, where, message, hint, layer }: Finding & { layer?: Layer }) {
  return { code, severity, where: labelWhere(where), message, hint, layer };
}
