/** The `k8s get` command. */
import { UsageError } from '../../errors.ts';
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineListing } from '../../ui/operation.ts';
import { withSafeNumbers } from '../../ui/print/json.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { KIND_OPERAND, REGISTRY_FLAGS, REVISION_FLAGS } from './flags.ts';
import { printList, printObject, printRows } from './get-print.ts';
import { splitObjectName } from './object-name.ts';

/** A Kubernetes object as JSON. The other fields depend on its kind. An integer beyond 2^53 is a decimal string. */
export type KubeObject = JsonObject & {
  apiVersion?: string;
  kind?: string;
  metadata: JsonObject & {
    name?: string;
    namespace?: string;
    labels?: Record<string, string>;
    annotations?: Record<string, string>;
    /** The revision of the last change, in decimal. */
    resourceVersion: string;
  };
};

const FLAGS = {
  ...KIND_OPERAND,
  name: { kind: 'text', position: 2, text: 'Select the object with this name' },
  output: {
    kind: 'choice',
    short: 'o',
    words: ['yaml', 'json'],
    default: 'yaml',
    isCommandOnly: true,
    text: 'Print the objects in this format',
  },
  namespace: SHARED_FLAGS.namespace,
  selector: SHARED_FLAGS.selector,
  'all-namespaces': SHARED_FLAGS['all-namespaces'],
  'show-managed-fields': { kind: 'boolean', text: 'Keep metadata.managedFields' },
  ...REVISION_FLAGS,
  ...REGISTRY_FLAGS,
} as const satisfies Flags;

export const k8sGetCommand = defineListing({
  name: 'k8s get',
  summary: 'List or print Kubernetes objects, as kubectl does',
  detail: [
    'KIND is written as for kubectl: pods, po, deploy, pods,svc, widgets.example.com, all.',
    'Without a name, lists the objects of that kind or of every kind, or with --output prints them as a List. With a name, prints the object as the API server served it at that revision.',
    'An encrypted object needs --encryption-config. For deleted objects, reports when they were deleted and the last revision that has them.',
  ],
  operands: { usage: '<file|dir> [kind] [name]', min: 1, max: 3, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s get backup.db', 'list all objects'],
    ['k8s get backup.db deploy web -n shop', 'print a deployment as YAML'],
    ['k8s get backup.db pods -A', 'list the pods of all namespaces'],
    ['k8s get backup.db pods -n shop -l app=web -o yaml', 'print the pods with a label'],
    ['k8s get backup.db secret/db-credentials -n shop -o json', 'print a secret as JSON'],
    ['k8s get backup.db cm app-config -n shop --rev 1200', 'print an object at an earlier revision'],
  ],
  load: async () => (await import('./get.ts')).k8sGet,
  skipsDamage: true,
  toItem: ({ object }) => withSafeNumbers(object) as KubeObject,
  printer(call) {
    const { flags } = call;
    if (splitObjectName(flags).name !== undefined) return printObject(call);
    if (call.given.has('output')) return printList(call);
    if (flags['show-managed-fields'])
      throw new UsageError(
        'usage.arguments',
        `${flagText('show-managed-fields')} needs a name or ${flagText('output')}`,
      );
    return printRows(call, { ...flags, namespace: flags['all-namespaces'] ? undefined : flags.namespace });
  },
});

/**
 * Yields Kubernetes objects as the API server served them, in key order. An object that cannot be decrypted or decoded
 * is a finding. Throws `kube.registry` without Kubernetes data, `kube.kind`, and like `kvGet`. With `kind` and `name`,
 * it also throws `kube.not-found` and `kube.encrypted`.
 */
export const k8sGet = k8sGetCommand.call;
