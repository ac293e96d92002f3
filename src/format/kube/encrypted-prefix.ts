/** The start of a value that an API server has encrypted: `k8s:enc:<provider>:<version>:<key name>:`. */
import { hasBytesAt, latin1 } from '../../base/bytes/order.ts';

const MAGIC = Buffer.from('k8s:enc:');
const PREFIX = /^k8s:enc:([^:]*):([^:]*):([^:]*):/;
const PREFIX_SIZE_MAX = 1024;

export interface EncryptedPrefix {
  /** `aescbc`, `aesgcm`, `secretbox` or `kms`. */
  provider: string;
  providerVersion: string;
  /** Name of the key, or of the `kms` plugin, in the server's configuration. */
  keyName: string;
  sizeBytes: number;
}

/** Returns whether the value between two offsets is encrypted. It allocates nothing. */
export function isEncrypted(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  return end - start >= MAGIC.length && hasBytesAt(bytes, start, MAGIC);
}

/** Returns undefined if the value is not encrypted, or if its prefix is malformed. */
export function decodeEncryptedPrefix(value: Uint8Array): EncryptedPrefix | undefined {
  const match = isEncrypted(value) && PREFIX.exec(latin1(value, 0, Math.min(value.length, PREFIX_SIZE_MAX)));
  if (!match) return undefined;
  const [whole, provider = '', providerVersion = '', keyName = ''] = match;
  return { provider, providerVersion, keyName, sizeBytes: whole.length };
}
