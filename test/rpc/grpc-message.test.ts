import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeGrpcMessage, encodeGrpcMessage } from '../../src/rpc/grpc-message.ts';
import * as fc from '../support/fast-check.ts';

test('escapes every byte except printable ASCII', () => {
  assert.equal(encodeGrpcMessage('etcdserver: key not found'), 'etcdserver: key not found');
  assert.equal(encodeGrpcMessage('100%\n\té'), '100%25%0A%09%C3%A9');
});

test('round-trips any text and keeps invalid escapes', () => {
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      const encoded = encodeGrpcMessage(text);
      assert.match(encoded, /^[\x20-\x7e]*$/);
      assert.equal(decodeGrpcMessage(encoded), text);
    }),
  );
  assert.equal(decodeGrpcMessage('50% of %zz and %4'), '50% of %zz and %4');
});
