/** Inputs on which `recover` has once claimed too much, or has left data behind. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { readDatabaseSchema } from '../../../src/datadir/schema-reader.ts';
import { createBundle } from '../../../src/commands/bundle/bundle.ts';
import type { RecoveryRequest } from '../../../src/recovery/recover.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { filesIn } from '../../check/directories.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { mapSegment } from '../../fuzz/log-map.ts';
import { put, remove } from '../../store/apply/state-machine.ts';
import { MEMBER, sealed, text } from '../../store/database-builder.ts';
import { type GradedReport, recoverGraded } from '../../support/graded-recovery.ts';
import { liveAt, readLost, versionsIn } from '../../support/recovery-truth.ts';
import { needs } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import {
  databasePath,
  type Request,
  SimulatedMember,
  UNSYNCED_DISK,
  walPath,
} from '../../support/simulated-member.ts';
import { compact, puts, swap } from '../../support/workloads.ts';

const PAGE_SIZE = 4096;

interface Outcome extends GradedReport {
  output: string;
  /** The value of each live key. */
  values: Map<string, string>;
  /** The keys in the list of losses. */
  named: string[];
}

async function run(t: TestContext, inputs: string[], options: RecoveryRequest = {}): Promise<Outcome> {
  const folder = scratch(t);
  const [output, lost] = [join(folder, 'rescued.db'), join(folder, 'lost.jsonl')];
  const report = await recoverGraded(
    inputs,
    { ...options, output, lost },
    plainContext({ disk: UNSYNCED_DISK }),
  );
  const live = liveAt(versionsIn(readFileSync(output)));
  const values = new Map(Array.from(live, ([key, { value }]) => [key, value!]));
  return { ...report, output, values, named: readLost(lost).flatMap(({ key }) => key ?? []) };
}

async function memberWith(t: TestContext, ...requests: Request[]): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  member.apply(...requests);
  return member;
}

/** Returns puts whose values fill several leaves. */
const largePuts = (count: number, prefix = 'k'): Request[] =>
  Array.from({ length: count }, (_, i) => put(`${prefix}${i}`, `${prefix}${i}-`.padEnd(300, 'x')));

function fileOf(t: TestContext, bytes: Uint8Array): string {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, bytes);
  return path;
}

const backupOf = async (member: SimulatedMember): Promise<Buffer> =>
  Buffer.from(sealed(await member.commit()));
const zeroPage = (bytes: Buffer, page: number): Buffer =>
  bytes.fill(0, page * PAGE_SIZE, (page + 1) * PAGE_SIZE);
const leafOf = (bytes: Buffer, revision: number): number =>
  mapDatabase(bytes).records.find(({ main }) => main === revision)!.page;

/** Changes the last segment of a directory. */
function changeWal(dataDir: string, change: (bytes: Buffer) => void): string {
  const path = filesIn(walPath(dataDir)).paths.toSorted().at(-1)!;
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes);
  return dataDir;
}

function flip(bytes: Buffer, found: string): Buffer {
  for (let at = bytes.indexOf(found); at >= 0; at = bytes.indexOf(found, at + 1)) bytes[at]! ^= 1;
  return bytes;
}

function withoutDatabase(dataDir: string): string {
  rmSync(databasePath(dataDir));
  return dataDir;
}

function addVoter(member: SimulatedMember, id: bigint): void {
  const context = encodeMember({ ...MEMBER, id, peerUrls: [`http://10.0.0.${id % 200n}:2380`] });
  member.applier.apply(member.append(confChange.encode({ nodeId: id, context }), ENTRY_TYPE.confChange));
}

test('does not let a copy confirm an altered backup', async (t) => {
  const altered = flip(await backupOf(await memberWith(t, put('account', 'balance'))), 'balance');
  const { verdict, losses } = await run(t, [fileOf(t, altered), fileOf(t, altered)]);
  assert.equal(verdict, 'PARTIAL');
  assert.match(losses.at(-1)!.message, /any key may be wrong or missing/);
});

