import assert from 'node:assert/strict';
import { createPrivateKey } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client } from '../../../src/client/client.ts';
import { Authority } from '../../support/authority.ts';
import { scratch } from '../../support/scratch.ts';

const authority = await Authority.create();
const { cert, key } = await authority.issue({});
const other = await authority.issue({});

const encrypt = (type: 'pkcs8' | 'sec1'): string =>
  createPrivateKey(key).export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' });

const UNUSABLE: Record<string, [cert: string, key: string, reason: string]> = {
  'the key of another certificate': [cert, other.key, 'does not match'],
  'a key file without a key': [cert, 'junk', 'failed to find any PEM data in key input'],
  'swapped files': [key, cert, 'may have been switched'],
  'an encrypted key': [cert, encrypt('pkcs8'), 'encrypted keys are not supported'],
  'an encrypted key in the old format': [cert, encrypt('sec1'), 'encrypted keys are not supported'],
};

for (const [name, [certText, keyText, reason]] of Object.entries(UNUSABLE)) {
  test(`a client rejects ${name}, and names both files`, (t) => {
    const folder = scratch(t);
    const [certFile, keyFile] = [join(folder, 'a.crt'), join(folder, 'b.key')];
    writeFileSync(certFile, certText);
    writeFileSync(keyFile, keyText);
    assert.throws(() => new Client({ endpoints: ['https://127.0.0.1:0'], certFile, keyFile }), {
      code: 'usage.key-pair',
      message: new RegExp(`a\\.crt with the key .*b\\.key: .*${reason}`),
    });
  });
}

test('a client rejects half of a pair', () => {
  const endpoints = ['https://127.0.0.1:0'];
  assert.throws(() => new Client({ endpoints, certFile: 'a.crt' }), /cannot use a.crt without its key/);
  assert.throws(
    () => new Client({ endpoints, keyFile: 'b.key' }),
    /cannot use b.key without its certificate/,
  );
});
