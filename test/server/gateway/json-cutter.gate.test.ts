import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RpcError, STATUS } from '../../../src/rpc/status.ts';
import { JsonCutter } from '../../../src/server/gateway/json-cutter.ts';
import * as fc from '../../support/fast-check.ts';

/** Returns the JSON values in `bytes`, fed in chunks of `pieceSize`. */
function cut(bytes: Uint8Array, pieceSize: number, sizeMax = 1 << 20): string[] {
  const cutter = new JsonCutter(sizeMax);
  const values: string[] = [];
  const take = (next: () => Uint8Array | undefined): void => {
    for (let value = next(); value !== undefined; value = next()) values.push(Buffer.from(value).toString());
  };
  for (let at = 0; at < bytes.length; at += pieceSize) {
    cutter.push(bytes.subarray(at, at + pieceSize));
    take(() => cutter.next());
  }
  take(() => cutter.last());
  return values;
}

const faultOf = (text: string): string => {
  try {
    cut(Buffer.from(text), 3);
    return '';
  } catch (error) {
    assert.ok(error instanceof RpcError);
    assert.equal(error.status, STATUS.invalidArgument);
    return error.message;
  }
};

test('splits concatenated values regardless of chunk size', async () => {
  const space = fc.constantFrom('', ' ', '\n', ' \r\n\t');
  const value = fc.json().map((json) => `{"a":${json}}`);
  const property = fc.property(
    fc.array(fc.tuple(value, space), { maxLength: 5 }),
    fc.integer({ min: 1, max: 20 }),
    (parts, pieceSize) => {
      const text = parts.flat().join('');
      assert.deepEqual(
        cut(Buffer.from(text), pieceSize),
        parts.map(([json]) => json),
      );
    },
  );
  await fc.assert(property, { numRuns: 500 });
});

test('ignores braces and escaped quotes in strings', () => {
  const objects = [String.raw`{"}":"\"}"}`, String.raw`{"{":"\\"}`];
  assert.deepEqual(cut(Buffer.from(objects.join('')), 1), objects);
});

test('rejects anything but complete objects', () => {
  for (const text of ['x', '[{}]', '5', '{} }'])
    assert.equal(faultOf(text), 'JSON: expected an object', text);
  for (const text of ['{', '{"a":{}', '{"}']) assert.equal(faultOf(text), 'unexpected EOF', text);
});

test('rejects an oversized value as soon as it exceeds the limit', () => {
  const cutter = new JsonCutter(10);
  cutter.push(Buffer.from('{"12345678'));
  assert.equal(cutter.next(), undefined);
  cutter.push(Buffer.from('9'));
  assert.throws(() => cutter.next(), { status: STATUS.resourceExhausted });
});

test('does not buffer whitespace between values', () => {
  const cutter = new JsonCutter(10);
  for (let i = 0; i < 1000; i++) {
    cutter.push(Buffer.from('  \n  '));
    assert.equal(cutter.next(), undefined);
  }
  assert.equal(cutter.size, 0);
});