test('does not use a backup from before the member has joined', async (t) => {
  const member = await memberWith(t, ...puts(5));
  const old = fileOf(t, await backupOf(member));
  const newcomer = await SimulatedMember.open(t, 7n, await member.commit());
  while (newcomer.lastIndex < member.lastIndex) newcomer.append(new Uint8Array());
  addVoter(newcomer, 7n);
  newcomer.applier.apply(
    newcomer.append(confChange.encode({ type: 1, nodeId: MEMBER.id }), ENTRY_TYPE.confChange),
  );
  newcomer.apply(...largePuts(5, 'n'));
  const recent = fileOf(t, await backupOf(newcomer));
  newcomer.apply(put('last', 'write'));
  const { verdict, values } = await run(t, [
    withoutDatabase(await newcomer.directory({ firstIndex: 12 })),
    old,
    recent,
  ]);
  assert.deepEqual([verdict, values.size], ['CONSISTENT', 11]);
});

test('prefers a value that the WAL confirms to that of a backup with a good SHA-256', async (t) => {
  const member = await memberWith(t, ...puts(5), put('account', 'balance'), ...largePuts(5, 'n'));
  const backup = fileOf(t, sealed(flip(await member.commit(), 'balance')));
  const { verdict, values } = await run(t, [backup, await member.directory()]);
  assert.deepEqual([verdict, values.get('account')], ['CONSISTENT', 'balance']);
});

test('does not take the last update of a terminating object for its deletion', async (t) => {
  const namespace = (phase: string, deletionTimestamp?: string): Request =>
    put(
      '/registry/namespaces/shop',
      JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { deletionTimestamp }, phase }),
    );
  const time = '2026-01-01T00:00:00Z';
  const member = await memberWith(
    t,
    namespace('Active'),
    ...puts(5),
    namespace('Terminating', time),
    remove('k', 'l'),
    namespace('Stuck', time),
  );
  const whole = fileOf(t, await backupOf(member));
  member.apply(put('later', 'write'), compact(member.revision + 1));
  const until = { deletedKey: '/registry/namespaces/shop' };
  const { revision, values } = await run(t, [whole, fileOf(t, await backupOf(member))], { until });
  assert.deepEqual([revision, values.size], [7, 6]);
});

test('keeps a change without a revision from a newer, damaged file', async (t) => {
  const member = await memberWith(t, ...largePuts(60));
  const older = fileOf(t, await backupOf(member));
  member.apply({ authRoleAdd: { name: 'later-role' } });
  const newer = await backupOf(member);
  const { verdict, output } = await run(t, [older, fileOf(t, zeroPage(newer, leafOf(newer, 30)))]);
  assert.deepEqual([verdict, readFileSync(output).includes('later-role')], ['PARTIAL', true]);
});

test('is only CONSISTENT with the WAL of a minority', async (t) => {
  const member = await memberWith(t, ...puts(3));
  for (const id of [7n, 8n]) addVoter(member, id);
  const { verdict, limits } = await run(t, [await member.directory()]);
  assert.deepEqual([verdict, limits], ['CONSISTENT with limits', ['the other voters may have later writes']]);
});

test('does not count the WAL of a member that never had a leader', async (t) => {
  const member = await memberWith(t, ...puts(3));
  for (const id of [7n, 8n]) addVoter(member, id);
  const recreated = await SimulatedMember.open(t, 7n);
  const wal = walPath(await recreated.directory({ clusterId: MEMBER.id + 1n }));
  assert.equal((await run(t, [await member.directory(), wal])).verdict, 'CONSISTENT with limits');
});

test('scans a newer backup without meta pages, although an old directory is whole', async (t) => {
  const member = await memberWith(t, ...puts(5));
  const old = await member.directory();
  member.apply(...largePuts(60, 'n'));
  const { verdict, values } = await run(t, [
    old,
    fileOf(t, (await backupOf(member)).fill(0, 0, 2 * PAGE_SIZE)),
  ]);
  assert.deepEqual([verdict, values.size], ['PARTIAL', 65]);
});

