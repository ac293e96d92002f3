import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { verify } from '../../src/check/verify.ts';
import { ToolError } from '../../src/errors.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { receivedName } from '../../src/format/snap/file.ts';
import { listSegments, WalReader } from '../../src/format/wal/reader.ts';
import { plainContext } from '../../src/context.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { recover } from '../../src/recovery/recover.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { RecordView } from '../../src/store/mvcc/record.ts';
import { unchangedTree } from '../check/directories.ts';
import { put } from '../store/apply/state-machine.ts';
import { MEMBER } from '../store/database-builder.ts';
import { runCommand } from '../support/command.ts';
import { fixture } from '../support/fixtures.ts';
import { copyFixture } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { flagsAt, serveAt } from '../support/served.ts';
import { contentOf, databasePath, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { puts } from '../support/workloads.ts';
import { mapDatabase } from '../fuzz/database-map.ts';
import { assertRecovers, PAGE_SIZE, save, twoCommits, zeroPage } from './saved-members.ts';

test('zero-filled-database: rebuilds the state from a complete WAL', async (t) => {
  const { member, newer } = await twoCommits(t);
  for (const size of [0, newer.length]) {
    const dataDir = await member.directory({ database: Buffer.alloc(size) });
    await assertRecovers(dataDir, 'empty database', newer);
    const { stdout, stderr } = await runCommand(['kv', 'get', dataDir, 'k19']);
    assert.equal(stdout, 'k19\nv19\n');
    assert.match(stderr, /entries 1 to 32 of the WAL were applied to an empty database/);
  }
});

for (const version of ['3.4', '3.5', '3.6', '3.7'] as const) {
  test(`rebuilds the deleted database of etcd ${version} with the same hash`, async (t) => {
    const dataDir = copyFixture(scratch(t), version);
    const expected = await hashkv(databasePath(dataDir), {}, plainContext());
    const { facts } = await verify(dataDir);
    rmSync(databasePath(dataDir));
    const { output } = await save(dataDir);
    for (const path of [output, dataDir]) assert.deepEqual(await hashkv(path, {}, plainContext()), expected);
    assert.equal((await verify(output)).facts['storageVersion'], facts['storageVersion']);
  });
}

test('old-directory-copied-over-newer: saves what recover finds', async (t) => {
  const { member, older } = await twoCommits(t);
  const dataDir = await member.directory({ cuts: [28] });
  cpSync(await member.directory({ database: older, lastIndex: 22 }), dataDir, { recursive: true });
  await assert.rejects(save(dataDir), { code: 'wal.record.crc' });
  const output = `${dataDir}-recovered.db`;
  const report = await recover([dataDir], { output }, plainContext());
  assert.deepEqual(
    contentOf(readFileSync((await save(dataDir, true)).output)),
    contentOf(readFileSync(output)),
  );
  assert.match(report.losses[0]!.message, /5 WAL entries are lost, first entry 23/);
});

test('every reader applies the entries behind damage that the database does not need', async (t) => {
  const { member, older, newer } = await twoCommits(t);
  const dataDir = await member.directory({ database: older });
  const { path } = listSegments(walPath(dataDir)).segments[0]!;
  const segment = readFileSync(path);
  writeFileSync(path, segment.fill(0, segment.indexOf('k12'), segment.indexOf('k12') + 8));
  const intact = await member.directory({ database: newer });
  for (const [name, ...args] of [['kv get', 'k', '--prefix', '-w', 'json'], ['hashkv']]) {
    const run = (input: string) => runCommand([...name!.split(' '), input, ...args]);
    const [read, expected] = [await run(dataDir), await run(intact)];
    assert.deepEqual([read.exitCode, read.stdout], [0, expected.stdout]);
    assert.match(read.stderr, /is damaged at offset/);
  }
});

test('reads an earlier revision of a member that has lost a later page', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a', 'old'), put('a', 'new'), ...puts(400));
  const file = await member.commit();
  const page = Math.floor(mapDatabase(file).records[200]!.valueStart / PAGE_SIZE);
  const dataDir = await member.directory({ database: zeroPage(file, page), firstIndex: 390 });
  for (const [flags, value] of [
    [[], 'new'],
    [['--rev', '2'], 'old'],
    [['--until', '2'], 'old'],
  ] as const) {
    const { exitCode, stdout, stderr } = await runCommand(['kv', 'get', dataDir, 'a', ...flags]);
    assert.deepEqual([exitCode, stdout], [3, `a\n${value}\n`], stderr);
  }
  const { stdout, stderr } = await runCommand(['kv', 'history', dataDir, 'a']);
  assert.match(stdout, /version 1[^]*version 2/);
  assert.equal(stderr.match(/zeroed or overwritten/g)?.length, 1);
});

