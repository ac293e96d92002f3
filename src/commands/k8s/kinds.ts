/** `k8s kinds`: reports the number and size of objects by kind. */
import type { Context } from '../../context.ts';
import type { ItemOptions } from '../../ui/options.ts';
import type { RevisionOptions } from '../kv/read.ts';
import { type KubeOptions, readObjects } from './objects.ts';

/** The options of `k8sKinds`. */
export interface K8sKindsOptions extends KubeOptions, RevisionOptions {}

/** The objects of one kind and API version. */
export interface K8sKindsItem {
  /** Resource name as kubectl accepts it, such as `pods` or `widgets.example.com`. */
  resource: string;
  /** Stored API version, or null for encrypted objects. */
  apiVersion: string | null;
  /** The kind, such as `Pod`. It is empty for an encrypted custom resource. */
  kind: string;
  /** Number of objects. */
  objectCount: number;
  /** Total size of the values. */
  sizeBytes: number;
}

/** Passes on one item per kind, largest first. */
export async function k8sKinds(
  path: string,
  options: K8sKindsOptions & ItemOptions<K8sKindsItem>,
  context: Context,
): Promise<void> {
  const items = await readObjects(path, options, context, async (objects) => {
    const rows = new Map<string, K8sKindsItem>();
    for await (const object of objects.chosen()) {
      const { place, entry } = object;
      const { apiVersion = null, kind = place.kind ?? '' } = objects.decodeHead(object);
      const resource =
        place.group?.includes('.') && !place.kind ? `${place.resource}.${place.group}` : place.resource;
      const name = `${resource} ${apiVersion} ${kind}`;
      const row = rows.get(name) ?? { resource, apiVersion, kind, objectCount: 0, sizeBytes: 0 };
      row.objectCount++;
      row.sizeBytes += entry.valueSize;
      rows.set(name, row);
    }
    return [...rows.values()].sort((a, b) => b.sizeBytes - a.sizeBytes);
  });
  for (const item of items) if (!(await options.onItem(item))) return;
}
