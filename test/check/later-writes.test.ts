import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import { findLaterWrites } from '../../src/check/later-writes.ts';
import type { SourceRecord } from '../../src/datadir/source-record.ts';
import { formatId } from '../../src/format/ids.ts';
import { put } from '../store/apply/state-machine.ts';
import { MEMBER } from '../store/database-builder.ts';
import { endOf } from '../support/member-copy.ts';
import { databasePath, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';

const complete = (count: number) => ({ count, isIncomplete: false });

/** Returns a member, and the record of a rescue from its current state. */
async function withSource(t: TestContext): Promise<[SimulatedMember, SourceRecord]> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5));
  const { term, lastIndex: index, revision } = member;
  const members = [{ id: formatId(MEMBER.id), name: MEMBER.name, peerUrls: [] }];
  return [member, { isRescue: true, members, term, index, revision, hostname: 'a', paths: [] }];
}

const find = (dataDir: string, source: SourceRecord) =>
  findLaterWrites({ memberDir: join(dataDir, 'member'), walDir: walPath(dataDir) }, source, new Pacer());

test('counts only the further entries that write, also if they are not known to be committed', async (t) => {
  const [member, source] = await withSource(t);
  member.term++;
  member.append(new Uint8Array());
  member.append({ compaction: { revision: 2n } });
  assert.deepEqual(await find(await member.directory(), source), complete(0));
  member.append(put('later'));
  member.append({ authRoleAdd: { name: 'later' } });
  assert.deepEqual(await find(await member.directory({ commit: source.index }), source), complete(2));
});

test('orders entries by term, and then by index', async (t) => {
  const [member, source] = await withSource(t);
  for (const key of ['x', 'y']) member.append(put(key));
  const dataDir = await member.directory({ commit: source.index });
  assert.deepEqual(await find(dataDir, { ...source, term: member.term + 1 }), complete(0));
  assert.deepEqual(await find(dataDir, { ...source, term: undefined }), complete(2));
  member.term++;
  member.append(put('in a later term'));
  const longer = { ...source, index: member.lastIndex + 10 };
  assert.deepEqual(await find(await member.directory({ commit: source.index }), longer), complete(1));
});

test('compares only within one history', async (t) => {
  const [member, source] = await withSource(t);
  member.apply(put('later'));
  const dataDir = await member.directory({ clusterId: 0xc1n });
  assert.deepEqual(await find(dataDir, { ...source, clusterId: 'c1' }), complete(1));
  assert.equal(await find(dataDir, { ...source, clusterId: 'c2' }), undefined);
  assert.equal(await find(dataDir, { ...source, members: [{ id: '7', name: '', peerUrls: [] }] }), undefined);
});

test('reads what damage has left, and says that the rest is unknown', async (t) => {
  const [member, source] = await withSource(t);
  member.apply(put('x'), put('y'), put('z'));
  const purged = { firstIndex: member.lastIndex };
  assert.deepEqual(await find(await member.directory(purged), source), complete(3));

  const [noDatabase, gap] = [await member.directory(), await member.directory(purged)];
  for (const dataDir of [noDatabase, gap]) writeFileSync(databasePath(dataDir), Buffer.alloc(1 << 15));
  assert.deepEqual(await find(noDatabase, source), complete(3));
  assert.deepEqual(await find(gap, source), { count: 1, isIncomplete: true });

  const noWal = await member.directory();
  for (const dataDir of [noWal, gap]) rmSync(walPath(dataDir), { recursive: true });
  assert.deepEqual(await find(noWal, source), { count: 3, isIncomplete: true });
  assert.deepEqual(await find(gap, source), { count: 0, isIncomplete: true });
});

test('knows its history by any member of the source, and a gap from one missing entry on', async (t) => {
  const [member, source] = await withSource(t);
  member.apply(put('x'), put('y', 'last value'));
  const members = [{ id: '7', name: '', peerUrls: [] }, ...source.members];
  assert.deepEqual(await find(await member.directory(), { ...source, members }), complete(2));
  for (const [distance, expected] of [
    [1, complete(2)],
    [2, { count: 1, isIncomplete: true }],
  ] as const) {
    const dataDir = await member.directory({ firstIndex: source.index + distance });
    rmSync(databasePath(dataDir));
    assert.deepEqual(await find(dataDir, source), expected);
  }
  const dataDir = await member.directory();
  const { file } = endOf(walPath(dataDir));
  writeFileSync(file, readFileSync(file, 'latin1').replace('last value', 'lost value'), 'latin1');
  assert.deepEqual(await find(dataDir, source), { count: 2, isIncomplete: true });
});
