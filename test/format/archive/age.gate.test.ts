import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateHybridIdentity, identityToRecipient } from 'age-encryption';
import { startEncryption } from '../../../src/format/archive/age.ts';
import { RECIPIENT } from '../../support/layouts.ts';

test('refuses to mix post-quantum and classic recipients', async () => {
  const postQuantum = await identityToRecipient(await generateHybridIdentity());
  await assert.rejects(startEncryption([RECIPIENT, postQuantum]), { code: 'usage', message: /post-quantum/ });
  await assert.doesNotReject(startEncryption([postQuantum, postQuantum]));
  await assert.doesNotReject(startEncryption([RECIPIENT, RECIPIENT]));
});