test('applies the conditional writes behind a gap as their clients saw them', async (t) => {
  const member = await memberWith(
    t,
    swap('a', 'first', 0),
    swap('a', 'in-the-gap', 2),
    put('b', 'in-the-gap'),
  );
  member.apply(
    swap('a', 'seen', 3),
    swap('a', 'stale', 3),
    swap('c', 'new', 0),
    swap('c', 'updated', 6),
    swap('c', 'stale', 6),
  );
  const dataDir = changeWal(withoutDatabase(await member.directory()), (bytes) => flip(bytes, 'in-the-gap'));
  const { verdict, values, revision, output } = await run(t, [dataDir]);
  assert.deepEqual([verdict, Object.fromEntries(values)], ['PARTIAL', { a: 'seen', c: 'updated' }]);
  assert.ok(revision > member.revision, `revision ${revision} is not above that of the cluster`);
  assert.equal((await verify(output)).origin?.isLossy, true);
});

describe('applies lost writes to a salvaged database that has', () => {
  const enable: Request[] = [
    { authUserAdd: { name: 'root', options: { noPassword: true } } },
    { authUserGrantRole: { user: 'root', role: 'root' } },
    { authEnable: {} },
  ];
  const alarm = { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.nospace };
  const cases: Record<string, [before: Request[], after: Request[]]> = {
    'a later alarm': [[], [{ alarm }]],
    'authentication since later': [[], enable],
    'a later auth revision': [enable, [{ authRoleAdd: { name: 'r' } }]],
  };
  for (const [name, [before, after]] of Object.entries(cases)) {
    test(name, async (t) => {
      const member = await memberWith(t);
      const { users } = member.applier;
      for (const request of [...before, ...largePuts(40), ...after]) {
        const signature = users.isEnabled && { username: 'root', authRevision: users.revision };
        member.apply({ ...request, header: { id: 1n, ...signature } });
      }
      const bytes = await member.commit();
      const database = zeroPage(bytes, leafOf(bytes, member.revision));
      const dataDir = changeWal(await member.directory({ database }), (wal) => flip(wal, 'k38-'));
      const { verdict, values, output } = await run(t, [dataDir]);
      assert.deepEqual([verdict, values.size, values.has('k38')], ['PARTIAL', 39, false]);
      const { alarms, isAuthEnabled } = readDatabaseSchema(output);
      assert.deepEqual([alarms, isAuthEnabled], [member.applier.alarms(), users.isEnabled]);
    });
  }
});

test('ranks a result with losses below an older backup that fills them', async (t) => {
  const member = await memberWith(t, ...largePuts(40));
  const older = fileOf(t, await backupOf(member));
  member.apply(...largePuts(20, 'n'));
  const newer = await backupOf(member);
  const damaged = fileOf(t, zeroPage(newer, leafOf(newer, 10)));
  const first = await run(t, [damaged]);
  assert.ok(first.values.size < 60);
  assert.equal((await run(t, [first.output])).verdict, 'PARTIAL');
  assert.equal((await run(t, [first.output, damaged, older])).values.size, 60);
});

test('applies or names every intact entry whose records are lost', async (t) => {
  const member = await memberWith(t, ...largePuts(40));
  const database = await member.commit();
  for (const page of new Set([30, 35, 41].map((revision) => leafOf(database, revision))))
    zeroPage(database, page);
  const dataDir = changeWal(await member.directory({ database, firstIndex: 10 }), (bytes) =>
    flip(bytes, 'k35-'),
  );
  const { verdict, values } = await run(t, [dataDir]);
  assert.deepEqual([verdict, values.size, values.has('k35')], ['PARTIAL', 39, false]);
});

test('scans the pages if the root of bucket key holds an earlier leaf', async (t) => {
  const member = await memberWith(t, ...largePuts(100), compact(90), ...largePuts(5, 'n'));
  const database = await member.commit();
  const leaf = leafOf(database, 5);
  const root = mapDatabase(database).parents.get(leaf)!;
  database.copy(database, root * PAGE_SIZE + 8, leaf * PAGE_SIZE + 8, (leaf + 1) * PAGE_SIZE);
  const { verdict, values } = await run(t, [await member.directory({ database, firstIndex: 95 })]);
  assert.deepEqual([verdict, values.size], ['PARTIAL', 105]);
  assert.equal((await run(t, [fileOf(t, database)])).values.size, 105);
});

