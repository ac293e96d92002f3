import assert from 'node:assert/strict';
import test from 'node:test';
import { compress, compressedSizeMax } from '../../../src/format/level/compress.ts';
import { SnappyDecoder } from '../../../src/format/level/snappy.ts';
import * as fc from '../../support/fast-check.ts';

function roundTrip(bytes: Uint8Array): number {
  const into = new Uint8Array(compressedSizeMax(bytes.length));
  const size = compress(bytes, into);
  const decoder = new SnappyDecoder();
  assert.equal(decoder.decode(into, 0, size, {}), bytes.length);
  assert.ok(Buffer.from(decoder.bytes.subarray(0, bytes.length)).equals(bytes));
  return size;
}

test('round-trips data with any repetitions', () => {
  const piece = fc.tuple(fc.uint8Array({ minLength: 1, maxLength: 40 }), fc.integer({ min: 1, max: 2000 }));
  fc.assert(
    fc.property(fc.array(piece, { maxLength: 12 }), (pieces) => {
      roundTrip(
        Buffer.concat(pieces.flatMap(([bytes, count]) => Array.from({ length: count }, () => bytes))),
      );
    }),
    { numRuns: 60 },
  );
});

test('round-trips runs of every length around the element limits', () => {
  for (const size of [
    0, 1, 3, 4, 15, 16, 59, 60, 61, 64, 65, 255, 256, 257, 65_535, 65_536, 65_537, 200_000,
  ]) {
    roundTrip(Buffer.alloc(size, 'x'));
    roundTrip(Buffer.from(Array.from({ length: size }, (_, i) => (i * 2_654_435_761) >>> 24)));
  }
});

test('compresses Kubernetes text to less than half', () => {
  const pods = Array.from({ length: 50 }, (_, i) =>
    JSON.stringify({ kind: 'Pod', metadata: { name: `web-${i}` } }),
  );
  const bytes = Buffer.from(pods.join('\n'));
  assert.ok(roundTrip(bytes) < bytes.length / 2);
});
