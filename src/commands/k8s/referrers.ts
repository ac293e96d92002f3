/** Finds the cluster-wide objects that belong with extracted ones, such as the bindings and webhooks of an operator. */
import { membersOf, textAt } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import type { JsonObject, JsonValue } from '../../format/proto/json-ids.ts';
import { reasonToLeaveOut } from './apply-ready.ts';
import { PREREQUISITE_FOLDERS } from './apply-steps.ts';
import type { DeletedKey } from './deleted-keys.ts';
import type { KubeObjects, StoredObject } from '../../inspect/kube/objects.ts';

/**
 * Returns each as `RESOURCE/NAME`. An object refers to another by a `namespace` and a `name` at any depth. A binding also
 * brings its ClusterRole. If `gone` is set, objects that still exist are left out.
 */
export async function findReferrers(
  objects: KubeObjects,
  written: ReadonlyMap<string, RegistryKey>,
  gone: ReadonlyMap<string, DeletedKey> | undefined,
): Promise<string[]> {
  const targets = new Set<string>();
  for (const { namespace, name, kind } of written.values())
    if (namespace !== undefined) targets.add(`${namespace}/${name}/`).add(`${namespace}/${name}/${kind}`);
  const found = new Set<string>();
  /** Returns the object if it would need a manifest of its own. */
  const readCandidate = (stored: StoredObject): JsonObject | undefined => {
    const { key, place, entry } = stored;
    const isWanted =
      place.namespace === undefined && !written.has(key) && !PREREQUISITE_FOLDERS.has(place.kind);
    const isAbsent = !gone || gone.get(entry.key)?.existsAgain === false;
    const object = isWanted && isAbsent ? objects.decode(stored).object : undefined;
    return object && reasonToLeaveOut(object, place) === undefined ? object : undefined;
  };
  const note = ({ place }: StoredObject): void => void found.add(`${qualifiedName(place)}/${place.name}`);
  for (const stored of targets.size > 0 ? objects.live() : []) {
    if (objects.pacer.isDue()) await objects.pacer.yieldIfDue();
    const object = readCandidate(stored);
    if (!object || !refersTo({ ...object, status: undefined }, targets)) continue;
    note(stored);
    const role = objects.find(`clusterroles/${textAt(object, 'roleRef.name')}`);
    if (role && readCandidate(role)) note(role);
  }
  return [...found];
}

function refersTo(value: JsonValue | undefined, targets: ReadonlySet<string>): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const reference = ['namespace', 'name', 'kind'].map((field) => textAt(value, field)).join('/');
  const parts = Array.isArray(value) ? value : Object.values(membersOf(value));
  return targets.has(reference) || parts.some((part) => refersTo(part, targets));
}
