/** Compares two JSON trees and reports differences by path, such as `spec.template.spec.containers[web].image`. */
import type { JsonObject, JsonValue } from '../../format/proto/json-ids.ts';
import { diffLines } from './lines.ts';

/** A difference at one path. The empty path denotes the whole value. */
export type TreeChange =
  /** A changed value. `before` is absent for an addition, and `after` for a removal. */
  | { path: string; before?: JsonValue; after?: JsonValue }
  /** A changed multi-line text, in the format of `diff -u`. */
  | { path: string; lines: readonly string[] };

/**
 * Fields that identify a list item, most common first. Kubernetes uses these fields as merge keys. List items are
 * matched by such a field, so that an item that only moved is not reported as changed.
 */
const NAMES = ['name', 'type', 'key', 'mountPath', 'ip', 'uid', 'id'] as const;
const PLAIN_NAME = /^[\w$-]+$/;

/** Yields the differences between two trees, in the order in which their paths appear in `before`. */
export function* diffTrees(
  before: JsonValue | undefined,
  after: JsonValue | undefined,
  path = '',
): Generator<TreeChange, void> {
  if (before === after) return;
  if (before === undefined) yield { path, after: after! };
  else if (after === undefined) yield { path, before };
  else if (Array.isArray(before) && Array.isArray(after)) yield* diffLists(before, after, path);
  else if (isObject(before) && isObject(after)) yield* diffObjects(before, after, path);
  else yield diffScalars(before, after, path);
}

function diffScalars(before: JsonValue, after: JsonValue, path: string): TreeChange {
  const isLong = isText(before) && isText(after) && (before.includes('\n') || after.includes('\n'));
  const lines = isLong ? diffLines(before, after) : undefined;
  return lines ? { path, lines } : { path, before, after };
}

const isText = (value: JsonValue): value is string => typeof value === 'string';

function isObject(value: JsonValue): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function* diffObjects(before: JsonObject, after: JsonObject, path: string): Generator<TreeChange, void> {
  for (const name of Object.keys(before)) yield* diffTrees(before[name], own(after, name), inner(path, name));
  for (const name of Object.keys(after)) {
    if (!Object.hasOwn(before, name)) yield* diffTrees(undefined, after[name], inner(path, name));
  }
}

const own = (object: JsonObject, name: string): JsonValue | undefined =>
  Object.hasOwn(object, name) ? object[name] : undefined;

function inner(path: string, name: string): string {
  if (!PLAIN_NAME.test(name)) return `${path}[${JSON.stringify(name)}]`;
  return path === '' ? name : `${path}.${name}`;
}

function* diffLists(
  before: readonly JsonValue[],
  after: readonly JsonValue[],
  path: string,
): Generator<TreeChange, void> {
  const name = NAMES.find((each) => indexByName(before, each) && indexByName(after, each));
  if (name && before.length > 0 && after.length > 0) yield* diffNamed(before, after, { path, name });
  else yield* diffPlaces(before, after, path);
}

/** Indexes items by the field `name`. Returns undefined unless every item has a unique string in that field. */
function indexByName(list: readonly JsonValue[], name: string): Map<string, JsonValue> | undefined {
  const items = new Map<string, JsonValue>();
  for (const item of list) {
    const called = isObject(item) ? own(item, name) : undefined;
    if (typeof called !== 'string' || items.has(called)) return undefined;
    items.set(called, item);
  }
  return items;
}

function* diffNamed(
  before: readonly JsonValue[],
  after: readonly JsonValue[],
  { path, name }: { path: string; name: string },
): Generator<TreeChange, void> {
  const [old, now] = [indexByName(before, name)!, indexByName(after, name)!];
  for (const [called, item] of old) yield* diffTrees(item, now.get(called), `${path}[${called}]`);
  for (const [called, item] of now) if (!old.has(called)) yield { path: `${path}[${called}]`, after: item };
  const [oldOrder, order] = [
    [...old.keys()].filter((each) => now.has(each)),
    [...now.keys()].filter((each) => old.has(each)),
  ];
  if (oldOrder.some((each, index) => each !== order[index])) yield { path, before: oldOrder, after: order };
}

/** Compares lists by index, ignoring their common prefix and suffix. */
function* diffPlaces(
  before: readonly JsonValue[],
  after: readonly JsonValue[],
  path: string,
): Generator<TreeChange, void> {
  const shared = Math.min(before.length, after.length);
  let start = 0;
  while (start < shared && isEqual(before[start]!, after[start]!)) start++;
  let end = 0;
  while (end < shared - start && isEqual(before.at(-1 - end)!, after.at(-1 - end)!)) end++;
  const size = Math.max(before.length, after.length) - end;
  for (let i = start; i < size; i++) {
    const [old, now] = [
      i < before.length - end ? before[i] : undefined,
      i < after.length - end ? after[i] : undefined,
    ];
    yield* diffTrees(old, now, `${path}[${i}]`);
  }
}

function isEqual(a: JsonValue | undefined, b: JsonValue | undefined): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, index) => isEqual(item, b[index]));
  }
  if (a === undefined || b === undefined || !isObject(a) || !isObject(b)) return false;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => isEqual(a[name], own(b, name)));
}
