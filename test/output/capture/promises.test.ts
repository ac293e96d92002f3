/** The promises of reading a running member. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { lockExclusive, TMPFS_MAGIC } from '../../../src/base/fs/lock.ts';
import { plainContext } from '../../../src/context.ts';
import { statusResponse } from '../../../src/format/proto/maintenance-service.ts';
import { verify } from '../../../src/check/verify.ts';
import { openInput } from '../../../src/input/input.ts';
import { assertRoomForCopy } from '../../../src/output/capture/capture.ts';
import { fetchSnapshot } from '../../../src/output/capture/fetch.ts';
import { fetchFromMember } from '../../../src/output/capture/member-backup.ts';
import { openRunningCopy } from '../../../src/output/capture/running-copy.ts';
import { buildDatabase, compactedAt, put, sealed } from '../../store/database-builder.ts';
import { NEVER_MS } from '../../support/fake-time.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import { Folder } from '../../support/promises.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, SimulatedMember, UNSYNCED_DISK, walPath } from '../../support/simulated-member.ts';
import { sendBackup, startSnapshotServer } from '../../support/snapshot-server.ts';
import { puts } from '../../support/workloads.ts';

const MEMBER_ID = 7n;
const OWN = { records: [put(2, 'a'), put(3, 'b')], txid: 10n };

async function serve(t: TestContext, database: Uint8Array, memberId = MEMBER_ID): Promise<string> {
  const { server, endpoint } = await startSnapshotServer(
    (stream) => sendBackup(stream, { database, digest: sealed(database).subarray(-32) }),
    { '/etcdserverpb.Maintenance/Status': () => statusResponse.encode({ header: { memberId } }) },
  );
  t.after(() => server.close(0));
  return endpoint;
}

async function fetchFrom(t: TestContext, ...[endpoint = '', ...fallbacks]: string[]): Promise<Buffer> {
  const paths = { database: join(scratch(t), 'db'), target: join(scratch(t), 'copy') };
  fs.writeFileSync(paths.database, buildDatabase(OWN));
  const server = { endpoint, fallbacks, memberId: MEMBER_ID, dialTimeoutMs: NEVER_MS };
  await fetchFromMember(server, paths, plainContext());
  return fs.readFileSync(paths.target);
}

const STRANGERS: ReadonlyArray<[what: string, database: Parameters<typeof buildDatabase>[0], id?: bigint]> = [
  ['another id', OWN, 8n],
  ['the same id and an earlier commit', { ...OWN, txid: 8n }],
  ['the same id and a later commit', { ...OWN, txid: 12n }],
  ['the same id and another last write', { ...OWN, records: [put(2, 'a'), put(3, 'c')] }],
  ['the same id and without the last write', { ...OWN, records: [put(2, 'a')] }],
  [
    'the same id and a compaction just before the missing write',
    { ...OWN, records: [put(2, 'a')], buckets: { meta: compactedAt({ scheduled: 2, finished: 2 }) } },
  ],
];

for (const [what, database, id] of STRANGERS)
  test(`takes no backup from a member with ${what}`, async (t) => {
    const stranger = await serve(t, buildDatabase(database), id);
    await assert.rejects(fetchFrom(t, stranger), { code: 'bundle.member' });
    const own = buildDatabase(OWN);
    assert.ok((await fetchFrom(t, stranger, await serve(t, own))).equals(own));
  });

test('takes a backup in which a compaction has dropped the last write', async (t) => {
  const meta = compactedAt({ scheduled: 3, finished: 3 });
  const compacted = buildDatabase({ ...OWN, records: [put(2, 'a')], buckets: { meta } });
  assert.ok((await fetchFrom(t, await serve(t, compacted))).equals(compacted));
});

/** Makes every file system report this type and these free bytes. */
function limitRoom(t: TestContext, type: number, freeBytes: number): void {
  t.mock.method(fs, 'statfsSync', () => ({ type, bsize: 1, bavail: freeBytes }));
  t.mock.method(process, 'availableMemory', () => 1000);
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

const EXT4_MAGIC = 0xef53;
const ROOMS: ReadonlyArray<[what: string, type: number, freeBytes: number, exitCode: number]> = [
  ['a full disk', EXT4_MAGIC, 1000, 1],
  ['a large tmpfs on a host without free memory', TMPFS_MAGIC, 2 ** 40, 1],
  ['a large disk on such a host', EXT4_MAGIC, 2 ** 40, 0],
];

for (const [what, type, freeBytes, exitCode] of ROOMS)
  test(`a copy to ${what} exits with ${exitCode}, and an idle member is read`, NEEDS_LOCKS, async (t) => {
    const folder = new Folder(t);
    await folder.lock();
    limitRoom(t, type, freeBytes);
    const { stdout } = await folder.runKeeping('recover data --json', { exitCode });
    assert.equal(stdout.includes('"code":"io.no-space"'), exitCode === 1);
    await folder.runKeeping('du data');
  });

for (const command of ['save', 'recover'])
  test(`${command} takes the writes in the WAL of a running member, and warns`, NEEDS_LOCKS, async (t) => {
    const folder = new Folder(t);
    folder.useLaggingMember();
    await folder.run(`${command} data -o stopped.db`);
    await folder.lock();
    const { stderr } = await folder.runKeeping(`${command} data -o new.db`, { outputs: ['new.db'] });
    assert.match(stderr, /etcd is running on data, so the result lacks the writes from now on/);
    assert.deepEqual(folder.buckets('new.db')['key'], folder.buckets('stopped.db')['key']);
  });

test('the copy of the WAL leaves out the entries that arrive during the copy', NEEDS_LOCKS, async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  const [database, dataDir] = [await member.commit(), await member.directory()];
  member.apply(...puts(10));
  const later = await member.directory({ database, commit: 15, cuts: [18] });
  using _ = await lockExclusive(databasePath(dataDir), { timeoutMs: 0 });
  const create: typeof UNSYNCED_DISK.create = (path, mode) => {
    if (path.endsWith('db')) fs.cpSync(walPath(later), walPath(dataDir), { recursive: true });
    return UNSYNCED_DISK.create(path, mode);
  };
  using input = await openInput(dataDir, {}, plainContext({ disk: { ...UNSYNCED_DISK, create } }));
  using copy = await openRunningCopy(input, { hasDatabase: true });
  const { verdict, facts } = await verify(copy.path);
  assert.deepEqual([verdict, facts.consistentIndex, facts.logLastIndex], ['GOOD', 12, 12]);
});