test('copied-while-running: reports the damage and restores revision 9924', async (t) => {
  const archive = fixture('datadir/copied-while-running-3.6.tar.gz');
  const { exitCode, stdout } = await runCommand(['verify', archive, '--verbose']);
  assert.equal(exitCode, 3);
  assert.match(
    stdout,
    /etcd would apply 101 writes again[^]*9,913 of 9,913 revisions above the last compaction/,
  );
  const dataDir = join(scratch(t), 'restored');
  await restoreSnapshot(archive, { target: { dataDir }, bump: 0 }, plainContext());
  // etcd 3.6 computes this hash when it starts from the WAL alone.
  const { hash, hashRevision } = await hashkv(dataDir, {}, plainContext());
  assert.deepEqual([hash, hashRevision], [1191945329, 9924]);
});

test('restored-member-without-database: refuses to serve or restore', async (t) => {
  const dataDir = join(scratch(t), 'data');
  await restoreSnapshot(fixture('snap/snap-3.6.db'), { target: { dataDir }, bump: 0 }, plainContext());
  await (await serveAt(dataDir)).server.stop(1000);
  const snapDir = dirname(databasePath(dataDir));
  // Without the raft snapshot, even etcd starts with the wrong keys.
  for (const name of readdirSync(snapDir).toReversed()) {
    rmSync(join(snapDir, name));
    await assert.rejects(serveAt(dataDir), /lacks the keys of the backup/);
    await assert.rejects(save(dataDir), /lacks the keys of the backup/);
  }
  assert.deepEqual(readdirSync(snapDir), []);
});

test('does not rebuild a restored member from a WAL that lost the record of its restore', async (t) => {
  const dataDir = join(scratch(t), 'data');
  await restoreSnapshot(fixture('snap/snap-3.6.db'), { target: { dataDir }, bump: 0 }, plainContext());
  const { segments } = listSegments(walPath(dataDir));
  const record = [...new WalReader(segments).events()].findLast(({ kind }) => kind === 'snapshot')!;
  truncateSync(record.at.file, record.at.offset);
  assert.equal((await recover([dataDir], {}, plainContext())).revision, 19);
  const snapDir = dirname(databasePath(dataDir));
  for (const name of readdirSync(snapDir)) rmSync(join(snapDir, name));
  await assert.rejects(save(dataDir), ToolError);
});

test('wal-of-another-cluster: exits 4 unless --ignore-cluster-id is given', async (t) => {
  const { older } = await twoCommits(t);
  const other = await SimulatedMember.start(t, { ...MEMBER, id: 7n });
  other.apply(put('other'), ...puts(30));
  const dataDir = await other.directory({ database: older });
  const offline = [
    ['snapshot', 'save', '--data-dir', dataDir, '-o', `${dataDir}.db`],
    ['snapshot', 'restore', dataDir, '--data-dir', `${dataDir}.restored`],
  ];
  for (const args of [...offline, ['serve', ...flagsAt(dataDir)], ['serve', '--snapshot', dataDir]]) {
    const { exitCode, stderr } = await runCommand(args);
    assert.equal(exitCode, 4, stderr);
    assert.match(stderr, /--ignore-cluster-id/);
  }
  for (const args of offline) {
    assert.match((await runCommand([...args, '--ignore-cluster-id'])).stderr, /--accept-loss/);
    const { stdout } = await runCommand([...args, '--ignore-cluster-id', '--accept-loss']);
    assert.match(stdout, /can mix the data of two clusters/);
  }
  assert.equal((await runCommand(['recover', dataDir])).exitCode, 4);
  assert.match((await runCommand(['recover', dataDir, '--ignore-cluster-id'])).stdout, /two clusters/);
  await (await serveAt(dataDir, { ignoreClusterId: true })).server.stop(1000);
});