test('does not apply the WAL records inside a value', async (t) => {
  const forger = await memberWith(t, put('guest/a', 'x'), put('admin', 'forged'), put('after', 'forged'));
  const segment = readFileSync(filesIn(walPath(await forger.directory())).paths[0]!);
  const { frames, end } = mapSegment(segment);
  const records = segment.subarray(
    frames.findLast((at) => at < segment.indexOf('admin')),
    end,
  );
  // One of the paddings aligns the records as in a segment.
  for (let padding = 0; padding < 8; padding++) {
    const value = Buffer.concat([Buffer.alloc(padding, 1), records]);
    const member = await memberWith(t, { put: { key: text('guest/a'), value } }, put('real', 'write'));
    const dataDir = changeWal(withoutDatabase(await member.directory()), (bytes) => {
      const start = mapSegment(bytes).frames.findLast((at) => at < bytes.indexOf('guest/a'))!;
      bytes[start + 3]! ^= 0x40;
    });
    const { verdict, values } = await run(t, [dataDir]);
    assert.deepEqual([verdict, values.has('admin'), values.has('real')], ['PARTIAL', false, true]);
  }
});

test('does not take a zeroed end of the WAL for a torn write if the database is damaged', async (t) => {
  const member = await memberWith(t, ...largePuts(40));
  const database = (await member.commit()).fill(0, 0, 2 * PAGE_SIZE);
  const dataDir = changeWal(await member.directory({ database }), (bytes) => bytes.fill(0, PAGE_SIZE));
  assert.equal((await run(t, [dataDir])).values.size, 40);
  assert.equal((await run(t, [withoutDatabase(dataDir)])).verdict, 'PARTIAL');
});

test('repairs a zeroed page inside an old value from the WAL, or names the key', async (t) => {
  const large = 'large'.repeat(4000);
  const member = await memberWith(t, put('large', large), ...puts(5), compact(6));
  const database = await member.commit();
  const { valueStart } = mapDatabase(database).records.find(({ main }) => main === 2)!;
  zeroPage(database, Math.floor(valueStart / PAGE_SIZE) + 2);
  assert.equal((await run(t, [await member.directory({ database })])).values.get('large'), large);
  const { verdict, named } = await run(t, [fileOf(t, database)]);
  assert.deepEqual([verdict, named], ['PARTIAL', ['large']]);
});

test('does not go back past a change of the users or roles without a loss', async (t) => {
  const member = await memberWith(t, ...puts(5), { authRoleAdd: { name: 'role' } }, ...largePuts(5, 'n'));
  const inputs = [await member.directory({ firstIndex: 4 })];
  assert.equal((await run(t, inputs, { until: { revision: 4 } })).losses[0]!.kind, 'bucket');
  assert.equal((await run(t, inputs, { until: { revision: 8 } })).verdict, 'CONSISTENT');
});

test('takes a folder of backups, and sets aside a file that cannot be read', async (t) => {
  const member = await memberWith(t, ...puts(5));
  const folder = join(scratch(t), 'backups');
  mkdirSync(folder);
  copyFileSync(fileOf(t, await backupOf(member)), join(folder, 'monday.db'));
  writeFileSync(join(folder, 'tuesday.db.gpg'), '-----BEGIN PGP MESSAGE-----\n');
  member.apply(put('last', 'write'));
  const { verdict, limits, values } = await run(t, [
    withoutDatabase(await member.directory({ firstIndex: 5 })),
    folder,
  ]);
  assert.deepEqual([verdict, values.size], ['CONSISTENT with limits', 6]);
  assert.match(limits.join(), /tuesday.db.gpg/);
});

test('compares the users with those of a backup at the same auth revision', async (t) => {
  const member = await memberWith(t, { authRoleAdd: { name: 'operators' } }, ...puts(5));
  const backup = fileOf(t, await backupOf(member));
  member.apply(put('later', 'write'));
  const dataDir = await member.directory({
    database: flip(await member.commit(), 'operators'),
    firstIndex: 6,
  });
  assert.match((await run(t, [dataDir, backup])).losses[0]!.message, /has other users or roles/);
});

