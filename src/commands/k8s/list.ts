/** `k8s get` without a name: lists objects, one per row. */
import type { KubeHead } from '../../format/kube/value.ts';
import type { Context } from '../../context.ts';
import { type Deletions, type ObjectsOptions, readObjects } from './objects.ts';

export interface ObjectRow {
  /** Namespace, or undefined for a cluster-scoped object. */
  namespace: string | undefined;
  name: string;
  /** Kind of the object. For an encrypted custom resource, this field holds the resource name instead. */
  kind: string;
  head: KubeHead;
  modRevision: number;
  sizeBytes: number;
}

export interface ObjectsSeen {
  count: number;
  revision: number;
  /** Summary of the matching objects that were deleted. Set only if no live object was found. */
  deletions: Deletions | undefined;
}

/** Calls `take` for each row until it returns false. */
export async function listObjects(
  path: string,
  options: ObjectsOptions,
  context: Context,
  take: (row: ObjectRow) => boolean,
): Promise<ObjectsSeen> {
  return readObjects(path, options, context, async (objects) => {
    let count = 0;
    for await (const object of objects.chosen()) {
      const { place, entry } = object;
      const head = objects.headOf(object);
      const kind = head.kind ?? place.kind ?? place.resource;
      const { namespace, name } = place;
      const { modRevision, valueSize: sizeBytes } = entry;
      count++;
      if (!take({ namespace, name, kind, head, modRevision, sizeBytes })) break;
    }
    const deletions = count === 0 ? await objects.deletions() : undefined;
    return { count, revision: objects.state.revision, deletions };
  });
}
