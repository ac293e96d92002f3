/** Compares two JSON trees and reports differences by path, such as `spec.template.spec.containers[web].image`. */
import { isEqualJson, ownMember, type Unequal } from '../../format/proto/json-equality.ts';
import { type JsonObject, type JsonValue, stringifyJson } from '../../format/proto/json-ids.ts';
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
/** Length of a path beyond which its repetition in each change can outweigh the value. */
const LONG_PATH_LENGTH = 128;
/** Limit on the length of all paths below a long one, for each character of the two values. */
const PATHS_RATIO_MAX = 8;

/**
 * Returns the differences between two trees, in the order in which their paths appear in `before`. A part whose paths would
 * be out of proportion to its size is one change.
 */
export function diffTrees(before: JsonValue | undefined, after: JsonValue | undefined): TreeChange[] {
  const comparison = new Comparison();
  comparison.compare(before, after, '');
  return comparison.changes;
}

class Comparison {
  readonly changes: TreeChange[] = [];
  readonly #unequal: Unequal = new Map();
  #isBelowLongPath = false;

  compare(before: JsonValue | undefined, after: JsonValue | undefined, path: string): void {
    if (before === after) return;
    if (before === undefined) this.changes.push({ path, after: after! });
    else if (after === undefined) this.changes.push({ path, before });
    else if (path.length > LONG_PATH_LENGTH && !this.#isBelowLongPath)
      this.#inProportion(before, after, path);
    else if (Array.isArray(before) && Array.isArray(after)) this.#lists(before, after, path);
    else if (isObject(before) && isObject(after)) this.#objects(before, after, path);
    else this.changes.push(diffScalars(before, after, path));
  }

  #inProportion(before: JsonValue, after: JsonValue, path: string): void {
    const start = this.changes.length;
    this.#isBelowLongPath = true;
    this.compare(before, after, path);
    this.#isBelowLongPath = false;
    const pathsLength = this.changes.slice(start).reduce((sum, change) => sum + change.path.length, 0);
    if (pathsLength <= PATHS_RATIO_MAX * path.length) return;
    if (pathsLength <= PATHS_RATIO_MAX * stringifyJson([before, after]).length) return;
    this.changes.length = start;
    this.changes.push({ path, before, after });
  }

  #objects(before: JsonObject, after: JsonObject, path: string): void {
    for (const name of Object.keys(before))
      this.compare(before[name], ownMember(after, name), inner(path, name));
    for (const name of Object.keys(after))
      if (!Object.hasOwn(before, name)) this.compare(undefined, after[name], inner(path, name));
  }

  #lists(before: readonly JsonValue[], after: readonly JsonValue[], path: string): void {
    const name = NAMES.find((each) => indexByName(before, each) && indexByName(after, each));
    if (name && before.length > 0 && after.length > 0)
      this.#named(indexByName(before, name)!, indexByName(after, name)!, path);
    else this.#places(before, after, path);
  }

  #named(old: Map<string, JsonValue>, now: Map<string, JsonValue>, path: string): void {
    for (const [called, item] of old) this.compare(item, now.get(called), `${path}[${called}]`);
    for (const [called, item] of now)
      if (!old.has(called)) this.compare(undefined, item, `${path}[${called}]`);
    const before = [...old.keys()].filter((each) => now.has(each));
    const after = [...now.keys()].filter((each) => old.has(each));
    if (before.some((each, index) => each !== after[index])) this.changes.push({ path, before, after });
  }

  /** Compares lists by index, ignoring their common prefix and suffix. */
  #places(before: readonly JsonValue[], after: readonly JsonValue[], path: string): void {
    const isEqualAt = (index: number): boolean =>
      isEqualJson(before.at(index), after.at(index), this.#unequal);
    const shared = Math.min(before.length, after.length);
    let start = 0;
    while (start < shared && isEqualAt(start)) start++;
    let end = 0;
    while (end < shared - start && isEqualAt(-1 - end)) end++;
    const size = Math.max(before.length, after.length) - end;
    for (let i = start; i < size; i++) {
      const old = i < before.length - end ? before[i] : undefined;
      const now = i < after.length - end ? after[i] : undefined;
      this.compare(old, now, `${path}[${i}]`);
    }
  }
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

function inner(path: string, name: string): string {
  if (!PLAIN_NAME.test(name)) return `${path}[${JSON.stringify(name)}]`;
  return path === '' ? name : `${path}.${name}`;
}

/** Indexes items by the field `name`. Returns undefined unless every item has a unique string in that field. */
function indexByName(list: readonly JsonValue[], name: string): Map<string, JsonValue> | undefined {
  const items = new Map<string, JsonValue>();
  for (const item of list) {
    const called = isObject(item) ? ownMember(item, name) : undefined;
    if (typeof called !== 'string' || items.has(called)) return undefined;
    items.set(called, item);
  }
  return items;
}
