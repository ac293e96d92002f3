/** Converts a stored object to the form that the API server serves. */
import { servedDefinition } from '../../format/kube/definition.ts';
import { itemsOf, membersOf } from '../../format/kube/members.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';

interface Serving {
  /** Revision of the key's last change. It becomes the object's `resourceVersion`, which the stored value omits. */
  modRevision: number;
  /** Whether to include `managedFields`, which kubectl also hides by default. */
  showManagedFields?: boolean | undefined;
}

export function servedObject(
  object: JsonObject,
  { modRevision, showManagedFields = false }: Serving,
): JsonObject {
  const { managedFields, ...metadata } = membersOf(object['metadata']);
  return {
    ...withClaimPhase(withTypedTemplates(servedDefinition(object))),
    metadata: {
      ...metadata,
      ...(showManagedFields && managedFields !== undefined ? { managedFields } : {}),
      resourceVersion: String(modRevision),
    },
  };
}

/** Adds `apiVersion` and `kind` to the claim templates of a StatefulSet, which are stored without them. */
function withTypedTemplates(object: JsonObject): JsonObject {
  const spec = membersOf(object['spec']);
  if (object['kind'] !== 'StatefulSet' || spec['volumeClaimTemplates'] === undefined) return object;
  const type = { apiVersion: 'v1', kind: 'PersistentVolumeClaim' };
  const volumeClaimTemplates = itemsOf(spec['volumeClaimTemplates']).map((claim) => ({ ...type, ...claim }));
  return { ...object, spec: { ...spec, volumeClaimTemplates } };
}

/** Adds the phase of a claim that was never bound, which is stored without one. */
function withClaimPhase(object: JsonObject): JsonObject {
  if (object['kind'] !== 'PersistentVolumeClaim') return object;
  return { ...object, status: { phase: 'Pending', ...membersOf(object['status']) } };
}
