import assert from 'node:assert/strict';
import { renameSync, truncateSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import { rewriteCheckingHistory } from '../../src/check/concurrent-history.ts';
import { ToolError } from '../../src/errors.ts';
import { openDatabase } from '../../src/store/database.ts';
import { BOLT_DRY_RUN, boltSource, rewrite } from '../../src/store/rewrite.ts';
import { buildDatabase, openBytes, type Pair, put } from '../store/database-builder.ts';
import { scratch } from '../support/scratch.ts';

const LARGE = 32 << 20;
const skip = availableParallelism() === 1 && 'needs two cores';

const records = (...missing: number[]): Pair[] =>
  Array.from({ length: 40 }, (_, i) => i + 2)
    .filter((main) => !missing.includes(main))
    .map((main) => put(main, `key-${main}`, { value: 'v'.repeat(1500) }));

/** Returns a database that lacks the given revisions, and whose leaf number `index` is zeroed. */
function withZeroedLeaf(index: number, ...missing: number[]): Uint8Array {
  const bytes = buildDatabase({ records: records(...missing) });
  const bolt = openBytes(bytes);
  const leaves = bolt.leaves(bolt.bucket('key')!);
  for (let i = 0; i < index; i++) leaves.next();
  const { offset, size } = leaves.next()!;
  return bytes.fill(0, offset, offset + size);
}

/** Writes a database with preallocated space up to `sizeBytes`. */
function write(path: string, bytes: Uint8Array, sizeBytes = bytes.length): string {
  writeFileSync(path, bytes);
  truncateSync(path, sizeBytes);
  return path;
}

/** Returns the hash or the error of a rewrite, and the number of passes on the main thread. */
async function outcomeOf(
  path: string,
  afterOpen = (): void => {},
): Promise<[outcome: string, passCount: number]> {
  const database = openDatabase(path);
  let passCount = 0;
  afterOpen();
  try {
    const { hash } = await rewriteCheckingHistory(database, BOLT_DRY_RUN, (bolt, history, target) => {
      passCount++;
      return rewrite(boltSource(bolt, new Map([['key', history]])), undefined, target, new Pacer());
    });
    return [`hash ${hash}`, passCount];
  } catch (error) {
    assert.ok(error instanceof ToolError);
    return [`${error.code}: ${error.message} at ${JSON.stringify(error.where)}`, passCount];
  } finally {
    database.close();
  }
}

for (const [name, bytes, expected, passCount] of [
  ['an intact history', buildDatabase({ records: records() }), /^hash/, 1],
  ['a gap', buildDatabase({ records: records(30) }), /^mvcc\.gap/, 2],
  ['a gap before a zeroed leaf', withZeroedLeaf(10, 4), /^mvcc\.gap/, 2],
  ['a zeroed leaf before a gap', withZeroedLeaf(2, 30), /^bolt\.page\.id/, 2],
] as const) {
  test(`has the same outcome with and without the worker for ${name}`, { skip }, async (t) => {
    const path = join(scratch(t), 'db');
    const [outcome] = await outcomeOf(write(path, bytes));
    assert.match(outcome, expected);
    assert.deepEqual(await outcomeOf(write(path, bytes, LARGE)), [outcome, passCount]);
  });
}

test('ignores the result of a worker that opened another file', { skip }, async (t) => {
  const folder = scratch(t);
  const path = write(join(folder, 'db'), buildDatabase({ records: records(30) }), LARGE);
  const intact = write(join(folder, 'intact'), buildDatabase({ records: records() }), LARGE);
  const [outcome] = await outcomeOf(path, () => renameSync(intact, path));
  assert.match(outcome, /^mvcc\.gap/);
});
