/** `k8s get`: reads objects in the form in which the API server would serve them. */
import { argument, sh } from '../../base/text/shell.ts';
import type { Context } from '../../context.ts';
import { ToolError } from '../../errors.ts';
import type { KubeHead, KubeValue } from '../../format/kube/value.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import type { State } from '../../replay/state.ts';
import type { ItemOptions } from '../../ui/options.ts';
import type { RevisionOptions } from '../kv/read.ts';
import { splitObjectName } from './object-name.ts';
import {
  type Deletions,
  type KindOptions,
  type KubeObjects,
  readObjects,
  type StoredObject,
} from './objects.ts';
import { servedObject } from './served.ts';

/** The options of `k8sGet`. */
export interface K8sGetOptions extends KindOptions, RevisionOptions {
  /** Name of the object. Together with `kind`, it must match exactly one. */
  name?: string | undefined;
  /** Label selector, such as `app=web,tier!=cache`. */
  selector?: string | undefined;
  /** Ignores `namespace`. */
  allNamespaces?: boolean | undefined;
  /** Keeps `metadata.managedFields`, which kubectl also hides by default. */
  showManagedFields?: boolean | undefined;
}

/** A row of the command `k8s get` without a name or `--output`. The function yields whole objects instead. */
export interface K8sGetItem {
  /** Null for a cluster-scoped object. */
  namespace: string | null;
  /** Name of the object. */
  name: string;
  /** Kind of the object. For an encrypted custom resource, this is the name of the resource. */
  kind: string;
  /** The stored API version, such as `apps/v1`. */
  apiVersion: string | null;
  /** The object's `creationTimestamp`. */
  createdAt: string | null;
  /** Revision of the last change. */
  modRevision: number;
  /** Size of the stored value. */
  sizeBytes: number;
  /** Form of the stored value. */
  encoding: 'protobuf' | 'json' | 'encrypted' | 'text' | 'binary';
  /** Provider that has encrypted the value, such as `aescbc`. */
  provider: string | null;
  /** Name of its key or plugin in the API server's configuration. */
  keyName: string | null;
}

export interface FoundObject {
  object: JsonObject;
  /** Fields omitted from `object` because this build does not know them. */
  unknownFields: readonly string[];
}

export interface ObjectHooks {
  /** Receives a row instead of each object, which is then not decoded. Returns false to stop. */
  addRow?(row: K8sGetItem): boolean;
  /** Receives the readable parts of a named object that is malformed or of an unknown type. */
  addUndecoded?(found: FoundObject): void;
}

export interface ObjectsSummary {
  revision: number;
  /** Number of selected objects. */
  objectCount: number;
  /** The matching objects that were deleted. Set only if no row was found. */
  deletions: Deletions | null;
}

/**
 * Passes on each selected object. An unreadable object is a finding. With a kind and a name, throws `kube.not-found`
 * unless exactly one object matches, and `kube.encrypted` if that is encrypted.
 */
export async function k8sGet(
  path: string,
  options: K8sGetOptions & ItemOptions<FoundObject> & { printer?: ObjectHooks },
  context: Context,
): Promise<ObjectsSummary> {
  const { onItem, printer, showManagedFields } = options;
  const namespace = options.allNamespaces ? undefined : options.namespace;
  const selection = { ...options, ...splitObjectName(options), namespace };
  const { kind, name } = selection;
  return await readObjects(path, selection, context, async (objects) => {
    const give = (stored: StoredObject): boolean | Promise<boolean> => {
      if (printer?.addRow) return printer.addRow(describeRow(stored, objects.decodeHead(stored)));
      const value = printer?.addUndecoded ? objects.decode(stored) : objects.decodeReadable(stored);
      const unknownFields = value?.unknownFields ?? [];
      const serving = { showManagedFields, modRevision: stored.entry.modRevision };
      if (value?.object) return onItem({ object: servedObject(value.object, serving), unknownFields });
      if (value) printer?.addUndecoded?.({ object: asStored(value), unknownFields });
      return true;
    };
    const isNamed = kind !== undefined && name !== undefined;
    let objectCount = 0;
    for await (const stored of isNamed
      ? [await findOnly(objects, { ...selection, kind, name })]
      : objects.chosen()) {
      objectCount++;
      if (!(await give(stored))) break;
    }
    const deletions = objectCount === 0 && printer?.addRow ? await objects.deletions() : null;
    return { revision: objects.state.revision, objectCount, deletions };
  });
}