test('does not count the end of a voter that a later learner shows to be an old copy', async (t) => {
  const voter = await memberWith(t, ...puts(3));
  const old = await voter.directory();
  const learner = await SimulatedMember.open(t, 7n, await voter.commit());
  while (learner.lastIndex < voter.lastIndex) learner.append(new Uint8Array());
  const context = encodeMember({ ...MEMBER, id: 7n, peerUrls: ['http://10.0.0.7:2380'], isLearner: true });
  learner.applier.apply(
    learner.append(confChange.encode({ type: 3, nodeId: 7n, context }), ENTRY_TYPE.confChange),
  );
  learner.apply(put('later', 'write'));
  const dataDir = await learner.directory({ firstIndex: voter.lastIndex + 1, clusterId: MEMBER.id + 1n });
  const { verdict, limits } = await run(t, [old, dataDir]);
  assert.equal(verdict, 'CONSISTENT with limits');
  assert.match(limits.join(), /old copies/);
});

test('does not apply a transaction on which etcd panics', async (t) => {
  const success = [
    { requestDeleteRange: remove('a', '\0').deleteRange },
    { requestPut: { key: text('a'), ignoreValue: true } },
  ];
  const member = await memberWith(t, put('a', '1'), put('b', '1'));
  member.append({ txn: { success } });
  assert.deepEqual(Object.fromEntries((await run(t, [await member.directory()])).values), { a: '1', b: '1' });
});

test('names a value below the compaction that differs from its conditional write', async (t) => {
  const member = await memberWith(
    t,
    ...puts(3),
    swap('before', 'unique', 0),
    swap('pod', 'running', 0),
    put('after', 'other'),
    compact(7),
  );
  const dataDir = await member.directory({ database: flip(await member.commit(), 'running'), firstIndex: 6 });
  const { verdict, named } = await run(t, [dataDir]);
  assert.deepEqual([verdict, named], ['PARTIAL', ['pod']]);
});

test('names a key below the compaction that the WAL has deleted', async (t) => {
  const member = await memberWith(t, ...puts(5));
  member.misapply(remove('k3'), put('other', 'write'));
  member.apply(put('other', 'again'), compact(8));
  const { verdict, named } = await run(t, [await member.directory({ firstIndex: 4 })]);
  assert.deepEqual([verdict, named], ['PARTIAL', ['k3']]);
});

test('does not take an empty last segment for a clean end', async (t) => {
  const dataDir = withoutDatabase(await (await memberWith(t, ...puts(10))).directory({ cuts: [8] }));
  assert.equal((await run(t, [changeWal(dataDir, (bytes) => bytes.fill(0))])).verdict, 'PARTIAL');
});

test('does not trust an altered backup whose SHA-256 is cut off', async (t) => {
  const altered = flip(await backupOf(await memberWith(t, put('account', 'balance'))), 'balance');
  for (const files of [[altered.subarray(0, -10)], [altered.subarray(0, -32), altered]])
    assert.equal(
      (
        await run(
          t,
          files.map((bytes) => fileOf(t, bytes)),
        )
      ).verdict,
      'PARTIAL',
    );
});

test('reports a role that the WAL has deleted', async (t) => {
  const member = await memberWith(t, ...puts(3), { authRoleAdd: { name: 'fired' } });
  member.misapply({ authRoleDelete: { role: 'fired' } });
  const { losses } = await run(t, [await member.directory({ firstIndex: 4 })]);
  assert.match(losses[1]!.message, /role "fired" contradicts entry 7/);
});

test('includes the role that was added just before a deletion', async (t) => {
  const member = await memberWith(t, put('k'), { authRoleAdd: { name: 'r' } }, remove('k'));
  const { verdict, replay } = await recoverGraded(
    [await member.directory()],
    { until: { deletedKey: 'k' } },
    plainContext(),
  );
  assert.deepEqual([verdict, replay?.to], ['CONSISTENT', member.lastIndex - 1]);
});

