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
import { type Bump, BUMP_MARGIN, planBump, revisionAbove } from '../../../src/commands/restore/bump.ts';
import type { SnapshotFacts } from '../../../src/commands/restore/write/source.ts';
import { listOldDirectories } from '../../../src/commands/restore/old-members.ts';
import { readRevisionBound } from '../../../src/inspect/old-revision.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { buildDatabase, compactedAt, type DatabaseSpec, put, sealed } from '../../store/database-builder.ts';
import { memberOf } from '../../check/directories.ts';
import { readDatabaseRows } from '../../support/database-rows.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { fixture, readFixture, unpacked } from '../../support/fixtures.ts';
import { kubernetesDatabase } from '../../support/kubernetes.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { puts } from '../../support/workloads.ts';
import { databasePath, SimulatedMember } from '../../support/simulated-member.ts';

/** Returns a data directory whose database is about 15 revisions behind its WAL, which reaches revision 25. */
function oldDataDir(): string {
  const folder = unpacked('tail/tail-before-3.6.tar.gz');
  return join(folder, readdirSync(folder)[0]!);
}

function inputsOf(revision: number, oldDataDir: string[] = [], file = 'snap/snap-3.6.db'): BumpInputs {
  const rows = new BoltView(new MemorySource(file.startsWith('/') ? readFileSync(file) : readFixture(file)));
  const source = { facts: { revision } as SnapshotFacts, rows, readOwnRevision: undefined };
  return { source, oldPaths: listOldDirectories({ oldDataDir }), stoppedRevisions: [] };
}

function auto(revision: number, dir = oldDataDir()): Promise<Bump | undefined> {
  return planBump('auto', inputsOf(revision, [dir]), plainContext());
}

type BumpInputs = Parameters<typeof planBump>[1];

/** Sets the clock before 2020, so that only the inputs decide. */
const resetClock = (t: TestContext): void => t.mock.timers.enable({ apis: ['Date'], now: 0 });

describe('the clock', () => {
  const now = Date.UTC(2027, 0);
  const fromClock = 2_209_248_000_000;

  test('counts tenths of a millisecond since 2020, with 14 digits for three centuries', () => {
    assert.deepEqual([revisionAbove(19, now), revisionAbove(19, now + 1)], [fromClock, fromClock + 10]);
    assert.ok(revisionAbove(19, Date.UTC(2320, 0)) < 1e14);
  });

  test('gives way to a revision that is not below it', () => {
    assert.equal(revisionAbove(fromClock - 1, now), fromClock);
    assert.equal(revisionAbove(fromClock, now), fromClock + BUMP_MARGIN);
  });

  test('counts microseconds for a cluster that has followed those', () => {
    const microseconds = now * 1000 + BUMP_MARGIN;
    assert.equal(revisionAbove(microseconds - 5000, now), microseconds);
    assert.equal(revisionAbove(microseconds + 5, now), microseconds + 5 + BUMP_MARGIN);
  });

  test('keeps two default restores of one backup apart, also for one member without Kubernetes', async (t) => {
    t.mock.timers.enable({ apis: ['Date'], now });
    const restore = async (): Promise<number | undefined> => {
      const options = { target: { dataDir: join(scratch(t), 'data') }, dryRun: true };
      return (await restoreSnapshot(fixture('snap/snap-3.6.db'), options, plainContext())).bump?.newRevision;
    };
    assert.equal(await restore(), fromClock);
    t.mock.timers.tick(1000);
    assert.equal(await restore(), fromClock + 10_000);
  });
});

