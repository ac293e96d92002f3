/** The parts from which the columns of `kubectl get` are built. */
import type { JsonObject, JsonValue } from '../../proto/json-ids.ts';
import { countAt, itemsAt, membersOf, textAt, textsAt, valueAt } from '../members.ts';

/** The content of a cell. kubectl prints null as an empty cell. */
export type TableCell = string | number | boolean | null;

type ReadCell = (object: JsonObject, nowMs: number) => TableCell;

/** A column of a `Table` of the group `meta.k8s.io`. */
export interface TableColumn {
  name: string;
  /** OpenAPI type of the cells. */
  type: string;
  /** Whether the cell is the name of the object. In a list of several kinds, kubectl puts the kind before it. */
  isName?: boolean;
  /** Whether only `-o wide` shows the column. */
  isWide?: boolean;
  read: ReadCell;
}

export const NONE = '<none>';
export const UNKNOWN = '<unknown>';

export const computedColumn = (name: string, read: ReadCell): TableColumn => ({ name, type: 'string', read });

export function textColumn(name: string, path: string, fallback = ''): TableColumn {
  return computedColumn(name, (object) => textAt(object, path) || fallback);
}

export function countColumn(name: string, path: string): TableColumn {
  return { name, type: 'integer', read: (object) => countAt(object, path) };
}

export const wideColumns = (...columns: TableColumn[]): TableColumn[] =>
  columns.map((column) => ({ ...column, isWide: true }));

export const NAME_COLUMN: TableColumn = { ...textColumn('Name', 'metadata.name'), isName: true };

export const AGE_COLUMN = computedColumn('Age', (object, nowMs) =>
  formatAge(textAt(object, 'metadata.creationTimestamp'), nowMs),
);

const UNIT_SECONDS = { s: 1, m: 60, h: 3600, d: 86_400, y: 365 * 86_400 };

type Unit = keyof typeof UNIT_SECONDS;

/** The units of a duration below each limit in seconds. Source: `HumanDuration` in k8s.io/apimachinery. */
const PRECISIONS: ReadonlyArray<readonly [limit: number, major: Unit, minor?: Unit]> = [
  [2 * UNIT_SECONDS.m, 's'],
  [10 * UNIT_SECONDS.m, 'm', 's'],
  [3 * UNIT_SECONDS.h, 'm'],
  [8 * UNIT_SECONDS.h, 'h', 'm'],
  [2 * UNIT_SECONDS.d, 'h'],
  [8 * UNIT_SECONDS.d, 'd', 'h'],
  [2 * UNIT_SECONDS.y, 'd'],
  [8 * UNIT_SECONDS.y, 'y', 'd'],
  [Infinity, 'y'],
];

/** Returns the time since an RFC 3339 text as kubectl shows it, such as `3h20m`. */
export function formatAge(time: string, nowMs: number): string {
  if (time === '') return UNKNOWN;
  const signed = Math.trunc((nowMs - Date.parse(time)) / 1000);
  // One second in the future is put down to the clocks.
  if (Number.isNaN(signed) || signed < -1) return '<invalid>';
  const seconds = Math.max(signed, 0);
  const [, major, minor] = PRECISIONS.find(([limit]) => seconds < limit)!;
  const rest = minor ? Math.floor((seconds % UNIT_SECONDS[major]) / UNIT_SECONDS[minor]) : 0;
  return `${Math.floor(seconds / UNIT_SECONDS[major])}${major}${rest > 0 ? `${rest}${minor}` : ''}`;
}

export const isTerminating = (object: JsonObject): boolean =>
  textAt(object, 'metadata.deletionTimestamp') !== '';

export function findCondition(object: JsonObject, type: string): JsonObject | undefined {
  return itemsAt(object, 'status.conditions').find((condition) => condition['type'] === type);
}

export const hasCondition = (object: JsonObject, type: string): boolean =>
  findCondition(object, type)?.['status'] === 'True';

/** Returns the value of a label or an annotation, whose name can have dots. */
export function readMark(
  object: JsonObject,
  map: 'labels' | 'annotations',
  name: string,
): string | undefined {
  const value = membersOf(valueAt(object, `metadata.${map}`))[name];
  return typeof value === 'string' ? value : undefined;
}

const EXPRESSIONS: Readonly<Record<string, (key: string, values: string) => string>> = {
  In: (key, values) => `${key} in (${values})`,
  NotIn: (key, values) => `${key} notin (${values})`,
  Exists: (key) => key,
  DoesNotExist: (key) => `!${key}`,
};

/** Returns a `LabelSelector` in the syntax of `kubectl -l`, sorted by label. */
export function formatLabelSelector(selector: JsonValue | undefined): string {
  const labels = Object.entries(membersOf(valueAt(selector, 'matchLabels')));
  const terms = labels.flatMap(([key, value]) =>
    typeof value === 'string' ? { key, text: `${key}=${value}` } : [],
  );
  for (const expression of itemsAt(selector, 'matchExpressions')) {
    const key = textAt(expression, 'key');
    const values = textsAt(expression, 'values').sort().join(',');
    const operator = textAt(expression, 'operator');
    terms.push({
      key,
      text: Object.hasOwn(EXPRESSIONS, operator) ? EXPRESSIONS[operator]!(key, values) : '<invalid>',
    });
  }
  terms.sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key));
  return terms.map(({ text }) => text).join(',') || NONE;
}

/** Returns a column for a plain map of labels. */
export function labelsColumn(name: string, path: string): TableColumn {
  return computedColumn(name, (object) => formatLabelSelector({ matchLabels: valueAt(object, path) }));
}

/** Joins the first items, and counts the others. */
export function joinFirst(items: readonly string[], count: number, separator: string): string {
  const rest = items.length > count ? ` + ${items.length - count} more...` : '';
  return items.slice(0, count).join(separator) + rest;
}
