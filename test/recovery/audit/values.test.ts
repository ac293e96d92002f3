import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { ALARM_ACTION, ALARM_TYPE, COMPARE_TARGET } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { leaseKey } from '../../../src/store/apply/leases.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { sealed, text } from '../../store/database-builder.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

const verdictOf = async (dataDir: string): Promise<string> =>
  (await recoverGraded([dataDir], {}, plainContext())).verdict;

/** Returns a member that has stored `stored` for a conditional update to `written`, and the index of that update. */
async function updated(t: TestContext, written: string, stored: string): Promise<[SimulatedMember, number]> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3), put('before', 'the preceding entry'), swap('k0', written, 2));
  const [position, index] = [encodeRevision(member.revision, 0), member.lastIndex];
  member.apply(put('after'), put('later'));
  const record = keyValue.decode(member.backend.get('key', position)!);
  member.backend.put('key', position, keyValue.encode({ ...record, value: text(stored) }));
  await member.commit();
  member.apply(put('last', 'commit'));
  return [member, index];
}

for (const [stored, verdict] of Object.entries({ right: 'CONSISTENT', wrong: 'PARTIAL' })) {
  test(`is ${verdict} with a ${stored} value whose entry follows a damaged one`, async (t) => {
    const [member] = await updated(t, 'right', stored);
    const dataDir = await member.directory();
    const segment = join(walPath(dataDir), readdirSync(walPath(dataDir))[0]!);
    const bytes = readFileSync(segment);
    bytes[bytes.indexOf('the preceding entry')]! ^= 1;
    writeFileSync(segment, bytes);
    assert.equal(await verdictOf(dataDir), verdict);
  });
}

for (const target of ['create', 'version', 'mod'] as const)
  test(`does not confirm an update by the put that has created its key, with a compare on ${target}`, async (t) => {
    const member = await SimulatedMember.start(t);
    const compare = [{ key: text('k'), target: COMPARE_TARGET[target] }];
    member.apply({ txn: { compare, success: [{ requestPut: put('k', 'replicas=2').put }] } });
    member.apply(swap('k', 'replicas=3', 2));
    // The WAL is too large to be replayed as a whole.
    for (let i = 0; i < 9; i++) member.apply(put('large', 'x'.repeat(2 ** 20)));
    member.apply(compact(member.revision));
    assert.equal((await verify(await member.directory())).verdict, 'GOOD');
    const record = keyValue.decode(member.backend.get('key', encodeRevision(3, 0))!);
    member.backend.put(
      'key',
      encodeRevision(3, 0),
      keyValue.encode({ ...record, value: text('replicas=2') }),
    );
    await member.commit();
    member.apply(put('last', 'commit'));
    assert.equal((await verify(await member.directory())).verdict, 'DAMAGED');
  });

test('finds a stale sector in a value whose entry is the first of the WAL', async (t) => {
  const [member, index] = await updated(
    t,
    'a'.repeat(800),
    'b'.repeat(512).padStart(612, 'a').padEnd(800, 'a'),
  );
  assert.equal(await verdictOf(await member.directory({ firstIndex: index })), 'PARTIAL');
});

test('does not compare a value with a similar put from before its revision', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3), put('counter', 'a long value with the number 4'), put('between'));
  const dataDir = await member.directory();
  member.apply(...puts(10), put('counter', 'a long value with the number 5'));
  const backup = join(scratch(t), 'later.db');
  writeFileSync(backup, await member.commit());
  assert.deepEqual((await recoverGraded([dataDir, backup], {}, plainContext())).losses, []);
});

test('does not take a flipped compaction mark for later writes', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5), ...puts(5), compact(4), put('more'));
  await member.commit();
  member.apply(put('last'));
  const dataDir = await member.directory();
  const bytes = readFileSync(databasePath(dataDir));
  const mark = 'finishedCompactRev';
  for (let at = bytes.indexOf(mark); at >= 0; at = bytes.indexOf(mark, at + 1))
    bytes[at + mark.length + 1]! ^= 8;
  writeFileSync(databasePath(dataDir), bytes);
  const { verdict, losses } = await recoverGraded([dataDir], {}, plainContext());
  assert.deepEqual([verdict, losses], ['CONSISTENT', []]);
});

test('names a key whose lease is missing, if nothing confirms the database', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(grant(1n), put('leased', 'v', 1n), ...puts(5));
  member.backend.delete('lease', leaseKey(1n));
  const { verdict, affected } = await recoverGraded(
    [await member.directory({ firstIndex: 7 })],
    {},
    plainContext(),
  );
  assert.deepEqual([verdict, affected[0]!.doubt], ['PARTIAL', 'missing-lease']);
});

test('takes a value that two databases hold against a third, and names the key', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('k', 'original'), ...puts(5));
  const inputs: string[] = [];
  for (const value of ['originam', 'original', 'original']) {
    member.apply(put('later', `${inputs.length}`));
    inputs.push(join(scratch(t), 'db'));
    writeFileSync(
      inputs.at(-1)!,
      (await member.commit()).toString('latin1').replaceAll('original', value),
      'latin1',
    );
  }
  const { base, affected } = await recoverGraded(inputs, {}, plainContext());
  assert.deepEqual([base.kind, base.path, affected[0]!.doubt], ['database', inputs[2], 'conflict']);
});

