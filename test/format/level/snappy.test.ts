import assert from 'node:assert/strict';
import test from 'node:test';
import { Writer } from '../../../src/base/bytes/writer.ts';
import { CorruptError } from '../../../src/errors.ts';
import { SnappyDecoder } from '../../../src/format/level/snappy.ts';
import * as fc from '../../support/fast-check.ts';

const decode = (bytes: Uint8Array): Buffer => {
  const decoder = new SnappyDecoder();
  const size = decoder.decode(bytes, 0, bytes.length, {});
  return Buffer.from(decoder.bytes.subarray(0, size));
};

/** A literal or a back-reference. */
const element = fc.oneof(
  fc.record({ literal: fc.uint8Array({ minLength: 1, maxLength: 400 }) }),
  fc.record({ back: fc.nat(3000), length: fc.integer({ min: 1, max: 64 }), width: fc.constantFrom(1, 2, 4) }),
);

function encodeLiteral(writer: Writer, literal: Uint8Array): void {
  const size = literal.length - 1;
  if (size < 60) writer.u8(size << 2);
  else if (size < 256) writer.u8(60 << 2).u8(size);
  else writer.u8(61 << 2).u16(size);
  writer.bytes(literal);
}

function encodeCopy(
  writer: Writer,
  { offset, length, width }: { offset: number; length: number; width: number },
): void {
  if (width === 1 && length >= 4 && length <= 11 && offset < 2048) {
    writer.u8(((offset >> 8) << 5) | ((length - 4) << 2) | 1).u8(offset & 0xff);
  } else if (width === 4) writer.u8(((length - 1) << 2) | 3).u32(offset);
  else writer.u8(((length - 1) << 2) | 2).u16(offset);
}

test('decodes every kind of element', async () => {
  await fc.assert(
    fc.property(fc.array(element, { maxLength: 40 }), (elements) => {
      const writer = new Writer();
      const expected: number[] = [];
      for (const one of elements) {
        if ('literal' in one) {
          encodeLiteral(writer, one.literal);
          expected.push(...one.literal);
        } else if (expected.length > 0) {
          const offset = 1 + (one.back % expected.length);
          encodeCopy(writer, { ...one, offset });
          for (let i = 0; i < one.length; i++) expected.push(expected[expected.length - offset]!);
        }
      }
      const bytes = new Writer().varint(expected.length).bytes(writer.finish()).finish();
      assert.deepEqual([...decode(bytes)], expected);
    }),
    { numRuns: 200 },
  );
});

test('decodes or rejects any input, and does not allocate for a false length', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      try {
        assert.ok(decode(bytes).length <= bytes.length * 22);
      } catch (error) {
        assert.ok(error instanceof CorruptError && error.code === 'level.snappy', String(error));
      }
    }),
    { numRuns: 2000 },
  );
  const decoder = new SnappyDecoder();
  const before = decoder.bytes.length;
  const lie = Buffer.from('ffffffff0f0061', 'hex');
  assert.throws(() => decoder.decode(lie, 0, lie.length, {}), { code: 'level.snappy' });
  assert.equal(decoder.bytes.length, before);
});
