// The vectors were written by the transformers of k8s.io/apiserver v0.37.2, with the first 16, 24 or 32 bytes of SECRET.
import assert from 'node:assert/strict';
import { createCipheriv } from 'node:crypto';
import { describe, test } from 'node:test';
import { inspect } from 'node:util';
import { Keyring } from '../../../src/format/kube/encryption.ts';

const SECRET = Buffer.from('fixture-only-32-byte-aescbc-key!');
const OTHER = Buffer.alloc(32, 7);
const STORAGE_KEY = Buffer.from('/registry/secrets/n/s');
const PLAIN =
  '{"kind":"Secret","apiVersion":"v1","metadata":{"name":"s","namespace":"n"},"data":{"a":"Yg=="}}';
const VECTORS = [
  [
    'aescbc',
    16,
    'azhzOmVuYzphZXNjYmM6djE6a2V5MTowAUFSC9HxoDArcytCn3ClVyyekaVQo5m3u5ym8AQiywAs5LHggNIQOgqyMcNIHBE+5FY7P9vGzPcsvhq3oVUVnvv+k6HtqnCNsOdrpjmPqsBAGk2qYZ+niGhW4UtAG71+TEqo5zWgATN94wDk4nJt',
  ],
  [
    'aesgcm',
    16,
    'azhzOmVuYzphZXNnY206djE6a2V5MTrGeWsZzYLMRrCJweE7q9t13ld4EDyTcFbNuRGAGdDEYS7TLuyM1WAeZaIw1/7CL26eCjzuWhHkaNRyC+QE9/J3Ajrw8Z4/U1wWB34qljKzmcUTT+hjnpdmc/YtrUZGnL9RYO+//ROHWcyojp6l9swpYDu7L2iBRZ9oVGw=',
  ],
  [
    'aescbc',
    24,
    'azhzOmVuYzphZXNjYmM6djE6a2V5MTqgHg2T8BrjXh0IjKV6HVlm8WQu6GB61QxNhK1tnuCHxoGea823zWILgDNGfrd+7MtHhI+ofP6rNezE5ZXxKNn1ptSmeLVTeW5pGWRrMJSwf3/7GRbJ2OtJQwbU7jaWuD2WhNsJeWAewWlQJztTbZ7L',
  ],
  [
    'aesgcm',
    24,
    'azhzOmVuYzphZXNnY206djE6a2V5MTpHyHViF0QCVqQPpVm2al1LCOEZPvrWJ5NDP1mDz85UuySwwfu4jIWrjZcEu8p9q8p6agFhqmBy7GatHCedP0kSDoRWpJeW3T5cHutuL4xk2ITHHwzbZObD4Cz/Sny6JrKMS1F82P2tAUPp2w7Rjliae8DRX502+/aVG3w=',
  ],
  [
    'aescbc',
    32,
    'azhzOmVuYzphZXNjYmM6djE6a2V5MToew630hgE0I7+bqZRj7Wvfbjyg+vbDa3rFEdJc0DG+tuiZfasHCOIZnOLjVYo49aFiVl+b0daf8Jn71AIn/1OEnBX6EUayIrihcMOYv9kTh7+GSq3iqAdEBNN3Ed/ih5wYNauUwOMSAeVc5ZDU+e92',
  ],
  [
    'aesgcm',
    32,
    'azhzOmVuYzphZXNnY206djE6a2V5MTqSxLjPz88Bi/onepeDzsWrrKl/XMUFOhQGY0xZQffNrXXB6nPmQsT90Qqe/9Cl44okOyFU+9uyDjhV+W3MiqgBY0JTRG/VVO6x/ny/SsWGm30wiYxMamjPHiRIw8Xu4LAciHqs4GcpXRufHFVBx68lJ6v+tMg3/bOdBXY=',
  ],
  [
    'secretbox',
    32,
    'azhzOmVuYzpzZWNyZXRib3g6djE6a2V5MTrF39jOoEv5TzjyDJ2xNN24pNqAJbu6LMLB+I4hajVePWLhxL12lW+ZK+qYIv8wLFWXbNAVtju1frFg7NgXcuTF8+oyPU16fx4FFl8igkziKXnk0Sxk24AWLKYD/ldBruFMYzRt+jGQDRITEwBOxeoqGAk7C6WmX83OFISJs1ksld9WgAA0HZ0=',
  ],
] as const;

