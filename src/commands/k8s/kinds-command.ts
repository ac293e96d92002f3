/** The `k8s kinds` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { openList, printItems } from '../../ui/print/list.ts';
import { sizeItem } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { REGISTRY_FLAGS, REVISION_FLAGS } from './flags.ts';
import type { K8sKindsItem } from './kinds.ts';

const FLAGS = {
  namespace: SHARED_FLAGS.namespace,
  ...REVISION_FLAGS,
  ...REGISTRY_FLAGS,
} as const satisfies Flags;

export const k8sKindsCommand = defineListing({
  name: 'k8s kinds',
  summary: 'Show the count and size of Kubernetes objects by kind',
  detail: 'Lists the largest kinds first, with their stored API versions.',
  operands: { usage: '<file|dir>', min: 1, max: 1, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s kinds backup.db', 'count the objects in a backup'],
    ['k8s kinds backup.db -n shop', 'count the objects in a namespace'],
  ],
  load: async () => (await import('./kinds.ts')).k8sKinds,
  skipsDamage: true,
  printer: (call) =>
    printItems<K8sKindsItem>(openList(call, { hasColumns: true }), (item) => [
      { column: 'resource', value: item.resource },
      { column: 'api version', value: item.apiVersion ?? '<encrypted>' },
      { column: 'kind', value: item.kind },
      { column: 'objects', value: item.objectCount },
      { column: 'size', ...sizeItem(item.sizeBytes) },
    ]),
});

/** Yields the count and size of the Kubernetes objects of each kind, largest first. Throws like `k8sGet`. */
export const k8sKinds = k8sKindsCommand.call;
