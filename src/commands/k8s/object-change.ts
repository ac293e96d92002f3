/** Describes how an object differs between two states: its fields, and who has written them. */
import { type FieldManager, findManagers, type ManagedObject } from '../../format/kube/managers.ts';
import { itemsAt, membersOf, present, textAt } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import type { JsonObject, JsonValue } from '../../format/proto/json-ids.ts';
import { isObject } from '../../format/proto/member-json.ts';
import { diffTrees, type TreeChange } from '../../inspect/value-diff/trees.ts';
import { type ValueChangeJson, valueChangesJson } from '../../ui/value-change-json.ts';
import { hasController, STALE_ANNOTATIONS, without } from './apply-ready.ts';

/** A Kubernetes object that differs. One with another uid is removed, and then added. */
export interface ObjectChange {
  /** Whether only the second state has the object, only the first, or both. */
  change: 'added' | 'removed' | 'changed';
  /** The key in etcd. */
  key: string;
  /** Name of the kind for `kubectl`, such as `deployments.apps`. */
  resource: string;
  /** Null for a cluster-wide object. */
  namespace: string | null;
  /** Name of the object. */
  name: string;
  /** The fields that differ, for a changed object. Null if it is encrypted or does not decode. */
  values: ValueChangeJson[] | null;
  /** The clients that have written it. Kubernetes records none for a removal. */
  managers: FieldManager[];
}

/** The versions of an object, as the API server serves them. One is undefined if it is absent or unreadable. */
export interface ObjectPair {
  change: ObjectChange['change'];
  key: string;
  place: RegistryKey;
  before: JsonObject | undefined;
  after: JsonObject | undefined;
}

/** The options that show more of a changed object. */
export interface ShownOptions {
  /** Also compares `status`, the generation, and the annotations in which tools keep their state. */
  showStatus?: boolean | undefined;
  /** Shows the values and the annotations of Secrets. */
  showSecrets?: boolean | undefined;
}

/** Resources that change all the time, without anyone's doing. */
const GENERATED = new Set([
  'events',
  'ipaddresses.networking.k8s.io',
  'leasecandidates.coordination.k8s.io',
  'leases.coordination.k8s.io',
  'masterleases',
  'peerserverleases',
  'ranges',
]);

export const isGeneratedResource = (place: RegistryKey): boolean => GENERATED.has(qualifiedName(place));

/** The controller of Endpoints marks them, and sets no owner. */
function isControlled(object: JsonObject): boolean {
  const { labels, annotations } = membersOf(object['metadata']);
  const marks = Object.keys({ ...membersOf(labels), ...membersOf(annotations) });
  const isMarked = marks.some((mark) => mark.startsWith('endpoints.kubernetes.io/'));
  return hasController(object) || (object['kind'] === 'Endpoints' && isMarked);
}

/** Returns whether a controller owns each version. */
export function isOwned({ before, after }: ObjectPair): boolean {
  const versions = [before, after].filter((object) => object !== undefined);
  return versions.length > 0 && versions.every(isControlled);
}

/** Returns the pair, or a removal and an addition if the uid differs. */
export function splitByUid(pair: ObjectPair): ObjectPair[] {
  const { before, after } = pair;
  if (!before || !after || textAt(before, 'metadata.uid') === textAt(after, 'metadata.uid')) return [pair];
  return [
    { ...pair, change: 'removed', after: undefined },
    { ...pair, change: 'added', before: undefined },
  ];
}

/** Returns undefined if only hidden fields differ. */
export function describeChange(pair: ObjectPair, options: ShownOptions): ObjectChange | undefined {
  const { change, key, place } = pair;
  const before = pair.before && selectFields(pair.before, options);
  const after = pair.after && selectFields(pair.after, options);
  const differences = before && after ? diffTrees(before.fields, after.fields) : undefined;
  if (differences?.length === 0) return undefined;
  const isSecret = place.kind === 'Secret' && !options.showSecrets;
  const fields = valueChangesJson(isSecret ? differences?.map(hideSecret) : differences);
  return {
    change,
    key,
    resource: qualifiedName(place),
    namespace: place.namespace ?? null,
    name: place.name,
    values: change === 'changed' ? fields : [],
    managers: after ? findManagers(before, after) : [],
  };
}

function selectFields(object: JsonObject, { showStatus }: ShownOptions): ManagedObject {
  const managedFields = itemsAt(object, 'metadata.managedFields');
  const metadata = membersOf(without(object['metadata'], ['managedFields', 'resourceVersion']));
  if (showStatus) return { fields: { ...object, metadata }, managedFields };
  const annotations = without(metadata['annotations'], STALE_ANNOTATIONS);
  const shown = present({ ...metadata, annotations, generation: undefined });
  return { fields: present({ ...object, metadata: shown, status: undefined }), managedFields };
}

/** kubectl and other tools copy the values of a Secret into annotations. */
const SECRET_PATH = /^(?:data|stringData|metadata\.annotations)\b/;
const HIDDEN = '(hidden)';

function hideSecret(change: TreeChange): TreeChange {
  const { path } = change;
  if (!SECRET_PATH.test(path)) return change;
  if ('lines' in change) return { path, before: HIDDEN, after: HIDDEN };
  return {
    path,
    ...(change.before !== undefined && { before: hideValues(change.before) }),
    ...(change.after !== undefined && { after: hideValues(change.after) }),
  };
}

function hideValues(value: JsonValue): JsonValue {
  return isObject(value) ? Object.fromEntries(Object.keys(value).map((name) => [name, HIDDEN])) : HIDDEN;
}
