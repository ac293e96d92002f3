/**
 * Parses the keys of a Kubernetes API server: `/registry/pods/<namespace>/<name>` for built-in resources, and
 * `/registry/example.com/widgets/<namespace>/<name>` for custom resources.
 */
import { FOLDERS, RESOURCES } from './resources.ts';

/** The default of `--etcd-prefix`. */
export const REGISTRY_PREFIX = '/registry';
/** k3s and RKE2 encrypt their CAs and keys with their token, and name the key after the start of its SHA-256. */
export const BOOTSTRAP_PREFIX = '/bootstrap/';
export const TOKEN_HASH_DIGITS = 12;
/** The default, and the prefixes of OpenShift's API servers. */
const KNOWN_PREFIXES = [REGISTRY_PREFIX, '/kubernetes.io', '/openshift.io'];

/** Returns the prefix of a key if a distribution is known to use it, and else undefined. */
export function knownPrefixOf(key: string): string | undefined {
  return KNOWN_PREFIXES.find((prefix) => key.startsWith(prefix) && key[prefix.length] === '/');
}

/** The parts of an object's key. */
export interface RegistryKey {
  /** Empty for the core group; undefined for a folder that this build does not know. */
  group?: string;
  /** Plural name, such as `pods`. */
  resource: string;
  /** Set only for built-in resources. */
  kind?: string;
  /** Absent for cluster-scoped objects. */
  namespace?: string;
  name: string;
}

const FOLDER_RESOURCES = new Map(Object.entries(FOLDERS));
const byName = new Map(RESOURCES.map((resource) => [resource.resource, resource]));
const byGroupedName = new Map(
  RESOURCES.map((resource) => [`${resource.group}/${resource.resource}`, resource]),
);

/** Returns the common prefix of all keys for a value of the server's `--etcd-prefix`. */
export function registryRoot(prefix: string): string {
  if (prefix === REGISTRY_PREFIX) return `${REGISTRY_PREFIX}/`;
  const path = prefix.replaceAll(/^\/+|\/+$/g, '');
  return path === '' ? '/' : `/${path}/`;
}

/** Returns the parts of a key, or undefined if it is outside `prefix` or does not name an object. */
export function parseRegistryKey(
  key: string,
  prefix = knownPrefixOf(key) ?? REGISTRY_PREFIX,
): RegistryKey | undefined {
  const root = registryRoot(prefix);
  if (!key.startsWith(root)) return undefined;
  const parts = key.slice(root.length).split('/');
  const [folder = '', inner = ''] = parts;
  // Folders of built-in resources have no dots, except for two that are stored like custom resources.
  const isGrouped = folder.includes('.');
  const hasTwo = isGrouped || FOLDER_RESOURCES.has(`${folder}/${inner}`);
  const names = parts.slice(hasTwo ? 2 : 1);
  const name = names.pop();
  if (name === undefined || names.length > 1) return undefined;
  // Damage can extend a key into its value. A control character lies between them, and no folder has one.
  if (/[^ -\uffff]/.test(key.slice(0, key.length - name.length))) return undefined;
  const place = isGrouped
    ? groupedPlace(folder, inner, name)
    : ownPlace(hasTwo ? `${folder}/${inner}` : folder, name);
  if (names[0] !== undefined) place.namespace = names[0];
  return place;
}

/** Returns the shortest prefix below which the key names a built-in object. */
export function splitAtPrefix(key: string): { prefix: string; place: RegistryKey } | undefined {
  for (let end = key.indexOf('/', 1); key.startsWith('/') && end > 0; end = key.indexOf('/', end + 1)) {
    const prefix = key.slice(0, end);
    const place = parseRegistryKey(key, prefix);
    if (place?.kind !== undefined) return { prefix, place };
    // A custom resource can have the plural of a built-in one.
    if (place && knownPrefixOf(key) === prefix) return undefined;
  }
  return undefined;
}

function ownPlace(folder: string, name: string): RegistryKey {
  const resource = FOLDER_RESOURCES.get(folder) ?? folder;
  const known = byName.get(resource);
  return known ? { group: known.group, resource, kind: known.kind, name } : { resource, name };
}

function groupedPlace(group: string, resource: string, name: string): RegistryKey {
  const known = byGroupedName.get(`${group}/${resource}`);
  return known ? { group, resource, kind: known.kind, name } : { group, resource, name };
}

/** Returns whether the deletion of an object also deletes others: those in a namespace, or those of a definition. */
export const isContainer = ({ kind }: { kind?: string }): boolean =>
  kind === 'Namespace' || kind === 'CustomResourceDefinition';
