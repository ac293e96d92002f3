/** Builds the two patches that undo the change of an object: one for its fields, and one for their managers. */
import { createTestedPatch, type PatchOperation } from '../../format/kube/json-patch.ts';
import { membersOf, valueAt } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { isObject } from '../../format/proto/member-json.ts';
import { applyReady } from './apply-ready.ts';

export interface RevertPatches {
  fields: PatchOperation[];
  /** Undefined if the old object has no `managedFields`. */
  managers: PatchOperation[] | undefined;
}

/** Returns undefined if the versions differ only in fields that `--apply-ready` strips. */
export function createRevertPatches(
  { before, after }: { before: JsonObject; after: JsonObject },
  place: RegistryKey,
): RevertPatches | undefined {
  const strip = (object: JsonObject): JsonObject => applyReady(object, place, { keepsVolume: false });
  const target = keepStripped(strip(before), { whole: after, stripped: strip(after) });
  const changes = createTestedPatch(after, target);
  if (changes.length === 0) return undefined;
  const sameObject = { op: 'test', path: '/metadata/uid', value: valueAt(after, 'metadata.uid') ?? null };
  const managedFields = valueAt(before, 'metadata.managedFields');
  return {
    fields: [sameObject, ...changes],
    managers: managedFields
      ? [sameObject, { op: 'add', path: '/metadata/managedFields', value: managedFields }]
      : undefined,
  };
}

/** Returns `old` with the members that were stripped from the current object, so that a patch leaves them alone. */
function keepStripped(
  old: JsonObject,
  { whole, stripped }: { whole: JsonObject; stripped: JsonObject },
): JsonObject {
  const members = new Map(Object.entries(old));
  for (const [name, value] of Object.entries(whole)) {
    const left = stripped[name];
    if (left === value) continue;
    if (isObject(value)) {
      const inner = keepStripped(membersOf(members.get(name)), { whole: value, stripped: membersOf(left) });
      if (left === undefined || Object.keys(inner).length > 0) members.set(name, inner);
    } else if (left === undefined) members.set(name, value);
  }
  return Object.fromEntries(members);
}
