/** Builds the two patches that undo the change of an object: one for its fields, and the template of one for their managers. */
import { createTestedPatch, type PatchOperation } from '../../format/kube/json-patch.ts';
import { selectOwnersOfChanges } from '../../format/kube/managers.ts';
import { itemsAt, membersOf, valueAt } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { isObject } from '../../format/proto/member-json.ts';
import { applyReady } from './apply-ready.ts';
import { createRevertTemplate } from './managers-template.ts';

export interface RevertPatches {
  fields: PatchOperation[];
  /** Undefined if the old object has no `managedFields`. */
  managers: string | undefined;
  /** The object as the first patch leaves it. */
  target: JsonObject;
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
  const managedFields = itemsAt(before, 'metadata.managedFields');
  const owners = selectOwnersOfChanges({ fields: target, managedFields }, after);
  return {
    fields: [sameObject, ...changes],
    managers: managedFields.length > 0 ? createRevertTemplate(after, owners) : undefined,
    target,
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
