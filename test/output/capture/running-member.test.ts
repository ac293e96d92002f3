/** Copies a member whose WAL has advanced beyond the database that its server sends. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { appendFileSync, cpSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { statusResponse } from '../../../src/format/proto/maintenance-service.ts';
import { listSegments } from '../../../src/format/wal/reader.ts';
import { plainContext } from '../../../src/context.ts';
import { copyRunningMember } from '../../../src/output/capture/running-member.ts';
import type { OpenedMember } from '../../../src/server/start/member-options.ts';
import { NEVER_MS } from '../../support/fake-time.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { endOf } from '../../support/member-copy.ts';
import { openAt, putKeys, takeSnapshot } from '../../support/opened-member.ts';
import { scratch } from '../../support/scratch.ts';
import { sendBackup, startSnapshotServer } from '../../support/snapshot-server.ts';

const SEGMENT_BYTES = 1 << 14;

interface Live {
  folder: string;
  member: OpenedMember;
  memberDir: string;
}

async function beside(t: TestContext, use: (live: Live) => Promise<void>): Promise<void> {
  const folder = scratch(t);
  const dataDir = join(folder, 'data');
  const member = await openAt(dataDir, { segmentBytes: SEGMENT_BYTES, disk: hastyDisk() });
  try {
    await use({ folder, member, memberDir: join(dataDir, 'member') });
  } finally {
    await member.release();
  }
}

/** Returns the backup that the server would send now. */
async function databaseOf({ member, memberDir }: Live): Promise<Buffer> {
  await member.backend.commit();
  return readFileSync(join(memberDir, 'snap', 'db'));
}

async function copy(
  t: TestContext,
  { folder, memberDir }: Live,
  { database, memberId }: { database: Buffer; memberId: bigint },
): Promise<{ target: string; cuts: Awaited<ReturnType<typeof copyRunningMember>> }> {
  const digest = createHash('sha256').update(database).digest();
  const { server, endpoint } = await startSnapshotServer(
    (stream) => sendBackup(stream, { database, digest }),
    {
      '/etcdserverpb.Maintenance/Status': () => statusResponse.encode({ header: { memberId } }),
    },
  );
  t.after(() => server.close(0));
  const target = join(folder, 'copy');
  const from = {
    server: { endpoint, dialTimeoutMs: NEVER_MS },
    snapDir: join(memberDir, 'snap'),
    walDir: join(memberDir, 'wal'),
  };
  return { target, cuts: await copyRunningMember(from, target, plainContext({ disk: hastyDisk() })) };
}

test('copies the WAL from the snapshot to the last complete record', (t) =>
  beside(t, async (given) => {
    const { member, memberDir } = given;
    await putKeys(member, 'a', 400);
    const index = await takeSnapshot(member);
    await putKeys(member, 'b', 100);
    const database = await databaseOf(given);
    await putKeys(member, 'c', 30);
    const { file, offset } = endOf(join(memberDir, 'wal'));
    const { target, cuts } = await copy(t, given, { database, memberId: member.identity.memberId });
    const all = listSegments(join(memberDir, 'wal')).segments;
    const copied = listSegments(join(target, 'member', 'wal')).segments;
    assert.ok(
      copied.length < all.length && copied[0]!.index <= index && (copied[1]?.index ?? Infinity) > index,
    );
    const end = endOf(join(target, 'member', 'wal'));
    assert.deepEqual([end.verdict, end.offset], ['end', offset]);
    assert.deepEqual([...cuts.keys()], [file.slice(-37)]);
    const report = await verify(target);
    assert.deepEqual([report.verdict, report.facts['logLastIndex']], ['GOOD', member.log.lastIndex]);
    assert.deepEqual(readFileSync(join(target, 'member', 'snap', 'db')), database);
  }));

test('omits a snapshot that is ahead of the database', (t) =>
  beside(t, async (given) => {
    const { member } = given;
    await putKeys(member, 'a', 100);
    const first = await takeSnapshot(member);
    await putKeys(member, 'b', 50);
    const database = await databaseOf(given);
    await putKeys(member, 'c', 50);
    const second = await takeSnapshot(member);
    await putKeys(member, 'd', 50);
    const { target, cuts } = await copy(t, given, { database, memberId: member.identity.memberId });
    const report = await verify(target);
    assert.equal(report.verdict, 'GOOD');
    const starts = report.starts.flatMap(({ from }) => from ?? []);
    assert.deepEqual([...new Set(starts)], [`the snapshot at ${first}`]);
    assert.equal(report.facts['logLastIndex'], second);
    assert.match(
      [...cuts.values()][0]!.reason,
      new RegExp(`a snapshot at ${second}, which the database is behind`),
    );
  }));

test('omits a partly written record', (t) =>
  beside(t, async (given) => {
    const { member, folder } = given;
    await putKeys(member, 'a', 20);
    const database = await databaseOf(given);
    // The test must not write to the server's own WAL.
    const memberDir = join(folder, 'half');
    cpSync(given.memberDir, memberDir, { recursive: true });
    const { file, offset } = endOf(join(memberDir, 'wal'));
    const record = readFileSync(file).subarray(0, 200);
    truncateSync(file, offset);
    // A length field followed by too few bytes.
    appendFileSync(file, Buffer.concat([Buffer.from([0xf0, 0, 0, 0, 0, 0, 0, 0]), record.subarray(0, 100)]));
    const { target, cuts } = await copy(
      t,
      { ...given, memberDir },
      { database, memberId: member.identity.memberId },
    );
    assert.deepEqual([...cuts.values()], [{ sizeBytes: 108, reason: 'the last write was not whole' }]);
    assert.equal((await verify(target)).verdict, 'GOOD');
  }));

test('rejects another member, and a WAL that ends before the database', (t) =>
  beside(t, async (given) => {
    const { member, folder } = given;
    const older = { ...given, memberDir: join(folder, 'older') };
    cpSync(given.memberDir, older.memberDir, { recursive: true });
    await putKeys(member, 'a', 20);
    const database = await databaseOf(given);
    await assert.rejects(copy(t, given, { database, memberId: 7n }), {
      code: 'bundle.member',
      message: /is member 7, but the directory is that of/,
    });
    rmSync(join(folder, 'copy'), { recursive: true });
    await assert.rejects(copy(t, older, { database, memberId: member.identity.memberId }), {
      code: 'log.tail',
      message: /the database has applied entry \d+, but the log in .* ends at/,
    });
  }));

test('keeps a snapshot at exactly the last entry of the database', (t) =>
  beside(t, async (given) => {
    const { member } = given;
    await putKeys(member, 'a', 5);
    await takeSnapshot(member);
    const database = await databaseOf(given);
    await putKeys(member, 'b', 5);
    const { target } = await copy(t, given, { database, memberId: member.identity.memberId });
    assert.equal((await verify(target)).facts['logLastIndex'], member.log.lastIndex);
  }));
