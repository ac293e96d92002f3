import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { plainContext } from '../../../src/context.ts';
import { hashkv } from '../../../src/commands/hashkv/hashkv.ts';
import type { RestoreRequest } from '../../../src/commands/restore/request.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { type Bump, BUMP_MARGIN, planBump } from '../../../src/commands/restore/bump.ts';
import { listOldDirectories } from '../../../src/commands/restore/old-members.ts';
import { readRevisionBound } from '../../../src/commands/restore/old-revision.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { memberOf } from '../../check/directories.ts';
import { readDatabaseRows } from '../../support/database-rows.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { fixture, readFixture, unpacked } from '../../support/fixtures.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { puts } from '../../support/workloads.ts';
import { databasePath, SimulatedMember } from '../../support/simulated-member.ts';

/** Returns a data directory whose database is about 15 revisions behind its WAL, which reaches revision 25. */
function oldDataDir(): string {
  const folder = unpacked('tail/tail-before-3.6.tar.gz');
  return join(folder, readdirSync(folder)[0]!);
}

/** Returns the rows of a backup that the directory descends from. */
const rowsOf = (dir: string): BoltView => new BoltView(new MemorySource(readFileSync(databasePath(dir))));

function auto(revision: number, dir = oldDataDir(), rows = rowsOf(oldDataDir())): Promise<Bump | undefined> {
  return planBump(
    'auto',
    { revision, rows, oldDirectories: listOldDirectories({ oldDataDir: [dir] }) },
    plainContext(),
  );
}

describe('a bump by number', () => {
  test('adds to the revision of the snapshot', async () => {
    const options = { revision: 19, rows: rowsOf(oldDataDir()) };
    assert.equal(await planBump(0, options, plainContext()), undefined);
    assert.deepEqual(await planBump(1000, options, plainContext()), {
      amount: 1000,
      revision: 19,
      newRevision: 1019,
      old: [],
    });
    await assert.rejects(planBump(Number.MAX_SAFE_INTEGER, options, plainContext()), { code: 'usage' });
  });

  test('writes one empty record and a compaction at its revision', async (t) => {
    const dataDir = join(scratch(t), 'data');
    const report = await restoreSnapshot(
      fixture('snap/snap-3.6.db'),
      { target: { dataDir }, bump: 1000 },
      plainContext(),
    );
    assert.equal(report.bump?.newRevision, 1019);
    const rows = readDatabaseRows(join(dataDir, 'member/snap/db'));
    assert.equal(rows.get('key/00000000000003fb5f0000000000000000'), '');
    assert.equal(rows.get('meta/scheduledCompactRev')!.slice(0, 8), '\0\0\0\0\0\0\x03\xfb');
    const { hash, compactRevision } = await hashkv(dataDir, {}, plainContext());
    assert.deepEqual({ hash, compactRevision }, { hash: 1416159962, compactRevision: 1019 });
  });
});

