/**
 * Decodes a value stored by a Kubernetes API server: a protobuf or JSON object, encrypted data, or foreign data. Never
 * throws. A malformed value yields an error message and the parts that could be decoded.
 */
import { latin1 } from '../../base/bytes/order.ts';
import { withCommas } from '../../base/text/humanize.ts';
import { CorruptError } from '../../errors.ts';
import { bytes, embed, text } from '../proto/field.ts';
import { isTooDeep, JSON_DEPTH_MAX, type JsonObject, parseJson } from '../proto/json-ids.ts';
import { message } from '../proto/message.ts';
import { decodeEncryptedPrefix, isEncrypted } from './encrypted-prefix.ts';
import { membersOf, textAt } from './members.ts';
import { decodeKubeObject, emptyObject, type KeptPart } from './object.ts';
import { isText, type RawField, readRawFields } from './raw-fields.ts';
import { base64 } from './scalars.ts';
import { kubeMessage } from './schema.ts';

/** Type and name of an object, without its body. */
export interface KubeHead {
  encoding: 'protobuf' | 'json' | 'cbor' | 'encrypted' | 'text' | 'binary';
  /** For example `apps/v1`. */
  apiVersion?: string;
  kind?: string;
  /** Absent for cluster-scoped objects. */
  namespace?: string;
  name?: string;
  /** RFC 3339. */
  creationTimestamp?: string;
  /** Encryption provider: `aescbc`, `aesgcm`, `secretbox` or `kms`. */
  provider?: string;
  /** Version of the encryption provider: `v1` or `v2`. */
  providerVersion?: string;
  /** Name of the encryption key, or of the `kms` plugin, in the server's configuration. */
  keyName?: string;
  /** The plugin's key id, for `kms` v2. */
  keyId?: string;
  /** Error message if the object is malformed, or is JSON beyond the limit on nesting. */
  problem?: string;
}

/** A fully decoded value. */
export interface KubeValue extends KubeHead {
  /** The object in Kubernetes' JSON form. Integers outside the safe range are bigints. */
  object?: JsonObject;
  /** Raw protobuf fields. Set instead of `object` for unknown kinds and damaged objects. */
  fields?: RawField[];
  /** The metadata of an unknown kind. */
  metadata?: JsonObject;
  /** Fields missing from the tables, such as `v1.PodSpec field 57`. */
  unknownFields?: string[];
  /** Set if `encoding` is `text`. */
  text?: string;
  /** The stored bytes in base64, if the value is malformed or of no known form. */
  stored?: string;
}

const PROTOBUF_MAGIC = 'k8s\0';
/** The self-described tag, with which an API server begins CBOR. */
const CBOR_MAGIC = '\xd9\xd9\xf7';
const OPENING_BRACE = 0x7b;

/** apimachinery `runtime.Unknown`. */
const ENVELOPE = message('Unknown', {
  typeMeta: embed(1, message('TypeMeta', { apiVersion: text(1), kind: text(2) })),
  raw: bytes(2),
});

/** apiserver `kmsv2.EncryptedObject`. */
const KMS_OBJECT = message('EncryptedObject', { keyId: text(2) });

/** The path to `status.nodeInfo.kubeletVersion` of a `v1.Node`. */
const NODE = message('Node', {
  status: embed(
    3,
    message('NodeStatus', { nodeInfo: embed(7, message('NodeSystemInfo', { kubeletVersion: text(7) })) }),
  ),
});

/** Returns the version that a Node reports, or the empty string. It skips the other fields of a protobuf object. */
export function decodeKubeletVersion(value: Uint8Array): string {
  if (latin1(value.subarray(0, PROTOBUF_MAGIC.length)) !== PROTOBUF_MAGIC)
    return textAt(parseObject(value).object, 'status.nodeInfo.kubeletVersion');
  const { value: node } = attempt(() =>
    NODE.decode(ENVELOPE.decode(value.subarray(PROTOBUF_MAGIC.length)).raw),
  );
  return node?.status?.nodeInfo?.kubeletVersion ?? '';
}

/** Decodes a value completely. `object` may lack what lies outside the kept part. */
export function decodeKubeValue(value: Uint8Array, kept?: KeptPart): KubeValue {
  const decoded = decode(value, { isWhole: true, kept });
  if (decoded.problem === undefined && !['binary', 'cbor'].includes(decoded.encoding)) return decoded;
  // The fields end at the first malformed one, so none of them does not mean an empty object.
  const { fields = [], ...head } = decoded;
  return { ...head, ...(fields.length > 0 && { fields }), stored: base64(value) };
}

/** Like {@link decodeKubeValue}, but much faster. Omits `object`, `fields`, `unknownFields`, `text` and `stored`. */
export function decodeKubeHead(value: Uint8Array): KubeHead {
  return decode(value, { isWhole: false });
}

