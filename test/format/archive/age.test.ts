import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { Decrypter, generateHybridIdentity, identityToRecipient } from 'age-encryption';
import { startEncryption } from '../../../src/format/archive/age.ts';
import { RECIPIENT } from '../../support/layouts.ts';

test('refuses to mix post-quantum and classic recipients', async () => {
  const postQuantum = await identityToRecipient(await generateHybridIdentity());
  await assert.rejects(startEncryption([RECIPIENT, postQuantum]), { code: 'usage', message: /post-quantum/ });
  await assert.doesNotReject(startEncryption([postQuantum, postQuantum]));
  await assert.doesNotReject(startEncryption([RECIPIENT, RECIPIENT]));
});

test('encrypts to exactly the given recipients of each kind, and keeps the key of the file', async () => {
  const postQuantum = await identityToRecipient(await generateHybridIdentity());
  for (const recipient of [RECIPIENT, postQuantum]) {
    const { encrypt, identity } = await startEncryption([recipient, recipient]);
    const file = await buffer(encrypt(Readable.from([Buffer.from('content')])));
    assert.equal(file.toString('latin1').match(/^-> /gm)?.length, 2);
    const decrypter = new Decrypter();
    decrypter.addIdentity(identity);
    assert.equal(await decrypter.decrypt(file, 'text'), 'content');
  }
});
