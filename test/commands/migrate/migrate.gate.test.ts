import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { readFileIdentity, findWriterPids } from '../../../src/base/fs/open-file-holders.ts';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { CorruptError, ToolError } from '../../../src/errors.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { readMetas } from '../../../src/format/bolt/meta.ts';
import { plainContext } from '../../../src/context.ts';
import { readDatabaseSchema } from '../../../src/datadir/schema-reader.ts';
import { migrate } from '../../../src/commands/migrate/migrate.ts';
import { faultyDisk, hastyDisk, watchedDisk } from '../../support/faulty-disk.ts';
import { copyFixture, endOf, treeOf } from '../../support/member-copy.ts';
import {
  databaseOf,
  hashOf,
  membersIn,
  obstaclesIn,
  pathsOf,
  recorder,
  runMigrate as run,
} from '../../support/migration.ts';
import { scratch } from '../../support/scratch.ts';
import { until } from '../../support/wait.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { swap } from '../../support/workloads.ts';

const BLOCKED = 'migrate.blocked';
const DOWN = [
  ['3.6', '3.5'],
  ['3.7', '3.6'],
  ['3.7', '3.5'],
] as const;
const UP = [
  ['3.5', '3.6'],
  ['3.5', '3.7'],
  ['3.6', '3.7'],
] as const;

for (const [from, to] of UP) {
  test(`${from} to ${to}: only the storage version changes`, async (t) => {
    const dataDir = copyFixture(scratch(t), from);
    const hash = await hashOf(dataDir);
    const before = treeOf(join(dataDir, 'member', 'wal'));
    const { log, lines } = recorder();
    const report = await run(dataDir, to, { fixClusterVersion: true }, log);
    assert.deepEqual([report.from, report.to, report.found, report.fixes], [from, to, [], []]);
    assert.deepEqual(
      lines,
      report.storageVersions.map((step) => `updated storage version {"new-storage-version":"${step}"}`),
    );
    const schema = readDatabaseSchema(databaseOf(dataDir));
    assert.deepEqual([schema.storageVersion, schema.clusterVersion], [`${to}.0`, `${from}.0`]);
    assert.equal(await hashOf(dataDir), hash);
    assert.deepEqual(treeOf(join(dataDir, 'member', 'wal')), before);
    assert.deepEqual(readdirSync(join(dataDir, 'member', 'snap')), [
      '0000000000000002-0000000000000015.snap',
      'db',
    ]);
  });
}

test('without a fix, appends a few pages to the database and keeps the state of the older meta page', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const path = databaseOf(dataDir);
  const [before, { ino }] = [readFileSync(path), statSync(path)];
  const { highWaterMark, pageSize, page } = readMetas(new MemorySource(before)).live;
  await run(dataDir, '3.7');
  const after = readFileSync(path);
  assert.equal(statSync(path).ino, ino);
  assert.ok(readMetas(new MemorySource(after)).live.highWaterMark <= highWaterMark + 3);
  const rootOf = (bytes: Buffer, slot: number) => readMetas(new MemorySource(bytes)).slots[slot]!.meta!.root;
  assert.equal(rootOf(after, page), rootOf(before, 1 - page));
  for (const bytes of [before, after]) bytes.fill(0, 0, 2 * pageSize);
  assert.ok(after.subarray(0, highWaterMark * pageSize).equals(before.subarray(0, highWaterMark * pageSize)));
});

test('leaves a second hard link of the database unchanged', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const link = join(scratch(t), 'link');
  linkSync(databaseOf(dataDir), link);
  const before = readFileSync(link);
  assert.deepEqual((await run(dataDir, '3.7')).notes, []);
  assert.equal(readDatabaseSchema(databaseOf(dataDir)).storageVersion, '3.7.0');
  assert.ok(readFileSync(link).equals(before));
});

