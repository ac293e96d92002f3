/** `k8s get`: reads one object in the form in which the API server would serve it. */
import { argument, sh } from '../../base/text/shell.ts';
import { ToolError } from '../../errors.ts';
import type { KubeValue } from '../../format/kube/value.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import type { Context } from '../../context.ts';
import type { State } from '../../replay/state.ts';
import { type Deletions, type ObjectsOptions, readObjects, type StoredObject } from './objects.ts';
import { servedObject } from './served.ts';

export interface GetObjectOptions extends ObjectsOptions {
  kind: string;
  name: string;
  /** Whether to include `managedFields`, which kubectl also hides by default. */
  showsManagedFields: boolean;
}

export interface FoundObject {
  object: JsonObject;
  /** Fields omitted from `object` because this build does not know them. */
  unknownFields: readonly string[];
}

/**
 * Returns the selected object. Throws `kube.not-found` unless exactly one object matches. Throws `kube.encrypted` if
 * the object is encrypted.
 */
export async function getObject(
  path: string,
  options: GetObjectOptions,
  context: Context,
): Promise<FoundObject> {
  return readObjects(path, options, context, async (objects) => {
    const found: StoredObject[] = [];
    for await (const object of objects.chosen()) found.push(object);
    const [only] = found;
    if (!only) throw notFound(objects.state, await objects.deletions(), options);
    if (found.length > 1) throw ambiguous(found, options);
    const value = objects.valueOf(only);
    if (value.encoding === 'encrypted') throw encrypted(only, value);
    const { modRevision } = only.entry;
    const object = value.object ? servedObject(value.object, { ...options, modRevision }) : asStored(value);
    return { object, unknownFields: value.unknownFields ?? [] };
  });
}

/** Calls `take` for each selected object until it returns false. An unreadable object is a finding. */
export async function eachServedObject(
  path: string,
  options: ObjectsOptions & { showsManagedFields?: boolean },
  context: Context,
  take: (found: FoundObject) => boolean | Promise<boolean>,
): Promise<void> {
  await readObjects(path, options, context, async (objects) => {
    for await (const stored of objects.chosen()) {
      const value = objects.readableObjectOf(stored);
      if (!value) continue;
      const object = servedObject(value.object, { ...options, modRevision: stored.entry.modRevision });
      if (!(await take({ object, unknownFields: value.unknownFields ?? [] }))) return;
    }
  });
}

function notFound(
  { path, inputFlags, revision }: State,
  deletions: Deletions | undefined,
  { kind, name, namespace, selector }: GetObjectOptions,
): ToolError {
  const where =
    (selector === undefined ? '' : ' with these labels') +
    (namespace === undefined ? '' : ` in namespace ${namespace}`);
  const message = `there is no ${kind} ${name}${where} at revision ${revision}`;
  if (!deletions) return new ToolError('kube.not-found', message);
  const { lastRevision, count } = deletions;
  if (count > 1)
    return new ToolError('kube.not-found', `${message}: ${count} with that name were deleted`, {
      hint: sh`etcdkit k8s deleted ${argument(path)}${inputFlags} ${argument(kind)} --verbose`,
    });
  const hint =
    lastRevision === undefined
      ? `its earlier versions were compacted; to rebuild them, add a WAL or an older backup to this command: ${sh`etcdkit recover ${argument(path)}${inputFlags} --until ${deletions.revision - 1} -o earlier.db`}`
      : `--rev ${lastRevision} shows it as it was`;
  return new ToolError('kube.not-found', `${message}: it was deleted at revision ${deletions.revision}`, {
    hint,
  });
}

function ambiguous(found: readonly StoredObject[], { kind, name }: GetObjectOptions): ToolError {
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