test('the copy has every segment, and the raft snapshot at its last entry', NEEDS_LOCKS, async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  const dataDir = await member.directory({ cuts: [5, 12] });
  await member.sendSnapshot(dataDir);
  using _ = await lockExclusive(databasePath(dataDir), { timeoutMs: 0 });
  using input = await openInput(dataDir, {}, plainContext({ disk: UNSYNCED_DISK }));
  using copy = await openRunningCopy(input, { hasDatabase: true });
  const listAll = (path: string): string[] =>
    fs.readdirSync(path, { recursive: true, encoding: 'utf8' }).sort();
  assert.deepEqual(listAll(copy.path), listAll(join(dataDir, 'member')));
  const { verdict, facts } = await verify(copy.path);
  assert.deepEqual([verdict, facts.logLastIndex], ['GOOD', 12]);
});

test('a copy leaves as much room as it takes', (t) => {
  limitRoom(t, EXT4_MAGIC, 1000);
  const check = (sizeBytes: number): void => assertRoomForCopy({ subject: 'it', sizeBytes, file: 'db' }, '.');
  check(500);
  assert.throws(() => check(501), { code: 'io.no-space' });
});

test('a backup that this disk has changed is not kept as the damage of its server', async (t) => {
  const [folder, endpoint] = [scratch(t), await serve(t, buildDatabase(OWN))];
  const write: typeof UNSYNCED_DISK.write = (fd, bytes, position) =>
    UNSYNCED_DISK.write(fd, bytes.length === 32 ? new Uint8Array(32) : bytes, position);
  const options = { endpoint, dialTimeoutMs: NEVER_MS, output: join(folder, 'backup.db') };
  await assert.rejects(fetchSnapshot(options, plainContext({ disk: { ...UNSYNCED_DISK, write } })), {
    code: 'backup.digest',
  });
  assert.deepEqual(fs.readdirSync(folder), []);
});

test(
  'the copy starts again if the WAL is purged beyond the database, and then fails',
  NEEDS_LOCKS,
  async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(...puts(10));
    const dataDir = await member.directory();
    member.apply(...puts(10));
    const purged = await member.directory({ firstIndex: 14 });
    using _ = await lockExclusive(databasePath(dataDir), { timeoutMs: 0 });
    const create: typeof UNSYNCED_DISK.create = (path, mode) => {
      fs.rmSync(walPath(dataDir), { recursive: true });
      fs.cpSync(walPath(purged), walPath(dataDir), { recursive: true });
      return UNSYNCED_DISK.create(path, mode);
    };
    using input = await openInput(dataDir, {}, plainContext({ disk: { ...UNSYNCED_DISK, create } }));
    await assert.rejects(openRunningCopy(input, { hasDatabase: true }), { code: 'backup.changing' });
  },
);