for (const [to, fixClusterVersion] of [
  ['3.7', false],
  ['3.5', true],
] as const) {
  test(`every failure that leaves version ${to} says that the version may have changed`, async (t) => {
    const doubts = new Set<boolean>();
    for (let first = 1, hasFailed = true; hasFailed; first++) {
      const dataDir = copyFixture(scratch(t), '3.6');
      hasFailed = false;
      const disk = watchedDisk(
        ({ number, path }, perform) => {
          const result = number <= first ? perform() : undefined;
          if (number < first) return result!;
          hasFailed = true;
          throw new ToolError('io.failed', `cannot write ${path}`);
        },
        { disk: hastyDisk() },
      );
      const options = { targetVersion: to, fixClusterVersion, timeout: 0 };
      await migrate(dataDir, options, plainContext({ disk })).catch(({ message }: Error) => {
        const isDoubted = message.includes(`may have changed to ${to}: cannot write`);
        doubts.add(isDoubted);
        if (!isDoubted)
          assert.equal(readDatabaseSchema(databaseOf(dataDir)).storageVersion, '3.6.0', message);
      });
    }
    assert.equal(doubts.size, 2);
  });
}

test('demands two valid meta pages', async (t) => {
  for (const page of [0, 1]) {
    const dataDir = copyFixture(scratch(t), '3.6');
    const path = databaseOf(dataDir);
    writeFileSync(path, readFileSync(path).fill(0, page * 4096, page * 4096 + 512));
    const before = treeOf(dataDir);
    await assert.rejects(run(dataDir, '3.7', { force: true }), { code: /^bolt\.meta\./ });
    assert.deepEqual(treeOf(dataDir), before);
  }
});

test('refuses damage in any page of the records, also outside the last commit', async (t) => {
  const member = await SimulatedMember.start(t);
  const pagesAfterPuts = async (count: number): Promise<{ database: Buffer; ids: number[] }> => {
    for (let i = 0; i < count; i++) member.apply(swap(`key${member.revision}`, 'v'.repeat(900), 0));
    const database = await member.commit();
    const bolt = new BoltFile(new MemorySource(database));
    const ids: number[] = [];
    const leaves = bolt.leaves(bolt.bucket('key')!, { onBranch: ({ id }) => ids.push(id) });
    for (let leaf = leaves.next(); leaf; leaf = leaves.next()) ids.push(leaf.id);
    return { database, ids };
  };
  const older = await pagesAfterPuts(20);
  const { database, ids } = await pagesAfterPuts(1);
  const outcomes = new Set<boolean>();
  for (const id of ids) {
    const damaged = Buffer.from(database).fill(0, id * 4096, (id + 1) * 4096);
    const dataDir = await member.directory({ database: damaged });
    const isShared = older.ids.includes(id);
    outcomes.add(isShared);
    await assert.rejects(run(dataDir, '3.7', { force: true }), { code: 'bolt.page.id' });
    assert.ok(readFileSync(databaseOf(dataDir)).equals(damaged));
  }
  assert.equal(outcomes.size, 2);
});

test('every kind of run reads the records', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const path = databaseOf(dataDir);
  const bytes = readFileSync(path);
  const leaf = new BoltFile(new MemorySource(bytes)).bucket('key')!.root * 4096;
  writeFileSync(path, bytes.fill(0, leaf, leaf + 4096));
  await assert.rejects(run(dataDir, '3.7', { dryRun: true }), CorruptError);
  await assert.rejects(run(dataDir, '3.5', { fixClusterVersion: true }), CorruptError);
  for (const to of ['3.6', '3.7'] as const) await assert.rejects(run(dataDir, to), CorruptError);
});

test('rolls back a transaction that does not read back', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const options = { targetVersion: '3.7', timeout: 50 };
  const real = hastyDisk();
  // The disk loses the appended pages, and keeps the meta page that points to them.
  const write: typeof real.write = (fd, bytes, position) => {
    if (position < 8192) real.write(fd, bytes, position);
  };
  await assert.rejects(migrate(dataDir, options, plainContext({ disk: { ...real, write } })), {
    code: 'migrate.failed',
  });
  assert.equal(readDatabaseSchema(databaseOf(dataDir)).storageVersion, '3.6.0');
});

