/** Resolves kubectl's resource names, such as `pods`, `po`, `Pod`, `deploy.apps`, `pods,svc` and `all`. */
import type { RegistryKey } from '../../format/kube/registry.ts';
import { type Resource, RESOURCES } from '../../format/kube/resources.ts';

/** A predicate that matches the keys of the selected resources. */
export type IsMeant = (place: RegistryKey) => boolean;

/**
 * Returns a predicate that matches the keys of the resources in a comma-separated list of names. If a name is not built
 * in, calls `customs` to load the custom resources. Calls `onUnknown` for each name that has no definition.
 */
export function matchResources(
  words: string,
  customs: () => readonly Resource[],
  onUnknown: (word: string) => void,
): IsMeant {
  const tests = words
    .toLowerCase()
    .split(',')
    .map((word) => matchResource(word, customs, onUnknown));
  return (place) => tests.some((test) => test(place));
}

function matchResource(
  word: string,
  customs: () => readonly Resource[],
  onUnknown: (word: string) => void,
): IsMeant {
  const own = named(word, RESOURCES);
  if (own) return (place) => qualifiedName(place) === qualifiedName(own);
  const known = [...RESOURCES, ...customs()];
  const other = named(word, known);
  const names = new Set(
    (other ? [other] : known.filter(({ categories }) => categories.includes(word))).map(qualifiedName),
  );
  if (names.size > 0) return (place) => names.has(qualifiedName(place));
  // The resource is internal to the API server, or its definition was deleted.
  onUnknown(word);
  const { name, group } = splitName(word);
  return (place) => place.resource === name && (place.group ?? '').startsWith(group);
}

/** Finds a resource by name. Built-in resources win over custom ones, and full names win over short names. */
function named(word: string, known: readonly Resource[]): Resource | undefined {
  const { name, group } = splitName(word);
  const inGroup = known.filter((resource) => resource.group.startsWith(group));
  const isCalled = ({ resource, kind }: Resource): boolean =>
    resource === name || kind.toLowerCase() === name;
  return inGroup.find(isCalled) ?? inGroup.find(({ shortNames }) => shortNames.includes(name));
}

const VERSION = /^v\d+(?:(?:alpha|beta)\d+)?(?:\.|$)/;

/**
 * Splits a name such as `deployments.v1.apps` into resource and group prefix. The version is dropped, because an object
 * is stored once for all versions.
 */
function splitName(word: string): { name: string; group: string } {
  const dot = word.indexOf('.');
  if (dot === -1) return { name: word, group: '' };
  return { name: word.slice(0, dot), group: word.slice(dot + 1).replace(VERSION, '') };
}

function qualifiedName({ group = '', resource }: Pick<RegistryKey, 'group' | 'resource'>): string {
  return `${resource}.${group}`;
}
