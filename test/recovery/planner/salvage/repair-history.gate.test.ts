import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { MemorySource } from '../../../../src/base/fs/source.ts';
import { BoltFile } from '../../../../src/format/bolt/file.ts';
import { plainContext } from '../../../../src/context.ts';
import { recover } from '../../../../src/recovery/recover.ts';
import { REVISION_SIZE } from '../../../../src/store/mvcc/record.ts';
import { mapDatabase } from '../../../fuzz/database-map.ts';
import { put } from '../../../store/apply/state-machine.ts';
import { assertTruthful, readLost, versionsIn } from '../../../support/recovery-truth.ts';
import { scratch } from '../../../support/scratch.ts';
import { SimulatedMember, UNSYNCED_DISK } from '../../../support/simulated-member.ts';

const PAGE_SIZE = 4096;
/**
 * Offsets in a revision key: the lowest byte of the main revision, the separator, and both ends of the sub revision.
 */
const KEY_OFFSETS = [7, 8, 9, 16];
/** Numbers of puts in each transaction. A leaf holds four, so two leaves hold only the end of a transaction. */
const TRANSACTION_SIZES = [3, 1, 4, 8, 2, 3, 7, 1, 3];

async function databaseOfTransactions(t: TestContext): Promise<Buffer> {
  const member = await SimulatedMember.start(t);
  for (const [number, size] of TRANSACTION_SIZES.entries()) {
    const puts = Array.from({ length: size }, (_, i) => put(`${number}/${i}`, 'v'.repeat(700)));
    member.apply({ txn: { success: puts.map((request) => ({ requestPut: request.put! })) } });
  }
  return await member.commit();
}

/**
 * Recovers a damaged copy of a database, and checks that the report names every difference. Returns the number of
 * records.
 */
async function assertReported(t: TestContext, database: Buffer, damaged: Buffer): Promise<number> {
  const folder = scratch(t);
  const [input, output, lost] = [join(folder, 'db'), join(folder, 'out.db'), join(folder, 'lost')];
  writeFileSync(input, damaged);
  const { revision } = await recover([input], { output, lost }, plainContext({ disk: UNSYNCED_DISK }));
  const versions = versionsIn(readFileSync(output));
  assertTruthful(versionsIn(database), { versions, revision, lost: readLost(lost) });
  return versions.length;
}

test('reports every transaction of which only the first leaves remain', async (t) => {
  const database = await databaseOfTransactions(t);
  const leaves = [...new Set(mapDatabase(database).records.map(({ page }) => page))];
  assert.ok(leaves.length > 5);
  // Without any branch page, nothing names the first key of a missing leaf.
  for (let count = 1; count < leaves.length; count++) {
    const damaged = Buffer.alloc(database.length);
    for (const page of leaves.slice(0, count))
      database.copy(damaged, page * PAGE_SIZE, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
    await assertReported(t, database, damaged);
  }
});

test('does not trust the first key of a damaged leaf to show where a transaction ends', async (t) => {
  const database = await databaseOfTransactions(t);
  const { records } = mapDatabase(database);
  for (const { keyStart } of records.filter(({ page }, i) => page !== records[i - 1]?.page)) {
    for (const offset of KEY_OFFSETS) {
      const damaged = Buffer.from(database);
      damaged[keyStart + offset]! ^= 1;
      await assertReported(t, database, damaged);
    }
  }
});

test('reports the end of a transaction in a lost leaf that follows a damaged one', async (t) => {
  const database = await databaseOfTransactions(t);
  const leaves = [...new Set(mapDatabase(database).records.map(({ page }) => page))];
  for (const [i, page] of leaves.slice(1).entries()) {
    const damaged = Buffer.from(database).fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
    // A page begins with its id.
    damaged[leaves[i]! * PAGE_SIZE]! ^= 64;
    await assertReported(t, database, damaged);
  }
});

test('keeps the whole history if only a key of the branch is damaged', async (t) => {
  const database = await databaseOfTransactions(t);
  const start = new BoltFile(new MemorySource(database)).bucket('key')!.root * PAGE_SIZE;
  const { records } = mapDatabase(database);
  const firstRecords = records.filter(({ page }, i) => page !== records[i - 1]?.page);
  for (const { keyStart } of firstRecords) {
    const at = database.indexOf(database.subarray(keyStart, keyStart + REVISION_SIZE), start);
    assert.ok(at >= start && at < start + PAGE_SIZE);
    for (const offset of KEY_OFFSETS) {
      const damaged = Buffer.from(database);
      damaged[at + offset]! ^= 1;
      assert.equal(await assertReported(t, database, damaged), records.length);
    }
  }
});