test('does not take a failed update for the write of a value from before the WAL', async (t) => {
  const value = 'a value that is long enough to be unique, and that ends in the digit ';
  const member = await SimulatedMember.start(t);
  member.apply(put('key', `${value}1`), put('key', `${value}2`), ...puts(5));
  const firstIndex = member.lastIndex + 1;
  member.apply(swap('key', `${value}3`, 2), put('after'));
  member.apply(compact(member.revision));
  assert.equal(await verdictOf(await member.directory({ firstIndex })), 'CONSISTENT');
});

const EARLIER_VALUES: Record<string, (count: number) => string> = {
  'a flipped bit': (count) => `count=${count}`,
  'a stale overflow page': (count) => `${'a'.repeat(5000)}${count * 11}${'b'.repeat(5000)}`,
};

for (const [name, valueAt] of Object.entries(EARLIER_VALUES))
  test(`finds a value that ${name} has turned into the previous one`, async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(put('key'));
    for (const count of [5, 6, 7]) member.apply(swap('key', valueAt(count), member.revision));
    const position = encodeRevision(member.revision, 0);
    member.apply(put('after'), compact(member.revision + 1));
    const verdict = async (): Promise<string> =>
      (await verify(await member.directory({ firstIndex: 4 }))).verdict;
    assert.equal(await verdict(), 'GOOD');
    const record = keyValue.decode(member.backend.get('key', position)!);
    member.backend.put('key', position, keyValue.encode({ ...record, value: text(valueAt(6)) }));
    assert.equal(await verdict(), 'DAMAGED');
  });

test('accepts a put that an alarm from before the WAL has refused', async (t) => {
  const member = await SimulatedMember.start(t);
  const alarm = { memberId: 1n, alarm: ALARM_TYPE.nospace };
  member.apply(put('key', 'old'), { alarm: { ...alarm, action: ALARM_ACTION.activate } });
  const firstIndex = member.lastIndex + 1;
  member.apply(put('key', 'new'), { alarm: { ...alarm, action: ALARM_ACTION.deactivate } }, put('after'));
  member.apply(compact(member.revision));
  assert.equal(await verdictOf(await member.directory({ firstIndex })), 'CONSISTENT with limits');
});

test('doubts an uncovered value if a damaged database has another copy of it', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('old', 'intact value'), ...puts(200));
  const flipped = (await member.commit()).toString('latin1').replaceAll('intact value', 'intact valud');
  const older = await member.directory({ database: Buffer.from(flipped, 'latin1'), firstIndex: 10 });
  member.apply(...puts(100));
  const database = await member.commit();
  const { records, pageSize } = mapDatabase(database);
  const { page } = records.at(-1)!;
  database.fill(0, page * pageSize, (page + 1) * pageSize);
  const newer = await member.directory({ database, firstIndex: 10 });
  const { losses } = await recoverGraded([older, newer], {}, plainContext());
  assert.match(losses.map(({ message }) => message).join(), /another copy of 1 value/);
});

for (const field of ['createRevision', 'modRevision', 'version'])
  test(`trusts a backup beside a copy of its record with an impossible ${field}`, async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(put('old', 'intact value'), ...puts(200));
    const backup = join(scratch(t), 'backup.db');
    writeFileSync(backup, sealed(await member.commit()));
    member.apply(...puts(100));
    const database = await member.commit();
    const { valueStart, valueEnd } = mapDatabase(database).records[0]!;
    const record = keyValue.decode(database.subarray(valueStart, valueEnd));
    assert.equal(record.modRevision, 2);
    database.set(keyValue.encode({ ...record, [field]: 3 }), valueStart);
    const dataDir = await member.directory({ database, firstIndex: 10 });
    const { verdict, losses } = await recoverGraded([dataDir, backup], {}, plainContext());
    assert.deepEqual(losses, []);
    assert.match(verdict, /^CONSISTENT/);
  });

test('names a key in which a backup differs from a database with damage that cannot be located', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('iban', 'DE-1000'), ...puts(300));
  const right = await member.commit();
  const wrong = Buffer.from(right);
  wrong.write('DE-9000', wrong.indexOf('DE-1000'));
  const { records } = mapDatabase(right);
  const [from, to] = [150, 290].map((at) => records[at]!.valueStart - (records[at]!.valueStart % 4096));
  const copies = {
    misplaced: Buffer.concat([
      right.subarray(0, to! + 8),
      right.subarray(from! + 8, from! + 4096),
      right.subarray(to! + 4096),
    ]),
    metaless: Buffer.from(right).fill(0, 0, 8192),
  };
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, sealed(wrong));
  for (const [name, bytes] of Object.entries(copies)) {
    const copy = join(scratch(t), `${name}.db`);
    writeFileSync(copy, bytes);
    const { verdict, affected } = await recoverGraded([backup, copy], {}, plainContext());
    const named = affected.find(({ doubt }) => doubt === 'conflict')?.examples.map(({ key }) => key);
    assert.deepEqual(
      [verdict, named?.map((key) => Buffer.from(key).toString())],
      ['PARTIAL', ['iban']],
      name,
    );
  }
});
