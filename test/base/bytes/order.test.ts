import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  compareBytes,
  compareRuns,
  compareWithin,
  latin1,
  prefixEnd,
  showBytes,
} from '../../../src/base/bytes/order.ts';
import * as fc from '../../support/fast-check.ts';

const short = fc.uint8Array({ maxLength: 4, max: 3 });

test('compares as Node does, but passes it no small array', (t) => {
  const arrays = [0, 1, 64, 65, 66].flatMap((size) =>
    [1, 200].map((byte) => new Uint8Array(size).fill(byte)),
  );
  const pairs = arrays.flatMap((a) => arrays.map((b) => [a, b] as const));
  const expected = pairs.map(([a, b]) => Buffer.compare(a, b));
  const { mock } = t.mock.method(Buffer, 'compare');
  assert.deepEqual(
    pairs.map(([a, b]) => compareBytes(a, b)),
    expected,
  );
  assert.equal(Math.min(...mock.calls.flatMap((call) => call.arguments.map(({ length }) => length))), 65);
});

test('compares byte ranges in byte order', async () => {
  const sign = Math.sign;
  await fc.assert(
    fc.property(short, short, fc.nat(3), (a, b, skip) => {
      const padded = Uint8Array.from([...Array<number>(skip).fill(9), ...b, 9]);
      assert.equal(
        sign(compareRuns(a, 0, a.length, padded, skip, skip + b.length)),
        sign(compareBytes(a, b)),
      );
      assert.equal(sign(compareBytes(a, b)), sign(Buffer.compare(a, b)));
    }),
  );
  assert.ok(compareBytes(Uint8Array.of(0x80), Uint8Array.of(0x7f)) > 0);
  assert.ok(compareBytes(Uint8Array.of(1), Uint8Array.of(1, 0)) < 0);
});

test('prefixEnd sorts after all keys with the prefix and not after later keys', async () => {
  assert.deepEqual([...prefixEnd(Uint8Array.of(1, 2))], [1, 3]);
  assert.deepEqual([...prefixEnd(Uint8Array.of(1, 0xff, 0xff))], [2]);
  assert.deepEqual([...prefixEnd(Uint8Array.of(0xff, 0xff))], []);
  assert.deepEqual([...prefixEnd(Uint8Array.of())], []);
  const any = fc.uint8Array({ maxLength: 4, min: 0xfd });
  await fc.assert(
    fc.property(any, any, (prefix, key) => {
      const end = prefixEnd(prefix);
      const isInside = compareBytes(key, prefix) >= 0 && (end.length === 0 || compareBytes(key, end) < 0);
      assert.equal(isInside, Buffer.from(key).subarray(0, prefix.length).equals(prefix));
    }),
  );
});

test('prefixEnd does not modify its argument, even a Buffer', () => {
  const prefix = Buffer.from('ab');
  assert.equal(Buffer.from(prefixEnd(prefix)).toString(), 'ac');
  assert.equal(prefix.toString(), 'ab');
});

test('shows bytes as text or hex and truncates long input', () => {
  assert.equal(showBytes(Buffer.from('/registry/a b"')), '"/registry/a b\\""');
  assert.equal(showBytes(Uint8Array.of(0, 0x61)), '0x0061');
  assert.equal(showBytes(Buffer.from('é')), '0xc3a9');
  assert.equal(showBytes(Uint8Array.of()), '""');
  assert.equal(showBytes(Buffer.alloc(97, 'a')), `"${'a'.repeat(96)}"… (97 bytes)`);
});

test('latin1 preserves every byte of any buffer or range', () => {
  const all = Uint8Array.from({ length: 256 }, (_, i) => i);
  const expected = String.fromCharCode(...all);
  for (const bytes of [all, Buffer.from(all), Buffer.concat([Buffer.from('x'), all]).subarray(1)]) {
    assert.equal(latin1(bytes), expected);
    assert.equal(latin1(bytes, 60, 250), expected.slice(60, 250));
  }
  assert.equal(latin1(Uint8Array.of(1, 255)), '\x01\xff');
  assert.equal(latin1(new Uint8Array()), '');
});

test('compares two ranges of one buffer word by word, in byte order', async () => {
  await fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 11 }),
      fc.uint8Array({ maxLength: 6 }),
      fc.uint8Array({ maxLength: 6 }),
      (start, x, y) => {
        const [a, b] = [Buffer.concat([start, x]), Buffer.concat([start, y])];
        const view = new DataView(Uint8Array.from([...a, ...b]).buffer);
        assert.equal(Math.sign(compareWithin(view, 0, a.length, a.length, b.length)), Buffer.compare(a, b));
      },
    ),
  );
});