test('every command that relies on a directory reports a changed value', async (t) => {
  const { member } = await twoCommits(t);
  member.misapply(put('a', 'right'), put('a', 'wrong'));
  await member.commit();
  member.apply(put('b'));
  const dataDir = await member.directory({ firstIndex: 5 });
  const output = `${dataDir}.out`;
  const commands = [
    ['snapshot', 'save', '--data-dir', dataDir, '-o', output],
    ['bundle', 'create', dataDir, '-o', `${output}.tar`],
    ['serve', ...flagsAt(dataDir)],
    ['serve', '--snapshot', dataDir],
    ['migrate', '--data-dir', dataDir, '--target-version', '3.7', '--dry-run'],
    ['migrate', '--data-dir', dataDir, '--target-version', '3.5', '--fix-cluster-version'],
    ['upgrade', 'check', dataDir, '--to', '3.7'],
    ['hashkv', dataDir],
    ['kv', 'get', dataDir, 'a'],
  ];
  for (const args of commands) {
    const { exitCode, stdout, stderr } = await unchangedTree(dataDir, async () => await runCommand(args));
    assert.equal(exitCode, 3, args.join(' '));
    assert.match(stdout + stderr, /at revision 32 differs from entry 33/, args.join(' '));
  }
  // A restore takes the value from the WAL.
  const { stdout } = await runCommand([
    'snapshot',
    'restore',
    dataDir,
    '--data-dir',
    output,
    '--accept-loss',
  ]);
  assert.match(stdout, /at revision 32 differs from entry 33/);
  assert.equal((await runCommand(['kv', 'get', output, 'a'])).stdout, 'a\nright\n');
});

test('restores from a separate WAL into an empty --wal-dir, after a dry run that creates nothing', async (t) => {
  const { member, older, newer } = await twoCommits(t);
  const source = await member.directory({ database: older });
  rmSync(walPath(source), { recursive: true });
  const [dataDir, walDir] = [`${source}.restored`, `${source}.wal`];
  mkdirSync(join(walDir, 'lost+found'), { recursive: true });
  const args = [
    'snapshot',
    'restore',
    source,
    '--data-dir',
    dataDir,
    '--wal-dir',
    walDir,
    '--bump-revision=0',
  ];
  assert.match((await runCommand(args)).stderr, /--source-wal-dir/);
  args.push('--source-wal-dir', walPath(await member.directory()));
  assert.match((await runCommand([...args, '--dry-run'])).stdout, /revision 31/);
  assert.deepEqual([existsSync(dataDir), readdirSync(walDir)], [false, ['lost+found']]);
  assert.equal((await runCommand(args)).exitCode, 0);
  assert.equal(readdirSync(walDir).length, 2);
  assert.equal((await verify(dataDir, { walDir })).damageCount, 0);
  assert.deepEqual(contentOf(readFileSync(databasePath(dataDir))), contentOf(newer));
});

test('a file with a lost page: kv get names the lost revisions, and serve exits before it listens', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(300));
  const file = await member.commit();
  const bolt = new BoltFile(new MemorySource(file));
  const leaves = bolt.leaves(bolt.bucket('key')!);
  leaves.next();
  const leaf = leaves.next()!;
  const first = new RecordView();
  first.decodeRevision(leaf.bytes, leaf.keyStart(0), leaf.keySize(0));
  const path = databasePath(await member.directory({ database: zeroPage(file, leaf.id) }));
  const read = await runCommand(['kv', 'get', path, 'k0']);
  assert.match(
    read.stderr,
    new RegExp(`held revisions ${first.main} to ${first.main + leaf.count - 1}: .*old value`),
  );
  const served = await runCommand(['serve', '--snapshot', path]);
  assert.deepEqual([read.exitCode, served.exitCode], [3, 3]);
  assert.doesNotMatch(served.stderr, /serving/);
});

test('the planner of recover chooses the same base for one member', async (t) => {
  const { member, older, newer } = await twoCommits(t);
  const rootless = zeroPage(newer, new BoltFile(new MemorySource(newer)).live.root);
  member.apply(put('after'));
  const receiving = await member.directory({ database: older, firstIndex: 33 });
  writeFileSync(join(dirname(databasePath(receiving)), receivedName(32)), newer);
  const directories: Record<string, string> = {
    database: await member.directory({ database: older }),
    'older meta page': await member.directory({ database: rootless, firstIndex: 20 }),
    'received database': receiving,
    'empty database': await member.directory({ database: Buffer.alloc(0) }),
  };
  for (const [kind, dataDir] of Object.entries(directories)) {
    const saved = await save(dataDir, true);
    const { base, revision } = await recover([dataDir], {}, plainContext());
    assert.deepEqual([saved.replay.baseKind, base.kind], [kind, kind]);
    assert.deepEqual([base.index, revision], [saved.replay.baseIndex, saved.revision]);
  }
});
