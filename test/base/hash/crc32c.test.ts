import assert from 'node:assert/strict';
import { test } from 'node:test';
import portable from 'crc-32/crc32c.js';
import { crc32c, joinCrc32c } from '../../../src/base/hash/crc32c.ts';
import * as fc from '../../support/fast-check.ts';

const text = (value: string): Uint8Array => Buffer.from(value);

test('matches known values', () => {
  assert.equal(crc32c(text('123456789')), 0xe3069283);
  assert.equal(crc32c(text('')), 0);
  assert.equal(crc32c(text(''), 0x12345678), 0x12345678);
  // RFC 3720, B.4.
  assert.equal(crc32c(new Uint8Array(32)), 0x8a9136aa);
  assert.equal(crc32c(new Uint8Array(32).fill(0xff)), 0x62a8ab43);
  assert.equal(crc32c(Uint8Array.from({ length: 32 }, (_, i) => i)), 0x46dd794e);
});

test('matches the portable implementation on long inputs', async () => {
  const first = new Uint8Array(1 << 20).fill(7);
  assert.equal(crc32c(first), portable.buf(first) >>> 0);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 4000, size: 'max' }), fc.nat(0xffffffff), (bytes, seed) => {
      assert.equal(crc32c(bytes, seed), portable.buf(bytes, seed) >>> 0);
    }),
  );
});

test('returns the same CRC for any split, and hashes a range like a slice', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 3000, size: 'max' }), fc.nat(), (bytes, cut) => {
      const at = cut % bytes.length;
      const whole = crc32c(bytes);
      assert.equal(crc32c(bytes.subarray(at), crc32c(bytes.subarray(0, at))), whole);
      assert.equal(crc32c(bytes, crc32c(bytes, 0, 0, at), at), whole);
      assert.equal(crc32c(bytes, 7, at, bytes.length), crc32c(bytes.slice(at), 7));
    }),
  );
});

test('joins the CRCs of two inputs, including lengths above 16 bits', async () => {
  const join = (first: Uint8Array, second: Uint8Array): number =>
    joinCrc32c(crc32c(first), crc32c(second), second.length);
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 700, size: 'max' }),
      fc.uint8Array({ maxLength: 700, size: 'max' }),
      (first, second) => {
        assert.equal(join(first, second), crc32c(Buffer.concat([first, second])));
      },
    ),
  );
  const long = Uint8Array.from({ length: 3 * 65_536 + 77 }, (_, i) => (i * 31) >>> 3);
  for (const cut of [0, 1, 255, 256, 65_535, 65_536, 65_537, long.length])
    assert.equal(join(long.subarray(0, cut), long.subarray(cut)), crc32c(long), String(cut));
});
