/**
 * Decrypts values that a Kubernetes API server has encrypted at rest. A value is `k8s:enc:<provider>:v1:<key name>:`,
 * then a nonce, then the ciphertext. Source: k8s.io/apiserver pkg/storage/value/encrypt.
 */
import { createDecipheriv } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import { latin1 } from '../../base/bytes/order.ts';
import type { JsonObject, JsonValue } from '../proto/json-ids.ts';
import { CBC_BLOCK_SIZE, decodeEncryptedPrefix, fitsKeyName, isEncrypted } from './encrypted-prefix.ts';
import { itemsAt, itemsOf, membersOf, textAt, textsAt } from './members.ts';
import {
  knownPrefixOf,
  parseRegistryKey,
  type RegistryKey,
  registryRoot,
  splitAtPrefix,
} from './registry.ts';
import { qualifiedName } from './resources.ts';

const GCM_NONCE_SIZE = 12;
const GCM_TAG_SIZE = 16;
const SECRETBOX_NONCE_SIZE = 24;
/** Objects are protobuf, JSON or CBOR. */
const OBJECT_START = /^(?:k8s\0|\{"|\xd9\xd9\xf7)/;

/** Returns the plaintext, or throws. `storageKey` is the etcd key, which aesgcm authenticates. */
type Decrypt = (secret: Uint8Array, data: Uint8Array, storageKey: Uint8Array) => Uint8Array;

const PROVIDERS: Readonly<Record<string, Decrypt>> = {
  aescbc(secret, data) {
    const cipher = createDecipheriv(`aes-${secret.length * 8}-cbc`, secret, data.subarray(0, CBC_BLOCK_SIZE));
    return Buffer.concat([cipher.update(data.subarray(CBC_BLOCK_SIZE)), cipher.final()]);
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
  name: string;
  /** The bytes with which a value begins if this key has encrypted it. */
  prefix: Buffer;
  isAuthenticated: boolean;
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

/** The results of a check, from the best to the worst. */
const RANKING: ReadonlyArray<KeyStatus | undefined> = [
  undefined,
  'decrypted',
  'unchecked',
  'wrong',
  'missing',
];

/** The keys of EncryptionConfigurations. The secrets are held in closures, so that no report can include them. */
export class Keyring {
  /** The rules of each configuration that has any. */
  readonly #configurations: Rule[][] = [];
  #keys: NamedKey[] = [];
  readonly #otherPrefixes: string[] = [];

  constructor(configuration: JsonValue = {}) {
    this.add(configuration);
  }

  /** Adds an alternative, such as the file from before a rotation. An object needs only one configuration that reads it. */
  add(configuration: JsonValue): void {
    const rules = itemsAt(configuration, 'resources').map(decodeRule);
    if (rules.length > 0) this.#configurations.push(rules);
    this.#keys = this.#keys.concat(rules.flatMap(({ keys }) => keys));
  }

  /** Whether it lists no resources. */
  get isEmpty(): boolean {
    return this.#configurations.length === 0;
  }

  /**
   * Returns the plaintext, with a key of any resource. Returns `no key` if no key has the value's name, and `wrong key`
   * if none of them fits.
   */
  decrypt(value: Uint8Array, storageKey: Uint8Array): Uint8Array | 'no key' | 'wrong key' {
    const named = selectNamed(this.#keys, value);
    const plain = named
      .map((key) => tryKey(key, value, storageKey))
      .find((result) => result !== undefined && result !== 'garbage');
    return plain ?? (named.length === 0 ? 'no key' : 'wrong key');
  }

  /** Returns whether a key of this name, or a KMS, is listed for any resource. */
  has(provider: string, name: string): boolean {
    if (provider === 'kms') return hasKms(this.#configurations.flat(), name);
    return selectNamed(this.#keys, encodePrefix(provider, name)).length > 0;
  }

  /** Returns the longest name of a listed key with which the value begins. */
  findKeyName(value: Uint8Array): string | undefined {
    const names = selectNamed(this.#keys, value).map(({ name }) => name);
    return names.sort((a, b) => b.length - a.length)[0];
  }

  /** Reads a value as the API server does, with only the providers of its resource. Returns undefined if it needs none. */
  check(value: Uint8Array, storageKey: Uint8Array): KeyStatus | undefined {
    const place = this.#locate(latin1(storageKey), value);
    if (this.isEmpty) return isEncrypted(value) ? 'missing' : undefined;
    const results = this.#configurations.map((rules) => this.#checkWith(rules, { place, value, storageKey }));
    return RANKING.find((status) => results.includes(status));
  }

  #checkWith(
    all: Rule[],
    {
      place,
      value,
      storageKey,
    }: { place: RegistryKey | undefined; value: Uint8Array; storageKey: Uint8Array },
  ): KeyStatus | undefined {
    const own = this.#findRules(all, place);
    if (!isEncrypted(value))
      return own?.length && !own.some((rule) => rule.acceptsPlain) ? 'missing' : undefined;
    const rules = own ?? all;
    const { provider, keyName = '' } = decodeEncryptedPrefix(value) ?? {};
    if (provider === 'kms') return hasKms(rules, keyName) ? 'unchecked' : 'missing';
    const named = selectNamed(
      rules.flatMap(({ keys }) => keys),
      value,
    );
    // The API server takes the first result without an error, so a wrong key of the same name breaks some objects.
    for (const key of named) {
      const result = tryKey(key, value, storageKey);
      if (result !== undefined) return result === 'garbage' ? 'wrong' : 'decrypted';
    }
    return named.length === 0 ? 'missing' : 'wrong';
  }

  /** A built-in object shows another `--etcd-prefix`. An API server writes some of those before any custom resource. */
  #locate(key: string, value: Uint8Array): RegistryKey | undefined {
    const prefix =
      knownPrefixOf(key) ?? this.#otherPrefixes.find((known) => key.startsWith(registryRoot(known)));
    if (prefix !== undefined) return parseRegistryKey(key, prefix);
    const found = latin1(value.subarray(0, 3)) === 'k8s' ? splitAtPrefix(key) : undefined;
    if (found) this.#otherPrefixes.push(found.prefix);
    return found?.place;
  }

  /** Returns the rules with the most specific name for a resource, or undefined if that is unknown. */
  #findRules(all: Rule[], place: RegistryKey | undefined): Rule[] | undefined {
    if (place?.group === undefined) return undefined;
    const byName = [qualifiedName(place), `*.${place.group}`, ANY_RESOURCE].map((name) =>
      all.filter(({ resources }) => resources.includes(name)),
    );
    return byName.find((rules) => rules.length > 0) ?? [];
  }
}

const encodePrefix = (provider: string, name: string): Buffer =>
  Buffer.from(`k8s:enc:${provider}:v1:${name}:`);

const hasKms = (rules: readonly Rule[], decodedName: string): boolean =>
  rules.some(({ kmsNames }) => kmsNames.some((name) => fitsKeyName(decodedName, name)));

function decodeRule(rule: JsonObject): Rule {
  const providers = itemsOf(rule['providers']);
  const keys: NamedKey[] = [];
  for (const [provider, decrypt] of Object.entries(PROVIDERS))
    for (const key of providers.flatMap((item) => itemsOf(membersOf(item[provider])['keys']))) {
      const { secret } = key;
      // YAML reads a name such as 2026 as a number.
      const name = typeof key['name'] === 'number' ? String(key['name']) : key['name'];
      if (typeof name !== 'string' || typeof secret !== 'string') continue;
      const bytes = Buffer.from(secret, 'base64');
      const prefix = encodePrefix(provider, name);
      keys.push({
        name,
        prefix,
        isAuthenticated: provider !== 'aescbc',
        decrypt: (data, storageKey) => decrypt(bytes, data, storageKey),
      });
    }
  return {
    resources: rule['resources'] === undefined ? [ANY_RESOURCE] : textsAt(rule, 'resources'),
    keys,
    kmsNames: providers.filter((item) => 'kms' in item).map((item) => textAt(item, 'kms.name')),
    acceptsPlain: providers.some((item) => 'identity' in item),
  };
}

const selectNamed = (keys: readonly NamedKey[], value: Uint8Array): NamedKey[] =>
  keys.filter(({ prefix }) => prefix.equals(value.subarray(0, prefix.length)));

/** Returns undefined if the cipher rejects the key. CBC has no tag, and one wrong key in 256 yields a valid padding. */
function tryKey(
  key: NamedKey,
  value: Uint8Array,
  storageKey: Uint8Array,
): Uint8Array | 'garbage' | undefined {
  try {
    const plain = key.decrypt(value.subarray(key.prefix.length), storageKey);
    return key.isAuthenticated || OBJECT_START.test(latin1(plain.subarray(0, 4))) ? plain : 'garbage';
  } catch {
    return undefined;
  }
}
