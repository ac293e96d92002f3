import assert from 'node:assert/strict';
import test from 'node:test';
import { CorruptError } from '../../../src/errors.ts';
import { BlockCursor } from '../../../src/format/level/block.ts';
import * as fc from '../../support/fast-check.ts';
import { blockOf } from '../../support/level-spec.ts';

const ROWS = Array.from({ length: 11 }, (_, index) => ({
  key: Buffer.concat([Buffer.from(`same/${10 + index}`), Buffer.of(1, index, 0, 0, 0, 0, 0, 0)]),
  value: Buffer.alloc(index * 20, 'v'),
}));

function valueSizes(block: Uint8Array, from?: Uint8Array): number[] {
  const cursor = new BlockCursor();
  cursor.load(block, 0, block.length, {});
  const sizes: number[] = [];
  const take = (): number => sizes.push(cursor.valueEnd - cursor.valueStart);
  if (from && cursor.seek(from)) take();
  while (cursor.next()) take();
  return sizes;
}

test('reads rows from the start and from any key', () => {
  const sizes = ROWS.map(({ value }) => value.length);
  const block = blockOf(ROWS);
  assert.deepEqual(valueSizes(block), sizes);
  for (let index = 0; index <= ROWS.length; index++) {
    assert.deepEqual(valueSizes(block, Buffer.from(`same/${10 + index}`)), sizes.slice(index));
  }
});

test('a corrupt block with a valid checksum terminates or is reported as malformed', async () => {
  const block = blockOf(ROWS);
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(block.length - 1), fc.nat(255)), { minLength: 1, maxLength: 4 }),
      (edits) => {
        const twin = Buffer.from(block);
        for (const [at, byte] of edits) twin[at] = byte;
        for (const from of [undefined, Buffer.from('same/15')]) {
          try {
            assert.ok(valueSizes(twin, from).length <= twin.length / 3);
          } catch (error) {
            assert.ok(error instanceof CorruptError && error.code === 'level.block.malformed', String(error));
          }
        }
      },
    ),
    { numRuns: 1000 },
  );
});
