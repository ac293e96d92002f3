import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../../src/context.ts';
import { recover } from '../../../../src/recovery/recover.ts';
import { encodeIndex } from '../../../../src/store/schema/rows.ts';
import { mapDatabase } from '../../../fuzz/database-map.ts';
import { grant, put } from '../../../store/apply/state-machine.ts';
import { text } from '../../../store/database-builder.ts';
import { liveAt, versionsIn } from '../../../support/recovery-truth.ts';
import { scratch } from '../../../support/scratch.ts';
import { SimulatedMember, UNSYNCED_DISK } from '../../../support/simulated-member.ts';
import { compact } from '../../../support/workloads.ts';

const PAGE_SIZE = 4096;
const pageOf = (bytes: Buffer, page: number): Buffer =>
  bytes.subarray(page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
const valuesIn = (bytes: Buffer): Map<string, unknown> =>
  new Map(Array.from(liveAt(versionsIn(bytes)), ([name, { value }]) => [name, value]));

/** Returns a compacted member whose next commit changes nothing, as at a shutdown. Both meta pages then share all records. */
async function memberWith(
  t: TestContext,
  last: Parameters<SimulatedMember['apply']>,
): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  for (let i = 0; i < 40; i++) member.apply(put(`k${i}`, `${i}`.padEnd(300, '.')));
  member.apply(compact(10));
  await member.commit();
  member.apply(...last, grant(7n));
  await member.commit();
  member.backend.put('meta', text('consistent_index'), encodeIndex(member.lastIndex));
  return member;
}

async function assertSavesAll(t: TestContext, member: SimulatedMember, database: Buffer): Promise<void> {
  const output = join(scratch(t), 'rescued.db');
  const dataDir = await member.directory({ database, firstIndex: 20 });
  await recover([dataDir], { output }, plainContext({ disk: UNSYNCED_DISK }));
  assert.deepEqual(valuesIn(readFileSync(output)), valuesIn(await member.commit()));
}

test('takes the later records if the root of bucket key is an old leaf in both commits', async (t) => {
  const member = await memberWith(t, []);
  const database = await member.commit();
  const { records, parents } = mapDatabase(database);
  const leaf = records.find(({ main }) => main === 30)!.page;
  const root = pageOf(database, parents.get(leaf)!);
  // The first eight bytes are the id of the page.
  pageOf(database, leaf).copy(root, 8, 8);
  await assertSavesAll(t, member, database);
});

test('does not apply entries again with later leases if the last leaf is stale', async (t) => {
  const earlier = await (await memberWith(t, [])).commit();
  const member = await memberWith(t, [put('a', 'written'), put('b', 'its lease does not exist yet', 7n)]);
  const current = await member.commit();
  const lastLeafOf = (bytes: Buffer): number =>
    mapDatabase(bytes).records.findLast(({ main }) => main === 41)!.page;
  // A free page keeps the current leaf.
  const database = Buffer.concat([current, pageOf(current, lastLeafOf(current))]);
  database.writeBigUInt64LE(BigInt(current.length / PAGE_SIZE), current.length);
  pageOf(earlier, lastLeafOf(earlier)).copy(pageOf(database, lastLeafOf(current)), 8, 8);
  await assertSavesAll(t, member, database);
});
