/** A reader exits with 0 only if `recover` would vouch for what it shows. */
import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { grant, put, remove } from '../store/apply/state-machine.ts';
import { buildDatabase, MEMBER, put as record, sealed } from '../store/database-builder.ts';
import { DATABASE, Folder, PAGE, replacing } from '../support/promises.ts';
import { type Request, SimulatedMember } from '../support/simulated-member.ts';
import { ENTRY_TYPE, confChange } from '../../src/format/proto/raftpb.ts';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { NO_KEYS } from '../../src/check/agreement/subject.ts';
import type { AffectedKey, Loss } from '../../src/recovery/evidence/losses.ts';
import { Judgement, type ShownState } from '../../src/state/judgement.ts';

const OBJECT_KEY = '/registry/configmaps/shop/app';
const MARK = 'x'.repeat(PAGE);

async function copyTo(folder: Folder, directory: Promise<string>): Promise<void> {
  rmSync(folder.path('data'), { recursive: true });
  cpSync(await directory, folder.path('data'), { recursive: true });
}

/** A member of two voters, whose WAL ends in writes that it does not show to be committed. */
async function withTail(t: TestContext, ...tail: Request[]): Promise<Folder> {
  const [folder, member] = [new Folder(t), await SimulatedMember.start(t)];
  const peer = { ...MEMBER, id: 7n, name: 'peer', peerUrls: ['http://peer:2380'] };
  const addition = confChange.encode({ nodeId: peer.id, context: encodeMember(peer) });
  member.applier.apply(member.append(addition, ENTRY_TYPE.confChange));
  member.apply(grant(5n), put('k', 'old'), put('other', 'same'));
  const commit = member.lastIndex;
  for (const request of tail) member.append(request);
  await copyTo(folder, member.directory({ commit }));
  return folder;
}

test('a skipped write is a doubt for the readers of its key, and for no others', async (t) => {
  const folder = await withTail(t, put('k', 'new'));
  await folder.run('recover data', 3);
  for (const line of ['kv get data k', 'kv ls data', 'kv history data k', 'kv events data', 'hashkv data'])
    assert.match((await folder.run(line, 3)).stderr, /key "?k"?: a skipped write may have been/, line);
  for (const line of ['kv get data other', 'kv get data k --rev 3', 'hashkv data --rev 3', 'member ls data'])
    await folder.run(line);
  for (const reader of ['kv history data k', 'kv events data']) {
    await folder.run(`${reader} --to-rev 3`);
  }
  await folder.run('kv history data k --to-rev 9', 3);
  rmSync(folder.path(DATABASE));
  assert.equal((await folder.run('kv get data k', 3)).stdout, 'k\nold\n');
});

test('a skipped deletion of a range, or of a lease, is a doubt for each key that it can reach', async (t) => {
  const range = await withTail(t, remove('j', 'l'));
  await range.run('kv get data k', 3);
  await range.run('kv get data other');
  await (await withTail(t, { leaseRevoke: { id: 5n } })).run('kv get data other', 3);
  const lease = await withTail(t, grant(6n));
  await lease.run('lease ls data', 3);
  await lease.run('kv get data k');
});

/** A member whose WAL lacks a value, of which a page is zeroed. `zeroed.db` is its backup. */
async function withZeros(t: TestContext, key: string, value: string): Promise<Folder> {
  const [folder, member] = [new Folder(t), await SimulatedMember.start(t)];
  member.apply(put(key, value), put('other', '1'), put('other', '2'));
  const database = replacing(MARK, '\0'.repeat(PAGE))(await member.commit());
  await copyTo(folder, member.directory({ database, firstIndex: member.lastIndex }));
  folder.write('zeroed.db', sealed(database));
  return folder;
}