test('sets aside a wiped directory and a dangling link', async (t) => {
  const dataDir = await (await memberWith(t, put('k'))).directory();
  const [wiped, backups] = [scratch(t), scratch(t)];
  symlinkSync('nowhere', join(backups, 'latest.db'));
  for (const bad of [wiped, backups]) {
    const { verdict, limits } = await recoverGraded([dataDir, bad], {}, plainContext());
    assert.equal(verdict, 'CONSISTENT with limits');
    assert.match(limits.join(), /is unreadable/);
  }
  await assert.rejects(recoverGraded([wiped], {}, plainContext()), { code: 'kind.unknown' });
});

test('prefers a backup of a later term to the tail that it has replaced', async (t) => {
  const [leader, other] = [await memberWith(t, ...puts(3)), await memberWith(t, ...puts(3))];
  const context = encodeMember({ ...MEMBER, id: 7n, peerUrls: ['http://10.0.0.7:2380'] });
  for (const member of [leader, other])
    member.applier.apply(member.append(confChange.encode({ nodeId: 7n, context }), ENTRY_TYPE.confChange));
  const [database, commit] = [await leader.commit(), leader.lastIndex];
  leader.apply(put('ghost1'), put('ghost2'));
  other.term++;
  other.apply({ authRoleList: {} }, { authRoleList: {} }, put('real'));
  const inputs = [await leader.directory({ database, commit }), fileOf(t, await backupOf(other))];
  const { verdict, values } = await run(t, inputs, { keepTail: true });
  assert.deepEqual(
    [verdict, values.has('real'), values.has('ghost1')],
    ['CONSISTENT with limits', true, false],
  );
});

test('applies the committed entries although the term of the database is too high', async (t) => {
  const member = await memberWith(t, ...puts(5));
  member.backend.put('meta', text('term'), encodeIndex(6));
  const database = await member.commit();
  member.apply(put('acknowledged'));
  const { verdict, values } = await run(t, [await member.directory({ database, firstIndex: 4 })]);
  assert.deepEqual([verdict, values.has('acknowledged')], ['PARTIAL', true]);
});

test('doubts a backup of a later term that has fewer entries', async (t) => {
  const [old, forced] = [await memberWith(t, ...puts(3)), await memberWith(t, ...puts(3))];
  old.apply(...['a', 'b', 'c'].map((name) => ({ authRoleAdd: { name } })));
  forced.term++;
  forced.apply({ authRoleAdd: { name: 'new' } });
  const backup = fileOf(t, await backupOf(forced));
  for (const other of [fileOf(t, await backupOf(old)), await old.directory({ firstIndex: 4 })])
    assert.equal((await run(t, [other, backup])).verdict, 'PARTIAL');
});

test('applies no entry twice before a gap in the WAL', async (t) => {
  const create = (key: string): Request => ({
    txn: { ...swap(key, 'v', 0).txn, failure: [{ requestPut: put(`twice ${key}`).put }] },
  });
  const member = await memberWith(t, ...puts(3), create('a'), create('b'), put('last', 'in the database'));
  member.backend.put('meta', text('consistent_index'), encodeIndex(member.lastIndex - 3));
  const database = await member.commit();
  member.apply(put('x'), put('lost'), put('y'), put('z'));
  const dataDir = await member.directory({ database, firstIndex: 4, cuts: [10, 11] });
  rmSync(join(walPath(dataDir), readdirSync(walPath(dataDir)).sort()[1]!));
  const { values } = await run(t, [dataDir]);
  assert.deepEqual(
    [...values.keys()].filter((key) => key.startsWith('twice')),
    [],
  );
});

test('does not claim the end beside a data directory that lies among the backups', async (t) => {
  const member = await memberWith(t, put('k'));
  const folder = dirname(fileOf(t, await backupOf(member)));
  mkdirSync(join(folder, 'current', 'member'), { recursive: true });
  const { verdict, limits } = await run(t, [await member.directory(), folder]);
  assert.equal(verdict, 'CONSISTENT with limits');
  assert.match(limits.join(), /current may hold data of etcd/);
});

