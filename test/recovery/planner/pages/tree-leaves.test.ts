import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../../../src/base/fs/source.ts';
import { Pacer } from '../../../../src/base/work/pacer.ts';
import { readLeaves, type TreeLeaves } from '../../../../src/recovery/planner/pages/tree-leaves.ts';
import { readStateTree } from '../../../../src/recovery/planner/pages/tree.ts';
import { mapDatabase } from '../../../fuzz/database-map.ts';
import { buildDatabase, compactedAt, deletion, type Pair, put } from '../../../store/database-builder.ts';
import { ranges } from './found-records.ts';

const PAGE_SIZE = 4096;
const value = 'v'.repeat(1700);

/** Parses positions such as `2.0` into puts of which a leaf holds two. */
const large = (text: string): Pair[] =>
  Array.from(text.matchAll(/(\d+)\.(\d)/g), ([name, main, sub]) =>
    put(Number(main), name, { sub: Number(sub), value }),
  );

/** Reads a database without the leaf of the record at `lostAt`. */
async function leavesOf(records: Pair[], lostAt?: number, finished?: number): Promise<TreeLeaves> {
  const meta = compactedAt(finished ? { scheduled: finished, finished } : {});
  const bytes = Buffer.from(buildDatabase({ records, buckets: { meta } }));
  const page = mapDatabase(bytes).records[lostAt ?? -1]?.page;
  if (page) bytes.fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
  const [source, pacer] = [new MemorySource(bytes), new Pacer()];
  const tree = (await readStateTree(source, pacer))!;
  return await readLeaves(
    tree,
    { path: 'db', by: 'tree', source },
    new Uint8Array(bytes.length / PAGE_SIZE),
    pacer,
  );
}

test('a hole includes each revision of which a lost leaf can hold a record', async () => {
  for (const [positions, lostAt, holes, continuations] of [
    ['2.0 3.0 4.0 5.0 6.0 7.0', 0, ranges('1-3'), []],
    ['2.0 3.0 4.0 5.0 6.0 7.0', 2, ranges('4-5'), []],
    ['2.0 3.0 4.0 5.0 6.0 7.0', 4, [{ first: 6, last: Infinity }], []],
    ['2.0 3.0 3.1 4.0 4.1 5.0', 2, ranges('3-4'), [{ main: 3, sub: 1 }]],
  ] as const) {
    const leaves = await leavesOf(large(positions), lostAt);
    assert.deepEqual([leaves.records.length, leaves.holes, leaves.continuations], [4, holes, continuations]);
  }
});

test('a gap between two leaves is a hole only above the compaction', async () => {
  const records = large('2.0 3.0 6.0 7.0');
  assert.deepEqual((await leavesOf(records, undefined, 4)).holes, ranges('4-5'));
  assert.deepEqual((await leavesOf(records, undefined, 5)).holes, []);
});

test('leaves out a leaf with a tombstone that the compaction has deleted', async () => {
  const records = [...large('2.0'), deletion(3, 'gone'), ...large('4.0 5.0 6.0')];
  assert.deepEqual((await leavesOf(records, undefined, 3)).holes, []);
  assert.deepEqual((await leavesOf(records, undefined, 4)).holes, ranges('1-4'));
});