for (const [size, before] of [
  ['a small', 100],
  ['a large', 47_000],
] as const)
  test(`${size} object that zeros have overwritten is damage wherever it is shown`, async (t) => {
    const data = `${'a'.repeat(before)}${MARK}${'b'.repeat(100)}`;
    const folder = await withZeros(
      t,
      OBJECT_KEY,
      JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', data }),
    );
    for (const input of ['data', 'zeroed.db']) {
      for (const line of [`kv get ${input} ${OBJECT_KEY}`, `kv events ${input}`, `hashkv ${input}`])
        assert.match((await folder.run(line, 3)).stderr, /mvcc\.zeros/, line);
      await folder.run(`kv get ${input} other`);
    }
  });

test('a page of zeros in any other value of a member is a doubt, as in recover', async (t) => {
  const folder = await withZeros(t, 'blob', `aaa${MARK}bbb`);
  await folder.run('recover data', 3);
  await folder.run('kv get data blob', 3);
  await folder.run('kv get data other');
});

test('a backup that is cut inside its SHA-256 is damage for every reader', async (t) => {
  const folder = new Folder(t);
  folder.change('backup.db', (bytes) => bytes.subarray(0, -10));
  for (const command of ['kv ls', 'kv events', 'hashkv', 'du', 'status', 'member ls'])
    assert.match((await folder.run(`${command} backup.db`, 3)).stderr, /SHA-256/, command);
});

test('a file without a SHA-256 that lacks a revision is damage', async (t) => {
  const folder = new Folder(t);
  folder.write('stale.db', buildDatabase({ records: [record(2, 'a'), record(4, 'b')] }));
  for (const line of ['kv get stale.db a', 'kv history stale.db a', 'hashkv stale.db'])
    assert.match((await folder.run(line, 3)).stderr, /revision 3 is missing/, line);
});

test('the result of a partial recovery is in doubt', async (t) => {
  const folder = await withTail(t, put('k', 'new'));
  await folder.run('recover data -o partial.db', 3);
  assert.match((await folder.run('kv get partial.db k', 3)).stderr, /partial recovery/);
  await folder.run('du partial.db');
});

test('a skipped deletion without an end is a doubt for every later key', async (t) => {
  const folder = await withTail(t, { deleteRange: { key: Buffer.from('l'), rangeEnd: Uint8Array.of(0) } });
  await folder.run('kv get data other', 3);
  await folder.run('kv get data k');
});

const span = (from: string, to: string): ShownState => ({
  part: { from: Buffer.from(from), to: Buffer.from(to) },
});

test('a doubt on a key concerns the readers that can show it', () => {
  const key: AffectedKey = { key: Buffer.from('c'), doubt: 'conflict', revision: 5 };
  const range = { ...key, rangeEnd: Buffer.from('e') };
  const rows: Array<[AffectedKey, ShownState, boolean]> = [
    [key, {}, true],
    [key, { part: NO_KEYS }, false],
    [key, { revision: 5 }, true],
    [key, { revision: 4 }, false],
    [{ ...key, doubt: 'not-applied' }, { revision: 9 }, false],
    [key, { isShown: (name) => name !== 'c' }, false],
    [key, span('c', 'd'), true],
    [key, span('a', 'c'), false],
    [range, span('a', 'c'), false],
    [range, span('a', 'ca'), true],
    [range, span('d', 'z'), true],
    [range, span('e', 'z'), false],
  ];
  for (const [i, [affected, shown, expected]] of rows.entries())
    assert.equal(
      new Judgement({ losses: [], keys: [affected] }, 'db').listFindings(shown).length,
      Number(expected),
      `row ${i}`,
    );
});

test('a loss concerns the readers of its buckets', () => {
  const readers: ShownState[] = [{}, span('a', 'b'), { part: NO_KEYS }];
  const rows: Array<[Loss['kind'], number[]]> = [
    ['bucket', [1, 0, 1]],
    ['values', [1, 1, 0]],
    ['entries', [1, 1, 1]],
  ];
  for (const [kind, expected] of rows) {
    const judgement = new Judgement({ losses: [{ kind, message: 'lost' }], keys: [] }, 'db');
    assert.deepEqual(
      readers.map((shown) => judgement.listFindings(shown).length),
      expected,
      kind,
    );
  }
});
