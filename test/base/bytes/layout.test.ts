import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fieldsAt, id64, layout, u16, u32, u64 } from '../../../src/base/bytes/layout.ts';
import * as fc from '../../support/fast-check.ts';

const SAMPLE = layout('sample', 22, { a: u16(0), b: u32(2), count: u64(6), id: id64(14) });

test('round-trips a value at any offset of a buffer', async () => {
  const value = fc.record(
    {
      a: fc.nat(0xffff),
      b: fc.nat(0xffffffff),
      count: fc.maxSafeNat(),
      id: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
    },
    { noNullPrototype: true },
  );
  await fc.assert(
    fc.property(value, fc.nat(9), (sample, at) => {
      const bytes = new Uint8Array(40).fill(0xee).subarray(3);
      SAMPLE.encode(sample, bytes, at);
      assert.deepEqual(SAMPLE.decode(bytes, at), sample);
      assert.ok(bytes.every((byte, i) => (i >= at && i < at + 22) || byte === 0xee));
    }),
  );
});

test('encodes little-endian at the offsets of the table', () => {
  const bytes = new Uint8Array(22);
  SAMPLE.encode({ a: 0x0102, b: 0x03040506, count: 7, id: 8n }, bytes);
  assert.equal(Buffer.from(bytes).toString('hex'), '02010605040307000000000000000800000000000000');
});

test('rejects a count above 2^53 but accepts such an id', () => {
  const bytes = new Uint8Array(22).fill(0xff);
  assert.throws(() => SAMPLE.decode(bytes, 0, { file: 'f' }), {
    code: 'bytes.range',
    message: /^sample count is 18446744073709551615/,
    where: { file: 'f' },
  });
  bytes.fill(0, 6, 14);
  assert.equal(SAMPLE.decode(bytes).id, 2n ** 64n - 1n);
});

test('rejects a buffer that is too short', () => {
  for (const [size, at] of [
    [21, 0],
    [22, 1],
    [22, -1],
  ] as const) {
    assert.throws(() => SAMPLE.decode(new Uint8Array(size), at), { code: 'bytes.truncated' });
  }
});

test('lists the fields with their offsets', () => {
  const bytes = new Uint8Array(30);
  SAMPLE.encode({ a: 1, b: 2, count: 7, id: 8n }, bytes, 8);
  assert.deepEqual(fieldsAt(SAMPLE, bytes, 8), [
    { name: 'a', at: 8, size: 2, value: 1 },
    { name: 'b', at: 10, size: 4, value: 2 },
    { name: 'count', at: 14, size: 8, value: 7 },
    { name: 'id', at: 22, size: 8, value: 8n },
  ]);
});

test('rejects a table with an overlap, a gap or a wrong size', () => {
  assert.throws(() => layout('x', 6, { a: u32(0), b: u16(2) }), /x\.b is at 2, expected 4/);
  assert.throws(() => layout('x', 8, { a: u32(0), b: u16(6) }), /x\.b is at 6, expected 4/);
  assert.throws(() => layout('x', 8, { a: u32(0) }), /x fills 4 bytes of 8/);
});
