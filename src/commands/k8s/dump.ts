/** `k8s dump`: reads every object with all its stored data. */
import type { Context } from '../../context.ts';
import type { KubeValue } from '../../format/kube/value.ts';
import type { ItemOptions } from '../../ui/options.ts';
import type { RevisionOptions } from '../kv/read.ts';
import { toLeaseId } from '../kv/stored-key.ts';
import { type KindOptions, readObjects, type StoredObject } from './objects.ts';

/** The options of `k8sDump`. */
export interface K8sDumpOptions extends KindOptions, RevisionOptions {}

/** A Kubernetes object with its storage metadata. */
export interface K8sDumpItem {
  /** The key in etcd. */
  key: string;
  /** The stored API version, such as `apps/v1`. */
  apiVersion: string | null;
  /** The kind, such as `Pod`. */
  kind: string | null;
  /** Null for a cluster-scoped object. */
  namespace: string | null;
  /** Name of the object. */
  name: string;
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
  encoding: 'protobuf' | 'json' | 'encrypted' | 'text' | 'binary';
  /** The stored bytes in base64, if the value is malformed or of no known form. */
  stored: string | null;
  /** The object in Kubernetes' JSON form, or null if it does not decode. */
  object: unknown;
  /** The raw protobuf fields of an unknown kind or a damaged object. */
  rawFields: readonly unknown[];
  /** The value, if it is plain text. */
  text: string | null;
  /** Fields omitted from `object` because this build does not know them. */
  unknownFields: readonly string[];
  /** Provider that has encrypted the value, such as `aescbc`. */
  provider: string | null;
  /** Version of that provider. */
  providerVersion: string | null;
  /** Name of its key or plugin in the API server's configuration. */
  keyName: string | null;
  /** The plugin's key id, for `kms` v2. */
  keyId: string | null;
  /** The reason why the value does not decode. */
  problem: string | null;
}

/** Passes on each selected object. */
export async function k8sDump(
  path: string,
  options: K8sDumpOptions & ItemOptions<K8sDumpItem>,
  context: Context,
): Promise<void> {
  await readObjects(path, options, context, async (objects) => {
    for await (const stored of objects.chosen())
      if (!(await options.onItem(describeObject(stored, objects.decode(stored))))) return;
  });
}

function describeObject({ key, place, entry }: StoredObject, value: KubeValue): K8sDumpItem {
  return {
    key,
    apiVersion: value.apiVersion ?? null,
    kind: value.kind ?? place.kind ?? null,
    namespace: place.namespace ?? null,
    name: place.name,
    createRevision: entry.createRevision,
    modRevision: entry.modRevision,
    version: entry.version,
    leaseId: toLeaseId(entry.lease),
    sizeBytes: entry.valueSize,
    encoding: value.encoding,
    stored: value.stored ?? null,
    object: value.object ?? null,
    rawFields: value.fields ?? [],
    text: value.text ?? null,
    unknownFields: value.unknownFields ?? [],
    provider: value.provider ?? null,
    providerVersion: value.providerVersion ?? null,
    keyName: value.keyName ?? null,
    keyId: value.keyId ?? null,
    problem: value.problem ?? null,
  };
}
