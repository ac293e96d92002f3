import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatBytes, formatText } from '../../../src/commands/db/byte-format.ts';

test('matches the formats of bbolt', () => {
  const bytes = Buffer.from('a\n');
  assert.equal(formatText(Buffer.from('text'), 'auto'), 'text');
  assert.equal(formatText(bytes, 'auto'), '610a');
  assert.equal(formatText(bytes, 'ascii-encoded'), String.raw`"a\n"`);
  assert.equal(formatText(bytes, 'hex'), '610a');
  assert.equal(formatText(bytes, 'bytes'), 'a\n');
  assert.equal(
    formatText(new Uint8Array(), 'redacted'),
    '<redacted len:0 sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855>',
  );
});

test('splits a long value into chunks without loss', () => {
  const bytes = Uint8Array.from({ length: 300_000 }, (_, i) => i % 251);
  const parts = [...formatBytes(bytes, 'bytes')] as Uint8Array[];
  assert.ok(parts.length > 2);
  assert.ok(Buffer.concat(parts).equals(bytes));
  assert.equal(formatText(bytes, 'hex'), Buffer.from(bytes).toString('hex'));
});
