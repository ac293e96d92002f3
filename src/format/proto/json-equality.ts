/** Compares JSON values. The order of members, undefined members and prototypes do not count. */
import type { JsonObject, JsonValue } from './json-ids.ts';

/** Pairs of collections that are known to differ. */
export type Unequal = Map<JsonValue, JsonValue>;

export const ownMember = (object: JsonObject, name: string): JsonValue | undefined =>
  Object.hasOwn(object, name) ? object[name] : undefined;

/** A caller that goes on to compare the parts passes one `unequal` to all calls, so that no level repeats the work. */
export function isEqualJson(a: JsonValue | undefined, b: JsonValue | undefined, unequal?: Unequal): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (unequal?.get(a) === b) return false;
  const isEqual = haveEqualParts(a, b, unequal);
  if (!isEqual) unequal?.set(a, b);
  return isEqual;
}

type Collection = JsonObject | JsonValue[];

function haveEqualParts(a: Collection, b: Collection, unequal: Unequal | undefined): boolean {
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, index) => isEqualJson(item, b[index], unequal));
  if (Array.isArray(a) || Array.isArray(b)) return false;
  return (
    Object.keys(b).every((name) => b[name] === undefined || Object.hasOwn(a, name)) &&
    Object.keys(a).every((name) => isEqualJson(a[name], ownMember(b, name), unequal))
  );
}
