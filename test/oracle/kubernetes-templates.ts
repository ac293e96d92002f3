/** Builds Kubernetes objects of any name and size from the protobuf objects of a fixture. */
import { embed, repeated, text } from '../../src/format/proto/field.ts';
import { message } from '../../src/format/proto/message.ts';
import { expectedKeys, kubernetesDatabase, storedValues } from '../support/kubernetes.ts';

const MAGIC = Buffer.from('k8s\0');
const ANNOTATION = message('Annotation', { key: text(1), value: text(2) });
const METADATA = message('ObjectMeta', {
  name: text(1),
  namespace: text(3),
  annotations: repeated(embed(12, ANNOTATION)),
});
/** apimachinery `runtime.Unknown`. Fields that are not listed here are kept as they are. */
const ENVELOPE = message('Unknown', {
  object: embed(2, message('Object', { metadata: embed(1, METADATA) })),
});

export interface ObjectIdentity {
  /** The folder below `/registry/`, such as `pods`. */
  resource: string;
  namespace: string;
  name: string;
}

export class Templates {
  readonly #byResource = new Map<string, Uint8Array[]>();

  constructor() {
    const values = storedValues(kubernetesDatabase('k8s-small'));
    for (const { key, encoding, modRevision } of expectedKeys('k8s-small')) {
      if (encoding !== 'protobuf') continue;
      const resource = key.split('/')[2]!;
      const others = this.#byResource.get(resource) ?? [];
      this.#byResource.set(resource, [...others, values.get(modRevision)!]);
    }
  }

  /**
   * Returns a stored value of about the size of `filler`, but no smaller than its template. The end of `filler` becomes an
   * annotation.
   */
  encode({ resource, namespace, name }: ObjectIdentity, filler: string): Buffer {
    const templates = this.#byResource.get(resource)!;
    const template = templates[filler.length % templates.length]!;
    const envelope = ENVELOPE.decode(template.subarray(MAGIC.length));
    const metadata = Object.assign(envelope.object!.metadata!, { namespace, name });
    metadata.annotations.push({ key: 'filler', value: filler.slice(template.length) });
    return Buffer.concat([MAGIC, ENVELOPE.encode(envelope)]);
  }
}
