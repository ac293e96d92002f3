/**
 * Decrypts values that a Kubernetes API server has encrypted at rest. A value is `k8s:enc:<provider>:v1:<key name>:`,
 * then a nonce, then the ciphertext. Source: k8s.io/apiserver pkg/storage/value/encrypt.
 */
import { createDecipheriv } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import { latin1 } from '../../base/bytes/order.ts';
import type { JsonValue } from '../proto/json-ids.ts';
import { itemsOf, membersOf } from './members.ts';

const BLOCK_SIZE = 16;
const GCM_NONCE_SIZE = 12;
const GCM_TAG_SIZE = 16;
const SECRETBOX_NONCE_SIZE = 24;

/** Returns the plaintext, or throws. `storageKey` is the etcd key, which aesgcm authenticates. */
type Decrypt = (secret: Uint8Array, data: Uint8Array, storageKey: Uint8Array) => Uint8Array;

const PROVIDERS: Readonly<Record<string, Decrypt>> = {
  aescbc(secret, data) {
    const cipher = createDecipheriv(`aes-${secret.length * 8}-cbc`, secret, data.subarray(0, BLOCK_SIZE));
    const plain = Buffer.concat([cipher.update(data.subarray(BLOCK_SIZE)), cipher.final()]);
    // CBC has no tag, and one wrong key in 256 yields a valid padding. Objects are protobuf, JSON or CBOR.
    if (!/^(?:k8s\0|\{"|\xd9\xd9\xf7)/.test(latin1(plain.subarray(0, 4))))
      throw new RangeError('not a Kubernetes object');
    return plain;
  },
  aesgcm(secret, data, storageKey) {
    const name = `aes-${secret.length * 8}-gcm` as 'aes-256-gcm';
    const cipher = createDecipheriv(name, secret, data.subarray(0, GCM_NONCE_SIZE), {
      authTagLength: GCM_TAG_SIZE,
    });
    cipher.setAAD(storageKey).setAuthTag(data.subarray(-GCM_TAG_SIZE));
    return Buffer.concat([cipher.update(data.subarray(GCM_NONCE_SIZE, -GCM_TAG_SIZE)), cipher.final()]);
  },
  secretbox: (secret, data) =>
    xsalsa20poly1305(secret, data.subarray(0, SECRETBOX_NONCE_SIZE)).decrypt(
      data.subarray(SECRETBOX_NONCE_SIZE),
    ),
};

interface NamedKey {
  /** The bytes with which a value begins if this key has encrypted it. */
  prefix: Buffer;
  decrypt(data: Uint8Array, storageKey: Uint8Array): Uint8Array;
}

/** The keys of an EncryptionConfiguration. The secrets are held in closures, so that no report can include them. */
export class Keyring {
  readonly #keys: NamedKey[] = [];

  /** Takes the keys of all resources from a parsed configuration. Other providers, such as `kms`, are ignored. */
  constructor(configuration: JsonValue) {
    const providers = itemsOf(membersOf(configuration)['resources']).flatMap((resource) =>
      itemsOf(resource['providers']),
    );
    for (const [provider, decrypt] of Object.entries(PROVIDERS)) {
      for (const { name, secret } of providers.flatMap((one) => itemsOf(membersOf(one[provider])['keys']))) {
        if (typeof name !== 'string' || typeof secret !== 'string') continue;
        const bytes = Buffer.from(secret, 'base64');
        const prefix = Buffer.from(`k8s:enc:${provider}:v1:${name}:`);
        this.#keys.push({ prefix, decrypt: (data, storageKey) => decrypt(bytes, data, storageKey) });
      }
    }
  }

  get size(): number {
    return this.#keys.length;
  }

  /** Returns the plaintext. Returns `no key` if no key has the value's name, and `wrong key` if none of them fits. */
  decrypt(value: Uint8Array, storageKey: Uint8Array): Uint8Array | 'no key' | 'wrong key' {
    const named = this.#keys.filter(({ prefix }) => prefix.equals(value.subarray(0, prefix.length)));
    for (const key of named) {
      try {
        return key.decrypt(value.subarray(key.prefix.length), storageKey);
      } catch {
        // Different resources can use different keys with one name, so the next key is tried.
      }
    }
    return named.length === 0 ? 'no key' : 'wrong key';
  }
}