function describeRow({ place, entry }: StoredObject, head: KubeHead): K8sGetItem {
  return {
    namespace: place.namespace ?? null,
    name: place.name,
    kind: head.kind ?? place.kind ?? place.resource,
    apiVersion: head.apiVersion ?? null,
    createdAt: head.creationTimestamp ?? null,
    modRevision: entry.modRevision,
    sizeBytes: entry.valueSize,
    encoding: head.encoding,
    provider: head.provider ?? null,
    keyName: head.keyName ?? null,
  };
}

type NamedSelection = K8sGetOptions & { kind: string; name: string };

async function findOnly(objects: KubeObjects, selection: NamedSelection): Promise<StoredObject> {
  const found: StoredObject[] = [];
  for await (const object of objects.chosen()) found.push(object);
  const [only] = found;
  if (!only) throw notFound(objects.state, await objects.deletions(), selection);
  if (found.length > 1) throw ambiguous(found, selection);
  const value = objects.decode(only);
  if (value.encoding === 'encrypted') throw encrypted(only, value);
  return only;
}

function notFound(
  { path, inputFlags, revision }: State,
  deletions: Deletions | null,
  { kind, name, namespace, selector }: NamedSelection,
): ToolError {
  const where =
    (selector === undefined ? '' : ' with these labels') +
    (namespace === undefined ? '' : ` in namespace ${namespace}`);
  const message = `there is no ${kind} ${name}${where} at revision ${revision}`;
  if (!deletions) return new ToolError('kube.not-found', message);
  const { lastRevision, objectCount: count } = deletions;
  if (count > 1)
    return new ToolError('kube.not-found', `${message}: ${count} with that name were deleted`, {
      hint: sh`etcdkit k8s deleted ${argument(path)}${inputFlags} ${argument(kind)} --verbose`,
    });
  const hint =
    lastRevision === null
      ? `its earlier versions were compacted; to rebuild them, add a WAL or an older backup to this command: ${sh`etcdkit recover ${argument(path)}${inputFlags} --until ${deletions.revision - 1} -o earlier.db`}`
      : `--rev ${lastRevision} shows it as it was`;
  return new ToolError('kube.not-found', `${message}: it was deleted at revision ${deletions.revision}`, {
    hint,
  });
}

function ambiguous(found: readonly StoredObject[], { kind, name }: NamedSelection): ToolError {
  const places = found
    .slice(0, 5)
    .map(({ place }) => `${place.resource} in ${place.namespace ?? 'no namespace'}`);
  if (found.length > places.length) places.push('…');
  return new ToolError(
    'kube.not-found',
    `${found.length} objects match ${kind} ${name}: ${places.join(', ')}`,
    {
      hint: 'select one with --namespace',
    },
  );
}

function encrypted({ key }: StoredObject, { provider = '', keyName = '' }: KubeValue): ToolError {
  const withApiServer =
    'run etcdkit serve --snapshot FILE --scratch and connect an API server that has the KMS plugin';
  return new ToolError('kube.encrypted', `${key} is encrypted by ${provider}, key ${keyName}`, {
    hint: provider === 'kms' ? withApiServer : 'pass --encryption-config with a file that has this key',
  });
}

/** Returns the readable parts of a value that is malformed or of an unknown type. */
function asStored({ apiVersion, kind, fields, text, problem, stored }: KubeValue): JsonObject {
  return { apiVersion, kind, fields, text, problem, stored };
}
