/** The `k8s dump` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { withSafeNumbers } from '../../ui/print/json.ts';
import { openList, printItems } from '../../ui/print/list.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import type { K8sDumpItem } from './dump.ts';
import { KIND_OPERAND, REGISTRY_FLAGS, REVISION_FLAGS } from './flags.ts';

const FLAGS = {
  ...KIND_OPERAND,
  'write-out': {
    kind: 'text',
    short: 'w',
    words: ['jsonl', 'json', 'table', 'simple', 'fields'],
    default: 'jsonl',
    isCommandOnly: true,
    text: 'Set the output format; simple and table omit the objects',
  },
  namespace: SHARED_FLAGS.namespace,
  ...REVISION_FLAGS,
  ...REGISTRY_FLAGS,
} as const satisfies Flags;

export const k8sDumpCommand = defineListing({
  name: 'k8s dump',
  summary: 'Print Kubernetes objects with their storage metadata',
  detail:
    'Prints one JSON line per object: key, apiVersion, kind, namespace, name, revisions, version, leaseId, encoding and the stored object.',
  operands: { usage: '<file|dir> [kind]', min: 1, max: 2, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s dump backup.db > objects.jsonl', 'dump all objects for jq'],
    ['k8s dump backup.db secrets -n shop', 'dump the secrets of a namespace'],
  ],
  load: async () => (await import('./dump.ts')).k8sDump,
  skipsDamage: true,
  toItem: withSafeNumbers<K8sDumpItem>,
  printer: (call) => printItems(openList(call), listCells),
});

/** Yields Kubernetes objects as they are stored, with their revisions. Throws like `k8sGet`. */
export const k8sDump = k8sDumpCommand.call;

function listCells(item: K8sDumpItem): ReportEntry {
  return [
    { column: 'key', value: item.key },
    { column: 'api version', value: item.apiVersion },
    { column: 'kind', value: item.kind },
    { column: 'namespace', value: item.namespace },
    { column: 'name', value: item.name },
    { column: 'create revision', value: item.createRevision },
    { column: 'mod revision', value: item.modRevision },
    { column: 'version', value: item.version },
    { column: 'lease', value: BigInt.asIntN(64, BigInt(`0x${item.leaseId ?? 0}`)) },
    { column: 'encoding', value: item.encoding },
  ];
}
