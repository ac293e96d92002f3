/** `k8s dump`: reads every object with all its stored data. */
import type { KubeValue } from '../../format/kube/value.ts';
import type { Context } from '../../context.ts';
import { type ObjectsOptions, readObjects, type StoredObject } from './objects.ts';

export type DumpedObject = StoredObject & { value: KubeValue };

/** Calls `take` for each object until it returns false. */
export async function dumpObjects(
  path: string,
  options: ObjectsOptions,
  context: Context,
  take: (object: DumpedObject) => boolean,
): Promise<void> {
  await readObjects(path, options, context, async (objects) => {
    for await (const object of objects.chosen()) {
      if (!take({ ...object, value: objects.valueOf(object) })) break;
    }
  });
}