for (const [from, to] of DOWN) {
  test(`${from} to ${to}: is rejected without the fix and changes nothing`, async (t) => {
    const dataDir = copyFixture(scratch(t), from);
    const before = treeOf(dataDir);
    await assert.rejects(run(dataDir, to), {
      code: BLOCKED,
      message: /the cluster version is 3\.\d\.0 in/,
      hint: /--fix-cluster-version/,
    });
    assert.deepEqual(treeOf(dataDir), before);
  });

  test(`${from} to ${to}: the fix puts a snapshot at the last applied entry`, async (t) => {
    const dataDir = copyFixture(scratch(t), from);
    const hash = await hashOf(dataDir);
    const report = await run(dataDir, to, { fixClusterVersion: true });
    assert.equal(report.fixes.length, 2);
    const { state, wal } = await membersIn(dataDir);
    const { storageVersion, clusterVersion, consistentIndex, term } = state.schema;
    assert.deepEqual([storageVersion, clusterVersion], [to === '3.5' ? undefined : `${to}.0`, `${to}.0`]);
    assert.deepEqual(
      [wal.reader.end!.verdict, state.records.at(-1)?.index, state.snaps[0]?.index],
      ['preallocated', consistentIndex, consistentIndex],
    );
    assert.deepEqual([state.snaps[0]?.term, state.snaps[0]?.store?.clusterVersion], [term, `${to}.0`]);
    assert.deepEqual(state.snaps[0]?.store?.members, state.schema.members);
    assert.ok(state.commit >= consistentIndex!);
    assert.deepEqual(await obstaclesIn(dataDir, to), []);
    assert.equal(await hashOf(dataDir), hash);
    assert.deepEqual(readdirSync(join(dataDir, 'member', 'wal')), ['0000000000000000-0000000000000000.wal']);
  });
}

test('migrates in both directions with the changes that each version needs', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.7');
  const hash = await hashOf(dataDir);
  for (const to of ['3.5', '3.7', '3.6', '3.5', '3.6']) {
    await run(dataDir, to, { fixClusterVersion: true });
    assert.deepEqual(await obstaclesIn(dataDir, to), []);
    assert.equal(await hashOf(dataDir), hash);
  }
});

test('does not change a member that is up to date', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const before = treeOf(dataDir);
  const { log, lines } = recorder();
  const report = await run(dataDir, '3.6', { fixClusterVersion: true }, log);
  assert.deepEqual([report.storageVersions, report.fixes], [[], []]);
  assert.deepEqual(lines, ['storage version up-to-date {"storage-version":"3.6"}']);
  rmSync(join(dataDir, 'member', 'wal'), { recursive: true });
  assert.match((await run(dataDir, '3.6')).warnings.join(), /there is no WAL/);
  assert.equal(treeOf(dataDir)['member/snap/db'], before['member/snap/db']);
});

test('a dry run has the same outcome and writes nothing', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  chmodSync(databaseOf(dataDir), 0o400);
  const before = treeOf(dataDir);
  await assert.rejects(run(dataDir, '3.5', { dryRun: true }), { code: BLOCKED });
  const promised = await run(dataDir, '3.5', { dryRun: true, fixClusterVersion: true });
  await run(dataDir, '3.7', { dryRun: true });
  assert.deepEqual(treeOf(dataDir), before);
  chmodSync(databaseOf(dataDir), 0o600);
  const done = await run(dataDir, '3.5', { fixClusterVersion: true });
  assert.deepEqual({ ...promised, dryRun: false, tookMs: 0 }, { ...done, tookMs: 0 });
});

test('rejects inputs that cannot be migrated', async (t) => {
  const folder = scratch(t);
  await assert.rejects(run(join(folder, 'nothing'), '3.6'), {
    code: 'io.not-found',
    message: /^stat .*member\/snap\/db: no such file or directory$/,
  });
  const old = copyFixture(folder, '3.4', 'old');
  await assert.rejects(run(old, '3.6', { force: true }), {
    code: 'migrate.unsupported',
    upstream: 'missing term information',
  });
  const dataDir = copyFixture(folder, '3.7');
  await assert.rejects(run(dataDir, '3.8'), {
    code: 'migrate.unsupported',
    message: /version "3\.8\.0" is not supported/,
  });
  await assert.rejects(run(dataDir, '4.0'), {
    code: 'migrate.unsupported',
    message: /changing major storage version/,
  });
  await assert.rejects(run(dataDir, '3.6', { walDir: join(folder, 'no-wal') }), { code: 'io.not-found' });
  mkdirSync(join(folder, 'empty'));
  await assert.rejects(run(dataDir, '3.6', { walDir: join(folder, 'empty') }), {
    code: 'wal.sequence',
    upstream: /^failed to open wal/,
  });
  writeFileSync(databaseOf(dataDir), 'nothing');
  await assert.rejects(run(dataDir, '3.6'), { code: 'bolt.meta.none' });
});

