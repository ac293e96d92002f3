/** `k8s get`: reads objects in the form in which the API server would serve them. */
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import { qualifiedName } from '../../format/kube/resources.ts';
import type { KubeValue } from '../../format/kube/value.ts';
import type { ItemOptions } from '../../ui/options.ts';
import type { RevisionOptions } from '../../ui/state-options.ts';
import { toLeaseId } from '../../inspect/keys/stored-key.ts';
import { type Deletions, findDeletions } from './absence.ts';
import { OLDER_BACKUP_STEP } from './absent-print.ts';
import { type Catalog, readCatalog } from './catalog.ts';
import type { KubeObjects, StoredObject } from '../../inspect/kube/objects.ts';
import { step } from '../../base/text/step.ts';
import { readObjects } from './input.ts';
import { Selection, type SelectionOptions } from './selection.ts';
import { servedObject } from './served.ts';

/** The options of `k8sGet`. With `kind` and `name`, they must match exactly one object. */
export interface K8sGetOptions extends SelectionOptions, RevisionOptions {
  /** Keeps `metadata.managedFields`, which kubectl also hides by default. */
  showManagedFields?: boolean | undefined;
}

/** A Kubernetes object with its storage metadata. */
export interface K8sGetItem {
  /** The key in etcd. */
  key: string;
  /** Name of the kind for `kubectl`, such as `deployments.apps`. */
  resource: string;
  /** The stored API version, such as `apps/v1`. */
  apiVersion: string | null;
  /** The kind, such as `Pod`. It is unknown for an encrypted custom resource. */
  kind: string | null;
  /** Null for a cluster-wide object. */
  namespace: string | null;
  /** Name of the object. */
  name: string;
  /** The object's `creationTimestamp`. */
  createdAt: string | null;
  /** Revision at which the key was created. */
  createRevision: number;
  /** Revision of its last change. */
  modRevision: number;
  /** Number of writes since the key was created. */
  version: number;
  /** Id of the lease that the key is attached to. */
  leaseId: string | null;
  /** Size of the stored value. */
  sizeBytes: number;
  /** Form of the stored value. */
  encoding: 'protobuf' | 'json' | 'cbor' | 'encrypted' | 'text' | 'binary';
  /** The object as the API server serves it, or null if it is encrypted or does not decode. */
  object: { [field: string]: unknown } | null;
  /** The metadata of an object whose type is unknown. */
  metadata: { [field: string]: unknown } | null;
  /** Fields omitted from `object` because this build does not know them. */
  unknownFields: readonly string[];
  /** The reason why the value does not decode. */
  problem: string | null;
  /** The stored bytes in base64, if the value is malformed or of no known form. */
  stored: string | null;
  /** The raw protobuf fields of an unknown kind or a damaged object. */
  rawFields: readonly unknown[];
  /** The value, if it is plain text. */
  text: string | null;
  /** Provider that has encrypted the value, such as `aescbc`. */
  provider: string | null;
  /** Version of that provider. */
  providerVersion: string | null;
  /** Name of its key or plugin in the API server's configuration. */
  keyName: string | null;
  /** The plugin's key id, for `kms` v2. */
  keyId: string | null;
}

export interface ObjectHooks {
  /** Whether the `object` of an item needs only its metadata. */
  isInventory?: boolean | undefined;
  /** Called before the first item. */
  begin(selection: Selection, catalog: Catalog): void;
}

export interface ObjectsSummary {
  revision: number;
  /** Set if no object was selected. */
  deletions: Deletions | null;
}

/**
 * Passes on each selected object. An unreadable object is also a finding. With a kind and a name, throws
 * `kube.not-found` unless exactly one object matches.
 */
export async function k8sGet(
  path: string,
  options: K8sGetOptions & ItemOptions<K8sGetItem> & { printer?: ObjectHooks },
  context: Context,
): Promise<ObjectsSummary> {
  const selection = new Selection(options);
  return await readObjects(path, options, context, async (objects) => {
    const { revision } = objects.state;
    const catalog = await readCatalog(objects);
    selection.resolve(objects, catalog);
    options.printer?.begin(selection, catalog);
    let isEmpty = true;
    const found = readSelected(objects, selection, options);
    for await (const item of selection.single ? await takeOnly(found, selection.single) : found) {
      isEmpty = false;
      // The labels of an unreadable object are unknown.
      if (selection.hasLabels && !item.object && !item.metadata) continue;
      if (!(await options.onItem(item))) break;
    }
    const deletions = isEmpty ? await findDeletions(objects, selection, options) : null;
    if (deletions && selection.single) throw notFound(selection, revision, deletions);
    return { revision, deletions };
  });
}