/**
 * Returns whether a value that begins like an object cannot be read. Any encrypted value counts, so ask only about one that
 * looks damaged. An unknown kind is malformed only if its protobuf fields are.
 */
export function isMalformedKubeValue(value: Uint8Array): boolean {
  const { encoding, problem } = decode(value, { isWhole: true });
  return encoding === 'protobuf' ? problem !== undefined : !['json', 'cbor'].includes(encoding);
}

interface Depth {
  isWhole: boolean;
  kept?: KeptPart | undefined;
}

function decode(value: Uint8Array, depth: Depth): KubeValue {
  const { isWhole } = depth;
  const start = latin1(value, 0, Math.min(value.length, PROTOBUF_MAGIC.length));
  if (start === PROTOBUF_MAGIC) return decodeProtobuf(value.subarray(PROTOBUF_MAGIC.length), depth);
  if (start.startsWith(CBOR_MAGIC)) return { encoding: 'cbor' };
  if (isEncrypted(value)) return describeEncrypted(value);
  const { object, problem } = value[0] === OPENING_BRACE ? parseObject(value) : {};
  if (problem !== undefined) return { encoding: 'json', problem };
  if (object) return { encoding: 'json', ...headOf(object), ...(isWhole ? { object } : {}) };
  if (!isText(value)) return { encoding: 'binary' };
  return { encoding: 'text', ...(isWhole ? { text: Buffer.from(value).toString() } : {}) };
}

/** Returns neither field for a value that is not JSON. */
function parseObject(value: Uint8Array): Pick<KubeValue, 'object' | 'problem'> {
  try {
    return { object: parseJson(value) as JsonObject };
  } catch (error) {
    if (!isTooDeep(error)) return {};
    return { problem: `nested deeper than the limit of ${withCommas(JSON_DEPTH_MAX)} levels` };
  }
}

/** Extracts the type and name from an object. */
function headOf({ apiVersion, kind, metadata }: JsonObject): Omit<KubeHead, 'encoding'> {
  const { namespace, name, creationTimestamp } = membersOf(metadata);
  const head: Record<string, string> = {};
  for (const [key, value] of Object.entries({ apiVersion, kind, namespace, name, creationTimestamp })) {
    if (typeof value === 'string' && value !== '') head[key] = value;
  }
  return head;
}

function describeEncrypted(value: Uint8Array): KubeHead {
  const prefix = decodeEncryptedPrefix(value);
  if (!prefix) return { encoding: 'encrypted' };
  const { provider, providerVersion, keyName, sizeBytes } = prefix;
  const head: KubeHead = { encoding: 'encrypted', provider, providerVersion, keyName };
  if (provider !== 'kms' || providerVersion !== 'v2') return head;
  const { value: object } = attempt(() => KMS_OBJECT.decode(value.subarray(sizeBytes)));
  return object?.keyId ? { ...head, keyId: object.keyId } : head;
}

type Outcome<T> = { value: T; problem?: never } | { value?: never; problem: string };

function attempt<T>(decode: () => T): Outcome<T> {
  try {
    return { value: decode() };
  } catch (error) {
    if (error instanceof CorruptError) return { problem: error.message };
    throw error;
  }
}

function decodeProtobuf(bytes: Uint8Array, { isWhole, kept }: Depth): KubeValue {
  const { value: envelope, problem } = attempt(() => ENVELOPE.decode(bytes));
  if (!envelope) return { encoding: 'protobuf', ...(isWhole ? readRawFields(bytes) : {}), problem };
  const { apiVersion = '', kind = '' } = envelope.typeMeta ?? {};
  const known = kubeMessage(`${apiVersion}.${kind}`);
  const message = known && isWhole ? known : kubeMessage('any.Object')!;
  const object = Object.assign(emptyObject(), { apiVersion, kind });
  const strangers = new Set<string>();
  const outcome = attempt(() => decodeKubeObject(message, envelope.raw, object, strangers, kept));
  const head: KubeHead = { encoding: 'protobuf', ...headOf(object) };
  // Decoding errors are reported only for known kinds, because an unknown kind may have no metadata field.
  if (known && outcome.problem !== undefined) head.problem = outcome.problem;
  if (!isWhole) return head;
  const hasMetadata = !known && outcome.problem === undefined && head.name !== undefined;
  if (!known || head.problem !== undefined)
    return {
      ...readRawFields(envelope.raw),
      ...head,
      ...(hasMetadata && { metadata: membersOf(object['metadata']) }),
    };
  return { ...head, object, ...(strangers.size > 0 ? { unknownFields: [...strangers] } : {}) };
}
