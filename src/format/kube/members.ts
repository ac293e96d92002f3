/** Lenient accessors for untrusted JSON. A value of an unexpected type is treated as empty. */
import type { JsonObject, JsonValue } from '../proto/json-ids.ts';
import { isObject } from '../proto/member-json.ts';

export function membersOf(value: JsonValue | undefined): JsonObject {
  return isObject(value) ? value : {};
}

/** Returns the objects in a list. */
export function itemsOf(value: JsonValue | undefined): JsonObject[] {
  return Array.isArray(value) ? value.filter(isObject) : [];
}

/** Returns a copy without the undefined properties. */
export function present(object: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined));
}

/** Returns the value at a path such as `spec.template.spec`. */
export function valueAt(value: JsonValue | undefined, path: string): JsonValue | undefined {
  return path.split('.').reduce((parent, name) => membersOf(parent)[name], value);
}

/** Returns the string at a path, or the empty string. */
export function textAt(value: JsonValue | undefined, path: string): string {
  const found = valueAt(value, path);
  return typeof found === 'string' ? found : '';
}

/** Returns the number at a path, or 0. */
export function countAt(value: JsonValue | undefined, path: string): number {
  const found = valueAt(value, path);
  return typeof found === 'number' ? found : 0;
}

/** Returns the objects in the list at a path. */
export const itemsAt = (value: JsonValue | undefined, path: string): JsonObject[] =>
  itemsOf(valueAt(value, path));

/** Returns the strings in the list at a path. */
export function textsAt(value: JsonValue | undefined, path: string): string[] {
  const found = valueAt(value, path);
  return Array.isArray(found) ? found.filter((item) => typeof item === 'string') : [];
}
