/** Resolves kubectl's resource names, such as `pods`, `po`, `Pod`, `deploy.apps` and `all`. */
import type { Resource } from '../../format/kube/resources.ts';

/** Returns the resource with this name, or the resources of this category. The first resource with a name wins. */
export function resolveResources<R extends Resource>(word: string, known: readonly R[]): R[] {
  const lowered = word.toLowerCase();
  const { name, group } = splitName(lowered);
  const inGroup = known.filter((resource) => resource.group.startsWith(group));
  const isCalled = ({ resource, kind }: Resource): boolean =>
    resource === name || kind.toLowerCase() === name;
  const candidates = inGroup.filter((resource) => isCalled(resource) || resource.shortNames.includes(name));
  // One group can be the start of another, as `example.com` is of `example.com.au`.
  const named = candidates.find((resource) => group !== '' && resource.group === group) ?? candidates[0];
  return named ? [named] : known.filter(({ categories }) => categories.includes(lowered));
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
