import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { MemorySource } from '../../../../src/base/fs/source.ts';
import { verify } from '../../../../src/check/verify.ts';
import { readMetas } from '../../../../src/format/bolt/meta.ts';
import { receivedName } from '../../../../src/format/snap/file.ts';
import { plainContext } from '../../../../src/context.ts';
import { recover } from '../../../../src/recovery/recover.ts';
import { mapDatabase } from '../../../fuzz/database-map.ts';
import { put, remove } from '../../../store/apply/state-machine.ts';
import { appendTo } from '../../../support/member-copy.ts';
import { liveAt, readLost, versionsIn } from '../../../support/recovery-truth.ts';
import { scratch } from '../../../support/scratch.ts';
import { SimulatedMember, UNSYNCED_DISK } from '../../../support/simulated-member.ts';
import { compact, swap } from '../../../support/workloads.ts';
import { Pacer } from '../../../../src/base/work/pacer.ts';
import { requestIn } from '../../../../src/recovery/evidence/shared-history.ts';
import { RecordSet } from '../../../../src/recovery/planner/pages/record-set.ts';
import { latin1 } from '../../../../src/base/bytes/order.ts';
import { keyValue } from '../../../../src/format/proto/mvccpb.ts';
import type { RecordOrigin } from '../../../../src/recovery/planner/pages/found-record.ts';
import { repairValues, withLostCompares } from '../../../../src/recovery/planner/salvage/lost-writes.ts';
import { repairHistory } from '../../../../src/recovery/planner/salvage/repair-history.ts';
import { deletion, put as record } from '../../../store/database-builder.ts';
import { entryOf } from '../inputs/literal-wals.ts';
import { coverage, fileOrigin, found, FROM_WAL } from '../pages/found-records.ts';

const PAGE_SIZE = 4096;
const KEY_COUNT = 60;
const valueOf = (text: string): string => text.padEnd(300, '.');

/** Returns the database without the leaf of a revision. */
async function withoutLeaf(member: SimulatedMember, revision: number): Promise<Buffer> {
  const bytes = await member.commit();
  const { page } = mapDatabase(bytes).records.find(({ main }) => main === revision)!;
  return bytes.fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
}

/** Asserts that the result has the last value of each key, and that it names `key`. */
async function assertSaves(
  t: TestContext,
  member: SimulatedMember,
  dataDir: string,
  key: string,
): Promise<void> {
  const [output, lost] = [join(scratch(t), 'rescued.db'), join(scratch(t), 'lost.jsonl')];
  await recover([dataDir], { output, lost }, plainContext({ disk: UNSYNCED_DISK }));
  const valuesIn = (bytes: Buffer): Map<string, unknown> =>
    new Map(Array.from(liveAt(versionsIn(bytes)), ([name, { value }]) => [name, value]));
  assert.deepEqual(valuesIn(readFileSync(output)), valuesIn(await member.commit()));
  assert.ok(readLost(lost).some((line) => line.key === key));
}

test('takes the puts of a lost leaf, although deletions of ranges hide their revisions', async (t) => {
  const member = await SimulatedMember.start(t);
  for (let i = 0; i < KEY_COUNT; i++) member.apply(put(`k${i}`, valueOf(`${i}`)), remove('x', 'y'));
  member.apply(compact(member.revision));
  await assertSaves(
    t,
    member,
    await member.directory({ database: await withoutLeaf(member, 32), firstIndex: 5 }),
    'k30',
  );
});

test('applies the updates whose compares name a lost revision, but not a second update with the same compare', async (t) => {
  const member = await SimulatedMember.start(t);
  for (let i = 0; i < KEY_COUNT; i++) member.apply(put(`k${i}`, valueOf(`${i}`)));
  const options = { database: await withoutLeaf(member, 32), firstIndex: member.lastIndex };
  for (let i = 0; i < KEY_COUNT; i++)
    member.apply(swap(`k${i}`, 'updated', i + 2), swap(`k${i}`, 'too late', i + 2));
  await assertSaves(t, member, await member.directory(options), 'k30');
});

