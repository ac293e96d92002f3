/** Lists the resources of an input: the built-in ones, those with a definition, and any other that has a key. */
import { fromLatin1, latin1, prefixEnd } from '../../base/bytes/order.ts';
import { servedDefinition } from '../../format/kube/definition.ts';
import { itemsAt, textAt, textsAt } from '../../format/kube/members.ts';
import type { RegistryKey } from '../../format/kube/registry.ts';
import { qualifiedName, type Resource, RESOURCES } from '../../format/kube/resources.ts';
import type { KubeValue } from '../../format/kube/value.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import type { KubeObjects } from '../../inspect/kube/objects.ts';

export const DEFINITIONS_FOLDER = 'apiextensions.k8s.io/customresourcedefinitions/';

/** Folders in which the API server keeps its own state. No API serves them. */
const INTERNAL = ['masterleases', 'peerserverleases', 'ranges'];

/** Number of objects that are tried to learn the version of a resource. */
const SAMPLES_MAX = 8;

export interface StoredResource extends Resource {
  /** The version of a stored object, or else the one that would be stored. Undefined if no API serves the resource. */
  apiVersion: string | undefined;
  isNamespaced: boolean;
  /** The common start of the paths of its objects. Undefined if it has no keys. */
  folder?: string;
  /** The `additionalPrinterColumns` of its definition. */
  printerColumns: readonly JsonObject[];
  /** The paths of the `selectableFields` of its definition. */
  selectableFields: readonly string[];
}

export interface Catalog {
  /** By qualified name. Built-in resources come first. */
  resources: ReadonlyMap<string, StoredResource>;
  /** The definitions that cannot be read, with their values by key. */
  unreadable: ReadonlyMap<string, KubeValue>;
}

interface Folder {
  path: string;
  place: RegistryKey;
  hasLiveObjects: boolean;
  /** The type of one live object. */
  sample: Pick<KubeValue, 'apiVersion' | 'kind'>;
}

const WITHOUT_DEFINITION = { printerColumns: [], selectableFields: [] };

/** Reads every definition, and a few objects of each resource. */
export async function readCatalog(objects: KubeObjects): Promise<Catalog> {
  const folders = listFolders(objects);
  const resources = new Map<string, StoredResource>();
  const unreadable = new Map<string, KubeValue>();
  for (const resource of RESOURCES)
    resources.set(qualifiedName(resource), { ...resource, ...WITHOUT_DEFINITION });
  for (const stored of objects.live(DEFINITIONS_FOLDER)) {
    await objects.pacer.yieldIfDue();
    const value = objects.decode(stored);
    const { name } = stored.place;
    if (!value.object) unreadable.set(stored.key, value);
    else resources.set(name, describeDefinition(servedDefinition(value.object), folders.get(name)));
  }
  for (const [name, folder] of folders) {
    const known = resources.get(name) ?? describeUndefined(folder);
    const isInternal = INTERNAL.includes(name);
    // Objects that are all encrypted do not show their version, but kubectl must be able to ask for them.
    const guessed = folder.hasLiveObjects ? `${known.group && `${known.group}/`}v1` : undefined;
    const apiVersion = isInternal ? undefined : (folder.sample.apiVersion ?? known.apiVersion ?? guessed);
    resources.set(name, { ...known, apiVersion, folder: folder.path });
  }
  return { resources, unreadable };
}

/** Returns the folders by qualified name. It skips from each to the next, so its cost does not grow with the objects. */
function listFolders(objects: KubeObjects): Map<string, Folder> {
  const folders = new Map<string, Folder>();
  for (let [first] = objects.entries(); first;) {
    const { place } = first;
    const nameCount = place.namespace === undefined ? 1 : 2;
    const path = `${objects.path(first).split('/').slice(0, -nameCount).join('/')}/`;
    const name = qualifiedName(place);
    if (!folders.has(name)) folders.set(name, { path, place, ...sampleFolder(objects, path) });
    [first] = objects.entries('', latin1(prefixEnd(fromLatin1(path))));
  }
  return folders;
}

function sampleFolder(objects: KubeObjects, path: string): Pick<Folder, 'hasLiveObjects' | 'sample'> {
  let count = 0;
  for (const stored of objects.live(path)) {
    // Definitions are the only objects that are converted.
    const { apiVersion, kind } = path === DEFINITIONS_FOLDER ? ({} as KubeValue) : objects.decode(stored);
    if (apiVersion && kind) return { hasLiveObjects: true, sample: { apiVersion, kind } };
    if (++count === SAMPLES_MAX) break;
  }
  return { hasLiveObjects: count > 0, sample: {} };
}

function describeDefinition({ spec }: JsonObject, folder: Folder | undefined): StoredResource {
  const group = textAt(spec, 'group');
  const versions = itemsAt(spec, 'versions');
  const isStored = (version: JsonObject): boolean =>
    `${group}/${textAt(version, 'name')}` === folder?.sample.apiVersion;
  const version = versions.find(isStored) ?? versions.find(({ storage }) => storage === true);
  return {
    group,
    resource: textAt(spec, 'names.plural'),
    kind: textAt(spec, 'names.kind'),
    shortNames: textsAt(spec, 'names.shortNames'),
    categories: textsAt(spec, 'names.categories'),
    apiVersion: version && `${group}/${textAt(version, 'name')}`,
    isNamespaced: textAt(spec, 'scope') !== 'Cluster',
    printerColumns: itemsAt(version, 'additionalPrinterColumns'),
    selectableFields: itemsAt(version, 'selectableFields').map((field) => textAt(field, 'jsonPath').slice(1)),
  };
}

/** Describes a resource of another API server, or one whose definition is deleted or unreadable. */
function describeUndefined({ place, sample }: Folder): StoredResource {
  const { group = '', resource, namespace } = place;
  const names = { group, resource, kind: sample.kind ?? resource, shortNames: [], categories: [] };
  return { ...names, apiVersion: undefined, isNamespaced: namespace !== undefined, ...WITHOUT_DEFINITION };
}
