/** Valid trees that have lost their old keys, and commits that never finished. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { verify } from '../../src/check/verify.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { plainContext } from '../../src/context.ts';
import { encodeRevision } from '../../src/store/mvcc/record.ts';
import { mapDatabase } from '../fuzz/database-map.ts';
import { grant, put, remove } from '../store/apply/state-machine.ts';
import { recoverGraded } from '../support/graded-recovery.ts';
import { scratch } from '../support/scratch.ts';
import { SimulatedMember, UNSYNCED_DISK, walPath } from '../support/simulated-member.ts';
import { compact, puts, swap } from '../support/workloads.ts';

const PAGE_SIZE = 4096;
const KEY_COUNT = 300;

const boltOf = (bytes: Buffer): BoltFile => new BoltFile(new MemorySource(bytes));

/** Returns a member that has compacted all keys, and the first entry of its purged WAL. */
async function compactedMember(t: TestContext): Promise<[SimulatedMember, number]> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(KEY_COUNT), compact(KEY_COUNT + 1));
  return [member, member.lastIndex];
}

for (const [code, hasLaterCommit] of [
  ['mvcc.lost-record', false],
  ['agreement.lost-write', true],
] as const)
  test(`reports ${code} if an old leaf is the root ${hasLaterCommit ? 'in both commits' : 'in the last commit'}`, async (t) => {
    const [member, firstIndex] = await compactedMember(t);
    const before = await member.commit();
    member.apply(swap('k0', 'updated', 2));
    await member.commit();
    if (hasLaterCommit) member.apply(grant(1n));
    const database = await member.commit();
    const leaf = mapDatabase(before).records.at(-1)!.page;
    const { root } = boltOf(database).bucket('key')!;
    before.copy(database, root * PAGE_SIZE, leaf * PAGE_SIZE, (leaf + 1) * PAGE_SIZE);
    database.writeBigUInt64LE(BigInt(root), root * PAGE_SIZE);
    const dataDir = await member.directory({ database, firstIndex });
    assert.deepEqual(
      (await verify(dataDir)).findings.map((finding) => finding.code),
      [code],
    );

    const output = join(scratch(t), 'rescued.db');
    const { verdict, revision } = await recoverGraded(
      [dataDir],
      { output },
      plainContext({ disk: UNSYNCED_DISK }),
    );
    const { keys } = (await verify(output)).facts;
    assert.deepEqual([verdict, revision, keys], ['PARTIAL', member.revision, KEY_COUNT]);
  });

test('accepts a member that was killed before it wrote the meta page of a commit', async (t) => {
  const [member, firstIndex] = await compactedMember(t);
  let reusedRootCount = 0;
  for (let i = 0; i < 12; i++) {
    const before = await member.commit();
    member.apply(i % 6 === 5 ? compact(member.revision) : swap(`k${i}`, 'updated', i + 2));
    const database = await member.commit();
    const { root } = boltOf(database).live;
    if (boltOf(before).metas.slots.some(({ meta }) => meta!.root === root)) reusedRootCount++;
    before.copy(database, 0, 0, 2 * PAGE_SIZE);
    const { verdict, warnings } = await recoverGraded(
      [await member.directory({ database, firstIndex })],
      {},
      plainContext(),
    );
    assert.deepEqual([verdict, warnings], ['CONSISTENT', []]);
  }
  assert.ok(reusedRootCount > 0);
});

test("accepts a put that etcd's compaction has dropped, but reports it in a recovery", async (t) => {
  const member = await SimulatedMember.start(t);
  const success = [{ requestDeleteRange: remove('k', '\0').deleteRange }, { requestPut: put('k').put }];
  member.apply(put('k'), { txn: { success } });
  await member.commit();
  const tombstone = Uint8Array.from(member.backend.get('key', encodeRevision(3, 0, true))!);
  member.apply(compact(3));
  member.backend.put('key', encodeRevision(3, 0, true), tombstone);
  member.backend.delete('key', encodeRevision(3, 1));
  const dataDir = await member.directory();
  assert.equal((await verify(dataDir)).damageCount, 0);
  assert.match(
    (await recoverGraded([dataDir], {}, plainContext())).losses[0]!.message,
    /lost a put of entry 4/,
  );
  const { losses } = await recoverGraded([walPath(dataDir)], {}, plainContext());
  assert.match(losses[0]!.message, /this compaction can lose a key/);
});
