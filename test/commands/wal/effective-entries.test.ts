import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntriesInForce } from '../../../src/commands/wal/effective-entries.ts';
import * as fc from '../../support/fast-check.ts';

/** Reference implementation: reports for each entry whether it is in force. */
function survivors(indexes: readonly number[]): boolean[] {
  return indexes.map((index, i) => indexes.slice(i + 1).every((later) => later > index));
}

test('matches the reference implementation', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 30 })), fc.nat(15), fc.nat(40), (steps, after, before) => {
      const inForce = new EntriesInForce();
      for (const index of steps) inForce.add(index);
      const expected = survivors(steps);
      assert.deepEqual(
        steps.map((index) => inForce.next(index)),
        expected,
      );
      assert.equal(inForce.next(99), undefined);
      const kept = steps.filter((index, i) => expected[i] && index > after && index < before);
      assert.deepEqual(inForce.within({ after, before }), { count: kept.length, last: kept.at(-1) });
    }),
    { numRuns: 500 },
  );
});

test('handles a million entries without conflicts', () => {
  const inForce = new EntriesInForce();
  for (let index = 5; index < 1_000_000; index++) inForce.add(index);
  assert.deepEqual(inForce.within({ after: 0, before: Infinity }), { count: 999_995, last: 999_999 });
});
