/** The `k8s get` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { withSafeNumbers } from '../../ui/print/json.ts';
import { REGISTRY_FLAGS, REVISION_FLAGS, SELECTION_FLAGS, SELECTION_HELP } from './flags.ts';
import { chooseObjectPrinter } from './get-print.ts';
import type { K8sGetItem } from './get.ts';

const FLAGS = {
  ...SELECTION_FLAGS,
  output: {
    kind: 'choice',
    short: 'o',
    words: ['yaml', 'json', 'wide'],
    isCommandOnly: true,
    text: 'Print the objects or more columns, as kubectl does',
  },
  'show-managed-fields': { kind: 'boolean', text: 'Keep metadata.managedFields' },
  ...REVISION_FLAGS,
  ...REGISTRY_FLAGS,
} as const satisfies Flags;

export const k8sGetCommand = defineListing({
  name: 'k8s get',
  summary: 'List or print Kubernetes objects, without kubectl',
  detail: [
    SELECTION_HELP,
    "A kind is listed with kubectl's columns, and one named object is printed as YAML. -w jsonl dumps each object with its key, revisions and encoding. For describe, jsonpath and other tools, use k8s serve.",
    'Exits with 3 if an object does not decode, or is encrypted and --encryption-config lacks its key.',
  ],
  operands: { usage: '<file|dir> [kind] [name]', min: 1, max: 3, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s get backup.db pods -A', 'list the pods of all namespaces'],
    ['k8s get backup.db deploy web -n shop', 'print a deployment as YAML'],
    ['k8s get backup.db -n shop', 'list all objects of a namespace'],
    ['k8s get backup.db pods -n shop -l app=web -o yaml', 'print the pods with a label'],
    ['k8s get backup.db secret/db-credentials -n shop -o json', 'print a secret as JSON'],
    ['k8s get backup.db cm app-config -n shop --rev 1200', 'print an object at an earlier revision'],
    ['k8s get backup.db -n shop -w jsonl > objects.jsonl', 'dump objects for jq'],
  ],
  load: async () => (await import('./get.ts')).k8sGet,
  skipsDamage: true,
  toItem: withSafeNumbers<K8sGetItem>,
  printer: chooseObjectPrinter,
});

/**
 * Yields Kubernetes objects as the API server served them, with their storage metadata, in key order. An object that
 * cannot be decrypted or decoded is also a finding. Throws `kube.registry` without Kubernetes data, `kube.kind`, and
 * like `kvGet`. With `kind` and `name`, it also throws `kube.not-found`.
 */
export const k8sGet = k8sGetCommand.call;
