/** Builds Kubernetes objects of any name and size from the protobuf objects of a fixture. */
import { hash } from 'node:crypto';
import { embed, repeated, text } from '../../src/format/proto/field.ts';
import { message } from '../../src/format/proto/message.ts';
import { Random } from '../support/mutate.ts';
import { expectedKeys, kubernetesDatabase, storedValues } from '../support/kubernetes.ts';

const MAGIC = Buffer.from('k8s\0');
const ANNOTATION = message('Annotation', { key: text(1), value: text(2) });
const METADATA = message('ObjectMeta', {
  name: text(1),
  namespace: text(3),
  uid: text(5),
  annotations: repeated(embed(12, ANNOTATION)),
});
/** apimachinery `runtime.Unknown`. Fields that are not listed here are kept as they are. */
const ENVELOPE = message('Unknown', {
  object: embed(2, message('Object', { metadata: embed(1, METADATA) })),
});

const FILLER_LENGTH = 3 << 20;
/** Share of the settings whose value is an id or a digest, which does not compress. */
const RANDOM_SHARE = 0.25;

export interface ObjectIdentity {
  /** The folder below `/registry/`, such as `pods`. */
  resource: string;
  namespace: string;
  name: string;
}

export class Templates {
  readonly #byResource = new Map<string, Uint8Array[]>();
  readonly #random: Random;
  /** Settings in JSON, as in the annotation of `kubectl apply`. */
  readonly #settings: string;
  /** Random text, as in a certificate or a token. */
  readonly #secrets: string;

  constructor(seed: number) {
    const values = storedValues(kubernetesDatabase('k8s-small'));
    for (const { key, encoding, modRevision } of expectedKeys('k8s-small')) {
      if (encoding !== 'protobuf') continue;
      const resource = key.split('/')[2]!;
      const others = this.#byResource.get(resource) ?? [];
      this.#byResource.set(resource, [...others, values.get(modRevision)!]);
    }
    this.#random = new Random(seed);
    this.#secrets = this.#random.bytes(FILLER_LENGTH).toBase64();
    this.#settings = drawSettings(Buffer.concat(this.#byResource.get('pods')!), this.#random);
  }

  /** Returns a stored value of about this size, but no smaller than its template. An annotation fills it. */
  encode({ resource, namespace, name }: ObjectIdentity, sizeBytes: number): Buffer {
    const templates = this.#byResource.get(resource)!;
    const template = templates[sizeBytes % templates.length]!;
    const envelope = ENVELOPE.decode(template.subarray(MAGIC.length));
    const uid = hash('md5', name).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    const metadata = Object.assign(envelope.object!.metadata!, { namespace, name, uid });
    const filler = resource === 'secrets' ? this.#secrets : this.#settings;
    const start = this.#random.below(FILLER_LENGTH - sizeBytes);
    metadata.annotations.push({
      key: 'filler',
      value: filler.slice(start + template.length, start + sizeBytes),
    });
    return Buffer.concat([MAGIC, ENVELOPE.encode(envelope)]);
  }
}

/** Returns names and values from the words of real objects. Common words stay common. */
function drawSettings(objects: Buffer, random: Random): string {
  const words = objects.toString('latin1').match(/[a-zA-Z][\w./-]{3,}/g)!;
  let settings = '';
  while (settings.length < FILLER_LENGTH) {
    const value = random.chance(RANDOM_SHARE) ? random.bytes(6).toHex() : random.pick(words);
    settings += `{"name":"${random.pick(words)}","value":"${value}"},`;
  }
  return settings;
}
