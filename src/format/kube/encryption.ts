/**
 * Decrypts values that a Kubernetes API server has encrypted at rest. A value is `k8s:enc:<provider>:v1:<key name>:`,
 * then a nonce, then the ciphertext. Source: k8s.io/apiserver pkg/storage/value/encrypt.
 */
import { createDecipheriv } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import { latin1 } from '../../base/bytes/order.ts';
import type { JsonObject, JsonValue } from '../proto/json-ids.ts';
import { decodeEncryptedPrefix, isEncrypted } from './encrypted-prefix.ts';
import { itemsAt, itemsOf, membersOf, textAt, textsAt } from './members.ts';
import { knownPrefixOf, parseRegistryKey } from './registry.ts';
import { qualifiedName } from './resources.ts';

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

/** One item of `resources` in the configuration. */
interface Rule {
  /** Names such as `secrets`, `widgets.example.com`, `*.apps` or `*.*`. */
  resources: string[];
  keys: NamedKey[];
  kmsNames: string[];
  acceptsPlain: boolean;
}

/** The relation of an object to a configuration. `NeededKey` explains the values. */
export type KeyStatus = 'decrypted' | 'missing' | 'wrong' | 'unchecked';

const ANY_RESOURCE = '*.*';

/** The keys of an EncryptionConfiguration. The secrets are held in closures, so that no report can include them. */
export class Keyring {
  readonly #rules: Rule[];
  readonly #keys: NamedKey[];

  constructor(configuration: JsonValue) {
    this.#rules = itemsAt(configuration, 'resources').map(decodeRule);
    this.#keys = this.#rules.flatMap(({ keys }) => keys);
  }

  /** Whether it lists no resources. */
  get isEmpty(): boolean {
    return this.#rules.length === 0;
  }

  /** Number of keys, without those of a KMS. */
  get size(): number {
    return this.#keys.length;
  }

  /**
   * Returns the plaintext, with a key of any resource. Returns `no key` if no key has the value's name, and `wrong key`
   * if none of them fits.
   */
  decrypt(value: Uint8Array, storageKey: Uint8Array): Uint8Array | 'no key' | 'wrong key' {
    return decryptWithAny(this.#keys, value, storageKey);
  }

  /** Returns whether a key of this name, or a KMS, is listed for any resource. */
  has(provider: string, name: string): boolean {
    if (provider === 'kms') return this.#rules.some(({ kmsNames }) => kmsNames.includes(name));
    return this.#keys.some(({ prefix }) => prefix.equals(encodePrefix(provider, name)));
  }

  /** Reads a value as the API server does, with only the providers of its resource. Returns undefined if it needs none. */
  check(value: Uint8Array, storageKey: Uint8Array): KeyStatus | undefined {
    const own = this.#findRules(latin1(storageKey));
    if (!isEncrypted(value))
      return own?.length && !own.some((rule) => rule.acceptsPlain) ? 'missing' : undefined;
    const rules = own ?? this.#rules;
    const { provider, keyName = '' } = decodeEncryptedPrefix(value) ?? {};
    if (provider === 'kms')
      return rules.some(({ kmsNames }) => kmsNames.includes(keyName)) ? 'unchecked' : 'missing';
    const result = decryptWithAny(
      rules.flatMap(({ keys }) => keys),
      value,
      storageKey,
    );
    if (typeof result !== 'string') return 'decrypted';
    return result === 'no key' ? 'missing' : 'wrong';
  }

  /** Returns the rules with the most specific name for the resource of a key, or undefined if that is unknown. */
  #findRules(key: string): Rule[] | undefined {
    const place = knownPrefixOf(key) === undefined ? undefined : parseRegistryKey(key);
    if (place?.group === undefined) return undefined;
    const byName = [qualifiedName(place), `*.${place.group}`, ANY_RESOURCE].map((name) =>
      this.#rules.filter(({ resources }) => resources.includes(name)),
    );
    return byName.find((rules) => rules.length > 0) ?? [];
  }
}

const encodePrefix = (provider: string, name: string): Buffer =>
  Buffer.from(`k8s:enc:${provider}:v1:${name}:`);

function decodeRule(rule: JsonObject): Rule {
  const providers = itemsOf(rule['providers']);
  const keys: NamedKey[] = [];
  for (const [provider, decrypt] of Object.entries(PROVIDERS))
    for (const { name, secret } of providers.flatMap((item) => itemsOf(membersOf(item[provider])['keys']))) {
      if (typeof name !== 'string' || typeof secret !== 'string') continue;
      const bytes = Buffer.from(secret, 'base64');
      const prefix = encodePrefix(provider, name);
      keys.push({ prefix, decrypt: (data, storageKey) => decrypt(bytes, data, storageKey) });
    }
  return {
    resources: rule['resources'] === undefined ? [ANY_RESOURCE] : textsAt(rule, 'resources'),
    keys,
    kmsNames: providers.filter((item) => 'kms' in item).map((item) => textAt(item, 'kms.name')),
    acceptsPlain: providers.some((item) => 'identity' in item),
  };
}

function decryptWithAny(
  keys: readonly NamedKey[],
  value: Uint8Array,
  storageKey: Uint8Array,
): ReturnType<Keyring['decrypt']> {
  const named = keys.filter(({ prefix }) => prefix.equals(value.subarray(0, prefix.length)));
  for (const key of named) {
    try {
      return key.decrypt(value.subarray(key.prefix.length), storageKey);
    } catch {
      // Different resources can use different keys with one name, so the next key is tried.
    }
  }
  return named.length === 0 ? 'no key' : 'wrong key';
}