async function* readSelected(
  objects: KubeObjects,
  selection: Selection,
  options: K8sGetOptions & { printer?: ObjectHooks },
): AsyncGenerator<K8sGetItem, void> {
  const shown = options.showManagedFields ? 'all' : 'served';
  const kept = options.printer?.isInventory ? 'metadata' : shown;
  let count = 0;
  using _ = objects.pacer.step('decoding');
  for (const stored of objects.live()) {
    if (objects.pacer.isDue()) await objects.pacer.yieldIfDue(count, 0, 'objects');
    if (!selection.matchesKey(stored.place)) continue;
    count++;
    const value = objects.decode(stored, kept);
    const labeled = value.object ?? (value.metadata && { metadata: value.metadata });
    if (labeled && !selection.matchesLabels(labeled)) continue;
    if (!value.object) objects.reportUnreadable(stored.key, value);
    yield describeObject(stored, value, options);
  }
}

function describeObject(
  { key, place, entry }: StoredObject,
  value: KubeValue,
  { showManagedFields }: K8sGetOptions,
): K8sGetItem {
  const { modRevision } = entry;
  return {
    key,
    resource: qualifiedName(place),
    apiVersion: value.apiVersion ?? null,
    kind: value.kind ?? place.kind ?? null,
    namespace: place.namespace ?? null,
    name: place.name,
    createdAt: value.creationTimestamp ?? null,
    createRevision: entry.createRevision,
    modRevision,
    version: entry.version,
    leaseId: toLeaseId(entry.lease),
    sizeBytes: entry.valueSize,
    encoding: value.encoding,
    object: value.object ? servedObject(value.object, { modRevision, showManagedFields }) : null,
    metadata: value.metadata ?? null,
    unknownFields: value.unknownFields ?? [],
    problem: value.problem ?? null,
    stored: value.stored ?? null,
    rawFields: value.fields ?? [],
    text: value.text ?? null,
    provider: value.provider ?? null,
    providerVersion: value.providerVersion ?? null,
    keyName: value.keyName ?? null,
    keyId: value.keyId ?? null,
  };
}

const MATCHES_SHOWN = 5;

/** Returns at most one item. Throws `kube.not-found` if there are more. */
async function takeOnly(
  items: AsyncIterable<K8sGetItem>,
  { word, name }: NonNullable<Selection['single']>,
): Promise<K8sGetItem[]> {
  const places: string[] = [];
  let last: K8sGetItem | undefined;
  for await (last of items) places.push(`${last.resource} in ${last.namespace ?? 'no namespace'}`);
  if (places.length <= 1) return last ? [last] : [];
  const shown = places.length > MATCHES_SHOWN ? [...places.slice(0, MATCHES_SHOWN), '…'] : places;
  throw new ToolError(
    'kube.not-found',
    `${places.length} objects match ${word} ${name}: ${shown.join(', ')}`,
    {
      hint: 'select one with --namespace',
    },
  );
}

function notFound(
  { single, namespace, hasLabels }: Selection,
  revision: number,
  deletions: Deletions,
): ToolError {
  const { objectCount, lastRevision, compacted, next } = deletions;
  const where =
    (hasLabels ? ' with these labels' : '') + (namespace === undefined ? '' : ` in namespace ${namespace}`);
  const message = `there is no ${single!.word} ${single!.name}${where} at revision ${revision}`;
  const fate =
    objectCount > 1
      ? `${objectCount} with that name were deleted`
      : `it was deleted at revision ${deletions.revision}`;
  const words = compacted ? OLDER_BACKUP_STEP : 'to list the deletions';
  const lastSeen = lastRevision === null ? undefined : `--rev ${lastRevision} shows it as it was`;
  const hint = next[0] === undefined ? lastSeen : step(words, next[0]);
  return new ToolError('kube.not-found', objectCount === 0 ? message : `${message}: ${fate}`, {
    hint,
  });
}