/** Returns a keyring with one resource for each secret. All keys have the same name. */
function keyringOf(provider: string, secrets: readonly Buffer[], name = 'key1'): Keyring {
  const resources = secrets.map((secret) => ({
    providers: [{ identity: {} }, { [provider]: { keys: [{ name, secret: secret.toString('base64') }] } }],
  }));
  return new Keyring({ resources });
}

describe('Keyring', () => {
  for (const [provider, size, base64] of VECTORS) {
    const [value, secret] = [Buffer.from(base64, 'base64'), SECRET.subarray(0, size)];

    test(`decrypts ${provider} with a key of ${size} bytes, after other keys of its name`, () => {
      const plain = keyringOf(provider, [OTHER, Buffer.from('short'), secret]).decrypt(value, STORAGE_KEY);
      assert.equal(Buffer.from(plain).toString(), PLAIN);
    });

    test(`rejects another key and a truncated value for ${provider} with ${size} bytes`, () => {
      assert.equal(keyringOf(provider, [OTHER]).decrypt(value, STORAGE_KEY), 'wrong key');
      assert.equal(keyringOf(provider, [secret], 'key').decrypt(value, STORAGE_KEY), 'no key');
      const keyring = keyringOf(provider, [secret]);
      for (const end of [-1, value.indexOf('key1:') + 'key1:'.length])
        assert.equal(keyring.decrypt(value.subarray(0, end), STORAGE_KEY), 'wrong key');
    });
  }

  test('rejects an aesgcm value that is stored under another etcd key', () => {
    const value = Buffer.from(VECTORS[5][2], 'base64');
    assert.equal(keyringOf('aesgcm', [SECRET]).decrypt(value, Buffer.from('/other')), 'wrong key');
  });

  test('rejects wrong aescbc keys that yield a valid padding', () => {
    const secrets = Array.from({ length: 2000 }, (_, i) => Buffer.from(String(i).padStart(32)));
    assert.equal(
      keyringOf('aescbc', secrets).decrypt(Buffer.from(VECTORS[4][2], 'base64'), STORAGE_KEY),
      'wrong key',
    );
  });

  test('decrypts an aescbc object in CBOR, which must begin with the self-described tag', () => {
    const decrypt = (plain: Buffer): ReturnType<Keyring['decrypt']> => {
      const nonce = Buffer.alloc(16, 1);
      const cipher = createCipheriv('aes-256-cbc', SECRET, nonce);
      const value = Buffer.concat([
        Buffer.from('k8s:enc:aescbc:v1:key1:'),
        nonce,
        cipher.update(plain),
        cipher.final(),
      ]);
      return keyringOf('aescbc', [OTHER, SECRET]).decrypt(value, STORAGE_KEY);
    };
    // Tag 55799 around the map {"kind": "Widget"}, with byte strings as Kubernetes writes them.
    const object = Buffer.from('\xd9\xd9\xf7\xa1\x44kind\x46Widget', 'latin1');
    assert.deepEqual(decrypt(object), object);
    assert.equal(decrypt(object.subarray(3)), 'wrong key');
  });

  test('shows no secret when it is logged', () => {
    const keyring = keyringOf('aescbc', [SECRET]);
    assert.equal(inspect(keyring, { showHidden: true, depth: null }), 'Keyring { [isEmpty]: [Getter] }');
    assert.equal(JSON.stringify(keyring), '{}');
  });
});
