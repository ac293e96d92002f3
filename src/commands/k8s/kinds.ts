/** `k8s kinds`: reports the number and size of objects by kind. */
import type { Context } from '../../context.ts';
import { type ObjectsOptions, readObjects } from './objects.ts';

export interface KindRow {
  /** Resource name as kubectl accepts it, such as `pods` or `widgets.example.com`. */
  resource: string;
  /** Stored API version, or undefined for encrypted objects. */
  apiVersion: string | undefined;
  kind: string;
  count: number;
  /** Total size of the values. */
  sizeBytes: number;
}

/** Returns one row per kind, largest first. */
export async function countKinds(
  path: string,
  options: ObjectsOptions,
  context: Context,
): Promise<KindRow[]> {
  return readObjects(path, options, context, async (objects) => {
    const rows = new Map<string, KindRow>();
    for await (const object of objects.chosen()) {
      const { place, entry } = object;
      const { apiVersion, kind = place.kind ?? '' } = objects.headOf(object);
      const resource =
        place.group?.includes('.') && !place.kind ? `${place.resource}.${place.group}` : place.resource;
      const name = `${resource} ${apiVersion} ${kind}`;
      const row = rows.get(name) ?? { resource, apiVersion, kind, count: 0, sizeBytes: 0 };
      row.count++;
      row.sizeBytes += entry.valueSize;
      rows.set(name, row);
    }
    return [...rows.values()].sort((a, b) => b.sizeBytes - a.sizeBytes);
  });
}
