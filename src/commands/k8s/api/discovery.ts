/** The documents from which clients learn the resources. Each resource has one version, that of its stored objects. */
import { textAt } from '../../../format/kube/members.ts';
import { apiGroup } from '../../../format/kube/resources.ts';
import type { JsonInput } from '../../../format/proto/json-ids.ts';
import type { Catalog, StoredResource } from '../catalog.ts';
import type { KubeObjects } from '../../../inspect/kube/objects.ts';

export const READ_VERBS = ['get', 'list', 'watch'];

/** Returns the documents by the path of their URL. */
export function buildDiscovery(objects: KubeObjects, { resources }: Catalog): Map<string, JsonInput> {
  const served = [...resources.values()].filter(({ apiVersion }) => apiVersion !== undefined);
  const byVersion = Map.groupBy(served, ({ apiVersion }) => apiVersion!);
  const groups = [...Map.groupBy(byVersion.keys(), apiGroup)]
    .filter(([name]) => name !== '')
    .map(([name, groupVersions]) => describeGroup(name, groupVersions));
  return new Map<string, JsonInput>([
    ['/version', describeVersion(objects, resources.get('nodes')!)],
    ['/api', { kind: 'APIVersions', versions: ['v1'] }],
    ['/apis', { kind: 'APIGroupList', apiVersion: 'v1', groups }],
    // kubectl asks for the schemas before it writes. Without any, it sends the write, and shows why that is refused.
    ['/openapi/v3', { paths: {} }],
    ...groups.map(
      (group) => [`/apis/${group.name}`, { kind: 'APIGroup', apiVersion: 'v1', ...group }] as const,
    ),
    ...[...byVersion].map(
      ([groupVersion, list]) => [versionPath(groupVersion), describeResources(groupVersion, list)] as const,
    ),
  ]);
}

/** Returns the start of the URLs of an API version. */
export const versionPath = (apiVersion: string): string =>
  `/${apiVersion.includes('/') ? 'apis' : 'api'}/${apiVersion}`;

function describeGroup(name: string, groupVersions: readonly string[]) {
  const versions = groupVersions.map((groupVersion) => ({
    groupVersion,
    version: groupVersion.slice(name.length + 1),
  }));
  return { name, versions, preferredVersion: versions[0] };
}

function describeResources(groupVersion: string, list: readonly StoredResource[]): JsonInput {
  const resources = list.map(({ resource, kind, isNamespaced, shortNames, categories }) => ({
    name: resource,
    singularName: kind.toLowerCase(),
    namespaced: isNamespaced,
    kind,
    verbs: READ_VERBS,
    shortNames,
    categories,
  }));
  return { kind: 'APIResourceList', apiVersion: 'v1', groupVersion, resources };
}

/** etcd does not hold the version of the API server. That of a kubelet is the nearest fact. */
function describeVersion(objects: KubeObjects, { folder }: StoredResource): JsonInput {
  const [node] = folder === undefined ? [] : objects.live(folder);
  const kubelet = textAt(node && objects.decode(node).object, 'status.nodeInfo.kubeletVersion');
  const [release = 'v0.0.0', major = '0', minor = '0'] = /^v(\d+)\.(\d+)\.\d+/.exec(kubelet) ?? [];
  return { major, minor, gitVersion: `${release}+etcdkit` };
}
