import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FreePages } from '../../../src/format/bolt/free-pages.ts';
import { CLAIM, ReachablePages } from '../../../src/format/bolt/reachable-pages.ts';
import { Random } from '../../support/mutate.ts';
import { SEED } from '../../support/tier.ts';

function freePages(used: number[], highWaterMark: number): FreePages {
  const claims = new ReachablePages(highWaterMark);
  for (const id of used) claims.claim(id, 0, CLAIM.leaf);
  return FreePages.unclaimed(claims, highWaterMark);
}

test('allocates the lowest run that fits, then at the high-water mark', () => {
  const free = freePages([4, 7], 10);
  // 2 3 . 5 6 . 8 9
  assert.equal(free.take(1), 2);
  assert.equal(free.take(2), 5);
  assert.equal(free.take(2), 8);
  assert.equal(free.take(2), 10);
  assert.equal(free.take(1), 3);
  assert.equal(free.take(3), 12);
  assert.equal(free.take(1), 15);
  assert.equal(free.highWaterMark, 16);
});

test('reuses freed pages and merges them with their neighbours', () => {
  const free = freePages([2, 3, 4], 5);
  assert.equal(free.take(2), 5);
  free.give({ id: 6, count: 1 });
  free.give({ id: 4, count: 1 });
  free.give({ id: 5, count: 1 });
  assert.equal(free.take(3), 4);
  assert.equal(free.highWaterMark, 7);
});

test('treats pages in a stored freelist as free, but never the meta pages', () => {
  const claims = new ReachablePages(6);
  claims.claim(2, 0, CLAIM.leaf);
  claims.claim(3, 1, CLAIM.freelist);
  claims.claim(5, 0, CLAIM.free);
  const free = FreePages.unclaimed(claims, 6);
  assert.deepEqual([free.take(1), free.take(1)], [5, 6]);
});

test('does not allocate pages between the end of the file and the high-water mark', () => {
  const free = FreePages.unclaimed(new ReachablePages(4), 100);
  assert.deepEqual([free.take(1), free.take(1), free.take(1)], [2, 3, 100]);
});

test('never allocates a page twice', (t) => {
  const seed = SEED;
  t.diagnostic(`seed ${seed}`);
  const random = new Random(seed);
  const free = freePages([], 50);
  const runs: Array<{ id: number; count: number }> = [];
  const used = new Set([0, 1]);
  for (let i = 0; i < 5000; i++) {
    if (runs.length > 0 && random.chance(0.5)) {
      const { id, count } = runs.splice(random.below(runs.length), 1)[0]!;
      free.give({ id, count });
      for (let at = id; at < id + count; at++) used.delete(at);
      continue;
    }
    const count = random.chance(0.7) ? 1 : 1 + random.below(6);
    const id = free.take(count);
    for (let at = id; at < id + count; at++) {
      assert.ok(!used.has(at) && at < free.highWaterMark, `seed ${seed}`);
      used.add(at);
    }
    runs.push({ id, count });
  }
});

test('counts and marks the pages that the live state needs', () => {
  const free = freePages([2, 3, 4], 8);
  assert.equal(free.neededCount, 5);
  assert.deepEqual([...free.unneeded(8)], [0, 0, 0, 0, 0, 1, 1, 1]);
  const run = { id: free.take(2), count: 2 };
  const beyond = { id: free.take(3), count: 3 };
  assert.deepEqual([run.id, beyond.id], [5, 8]);
  // The live state does not need them yet, even if they are taken.
  assert.ok(
    free
      .unneeded(8)
      .subarray(5)
      .every((state) => state !== 0),
  );
  free.keep(run);
  free.keep(beyond);
  free.hold({ id: 2, count: 2 });
  assert.equal(free.neededCount, 8);
  assert.deepEqual(
    Array.from(free.unneeded(11), (state) => Number(state !== 0)),
    [0, 0, 1, 1, 0, 0, 0, 1, 0, 0, 0],
  );
});

test('does not allocate held pages until they are freed', () => {
  const free = freePages([2, 3, 4], 5);
  free.hold({ id: 3, count: 1 });
  assert.equal(free.take(1), 5);
  free.give({ id: 3, count: 1 });
  assert.equal(free.take(1), 3);
  assert.equal(free.neededCount, 5);
});
