import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeFrame, encodeFrame, paddingOf } from '../../../src/format/wal/layout.ts';
import * as fc from '../../support/fast-check.ts';

test('round-trips a length word', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 2 ** 40 }), (length) => {
      const { low, high } = encodeFrame(length);
      assert.deepEqual(decodeFrame(low, high), { length, padding: paddingOf(length) });
      assert.equal((length + paddingOf(length)) % 8, 0);
    }),
  );
});

test('encodes the first frame of a WAL', () => {
  assert.deepEqual(encodeFrame(4), { low: 4, high: 0x84000000 });
});

test('rejects invalid length words', () => {
  for (const [low, high] of [
    [4, 0], // unpadded, but not a multiple of 8
    [4, 0x83000000], // three bytes where four are needed
    [4, 0x04000000], // padding without the mark
    [8, 0x80000000], // a mark without padding
    [4, 0xc4000000], // an undefined bit
  ] as const) {
    assert.equal(decodeFrame(low, high), undefined);
  }
});
