/** Finds in `metadata.managedFields` who has changed an object. Source: structured-merge-diff, package `fieldpath`. */
import { isDeepStrictEqual } from 'node:util';
import { CorruptError } from '../../errors.ts';
import { isEqualJson } from '../proto/json-equality.ts';
import { type JsonObject, type JsonValue, parseJson, stringifyJson } from '../proto/json-ids.ts';
import { isObject } from '../proto/member-json.ts';
import { itemsOf, membersOf, textAt } from './members.ts';

/** A client that has written fields of an object. */
export interface FieldManager {
  /** The name that the client gave, such as `helm` or `kubectl-edit`. */
  name: string;
  /** The part of the API that it used, such as `scale`. Null for the object itself. */
  subresource: string | null;
  /** Time of its last change to the object. The API server records none for `scale`. */
  changedAt: string | null;
}

/** A version of an object. */
export interface ManagedObject {
  /** The fields that are compared. */
  fields: JsonObject;
  managedFields: readonly JsonObject[];
}

/**
 * Returns the managers that own a changed value, or that have written since. A client that only removes fields leaves
 * no entry.
 */
export function findManagers(before: ManagedObject | undefined, after: ManagedObject): FieldManager[] {
  const identify = (entry: JsonObject): string =>
    ['manager', 'operation', 'subresource', 'time'].map((name) => textAt(entry, name)).join('\n');
  const earlier = new Set(before?.managedFields.map(identify));
  const hasWritten = (entry: JsonObject): boolean =>
    entry['subresource'] !== 'status' && !earlier.has(identify(entry));
  const indexes: ItemIndexes = new Map();
  return after.managedFields
    .filter(
      (entry) => hasWritten(entry) || ownsChange(entry['fieldsV1'], [before?.fields, after.fields], indexes),
    )
    .map((entry) => ({
      name: textAt(entry, 'manager'),
      subresource: textAt(entry, 'subresource') || null,
      changedAt: textAt(entry, 'time') || null,
    }));
}

/** For each list, and each set of members that selects from it, the items by the values of those members. */
type ItemIndexes = Map<JsonValue | undefined, Map<string, Map<string, JsonValue>>>;

function ownsChange(
  owned: JsonValue | undefined,
  [before, after]: ReadonlyArray<JsonValue | undefined>,
  indexes: ItemIndexes,
): boolean {
  if (after === undefined) return false;
  const parts = Object.entries(membersOf(owned));
  // The owner of an object need not own its members.
  if (parts.length === 0) return !isObject(after) && !isDeepStrictEqual(before, after);
  return parts.some(([part, inner]) =>
    ownsChange(inner, [selectPart(before, part, indexes), selectPart(after, part, indexes)], indexes),
  );
}

/** Returns the entries that own a value in which `own` differs from `other`, each with only those fields. */
export function selectOwnersOfChanges(own: ManagedObject, other: JsonObject): JsonObject[] {
  const indexes: ItemIndexes = new Map();
  return own.managedFields.flatMap((entry) => {
    const fieldsV1 = selectChanged(entry['fieldsV1'], [other, own.fields], indexes);
    return fieldsV1 ? { ...entry, fieldsV1 } : [];
  });
}

function selectChanged(
  owned: JsonValue | undefined,
  [other, own]: ReadonlyArray<JsonValue | undefined>,
  indexes: ItemIndexes,
): JsonObject | undefined {
  if (own === undefined || isEqualJson(other, own)) return undefined;
  const parts = Object.entries(membersOf(owned));
  if (other === undefined || parts.length === 0) return membersOf(owned);
  const changed = parts.flatMap(([part, inner]) => {
    const versions = [selectPart(other, part, indexes), selectPart(own, part, indexes)];
    const fields = selectChanged(inner, versions, indexes);
    return fields ? [[part, fields] as const] : [];
  });
  return changed.length > 0 ? Object.fromEntries(changed) : undefined;
}

/** `f:NAME` selects a member, `k:JSON` the item of a list that has these members, and `v:JSON` the item that is equal. */
function selectPart(value: JsonValue | undefined, part: string, indexes: ItemIndexes): JsonValue | undefined {
  if (part.startsWith('f:')) return membersOf(value)[part.slice(2)];
  if (part.startsWith('v:')) return findValue(value, part.slice(2), indexes);
  if (!part.startsWith('k:')) return undefined;
  try {
    return findItem(value, membersOf(parseJson(part.slice(2))), indexes);
  } catch (error) {
    if (error instanceof CorruptError) return undefined;
    throw error;
  }
}

/** The items of such a list are scalars, so their JSON has one form. */
function findValue(list: JsonValue | undefined, json: string, indexes: ItemIndexes): JsonValue | undefined {
  if (!Array.isArray(list)) return undefined;
  const index = indexes
    .getOrInsert(list, new Map())
    .getOrInsertComputed('', () => new Map(list.map((item) => [stringifyJson(item), item])));
  return index.get(json);
}

/** Returns the first item that has the members of `wanted`. */
function findItem(
  list: JsonValue | undefined,
  wanted: JsonObject,
  indexes: ItemIndexes,
): JsonValue | undefined {
  const names = Object.keys(wanted).sort();
  const identify = (item: JsonObject): string => stringifyJson(names.map((name) => ({ value: item[name] })));
  const index = indexes.getOrInsert(list, new Map()).getOrInsertComputed(stringifyJson(names), () => {
    const items = itemsOf(list).toReversed();
    return new Map(items.map((item) => [identify(item), item]));
  });
  return index.get(identify(wanted));
}