test('doubts a backup with fewer entries than revisions that has another lease', async (t) => {
  const member = await memberWith(t, ...puts(20));
  const before = fileOf(t, await backupOf(member));
  member.apply({ leaseGrant: { id: 5n, ttl: 600n } });
  member.backend.put('meta', text('consistent_index'), encodeIndex(5));
  assert.equal((await run(t, [before, fileOf(t, await backupOf(member))])).verdict, 'PARTIAL');
});

test('applies the entries that a consistent index in a later term would skip', async (t) => {
  const member = await memberWith(t, ...puts(5));
  member.backend.put('meta', text('consistent_index'), encodeIndex(member.lastIndex + 2));
  const database = await member.commit();
  member.term++;
  member.apply(put('a'), put('b'), put('c'));
  const { values } = await run(t, [await member.directory({ database, firstIndex: 4 })]);
  assert.deepEqual([...values.keys()].filter((key) => key.length === 1).sort(), ['a', 'b', 'c']);
});

test('names the committed writes that etcd has dropped in a repair of the WAL', async (t) => {
  const [before, after] = [await memberWith(t, ...puts(3)), await memberWith(t, ...puts(3))];
  before.apply(put('dropped'));
  after.term++;
  after.apply(put('later'));
  const dataDir = await after.directory();
  const segmentOf = (directory: string): string => filesIn(walPath(directory)).paths[0]!;
  const copy = `${segmentOf(dataDir)}.broken`;
  copyFileSync(segmentOf(await before.directory({ commit: before.lastIndex - 1 })), copy);
  assert.equal((await run(t, [dataDir])).verdict, 'CONSISTENT');
  copyFileSync(segmentOf(await before.directory()), copy);
  const { verdict, named } = await run(t, [dataDir]);
  assert.deepEqual([verdict, named], ['PARTIAL', ['dropped']]);
  const file = join(scratch(t), 'member.tar.gz');
  await createBundle(
    { paths: [dataDir], to: { file }, container: 'tar.gz', madeWith: 'test' },
    plainContext(),
  );
  assert.deepEqual((await run(t, [file])).named, ['dropped']);
});

test('has a limit beside a backup that a folder holds under a skipped name', async (t) => {
  const member = await memberWith(t, ...puts(3));
  const dataDir = await member.directory();
  for (const name of ['later.db.part', '2026/12/later.db']) {
    const folder = dirname(fileOf(t, await backupOf(member)));
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), await backupOf(member));
    assert.equal((await run(t, [dataDir, folder])).verdict, 'CONSISTENT with limits', name);
  }
});

test('names the damaged key that has replaced a missing one', async (t) => {
  const member = await memberWith(t, put('other'), put('pod'), put('last'), compact(4));
  const position = encodeRevision(3, 0);
  const record = keyValue.decode(member.backend.get('key', position)!);
  member.backend.put('key', position, keyValue.encode({ ...record, key: text('xod') }));
  await member.commit();
  member.apply({ authUserList: {} });
  const { affected } = await recoverGraded([await member.directory({ firstIndex: 4 })], {}, plainContext());
  const named = affected.flatMap(({ examples }) => examples.map(({ key }) => Buffer.from(key).toString()));
  assert.ok(named.includes('xod'), named.join());
});

test('rebuilds a lost leaf below the compaction from the first entries of a purged WAL', async (t) => {
  const member = await memberWith(t, ...largePuts(60), compact(61));
  const database = await member.commit();
  const leaf = leafOf(database, 30);
  const first = mapDatabase(database).records.find(({ page }) => page === leaf)!.main;
  const dataDir = await member.directory({ database: zeroPage(database, leaf), firstIndex: first });
  assert.equal((await run(t, [dataDir])).values.size, 60);
});

test('sets aside a pipe in a folder of backups', needs('mkfifo'), async (t) => {
  const member = await memberWith(t, ...puts(3));
  const folder = dirname(fileOf(t, await backupOf(member)));
  execFileSync('mkfifo', [join(folder, 'pipe')]);
  assert.match((await run(t, [await member.directory(), folder])).warnings.join(), /pipe is unreadable/);
});
