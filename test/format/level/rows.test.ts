import assert from 'node:assert/strict';
import test from 'node:test';
import { compareBytes } from '../../../src/base/bytes/order.ts';
import { bucketRange, decodeLevelRow, encodeBucket, encodeRow } from '../../../src/format/level/rows.ts';
import * as fc from '../../support/fast-check.ts';

const bucket = fc.string({ unit: fc.constantFrom('a', 'b', '_', 'ÿ', '\u0001'), minLength: 1, maxLength: 4 });
const key = fc.uint8Array({ minLength: 1, maxLength: 4 });

test('round-trips a row and detects every flipped bit', async () => {
  await fc.assert(
    fc.property(bucket, key, fc.uint8Array({ maxLength: 20 }), fc.nat(), (name, rowKey, value, at) => {
      const row = encodeRow(name, rowKey, value);
      const found = decodeLevelRow(row);
      assert.equal(found.bucket, name);
      assert.deepEqual([[...found.key], [...found.value]], [[...rowKey], [...value]]);
      const twin = { key: new Uint8Array(row.key), value: new Uint8Array(row.value) };
      const damaged = at % 2 === 0 ? twin.key : twin.value;
      damaged[at % damaged.length]! ^= 1 << (at % 8);
      assert.throws(() => decodeLevelRow(twin), { code: 'level.row.checksum' });
    }),
  );
});

test('sorts rows by bucket and key, and limits a range to one bucket', async () => {
  await fc.assert(
    fc.property(bucket, key, bucket, key, (a, keyA, b, keyB) => {
      const [rowA, rowB] = [encodeRow(a, keyA, keyA).key, encodeRow(b, keyB, keyB).key];
      const order =
        compareBytes(Buffer.from(a, 'latin1'), Buffer.from(b, 'latin1')) || compareBytes(keyA, keyB);
      assert.equal(Math.sign(compareBytes(rowA, rowB)), Math.sign(order));

      const isWithin = ({ from, to }: { from: Uint8Array; to: Uint8Array }, row: Uint8Array): boolean =>
        compareBytes(row, from) >= 0 && compareBytes(row, to) < 0;
      assert.equal(isWithin(bucketRange(a), rowB), a === b);
      assert.equal(isWithin(bucketRange(a, { from: keyB }), rowA), compareBytes(keyA, keyB) >= 0);
      assert.equal(isWithin(bucketRange(a, { to: keyB }), rowA), compareBytes(keyA, keyB) < 0);
      assert.equal(isWithin(bucketRange(a), encodeBucket(a).key), false);
    }),
  );
});

test('rejects a value without a checksum and a key without a bucket', () => {
  assert.throws(() => decodeLevelRow({ key: Buffer.from('key\0a'), value: Buffer.from('abc') }), {
    code: 'level.row.checksum',
  });
  const { value } = encodeRow('abc', new Uint8Array(), new Uint8Array());
  assert.throws(() => decodeLevelRow({ key: Buffer.from('abc'), value }), { code: 'level.row.checksum' });
  assert.deepEqual(decodeLevelRow(encodeBucket('lease')), {
    bucket: 'lease',
    key: new Uint8Array(),
    value: new Uint8Array(),
  });
});