describe('a bump from an old data directory', () => {
  test('exceeds every revision that its WAL can have produced', async () => {
    const { old, newRevision } = (await auto(3))!;
    assert.ok(old[0]!.revision >= 25);
    assert.equal(newRevision, old[0]!.revision + 1e9);
  });

  test('is at least the margin', async () => {
    const inputs = {
      revision: 5000,
      rows: rowsOf(oldDataDir()),
      oldDataDir: [oldDataDir()],
    };
    const bump = (await planBump('auto', inputs, plainContext()))!;
    assert.equal(bump.amount, BUMP_MARGIN);
    assert.equal(bump.newRevision, 5000 + BUMP_MARGIN);
  });

  /** Returns the directory from which the backup of the fixtures was saved. */
  const source = (): string => dirname(memberOf('3.6'));

  /** Restores the backup of the fixtures, and returns the new directory with its revision. */
  async function restore(
    t: TestContext,
    options: Partial<RestoreRequest>,
    path = fixture('snap/snap-3.6.db'),
  ): Promise<[string, number]> {
    const dataDir = join(scratch(t), 'data');
    const { bump } = await restoreSnapshot(
      path,
      { ...options, target: { dataDir } },
      plainContext({ disk: hastyDisk() }),
    );
    return [dataDir, bump!.newRevision];
  }

  test('exceeds an earlier restore of the same backup, among several directories', async (t) => {
    const [first, revision] = await restore(t, { oldDataDir: [source()] });
    assert.equal((await restore(t, { oldDataDir: [source(), first, source()] }))[1], revision + 1e9);
  });

  test('exceeds the end of an input that is restored to an earlier point', async (t) => {
    assert.equal((await restore(t, { bump: 'auto', until: { revision: 15 } }))[1], 19 + 1e9);
  });

  const zeroMetas = (dir: string): void =>
    writeFileSync(databasePath(dir), readFileSync(databasePath(dir)).fill(0, 0, 8192));

  test('finds an earlier bump in a damaged directory', async (t) => {
    for (const damage of [zeroMetas, (dir: string) => rmSync(join(dir, 'member/wal'), { recursive: true })]) {
      const [dir, revision] = await restore(t, { bump: 'auto' });
      damage(dir);
      assert.equal((await auto(19, dir))!.old[0]!.revision, revision);
    }
  });

  test('exceeds an earlier bump that a lost or replaced database hides', async (t) => {
    t.mock.timers.enable({ apis: ['Date'], now: Date.UTC(2026, 0) });
    const replaced = (dir: string): void => writeFileSync(databasePath(dir), readFixture('snap/snap-3.6.db'));
    for (const damage of [replaced, (dir: string) => rmSync(databasePath(dir))]) {
      const [dir, revision] = await restore(t, { bump: 'auto' });
      damage(dir);
      const { newRevision, old } = (await auto(19, dir))!;
      assert.ok(old[0]!.isLowerBound && newRevision > revision + 1e9);
      t.mock.timers.tick(1000);
      assert.equal((await auto(19, dir))!.newRevision, newRevision + 1e6);
      assert.equal((await auto(newRevision + 5))!.newRevision, newRevision + 1e6);
    }
  });

  const write = { put: { key: Buffer.from('order'), value: Buffer.from('paid') } };

  test('follows the clock if the directory is fresh, or none reaches the backup', async (t) => {
    const member = await SimulatedMember.start(t);
    const fresh = await member.directory();
    member.apply(write);
    const behind = await member.directory();
    const followsClock = async (...paths: string[]): Promise<boolean> =>
      (await restore(t, { oldDataDir: paths }))[1] > 1e15;
    assert.equal(await followsClock(behind), true);
    assert.equal(await followsClock(fresh, source()), true);
    assert.equal(await followsClock(behind, source()), true, 'it has other records than the backup');
  });

  test('does not follow the clock for a member that only lags behind another', async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(write);
    const behind = await member.directory();
    member.apply(write, write);
    const current = await member.directory();
    const inputs = { revision: 4, rows: rowsOf(current), oldDataDir: [behind, current] };
    assert.equal((await planBump('auto', inputs, plainContext()))!.amount, BUMP_MARGIN);
  });

  test('follows the clock if a recreated directory has passed the backup', async (t) => {
    const [lost, recreated] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
    lost.apply(write, write);
    recreated.apply(write);
    const rows = rowsOf(await lost.directory());
    for (const member of [lost, recreated]) member.apply(...puts(5));
    const isOutdated = async (member: SimulatedMember): Promise<boolean | undefined> =>
      (await auto(3, await member.directory(), rows))!.old[0]!.isOutdated;
    assert.deepEqual([await isOutdated(lost), await isOutdated(recreated)], [undefined, true]);
  });

  test('does not follow the clock if a directory lags behind the backup', async (t) => {
    const [leader, follower] = [await SimulatedMember.start(t), await SimulatedMember.start(t)];
    leader.apply(...puts(8));
    follower.apply(...puts(5));
    const bump = await auto(9, await follower.directory(), rowsOf(await leader.directory()));
    assert.equal(bump!.newRevision, 9 + BUMP_MARGIN);
  });

  test('trusts a directory with a pending database from the leader', async (t) => {
    const member = await SimulatedMember.start(t);
    const dir = await member.directory();
    member.apply(write, write, write);
    await member.sendSnapshot(dir, { isPending: true });
    assert.deepEqual((await auto(3, dir))!.old, [{ path: dir, revision: 4, isLowerBound: false }]);
  });

  test('is suggested for an explicit `auto` without a directory', async (t) => {
    const options = { target: { dataDir: join(scratch(t), 'data') }, bump: 'auto', dryRun: true } as const;
    const { notes } = await restoreSnapshot(fixture('snap/snap-3.6.db'), options, plainContext());
    assert.match(notes.join('\n'), /restored or bumped after this backup, pass --old-data-dir/);
  });

  test('fails if the directory is missing or empty', async (t) => {
    await assert.rejects(auto(19, join(scratch(t), 'none')), { code: 'io.not-found' });
    await assert.rejects(auto(19, scratch(t)), { code: 'kind.unknown' });
  });

  test('reads a directory that is in use', NEEDS_LOCKS, async (t) => {
    const [dir, revision] = await restore(t, { bump: 'auto' });
    using _ = await lockExclusive(databasePath(dir), { timeoutMs: 10_000 });
    assert.equal((await auto(19, dir))!.newRevision, revision + BUMP_MARGIN);
  });

  test('does not follow the clock if the damage spares the last compaction', async (t) => {
    const [dir, revision] = await restore(t, { bump: 'auto' });
    const bytes = readFileSync(databasePath(dir));
    const [first] = new BoltView(new MemorySource(bytes)).scan('key');
    const page = bytes.indexOf(first!.value) & ~4095;
    writeFileSync(databasePath(dir), bytes.fill(0, page, page + 4096));
    const { old, newRevision } = (await auto(19, dir))!;
    assert.ok(old[0]!.revision >= revision && old[0]!.revision < revision + bytes.length);
    assert.equal(newRevision, old[0]!.revision + BUMP_MARGIN);
  });

  /** Zeroes the leaf with the record of `revision`. */
  function zeroLeafOf(dir: string, revision: number): void {
    const bytes = readFileSync(databasePath(dir));
    const bolt = new BoltFile(new MemorySource(bytes));
    const leaves = bolt.leaves(bolt.bucket('key')!);
    let offset = 0;
    for (let leaf = leaves.next(); leaf; leaf = leaves.next())
      if (Buffer.from(leaf.key(0)).readBigUInt64BE() <= revision) offset = leaf.offset;
    writeFileSync(databasePath(dir), bytes.fill(0, offset, offset + 4096));
  }

  const largePuts = (count: number): Array<typeof write> =>
    Array.from({ length: count }, (_, i) => ({
      put: { key: Buffer.from(`k${i}`), value: Buffer.alloc(500, 1) },
    }));

  async function boundOf(dir: string): Promise<number> {
    const paths = { memberDir: join(dir, 'member'), walDir: join(dir, 'member/wal') };
    return (await readRevisionBound(paths, plainContext()))!;
  }

  test('counts the entries that were not applied, also if a leaf is lost', async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(...largePuts(40));
    const database = await member.commit();
    member.apply(...puts(30));
    assert.equal(await boundOf(await member.directory({ database })), 71);
    for (const lost of [2, 41]) {
      const dir = await member.directory({ database, cuts: [30] });
      rmSync(join(dir, 'member/wal', readdirSync(join(dir, 'member/wal')).sort()[0]!));
      zeroLeafOf(dir, lost);
      assert.ok((await boundOf(dir)) >= 71, `without revision ${lost}`);
    }
  });

  test('counts the lost last records of a restore without a bump', async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(...largePuts(40));
    const dataDir = join(scratch(t), 'data');
    await restoreSnapshot(await member.directory(), { target: { dataDir }, bump: 0 }, plainContext());
    zeroLeafOf(dataDir, 41);
    assert.ok((await boundOf(dataDir)) >= 41);
  });

  test('exceeds the member that --all-members replaces on this host, unless the bump is 0', async (t) => {
    const [dataDir, revision] = await restore(t, { bump: 'auto' });
    const revisionWith = async (
      name: string,
      options: Partial<RestoreRequest> = {},
    ): Promise<number | undefined> => {
      const services = [{ selector: name, flags: [], isManaged: true, name, dataDir, walDir: undefined }];
      const cluster = {
        target: { allMembers: join(scratch(t), 'out') },
        initialCluster: 'a=http://127.0.0.1:1',
      };
      const given = { ...cluster, services, dryRun: true, ...options };
      return (await restoreSnapshot(fixture('snap/snap-3.6.db'), given, plainContext())).bump?.newRevision;
    };
    assert.equal(await revisionWith('a'), revision + BUMP_MARGIN);
    assert.equal(await revisionWith('another'), 19 + BUMP_MARGIN);
    assert.equal(await revisionWith('a', { bump: 0, oldDataDir: [dataDir] }), undefined);
  });
});
