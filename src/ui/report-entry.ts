/** The format-independent report that commands pass to a printer, and that the library returns as JSON. */
import { humanizeBytes } from '../base/text/humanize.ts';
import type { Layer } from '../check/report.ts';
import { type Finding, labelWhere, type Severity, type Where } from '../errors.ts';
import { hintSteps, withSteps } from '../base/text/step.ts';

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
  /** Whether `table` aligns the cell on the left. */
  isLeft?: boolean;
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

/** Returns the JSON object of an entry: each item that has a `json` name. */
export function toDocument(entry: ReportEntry): Record<string, ReportValue> {
  const fields: Record<string, ReportValue> = {};
  for (const item of entry) if (item.json !== undefined) fields[item.json] = item.value;
  return fields;
}

/** Returns the fields of a result or an item, under their own names in `json` and `fields`. */
export function toEntry(document: object): ReportEntry {
  const fields = Object.entries(document) as Array<[string, ReportValue | undefined]>;
  return fields.flatMap(([name, value]) => (value === undefined ? [] : { json: name, field: name, value }));
}

/** Returns the fields of an object as one row of `table`, or one group of `fields`. */
export function toRow(document: object): ReportEntry {
  return toEntry(document).map(({ field = '', value }) => ({
    field,
    column: field
      .replace(/Bytes$/, '')
      .replaceAll(/[A-Z]/g, ' $&')
      .toLowerCase(),
    value,
    cell: fieldText(field, value),
  }));
}

/** Returns a field of a result as the text of a cell. The name of a size ends in `Bytes`. */
export function fieldText(field: string, value: ReportValue): string {
  if (typeof value === 'number' && field.endsWith('Bytes')) return humanizeBytes(value);
  return [value ?? []].flat().map(plainText).join(', ');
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

/** The location of a finding or an error. */
export type WhereJson = {
  /** Path of the file. */
  file: string | null;
  /** Position in the file, in bytes. */
  offset: number | null;
  /** A page, such as `page 7`, or a part of an archive. */
  unit: string | null;
  /** A bucket, row or field, such as `bucket key`. */
  field: string | null;
};

/** A problem or a note that a check has reported. */
export type FindingJson = {
  /** A stable code, such as `bolt.page.id`. */
  code: string;
  /** `fatal`: the data is unusable. `lossy`: some data is lost or wrong. `note`: information only. */
  severity: Severity;
  /** The location. */
  where: WhereJson;
  /** The fault in words. The wording may change. */
  message: string;
  /** Next step for the operator. */
  hint: string | null;
  /** The layer of `verify` that has found it. */
  layer: Layer | null;
};

export function whereJson(where: Where): WhereJson {
  return { file: null, offset: null, unit: null, field: null, ...labelWhere(where) };
}

export function findingJson(finding: Finding & { layer?: Layer }): FindingJson {
  const { code, severity, where, message, hint = null, layer = null } = finding;
  return withSteps({ code, severity, where: whereJson(where), message, hint, layer }, hintSteps(finding));
}
