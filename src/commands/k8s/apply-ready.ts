/**
 * Prepares stored objects for `kubectl apply`. Strips fields set by servers and controllers, and skips objects that the
 * cluster recreates.
 */
import { itemsAt, itemsOf, membersOf, present } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import type { JsonObject, JsonValue } from '../../format/proto/json-ids.ts';

interface Trimming {
  /** Whether a claim and its volume stay together, because the volume is retained. */
  keepsVolume: boolean;
}

/**
 * Resource types whose objects are skipped if a controller owns them, because the controller recreates them. Secrets
 * and volume claims are not listed, so they are kept even if they have an owner.
 */
const REMADE_BY_OWNER = new Set(['controllerrevisions', 'endpointslices', 'jobs', 'pods', 'replicasets']);

/** Resources in which nodes, controllers and servers record their own state. */
const MADE_BY_CLUSTER = new Set([
  'certificatesigningrequests',
  'csinodes',
  'csistoragecapacities',
  'events',
  'evictions',
  'evictionrequests',
  'ipaddresses',
  'leasecandidates',
  'leases',
  'nodes',
  'podcertificaterequests',
  'podschedulingcontexts',
  'resourcepoolstatusrequests',
  'resourceslices',
  'storageversionmigrations',
  'storageversions',
  'volumeattachments',
]);

/** Objects that every cluster has. A `*` matches any namespace. */
const OWN_OBJECTS = new Set([
  'ConfigMap */kube-root-ca.crt',
  'Endpoints default/kubernetes',
  'EndpointSlice default/kubernetes',
  'PriorityClass system-cluster-critical',
  'PriorityClass system-node-critical',
  'Service default/kubernetes',
  'ServiceCIDR kubernetes',
]);

function isOwnObject({ kind, namespace, name }: RegistryKey): boolean {
  if (namespace === undefined) return OWN_OBJECTS.has(`${kind} ${name}`);
  return OWN_OBJECTS.has(`${kind} ${namespace}/${name}`) || OWN_OBJECTS.has(`${kind} */${name}`);
}

/** Labels and annotations that mark an object as managed by a server or controller. */
const MARKS_OF_CLUSTER = [
  'endpoints.kubernetes.io/last-change-trigger-time',
  'endpoints.kubernetes.io/managed-by',
  'kube-aggregator.kubernetes.io/automanaged',
  'kubernetes.io/bootstrapping',
];

/** Returns the reason to skip an object, or undefined if it should be applied. `isDeleted` is set if it was deleted later. */
export function reasonToLeaveOut(
  object: JsonObject,
  place: RegistryKey,
  { isDeleted = false } = {},
): string | undefined {
  const { resource, kind } = place;
  const { persistentVolumeReclaimPolicy: policy, claimRef } = membersOf(object['spec']);
  if (isDeleted && kind === 'PersistentVolume' && policy === 'Delete' && claimRef !== undefined)
    return 'its disk was deleted with it, by the reclaim policy Delete';
  const { name: ownName, labels, annotations } = membersOf(object['metadata']);
  const marks = { ...membersOf(labels), ...membersOf(annotations) };
  const isClusters =
    ownName === undefined ||
    (kind !== undefined && MADE_BY_CLUSTER.has(resource)) ||
    isOwnObject(place) ||
    MARKS_OF_CLUSTER.some((mark) => marks[mark] !== undefined);
  if (isClusters) return 'the cluster creates it';
  if (kind === undefined || !REMADE_BY_OWNER.has(resource)) return undefined;
  if (hasController(object)) return 'its owner recreates it';
  return isFinished(object) ? 'it has finished and would run again' : undefined;
}

export function hasController(object: JsonObject): boolean {
  return itemsAt(object, 'metadata.ownerReferences').some(({ controller }) => controller === true);
}

function isFinished(object: JsonObject): boolean {
  const { phase, conditions } = membersOf(object['status']);
  if (phase === 'Succeeded' || phase === 'Failed') return true;
  return itemsOf(conditions).some(
    ({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True',
  );
}

/** Annotations that would pass stale state to a controller. */
export const STALE_ANNOTATIONS = [
  'control-plane.alpha.kubernetes.io/leader',
  'deployment.kubernetes.io/revision',
  'kubectl.kubernetes.io/last-applied-configuration',
  'kubernetes.io/service-account.uid',
  'pv.kubernetes.io/bind-completed',
  'pv.kubernetes.io/bound-by-controller',
  'volume.kubernetes.io/selected-node',
];

/** Returns a copy for `kubectl apply`. Its metadata keeps only name, namespace, labels and annotations. */
export function applyReady(object: JsonObject, { kind }: RegistryKey, trimming: Trimming): JsonObject {
  const { name, namespace, labels, annotations } = membersOf(object['metadata']);
  const metadata = { name, namespace, labels, annotations: without(annotations, STALE_ANNOTATIONS) };
  const { status: _, ...rest } = object;
  const trim = kind === undefined ? undefined : TRIMS[kind];
  return present({ ...rest, metadata: present(metadata), ...trim?.(object, trimming) });
}

/** Additional cleanup for specific kinds. Each function returns fields that replace those of the stored object. */
const TRIMS: Readonly<Record<string, (object: JsonObject, trimming: Trimming) => JsonObject>> = {
  Namespace: () => ({ spec: undefined }),
  // The cluster IP may now belong to another service, so it is removed. A headless service keeps the value `None`.
  Service: ({ spec }) => {
    const { clusterIP } = membersOf(spec);
    return { spec: without(spec, clusterIP === 'None' ? ['clusterIPs'] : ['clusterIP', 'clusterIPs']) };
  },
  PersistentVolumeClaim: ({ spec }, { keepsVolume }) => ({
    spec: keepsVolume ? spec : without(spec, ['volumeName']),
  }),
  // Remove the uid from the claim reference, so that the volume can bind to a new claim with the same name.
  PersistentVolume: ({ spec }, { keepsVolume }) => {
    const claimRef = without(membersOf(spec)['claimRef'], ['uid', 'resourceVersion']);
    const policy = keepsVolume ? { persistentVolumeReclaimPolicy: 'Retain' } : {};
    return { spec: present({ ...membersOf(spec), ...policy, claimRef }) };
  },
  Pod: ({ spec }) => ({ spec: without(spec, ['nodeName', 'ephemeralContainers', 'priority']) }),
  Job: (job) => (membersOf(job['spec'])['manualSelector'] === true ? {} : { spec: withoutSelector(job) }),
  // A token belongs to the old service account, so it is removed. The cluster will issue a new token.
  Secret: ({ type }) => (type === 'kubernetes.io/service-account-token' ? { data: undefined } : {}),
  ServiceAccount: () => ({ secrets: undefined }),
};

/** Returns a job's spec without the selector and labels that are derived from its uid. */
function withoutSelector(job: JsonObject): JsonObject {
  const { selector: _, template, ...spec } = membersOf(job['spec']);
  const { metadata, ...rest } = membersOf(template);
  const { labels, ...others } = membersOf(metadata);
  const own = without(labels, JOB_LABELS);
  return { ...spec, template: { metadata: present({ ...others, labels: own }), ...rest } };
}

const JOB_LABELS = [
  'batch.kubernetes.io/controller-uid',
  'batch.kubernetes.io/job-name',
  'controller-uid',
  'job-name',
];

/** Returns the object without the named fields, or undefined if no fields remain. */
export function without(value: JsonValue | undefined, names: readonly string[]): JsonObject | undefined {
  const members = Object.entries(membersOf(value)).filter(([name]) => !names.includes(name));
  return members.length === 0 ? undefined : Object.fromEntries(members);
}
