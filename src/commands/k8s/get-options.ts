/** The options of `k8s get`, and its library function. */
import type { JsonObject } from '../../format/proto/json-ids.ts';
import { callListing } from '../../ui/old-call.ts';
import type { Flags } from '../../ui/flags.ts';
import { OBJECT_OPERANDS, objectsOptions } from './flags.ts';
import type { DamageOptions, OptionsOf } from '../../ui/options.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const K8S_GET_FLAGS = {
  namespace: SHARED_FLAGS.namespace,
  selector: SHARED_FLAGS.selector,
  'all-namespaces': SHARED_FLAGS['all-namespaces'],
  'show-managed-fields': { kind: 'boolean', text: 'Keep metadata.managedFields' },
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

const FLAGS = { ...K8S_GET_FLAGS, ...OBJECT_OPERANDS };

/** The options of {@link k8sGet}. */
export type K8sGetOptions = OptionsOf<typeof FLAGS> & DamageOptions;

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

/**
 * Yields Kubernetes objects as the API server served them, in key order. An object that cannot be decrypted or decoded
 * is a finding. Throws `kube.registry` without Kubernetes data, `kube.kind`, and like `kvGet`.
 */
export function k8sGet(input: string, options: K8sGetOptions = {}): AsyncIterable<KubeObject> {
  return callListing({ flags: FLAGS, inputs: [input], options }, async (call, context, { give, sink }) => {
    const { kind, name, 'show-managed-fields': showsManagedFields } = call.flags;
    const selection = { ...objectsOptions(call, sink, context), kind, name, showsManagedFields };
    const { eachServedObject } = await import('./get.ts');
    await eachServedObject(input, selection, context, ({ object }) =>
      give(withSafeNumbers(object) as KubeObject),
    );
  });
}

/** `JSON.stringify` rejects a bigint. */
function withSafeNumbers(object: JsonObject): unknown {
  return JSON.parse(
    JSON.stringify(object, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)),
  );
}