test('reports a damaged WAL and changes nothing', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.7');
  const { file } = endOf(join(dataDir, 'member', 'wal'));
  const bytes = readFileSync(file);
  bytes[bytes.indexOf('val5')] = 0x5a;
  writeFileSync(file, bytes);
  const before = treeOf(dataDir);
  await assert.rejects(run(dataDir, '3.6', { fixClusterVersion: true, force: true }), {
    code: 'wal.record.crc',
    upstream: /^failed to read wal: /,
  });
  assert.deepEqual(treeOf(dataDir), before);
});

test('force behaves like etcdutl and reports the consequences', async (t) => {
  const folder = scratch(t);
  const down = recorder();
  const dataDir = copyFixture(folder, '3.6');
  const report = await run(dataDir, '3.5', { force: true }, down.log);
  assert.deepEqual(
    [report.forced, report.remaining.length, readDatabaseSchema(databaseOf(dataDir)).storageVersion],
    [true, 1, undefined],
  );
  assert.match(down.lines[0]!, /^etcd 3\.5 will not start from the result/);

  const unknown = recorder();
  const newer = copyFixture(folder, '3.7', 'newer');
  await run(newer, '3.8', { force: true }, unknown.log);
  assert.match(
    unknown.lines.join('\n'),
    /^normal migrate failed, trying with force .*\nforcefully set storage version {"storage-version":"3.8"}$/,
  );
  assert.equal(readDatabaseSchema(databaseOf(newer)).storageVersion, '3.8.0');
  const cleared = recorder();
  await run(newer, '3.5', { force: true }, cleared.log);
  assert.match(cleared.lines.at(-1)!, /^forcefully cleared storage version/);
});

test('does not change a database that is in use', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const child = spawn('flock', [databaseOf(dataDir), '-c', 'echo held; sleep 3600'], {
    stdio: ['ignore', 'pipe', 'ignore'],
    detached: true,
  });
  t.after(() => process.kill(-child.pid!, 'SIGKILL'));
  await new Promise((resolve) => child.stdout.once('data', resolve));
  await assert.rejects(run(dataDir, '3.7'), { code: 'lock.held' });
  await assert.rejects(run(dataDir, '3.7', { dryRun: true }), { code: 'lock.held' });
});

test('detects an etcd that waits for the lock, before and after the rename', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const database = databaseOf(dataDir);
  const pids: number[] = [];
  const open = (): void => {
    const { stdout } = spawnSync(
      'sh',
      ['-c', 'exec 3<>"$1"; sleep 3600 >/dev/null 2>&1 & echo $!', 'sh', database],
      { encoding: 'utf8' },
    );
    pids.push(Number(stdout));
  };
  const end = (): void => pids.splice(0).forEach((pid) => process.kill(pid, 'SIGKILL'));
  t.after(end);
  const { ino } = statSync(database);
  const disk = faultyDisk(undefined, {
    onCall: ({ operation, to }) => void (operation === 'rename' && to === database && open()),
  });
  const options = { targetVersion: '3.5', timeout: 50, fixClusterVersion: true };
  await assert.rejects(migrate(dataDir, options, plainContext({ disk })), {
    code: 'lock.held',
    message: /and waits for its lock/,
  });
  assert.equal(statSync(database).ino, ino);
  assert.equal(readDatabaseSchema(database).storageVersion, '3.6.0');
  await assert.rejects(run(dataDir, '3.7'), { code: 'lock.held' });
  end();
  await until(() => findWriterPids(readFileIdentity(database)!).length === 0);
  await run(dataDir, '3.7');
});

test('keeps the mode and removes only the leftovers of a killed run', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const { snapDir, walDir, database } = pathsOf(dataDir);
  chmodSync(database, 0o640);
  for (const name of ['db.tmp.etcdkit-7', 'tmp.etcdkit-7.old', 'db.tmp.other'])
    writeFileSync(join(snapDir, name), '');
  for (const name of ['etcdkit-7.tmp', 'etcdkit-7.old.tmp', '0.tmp']) writeFileSync(join(walDir, name), '');
  await run(dataDir, '3.5', { fixClusterVersion: true });
  assert.equal(statSync(database).mode & 0o777, 0o640);
  assert.deepEqual(
    readdirSync(snapDir).filter((name) => !name.endsWith('.snap')),
    ['db', 'db.tmp.other'],
  );
  assert.deepEqual(
    readdirSync(walDir).filter((name) => !name.endsWith('.wal')),
    ['0.tmp'],
  );
});
