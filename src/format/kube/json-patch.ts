/**
 * Builds a JSON Patch (RFC 6902) that fails if a value that it changes has changed since. It tests an absent member
 * with `null`, which the API server accepts.
 */
import { createPatch, type Operation, Pointer } from 'rfc6902';
import { isEqualJson } from '../proto/json-equality.ts';
import type { JsonObject, JsonValue } from '../proto/json-ids.ts';
import { isObject } from '../proto/member-json.ts';
import { membersOf, textAt } from './members.ts';

export type PatchOperation = { op: string; path: string; value?: JsonValue };

const END_MARK = 'end of the list';
/** A value with a longer path is replaced as a whole, because each operation on a part would repeat the path. */
const PATH_LENGTH_MAX = 128;

/** Returns the operations that turn `current` into `target`, each after its tests. It is empty if they are equal. */
export function createTestedPatch(current: JsonObject, target: JsonObject): PatchOperation[] {
  return diffValues(current, target, new Pointer()) as PatchOperation[];
}

/** Returns the part of a path that selects a member, with its slash. */
export const toPathStep = (name: string): string => new Pointer(['', name]).toString();

const test = (at: Pointer, value: JsonValue | undefined): Operation => ({
  op: 'test',
  path: at.toString(),
  value: value ?? null,
});

function diffValues(current: JsonValue | undefined, target: JsonValue | undefined, at: Pointer): Operation[] {
  if (current === target) return [];
  const byParts = typeof current === 'object' ? diffParts(current, target, at) : undefined;
  if (byParts) return byParts;
  // The library's own comparison of lists takes quadratic time.
  if (isEqualJson(current, target)) return [];
  return [test(at, current), { op: 'replace', path: at.toString(), value: target }];
}

/** Returns undefined if the values can only be compared as a whole. */
function diffParts(current: JsonValue, target: JsonValue | undefined, at: Pointer): Operation[] | undefined {
  if (at.tokens.reduce((length, token) => length + 1 + token.length, -1) > PATH_LENGTH_MAX) return undefined;
  if (isObject(current) && isObject(target)) return diffMembers(current, target, at);
  return Array.isArray(current) && Array.isArray(target) ? diffNamedItems(current, target, at) : undefined;
}

function diffMembers(current: JsonObject, target: JsonObject, at: Pointer): Operation[] {
  const nested: Operation[][] = [];
  const own = createPatch(current, target, (from: JsonValue, to: JsonValue, { tokens }) => {
    if (tokens.length === 1) return undefined;
    nested.push(diffValues(from, to, at.add(tokens[1]!)));
    return [];
  });
  const tested = own.flatMap((operation) => {
    const name = Pointer.fromJSON(operation.path).tokens[1]!;
    const member = at.add(name);
    const value = operation.op === 'add' ? null : current[name];
    return [test(member, value), { ...operation, path: member.toString() }];
  });
  return [...tested, ...nested.flat()];
}

/** Returns undefined unless every item has a name of its own. */
function listNames(items: readonly JsonValue[]): string[] | undefined {
  const names = items.map((item) => textAt(item, 'name'));
  return names.includes('') || new Set(names).size < names.length ? undefined : names;
}

/** Returns undefined if the items have no names, or if their order differs. */
function diffNamedItems(
  current: readonly JsonValue[],
  target: readonly JsonValue[],
  at: Pointer,
): Operation[] | undefined {
  const names = listNames(current);
  const targetNames = listNames(target);
  if (!names || !targetNames) return undefined;
  const currentNames = new Set(names);
  const targetItems = new Map(targetNames.map((name, index) => [name, target[index]]));
  const kept = names.filter((name) => targetItems.has(name));
  const targetOrder = targetNames.filter((name) => currentNames.has(name));
  if (kept.some((name, index) => name !== targetOrder[index])) return undefined;
  const operations = kept.length < target.length ? testAllNames(names, at) : [];
  // From the end, so that a removal does not shift the items that are still to come.
  for (const [index, name] of [...names.entries()].reverse()) {
    const item = at.add(String(index));
    const wanted = targetItems.get(name);
    const changes: Operation[] =
      wanted === undefined
        ? [test(item, current[index]), { op: 'remove', path: item.toString() }]
        : diffMembers(membersOf(current[index]), membersOf(wanted), item);
    if (changes.length > 0) operations.push(test(item.add('name'), name));
    for (const change of changes) operations.push(change);
  }
  for (const [index, name] of targetNames.entries())
    if (!currentNames.has(name))
      operations.push({ op: 'add', path: at.add(String(index)).toString(), value: target[index] });
  return operations;
}

/** Tests that a list has gained no item. No operation tests a length, so a mark is appended, found and removed. */
function testAllNames(names: readonly string[], at: Pointer): Operation[] {
  const end = at.add(String(names.length));
  return [
    ...names.map((name, index) => test(at.add(String(index)).add('name'), name)),
    { op: 'add', path: at.add('-').toString(), value: END_MARK },
    test(end, END_MARK),
    { op: 'remove', path: end.toString() },
  ];
}