describe('a bump by number', () => {
  test('adds to the revision of the snapshot', async () => {
    const options = inputsOf(19);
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

describe('one member of several', () => {
  const initialCluster = 'a=http://127.0.0.1:1,b=http://127.0.0.1:2';
  const plan = async (t: TestContext, path: string, name: string, options: Partial<RestoreRequest> = {}) => {
    const target = {
      name,
      dataDir: join(scratch(t), name),
      peerUrls: `http://127.0.0.1:${name === 'a' ? 1 : 2}`,
    };
    const request = { target, initialCluster, initialClusterToken: 'new', dryRun: true, ...options };
    return await restoreSnapshot(path, request, plainContext());
  };
  const backupOf = (t: TestContext, spec: DatabaseSpec): string => {
    const path = join(scratch(t), 'b.db');
    writeFileSync(path, sealed(buildDatabase(spec)));
    return path;
  };
  const records = [put(2, 'k'), put(3, 'k', { createRevision: 2, version: 2, value: 'last' })];

  test('raises the revision, and forms a cluster only with hosts that restored the same keys', async (t) => {
    const a = await plan(t, backupOf(t, { records }), 'a');
    assert.equal(a.bump?.newRevision, 3 + 1e9);
    const idOf = async (spec: DatabaseSpec, options = {}) =>
      (await plan(t, backupOf(t, spec), 'b', options)).clusterId;
    const compacted = {
      records: records.slice(1),
      buckets: { meta: compactedAt({ scheduled: 3, finished: 3 }) },
    };
    assert.deepEqual([await idOf({ records }), await idOf(compacted)], [a.clusterId, a.clusterId]);
    const others = [
      await idOf({ records: records.slice(0, 1) }),
      await idOf({ records: [records[0]!, put(3, 'k', { createRevision: 2, version: 2, value: 'other' })] }),
      await idOf({ records }, { initialClusterToken: 'newer' }),
    ];
    assert.equal(new Set([a.clusterId, ...others]).size, 4);
  });

  test('keeps the token with a given bump, and with the defaults of etcdutl', async (t) => {
    const path = backupOf(t, { records });
    for (const [options, newRevision] of [
      [{ bump: 0 }],
      [{ bump: 7 }, 10],
      [{ isCompatible: true }],
    ] as const) {
      const { token, bump } = await plan(t, path, 'a', options);
      assert.deepEqual([token, bump?.newRevision], ['new', newRevision]);
    }
  });
});

test('counts the keys with a lease that return', async (t) => {
  const options = { target: { dataDir: join(scratch(t), 'data') }, dryRun: true };
  const restore = (more = {}) =>
    restoreSnapshot(fixture('snap/snap-3.6.db'), { ...options, ...more }, plainContext());
  const { leasedKeyCount, notes } = await restore();
  assert.equal(leasedKeyCount, 2);
  assert.match(notes.join(), /2 keys with a lease return/);
  assert.equal((await restore({ until: { revision: 19 } })).leasedKeyCount, 2);
  assert.equal((await restore({ until: { revision: 12 } })).leasedKeyCount, 0);
});

describe('a bump from an old data directory', () => {
  test('exceeds every revision that its WAL can have produced', async (t) => {
    resetClock(t);
    const { old, newRevision } = (await auto(3))!;
    assert.ok(old[0]!.revision >= 25);
    assert.equal(newRevision, old[0]!.revision + 1e8);
  });

  test('stays within 32 bits only if the end of the old cluster is known, and without Kubernetes', async (t) => {
    const [now, clock] = [Date.UTC(2027, 0), 2_209_248_000_000];
    t.mock.timers.enable({ apis: ['Date'], now });
    const dir = oldDataDir();
    const wiped = await (await SimulatedMember.start(t)).directory();
    const known = inputsOf(3, [dir]);
    const rows: Array<[string, BumpInputs, number]> = [
      ['a receipt that is ahead', { ...known, stoppedRevisions: [30, 5000] }, 5000 + 1e8],
      ['the last that fits', { ...known, stoppedRevisions: [2 ** 31 - 1e8 - 1] }, 2 ** 31 - 1],
      ['the first that does not', { ...known, stoppedRevisions: [2 ** 31 - 1e8] }, clock],
      ['a receipt above the clock', { ...known, stoppedRevisions: [clock + 5] }, clock + 5 + 1e9],
      ['a receipt behind the backup', { ...known, stoppedRevisions: [30, 2] }, clock],
      ['a receipt at the backup', { ...known, stoppedRevisions: [3, 5000] }, 5000 + 1e8],
      ['a receipt without a revision', { ...known, stoppedRevisions: [30, undefined] }, clock],
      ['receipts without old data', { ...inputsOf(3), stoppedRevisions: [30] }, clock],
      ['a wiped member', inputsOf(1, [dir, wiped]), clock],
      ['a member behind the backup', inputsOf(9000, [dir]), clock],
      ['only a later backup', inputsOf(3, [fixture('snap/snap-3.6.db')]), clock],
      ['Kubernetes', inputsOf(3, [dir], kubernetesDatabase('k8s-small')), clock],
    ];
    for (const [what, inputs, expected] of rows)
      assert.equal((await planBump('auto', inputs, plainContext()))!.newRevision, expected, what);
  });

  /** Returns the directory from which the backup of the fixtures was saved. */
  const source = (): string => dirname(memberOf('3.6'));

  /** The bound counts the entry with which the only member joins. */
  const RESTORED_ENTRY_COUNT = 1;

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
    resetClock(t);
    const [first, revision] = await restore(t, { oldDataDir: [source()] });
    assert.equal(
      (await restore(t, { oldDataDir: [source(), first, source()] }))[1],
      revision + RESTORED_ENTRY_COUNT + 1e8,
    );
  });

  test('exceeds the end of an input that is restored to an earlier point', async (t) => {
    resetClock(t);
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
      t.mock.timers.tick(1000);
      const { newRevision, old } = (await auto(19, dir))!;
      assert.ok(old[0]!.isLowerBound && newRevision > revision);
    }
  });

  const write = { put: { key: Buffer.from('order'), value: Buffer.from('paid') } };

  test('trusts a directory with a pending database from the leader', async (t) => {
    const member = await SimulatedMember.start(t);
    const dir = await member.directory();
    member.apply(write, write, write);
    await member.sendSnapshot(dir, { isPending: true });
    assert.deepEqual((await auto(3, dir))!.old, [{ path: dir, revision: 4, isLowerBound: false }]);
  });

  test('fails if the directory is missing or empty', async (t) => {
    await assert.rejects(auto(19, join(scratch(t), 'none')), { code: 'io.not-found' });
    await assert.rejects(auto(19, scratch(t)), { code: 'kind.unknown' });
  });

  test('reads a directory that is in use', NEEDS_LOCKS, async (t) => {
    resetClock(t);
    const [dir, revision] = await restore(t, { bump: 'auto' });
    using _ = await lockExclusive(databasePath(dir), { timeoutMs: 10_000 });
    assert.equal((await auto(19, dir))!.newRevision, revision + 1e8);
  });

  test('bounds a directory whose damage spares the last compaction', async (t) => {
    resetClock(t);
    const [dir, revision] = await restore(t, { bump: 'auto' });
    const bytes = readFileSync(databasePath(dir));
    const [first] = new BoltView(new MemorySource(bytes)).scan('key');
    const page = bytes.indexOf(first!.value) & ~4095;
    writeFileSync(databasePath(dir), bytes.fill(0, page, page + 4096));
    const { old, newRevision } = (await auto(19, dir))!;
    assert.ok(old[0]!.revision >= revision && old[0]!.revision < revision + bytes.length);
    assert.equal(newRevision, old[0]!.revision + 1e8);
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
    return (await readRevisionBound(paths, Infinity, plainContext()))!;
  }

  test('counts the entries that were not applied, also if a leaf is lost', async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(...largePuts(40));
    const database = await member.commit();
    member.apply(...puts(30));
    // The stored revision, and one for each entry.
    assert.equal(await boundOf(await member.directory({ database })), 41 + 72);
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
    resetClock(t);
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
    assert.equal(await revisionWith('a'), revision + RESTORED_ENTRY_COUNT + 1e8);
    assert.equal(await revisionWith('another'), 19 + BUMP_MARGIN);
    assert.equal(await revisionWith('a', { bump: 0, oldDataDir: [dataDir] }), undefined);
  });
});

test('the revision of the input stands only for its own directory and WAL', async () => {
  const path = oldDataDir();
  const own = { path: 'input', revision: 19, isLowerBound: false };
  const revisionWith = async (directory: BumpInputs['source']['directory']): Promise<number> => {
    const inputs = inputsOf(19, [path]);
    const source = { ...inputs.source, directory, readOwnRevision: async () => own };
    return (await planBump('auto', { ...inputs, source }, plainContext()))!.newRevision;
  };
  assert.equal(await revisionWith({ path, walDir: undefined }), 100_000_019);
  for (const other of [undefined, { path: dirname(path), walDir: undefined }, { path, walDir: 'other' }])
    assert.ok((await revisionWith(other)) >= 100_000_025);
});

test('an archive of a member does not show where the cluster ended', async () => {
  assert.ok((await auto(19, fixture('tail/tail-before-3.6.tar.gz')))!.newRevision > 2 ** 31);
});
