import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyCounts } from '../../../src/check/kube-tally.ts';
import { decodeEncryptedPrefix } from '../../../src/format/kube/encrypted-prefix.ts';
import { Keyring } from '../../../src/format/kube/encryption.ts';

const NAME = 'key-2026-03-02T09:15:00Z';
const OTHER = 'key-2026-03-02T09:45:00Z';

/** Returns a value whose nonce begins with `start`. */
const encrypted = (provider: string, name: string, start = ''): Buffer =>
  Buffer.from(`k8s:enc:${provider}:v1:${name}:${start.padEnd(32, '\x01')}`);

function count(values: readonly Buffer[], keyring?: Keyring): string[] {
  const counts = new KeyCounts(keyring);
  for (const value of values) counts.add(Buffer.from('/registry/secrets/a/b'), value);
  return counts.list().map(({ name, objectCount }) => `${name} ${objectCount}`);
}

test('reads a name with colons', () => {
  for (const provider of ['aescbc', 'aesgcm', 'secretbox', 'kms'])
    assert.equal(decodeEncryptedPrefix(encrypted(provider, NAME))?.keyName, NAME);
});

test('a nonce that looks like a part of the name makes no further key', () => {
  assert.equal(decodeEncryptedPrefix(encrypted('aescbc', NAME, 'x:'))?.keyName, NAME);
  const values = [encrypted('aesgcm', NAME, 'x:'), encrypted('aesgcm', NAME), encrypted('aesgcm', OTHER)];
  assert.deepEqual(count(values), [`${NAME} 2`, `${OTHER} 1`]);
});

test('a configuration decides where the name ends', () => {
  const keys = [{ name: NAME, secret: Buffer.alloc(32).toString('base64') }];
  const keyring = new Keyring({ resources: [{ resources: ['secrets'], providers: [{ aesgcm: { keys } }] }] });
  assert.deepEqual(count([encrypted('aesgcm', NAME, 'x:')], keyring), [`${NAME} 1`]);
  assert.deepEqual(
    [NAME, `${NAME}:x`, OTHER].map((name) => keyring.has('aesgcm', name)),
    [true, true, false],
  );
});
