/** Assigns keys to named groups for counting. */
import { parseRegistryKey, type RegistryKey } from '../../format/kube/registry.ts';
import type { KeyEntry } from '../../store/mvcc/key-directory.ts';

export interface GroupingOptions {
  /** `kind or prefix` is for a database that need not be of Kubernetes. */
  by: 'prefix' | 'kind' | 'kind or prefix' | 'namespace' | 'revisions';
  /** Number of path segments in a prefix group, or 0 for all. */
  depth: number;
  /** Prefix of all Kubernetes keys. Defaults to any that a distribution uses. */
  registryPrefix: string | undefined;
}

/** A function that returns the name of a key's group. */
type GroupNamer = (entry: KeyEntry, options: GroupingOptions) => string;

/** Placeholder group names. Real names never contain parentheses. */
export const CLUSTER_WIDE = '(cluster-wide)';
export const NO_OBJECT = '(no Kubernetes object)';

const GROUPINGS: Record<GroupingOptions['by'], GroupNamer> = {
  prefix: ({ key }, { depth }) => leadingFolders(key, depth || Infinity),
  kind: ({ key }, { registryPrefix }) => kindGroup(parseRegistryKey(key, registryPrefix)),
  'kind or prefix': (entry, options) => {
    const kind = GROUPINGS.kind(entry, options);
    return kind === NO_OBJECT ? GROUPINGS.prefix(entry, options) : kind;
  },
  namespace: ({ key }, { registryPrefix }) => namespaceGroup(parseRegistryKey(key, registryPrefix)),
  revisions: ({ putCount, tombstoneCount }) => describeMagnitude(putCount + tombstoneCount),
};

/** Returns whether the groups are those of Kubernetes objects. */
export const groupsObjects = ({ by }: Pick<GroupingOptions, 'by'>): boolean =>
  by === 'kind' || by === 'namespace';

/** Returns a function that maps a key to its group name. */
export function chooseGrouping(options: GroupingOptions): (entry: KeyEntry) => string {
  const nameGroup = GROUPINGS[options.by];
  return (entry) => nameGroup(entry, options);
}

/** Returns the name of an object's group by kind. A resource that is not built in is named as in its key. */
export function kindGroup(object: RegistryKey | undefined): string {
  if (!object) return NO_OBJECT;
  const { kind, resource, group } = object;
  return kind ?? (group ? `${resource}.${group}` : resource);
}

export function namespaceGroup(object: RegistryKey | undefined): string {
  return object ? (object.namespace ?? CLUSTER_WIDE) : NO_OBJECT;
}

/** Returns the first `depth` directories of a key, with the trailing slash. A leading slash does not count. */
function leadingFolders(key: string, depth: number): string {
  let end = 0;
  for (let level = 0; level < depth;) {
    const slash = key.indexOf('/', end);
    if (slash < 0) break;
    if (slash > end) level++;
    end = slash + 1;
  }
  return key.slice(0, end);
}

/** Returns the power-of-ten range of a count: `1`, `2-10`, `11-100` and so on. */
function describeMagnitude(count: number): string {
  if (count === 1) return '1';
  let last = 10;
  while (last < count) last *= 10;
  return `${last === 10 ? 2 : last / 10 + 1}-${last}`;
}