test('repairs a stale overflow page from the first write of a purged WAL', async (t) => {
  const member = await SimulatedMember.start(t);
  const value = 'x'.repeat(3 * PAGE_SIZE);
  member.apply(put('large'), swap('large', value, 2), put('later'), compact(4));
  const database = await member.commit();
  const offset = Math.ceil(database.indexOf(value) / PAGE_SIZE) * PAGE_SIZE;
  database.fill('y', offset, offset + PAGE_SIZE);
  const dataDir = await member.directory({ database, firstIndex: 4 });
  assert.equal((await verify(dataDir)).verdict, 'DAMAGED');
  await assertSaves(t, member, dataDir, 'large');
});

test('keeps the records of a damaged database from the leader, which the WAL does not reach', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a', 'first'), put('b', 'second'));
  const dataDir = await member.directory();
  for (let i = 0; i < KEY_COUNT; i++) member.apply(put(`k${i}`, valueOf(`${i}`)));
  await member.sendSnapshot(dataDir, { isPending: true });
  const bytes = await member.commit();
  const { root } = readMetas(new MemorySource(bytes)).live;
  writeFileSync(
    join(dataDir, 'member', 'snap', receivedName(member.lastIndex)),
    bytes.fill(0, root * PAGE_SIZE, (root + 1) * PAGE_SIZE),
  );
  appendTo(dataDir, (writer) => writer.entry(member.append(new Uint8Array())));
  await assertSaves(t, member, dataDir, 'k30');
});

test('lets a compare pass only if it names a lost revision, and its key has no later record', async () => {
  const set = new RecordSet();
  const rows = [record(2, 'early'), record(3, 'gone'), deletion(4, 'gone'), record(6, 'late')];
  set.addCovered(found(fileOrigin('db'), rows), coverage('1-4 6'));
  const job = { set, revision: 6, compactRevision: -1, confirmed: [], keepsGaps: true, pacer: new Pacer() };
  const repaired = await repairHistory(job);
  for (const [key, seen, expected] of [
    ['early', 5, 2n],
    ['early', 4, 4n],
    ['early', 6, 6n],
    ['gone', 5, 0n],
    ['absent', 5, 0n],
    ['late', 5, 5n],
  ] as const) {
    const { txn } = requestIn(withLostCompares(entryOf(swap(key, 'v', seen), 9), repaired))!;
    assert.equal(txn!.compare[0]!.modRevision ?? 0n, expected, `${key} at ${seen}`);
  }
});

test('repairs a doubtful value from a put that it is a damaged copy of, unless a later put has that value', async () => {
  const whole = 'abcdefgh'.repeat(400);
  const damaged = whole.slice(0, 1024) + '\0'.repeat(1024) + whole.slice(2048);
  const rows: Array<
    [RecordOrigin, doubt: 'zero-sector' | undefined, contradicted: string[], puts: string[], string[]]
  > = [
    [fileOrigin('db'), 'zero-sector', [], [whole], [whole]],
    [fileOrigin('db'), undefined, ['k'], [whole], [whole]],
    [fileOrigin('db'), undefined, ['other'], [whole], []],
    [fileOrigin('db'), 'zero-sector', [], ['another value'], []],
    [fileOrigin('db'), 'zero-sector', [], [whole, damaged], []],
    [FROM_WAL, undefined, ['k'], [whole], []],
  ];
  for (const [i, [origin, doubt, contradicted, values, expected]] of rows.entries()) {
    const set = new RecordSet();
    set.addCovered(found(origin, [record(2, 'k', { value: damaged })], { doubt }), coverage('1-2'));
    const job = { set, revision: 2, compactRevision: -1, confirmed: [], keepsGaps: true, pacer: new Pacer() };
    const entries = values.map((value, at) => entryOf(put('k', value), at + 3));
    assert.deepEqual(
      repairValues(new Set(contradicted), await repairHistory(job), entries).map(({ value }) =>
        latin1(keyValue.decode(value).value),
      ),
      expected,
      `row ${i}`,
    );
  }
});
