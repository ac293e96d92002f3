/** The start of a value that an API server has encrypted: `k8s:enc:<provider>:<version>:<key name>:`. */
import { hasBytesAt, latin1 } from '../../base/bytes/order.ts';

const MAGIC = Buffer.from('k8s:enc:');
const PREFIX = /^k8s:enc:([^:]*):([^:]*):([^:]*):/;
/** A further part of a key's name, which may have colons. */
const NAME_PART = /[ -9;-~]+:/gy;
const PREFIX_SIZE_MAX = 1024;
export const CBC_BLOCK_SIZE = 16;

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

/**
 * Returns undefined if the value is not encrypted, or if its prefix is malformed. Nothing marks the end of the name, so it
 * extends as far as text ends in a colon. One nonce in 400 begins like that, and makes the name too long. For `aescbc`,
 * the size of the blocks rules that out.
 */
export function decodeEncryptedPrefix(value: Uint8Array): EncryptedPrefix | undefined {
  if (!isEncrypted(value)) return undefined;
  const start = latin1(value, 0, Math.min(value.length, PREFIX_SIZE_MAX));
  const match = PREFIX.exec(start);
  if (!match) return undefined;
  const [shortest, provider = '', providerVersion = '', firstPart = ''] = match;
  const ends = [shortest.length];
  for (const [part] of start.slice(shortest.length).matchAll(NAME_PART))
    ends.push(ends.at(-1)! + part.length);
  const leavesBlocks = (end: number): boolean => (value.length - end) % CBC_BLOCK_SIZE === 0;
  const exactEnd = provider === 'aescbc' ? ends.findLast(leavesBlocks) : undefined;
  const sizeBytes = exactEnd ?? ends.at(-1)!;
  const keyName = start.slice(shortest.length - firstPart.length - 1, sizeBytes - 1);
  return { provider, providerVersion, keyName, sizeBytes };
}

/** Returns whether an API server would try the key `name` on a value whose prefix was decoded with `decodedName`. */
export const fitsKeyName = (decodedName: string, name: string): boolean =>
  `${decodedName}:`.startsWith(`${name}:`);
