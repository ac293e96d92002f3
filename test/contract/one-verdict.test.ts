/** Checks that the commands agree on data that is intact, but that must not be used as it is. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { readAt } from '../../src/base/fs/source.ts';
import { role } from '../../src/format/proto/authpb.ts';
import { ALARM_ACTION, ALARM_TYPE, internalRaftRequest } from '../../src/format/proto/rpcpb.ts';
import { v2Request } from '../../src/format/proto/v2pb.ts';
import { emptyDatabase } from '../../src/store/empty-database.ts';
import { put } from '../store/apply/state-machine.ts';
import { runCommand } from '../support/command.ts';
import { fixture, readFixture } from '../support/fixtures.ts';
import { appendTo, copyFixture, editRows } from '../support/member-copy.ts';
import { membersIn } from '../support/migration.ts';
import { NEEDS_LEVELDB, NEEDS_LOCKS, needsLinux } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath, SimulatedMember, walPath } from '../support/simulated-member.ts';

const NEEDS_TAR = needsLinux('tar');

function writeBackup(t: TestContext, content: Uint8Array): string {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, Buffer.concat([content, createHash('sha256').update(content).digest()]));
  return path;
}

async function exitCodesOf(...commands: string[][]): Promise<number[]> {
  const codes: number[] = [];
  for (const args of commands) codes.push((await runCommand(args)).exitCode);
  return codes;
}

test('treats an active CORRUPT alarm as damage', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'), {
    alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.corrupt },
  });
  const path = writeBackup(t, await member.commit());
  const restore = ['restore', path, '--dry-run'];
  assert.deepEqual(
    await exitCodesOf(['verify', path], ['report', path, '-o', `${path}.html`], restore, [
      ...restore,
      '--accept-loss',
    ]),
    [3, 3, 4, 0],
  );
});

test('does not treat the data of a newer etcd as damage', async (t) => {
  const content = Buffer.from(readFixture('snap/snap-3.6.db')).subarray(0, -32).toString('latin1');
  const path = writeBackup(t, Buffer.from(content.replaceAll('3.6.0', '3.9.0'), 'latin1'));
  assert.deepEqual(
    await exitCodesOf(
      ['verify', path],
      ['bundle', 'create', path, '-o', `${path}.tar`],
      ['recover', path],
      ['compare', path, path],
      ['edit', path, '--compact', '--dry-run'],
    ),
    [1, 5, 5, 5, 5],
  );
});

test('refuses to restore below an old revision that is larger than 2^53', async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  await editRows(dataDir, 'key', { ['\x18AAAAAAA_\0\0\0\0\0\0\0\0']: '' });
  const restore = ['restore', fixture('snap/snap-3.6.db'), '--dry-run', '--old-data-dir', dataDir];
  assert.deepEqual(await exitCodesOf(restore), [5]);
});

test('invents no revision and no hash if the compaction mark is unreadable', async (t) => {
  const content = Buffer.from(readFixture('snap/snap-3.6.db')).subarray(0, -32).toString('latin1');
  const write = (text: string): string => writeBackup(t, Buffer.from(text, 'latin1'));
  const badMark = write(content.replace(/(finishedCompactRev[^]{8})_/g, '$1^'));
  assert.match(
    (await runCommand(['verify', badMark, '--verbose'])).stdout,
    /revision 19 \(compaction unknown\)/,
  );
  const badPage = write(content.replaceAll(`meta${'\0'.repeat(24)}\x02`, `meta${'\0'.repeat(24)}\x42`));
  assert.deepEqual(await exitCodesOf(['hashkv', badMark], ['hashkv', badPage]), [3, 3]);
});

test('restores no database whose small buckets have damaged pages', async (t) => {
  const content = Buffer.from(readFixture('snap/snap-3.6.db')).subarray(0, -32).toString('latin1');
  const withSequence = content.replaceAll(`authRoles${'\0'.repeat(9)}`, `authRoles${'\0'.repeat(8)}\x01`);
  const path = writeBackup(t, Buffer.from(withSequence, 'latin1'));
  assert.deepEqual(await exitCodesOf(['verify', path], ['restore', path, '--dry-run']), [3, 3]);
});

/** Returns a tar archive of the content of a directory. */
function packed(t: TestContext, directory: string): string {
  const path = join(scratch(t), 'packed.tar');
  execFileSync('tar', ['-cf', path, '-C', directory, '.']);
  return path;
}

test('does not treat the directory of a newer etcd as damage', async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  await editRows(dataDir, 'meta', { storageVersion: '3.9.0' });
  assert.deepEqual(
    await exitCodesOf(
      ['verify', dataDir, '--layers', 'WAL'],
      ['verify', dataDir, '--layers', 'pages,WAL'],
      ['kv', 'get', dataDir, 'a'],
      ['save', '--data-dir', dataDir, '-o', join(scratch(t), 'saved.db')],
    ),
    [1, 1, 5, 5],
  );
});

for (const place of ['WAL', 'bucket cluster']) {
  test(`does not treat an upgrade to a newer etcd that has reached the ${place} as damage`, async (t) => {
    const dataDir = copyFixture(scratch(t), '3.7', 'data');
    const { lastIndex, schema } = (await membersIn(dataDir)).state;
    const data = internalRaftRequest.encode({ header: { id: 1n }, clusterVersionSet: { ver: '3.8.0' } });
    const [term, index] = [schema.term!, lastIndex + 1];
    appendTo(dataDir, (writer) =>
      writer.entry({ type: 0, term, index, data }).state({ term, commit: index }),
    );
    if (place !== 'WAL') await editRows(dataDir, 'cluster', { clusterVersion: '3.8.0' });
    assert.deepEqual(
      await exitCodesOf(
        ['verify', dataDir],
        ['verify', dataDir, '--layers', 'WAL'],
        ['upgrade', 'check', dataDir, '--to', '3.7'],
        ['migrate', '--data-dir', dataDir, '--target-version', '3.7', '--no-lock'],
        ['compare', dataDir, dataDir],
        ['recover', dataDir],
        ['bundle', 'create', dataDir, '-o', join(scratch(t), 'bundle.tar')],
        ['save', '--data-dir', dataDir, '-o', join(scratch(t), 'saved.db')],
      ),
      [1, 1, 5, 5, 5, 5, 5, 5],
    );
  });
}

test('finds an empty proxy directory in every command, and in an archive', NEEDS_TAR, async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  const commands = (): string[][] => [
    ['verify', packed(t, dataDir)],
    ['upgrade', 'check', dataDir, '--to', '3.6'],
  ];
  assert.deepEqual(await exitCodesOf(...commands()), [0, 0]);
  mkdirSync(join(dataDir, 'proxy'));
  assert.deepEqual(await exitCodesOf(...commands()), [3, 3]);
});

test('takes an archive of snap/db for a member that lacks its WAL', NEEDS_TAR, async (t) => {
  const member = await SimulatedMember.start(t);
  const memberDir = scratch(t);
  mkdirSync(join(memberDir, 'snap'));
  writeFileSync(join(memberDir, 'snap', 'db'), readFileSync(databasePath(await member.directory())));
  const archive = packed(t, memberDir);
  assert.deepEqual(await exitCodesOf(['verify', archive], ['verify', `${archive}/snap/db`]), [3, 0]);
});

test('does not choose the intact one of two backups in an archive', NEEDS_TAR, async (t) => {
  const folder = dirname(writeBackup(t, readFixture('snap/snap-3.6.db').subarray(0, -32)));
  writeFileSync(join(folder, 'notes'), 'text');
  assert.deepEqual(await exitCodesOf(['verify', packed(t, folder)]), [0]);
  writeFileSync(join(folder, 'etcd-snapshot-2'), Buffer.alloc(8192));
  assert.match((await runCommand(['verify', packed(t, folder)])).stdout, /holds 2 databases/);
});

test('invents no status of authentication if its bucket is unreadable', async (t) => {
  const content = Buffer.from(readFixture('snap/snap-3.6.db')).subarray(0, -32).toString('latin1');
  const damaged = content.replaceAll(`auth${'\0'.repeat(24)}\x02`, `auth${'\0'.repeat(24)}\x42`);
  const { stdout } = await runCommand(['auth', 'ls', writeBackup(t, Buffer.from(damaged, 'latin1'))]);
  assert.match(stdout, /^Authentication Status: unknown\nAuthRevision: unknown\n/);
});

test('does not call an archive damaged for an entry that it declines', NEEDS_TAR, async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  for (const name of ['README', 'readme', 'mnt\\x2detcd.mount']) writeFileSync(join(dataDir, name), 'text');
  assert.deepEqual(await exitCodesOf(['verify', packed(t, dataDir)]), [0]);
  renameSync(join(dataDir, 'member', 'wal'), join(dataDir, 'wal'));
  symlinkSync('../wal', join(dataDir, 'member', 'wal'));
  assert.deepEqual(await exitCodesOf(['verify', dataDir], ['verify', packed(t, dataDir)]), [0, 1]);
});

test('reports a bundle without its database beside an intact one', NEEDS_TAR, async (t) => {
  const [folder, bundle] = [scratch(t), join(scratch(t), 'bundle.tar')];
  await runCommand(['bundle', 'create', fixture('snap/snap-3.6.db'), '-o', bundle]);
  for (const [day, ...names] of [['mon'], ['tue', 'manifest.json']]) {
    mkdirSync(join(folder, day!));
    execFileSync('tar', ['-xf', bundle, '-C', join(folder, day!), ...names]);
  }
  const archive = packed(t, folder);
  assert.deepEqual(await exitCodesOf(['verify', archive], ['verify', `${archive}/mon`]), [3, 0]);
});

test('does not read the older state silently if the newer meta page is invalid', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('k', 'old'));
  await member.commit();
  member.apply(put('k', 'new'));
  const content = await member.commit();
  const newer = content.readBigUInt64LE(64) > content.readBigUInt64LE(4096 + 64) ? 0 : 4096;
  content[newer + 72]! ^= 1;
  const path = join(scratch(t), 'db');
  writeFileSync(path, content);
  assert.deepEqual(
    await exitCodesOf(['kv', 'get', path, 'k'], ['status', path], ['hashkv', path]),
    [3, 3, 3],
  );
});

test('judges the start by the database that a leader has sent', async (t) => {
  const member = await SimulatedMember.start(t);
  const dataDir = await member.directory();
  member.apply(put('a'), put('b'));
  member.backend.put('meta', Buffer.from('storageVersion'), Buffer.from('3.7.0'));
  await member.sendSnapshot(dataDir, { isPending: true });
  assert.match(
    (await runCommand(['verify', dataDir])).stdout,
    /3.6 cannot start: in the database from the leader/,
  );
  assert.deepEqual(await exitCodesOf(['upgrade', 'check', dataDir, '--to', '3.6']), [3]);
});

test('accepts a permission without a key, which etcd 3.4 grants', async (t) => {
  const member = await SimulatedMember.start(t);
  const name = Buffer.from('all');
  member.backend.put(
    'authRoles',
    name,
    role.encode({ name, keyPermission: [{ rangeEnd: Uint8Array.of(0) }] }),
  );
  assert.deepEqual(await exitCodesOf(['verify', writeBackup(t, await member.commit())]), [0]);
});

test('compares the database that a leader has sent, and reports its alarm', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'));
  const dataDir = await member.directory();
  member.apply(put('b'), {
    alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.corrupt },
  });
  await member.sendSnapshot(dataDir, { isPending: true });
  assert.deepEqual(await exitCodesOf(['verify', dataDir]), [3]);
  assert.match(
    (await runCommand(['compare', dataDir, await member.directory()])).stdout,
    /Data at revision 3/,
  );
});

test('reports an alarm that only the WAL holds', async (t) => {
  const member = await SimulatedMember.start(t);
  member.append({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.corrupt } });
  const dataDir = await member.directory();
  assert.deepEqual(
    await exitCodesOf(['verify', dataDir], ['upgrade', 'check', dataDir, '--to', '3.6']),
    [3, 3],
  );
});

test('does not report an alarm that the WAL has cleared', async (t) => {
  const member = await SimulatedMember.start(t);
  const alarm = { memberId: 1n, alarm: ALARM_TYPE.corrupt };
  member.apply({ alarm: { action: ALARM_ACTION.activate, ...alarm } });
  member.append({ alarm: { action: ALARM_ACTION.deactivate, ...alarm } });
  const dataDir = await member.directory();
  assert.deepEqual(
    await exitCodesOf(['verify', dataDir], ['upgrade', 'check', dataDir, '--to', '3.6']),
    [0, 0],
  );
});

test('does not migrate a database that etcd would replace', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'));
  const dataDir = await member.directory();
  member.apply(put('b'));
  await member.sendSnapshot(dataDir, { isPending: true });
  const migrate = ['migrate', '--data-dir', dataDir, '--target-version', '3.7'];
  assert.deepEqual(await exitCodesOf(migrate, [...migrate, '--dry-run']), [4, 4]);
});

test(
  'finds a damaged page in the dry run of a migration, also if there is nothing to change',
  NEEDS_LOCKS,
  async (t) => {
    const member = await SimulatedMember.start(t);
    for (let i = 0; i < 400; i++) member.apply(put(`key-${i}`));
    const dataDir = await member.directory();
    const bytes = readFileSync(databasePath(dataDir));
    const page = bytes.lastIndexOf('key-200') & ~4095;
    writeFileSync(databasePath(dataDir), bytes.fill(0, page, page + 4096));
    const migrate = ['migrate', '--data-dir', dataDir, '--force', '--dry-run', '--target-version'];
    assert.deepEqual(await exitCodesOf([...migrate, '3.6'], [...migrate, '3.7']), [3, 3]);
  },
);

test('says that status does not read the WAL of a directory', async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  assert.match((await runCommand(['status', dataDir])).stderr, /the WAL is neither compared/);
  assert.equal((await runCommand(['status', databasePath(dataDir)])).stderr, '');
});

test('names the reason for which a selected hard link is not read', NEEDS_TAR, async (t) => {
  const directory = scratch(t);
  writeFileSync(join(directory, 'a.db'), readFixture('snap/snap-3.6.db'));
  linkSync(join(directory, 'a.db'), join(directory, 'b.db'));
  execFileSync('tar', ['-cf', 'all.tar', 'a.db', 'b.db'], { cwd: directory });
  assert.match(
    (await runCommand(['verify', join(directory, 'all.tar/b.db')])).stdout,
    /not a regular file \(link\)/,
  );
});

test('calls no layer GOOD that a damaged page has cut short', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'));
  const dataDir = await member.directory({ database: (await member.commit()).subarray(0, 8192) });
  const layers = ['history', 'schema', 'WAL', 'SHA-256,WAL'];
  assert.deepEqual(
    await exitCodesOf(...layers.map((layer) => ['verify', dataDir, '--layers', layer])),
    layers.map(() => 3),
  );
});

test('takes a folder of backups for one, although a subfolder is named like that of a member', async (t) => {
  for (const name of ['member', 'snap', 'wal']) {
    const folder = scratch(t);
    writeFileSync(join(folder, 'a.db'), readFixture('snap/snap-3.6.db'));
    mkdirSync(join(folder, name));
    assert.deepEqual(await exitCodesOf(['verify', folder], ['recover', folder]), [0, 0], name);
  }
});

test('counts a nested archive beside a backup only if it holds a database', NEEDS_TAR, async (t) => {
  const cwd = scratch(t);
  for (const name of ['mon.db', 'tue.db']) writeFileSync(join(cwd, name), readFixture('snap/snap-3.6.db'));
  writeFileSync(join(cwd, 'notes.txt'), 'text');
  const exitCodeWith = async (inner: string): Promise<number> => {
    execFileSync('tar', ['-czf', 'inner.tgz', inner], { cwd });
    execFileSync('tar', ['-cf', 'all.tar', 'mon.db', 'inner.tgz'], { cwd });
    return (await runCommand(['verify', join(cwd, 'all.tar')])).exitCode;
  };
  assert.deepEqual([await exitCodeWith('notes.txt'), await exitCodeWith('tue.db')], [0, 1]);
});

test('does not take two names that are not UTF-8 for one', NEEDS_TAR, async (t) => {
  const cwd = scratch(t);
  mkdirSync(join(cwd, 'all'));
  for (const name of ['m\xe4rz.db', 'm\xf6rz.db'])
    writeFileSync(Buffer.from(join(cwd, 'all', name), 'latin1'), readFixture('snap/snap-3.6.db'));
  execFileSync('tar', ['-cf', 'all.tar', 'all'], { cwd });
  assert.deepEqual(await exitCodesOf(['verify', join(cwd, 'all.tar')]), [1]);
});

test('does not bundle a member with v2 keys as its database alone', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.5');
  const data = v2Request.encode({ id: 1n, method: 'PUT', path: '/1/leader', val: 'x' }, { zeros: 'write' });
  appendTo(dataDir, (writer) => writer.entry({ type: 0, term: 2, index: 34, data }));
  const { stderr } = await runCommand(['bundle', 'create', dataDir, '-o', join(scratch(t), 'x.db.gz')]);
  assert.match(stderr, /keys of the v2 API/);
});

test('does not rewrite a backup whose SHA-256 is hidden by other bytes', async (t) => {
  const [path, output] = [join(scratch(t), 'long.db'), join(scratch(t), 'new')];
  writeFileSync(path, Buffer.concat([readFixture('snap/snap-3.6.db'), Buffer.from('a line of a log')]));
  assert.deepEqual(await exitCodesOf(['verify', path], ['defrag', path, '-o', output]), [3, 3]);
  await t.test('nor converts it', NEEDS_LEVELDB, async () => {
    assert.deepEqual(await exitCodesOf(['convert', path, '--to', 'level', '-o', output]), [3]);
  });
});

test('does not migrate a member whose last segment is empty', NEEDS_LOCKS, async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'));
  const dataDir = await member.directory();
  const segment = join(dataDir, 'member', 'wal', '0000000000000001-0000000000000004.wal');
  writeFileSync(segment, '');
  const migrate = ['migrate', '--data-dir', dataDir, '--target-version', '3.7'];
  assert.deepEqual(await exitCodesOf(['verify', dataDir], migrate), [3, 3]);
});

test('finds the SHA-256 of a backup that a transfer has padded', async (t) => {
  const backup = Buffer.from(readFixture('snap/snap-3.6.db'));
  const flipped = Buffer.from(backup);
  flipped[2 * 4096 - 1]! ^= 1;
  for (const padding of [1, 480, 512, 4064, 8160]) {
    const [path, output] = [join(scratch(t), 'padded.db'), join(scratch(t), 'new')];
    writeFileSync(path, Buffer.concat([backup, Buffer.alloc(padding)]));
    const commands = [['verify'], ['restore', '--dry-run'], ['defrag', '-o', output], ['recover']];
    assert.deepEqual(
      await exitCodesOf(...commands.map((args) => [...args, path])),
      [3, 3, 3, 0],
      `${padding}`,
    );
    writeFileSync(path, Buffer.concat([flipped, Buffer.alloc(padding)]));
    assert.deepEqual(await exitCodesOf(['recover', path]), [3], `${padding}`);
  }
});

test('accepts the database of a member to which its SHA-256 was appended', async (t) => {
  const content = readFixture('snap/snap-3.6.db').subarray(0, -32);
  const path = writeBackup(t, Buffer.concat([content, Buffer.alloc(8192)]));
  assert.deepEqual(
    await exitCodesOf(['verify', path], ['restore', path, '--dry-run'], ['recover', path]),
    [0, 0, 0],
  );
});

test('rejects --wal-dir beside a file in every command that would ignore it', async (t) => {
  const walDir = join(await (await SimulatedMember.start(t)).directory(), 'member', 'wal');
  const output = join(scratch(t), 'new');
  const commands = [
    ['upgrade', 'check', '--to', '3.6'],
    ['kv', 'ls'],
    ['bundle', 'create', '-o', `${output}.tar`],
    ['convert', '--to', 'level', '-o', output],
    ['edit', '--compact', '--dry-run'],
  ].map((args) => [...args, fixture('snap/snap-3.6.db'), '--wal-dir', walDir]);
  assert.deepEqual(
    await exitCodesOf(...commands),
    commands.map(() => 2),
  );
});

test('does not take backups in a folder named snap for a damaged member', async (t) => {
  const folder = scratch(t);
  mkdirSync(join(folder, 'snap'));
  writeFileSync(join(folder, 'snap', 'mon.db'), readFixture('snap/snap-3.6.db'));
  assert.deepEqual(await exitCodesOf(['verify', folder], ['verify', join(folder, 'snap')]), [1, 0]);
});

test('recovers from the backups that lie beside a WAL', async (t) => {
  const member = await SimulatedMember.start(t);
  const folder = scratch(t);
  renameSync(join(await member.directory(), 'member', 'wal'), join(folder, 'wal'));
  member.apply(put('a'), put('b'));
  renameSync(writeBackup(t, await member.commit()), join(folder, 'later.db'));
  assert.equal(JSON.parse((await runCommand(['recover', folder, '-w', 'json'])).stdout).revision, 3);
});

/** Returns a tar archive of files, by path. */
function archiveWith(t: TestContext, files: Record<string, Uint8Array | string>): string {
  const folder = scratch(t);
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  return packed(t, folder);
}

test(
  'counts a blank file in any folder of an archive as a backup, unless it is hidden',
  NEEDS_TAR,
  async (t) => {
    const backup = readFixture('snap/snap-3.6.db');
    const others = [
      { 'tue/snapshot': '' },
      { 'a/b/snapshot': Buffer.alloc(8192) },
      { 'mon/._snapshot.db': '\0\x05\x16\x07' },
      { 'app/manifest.json': '' },
      { 'bin/tool': '\x7fELF\0' },
    ];
    const commands = others.map((other) => ['verify', archiveWith(t, { 'mon/snapshot': backup, ...other })]);
    assert.deepEqual(await exitCodesOf(...commands), [1, 1, 0, 0, 0]);
  },
);

test('selects in an archive only the file with the given path', NEEDS_TAR, async (t) => {
  const backup = readFixture('snap/snap-3.6.db');
  const both = archiveWith(t, { 'x.db': backup.subarray(0, 9000), 'old/x.db': backup });
  const onlyOld = archiveWith(t, { 'old/x.db': backup });
  const paths = [`${both}/x.db`, `${both}/old/x.db`, `${onlyOld}/x.db`];
  assert.deepEqual(await exitCodesOf(...paths.map((path) => ['verify', path])), [3, 0, 1]);
});

test('reads a separate WAL from the archive of its member', NEEDS_TAR, async (t) => {
  const member = await SimulatedMember.start(t);
  member.append(put('a'));
  const folder = scratch(t);
  renameSync(await member.directory(), join(folder, 'etcd'));
  renameSync(join(folder, 'etcd', 'member', 'wal'), join(folder, 'log'));
  const archive = packed(t, folder);
  for (const input of [archive, `${archive}/etcd`]) {
    const commands = [
      ['verify', input, '--wal-dir'],
      ['kv', 'get', input, 'a', '--wal-dir'],
      ['recover', input, '--wal-dir'],
      ['restore', input, '--dry-run', '--source-wal-dir'],
    ];
    assert.deepEqual(await exitCodesOf(...commands.map((args) => [...args, `${archive}/log`])), [0, 0, 0, 0]);
  }
  assert.deepEqual(await exitCodesOf(['verify', `${archive}/none`, '--wal-dir', `${archive}/log`]), [1]);
});

test('finds a file of a member by the path that a report prints', NEEDS_TAR, async (t) => {
  const [folder, bundle] = [scratch(t), join(scratch(t), 'bundle.tar')];
  await runCommand(['bundle', 'create', await (await SimulatedMember.start(t)).directory(), '-o', bundle]);
  mkdirSync(join(folder, 'etcd'));
  execFileSync('tar', ['-xf', bundle, '-C', join(folder, 'etcd')]);
  assert.deepEqual(await exitCodesOf(['verify', `${packed(t, folder)}/member/snap/db`]), [0]);
});

test('restores a database that has applied no entry, and invents no version for it', async (t) => {
  const { source } = emptyDatabase('empty', '3.4');
  const [path, output] = [writeBackup(t, readAt(source, 0, source.size)), join(scratch(t), 'new')];
  assert.deepEqual(await exitCodesOf(['verify', path], ['restore', path, '--data-dir', output]), [0, 0]);
  assert.doesNotMatch(
    (await runCommand(['bundle', 'create', path, '-o', `${output}.tar`])).stdout,
    /etcd 3\.4/,
  );
});

test('does not judge a member whose last segment cannot be opened', async (t) => {
  const dataDir = await (await SimulatedMember.start(t)).directory();
  symlinkSync('unmounted', join(dataDir, 'member', 'wal', '0000000000000001-0000000000000040.wal'));
  assert.deepEqual(
    await exitCodesOf(
      ['verify', dataDir],
      ['verify', dataDir, '--layers', 'WAL'],
      ['upgrade', 'check', dataDir, '--to', '3.6'],
      ['compare', dataDir, fixture('snap/snap-3.6.db')],
    ),
    [1, 1, 1, 2],
  );
});

test('saves a damaged directory that restore and recover accept', async (t) => {
  const member = await SimulatedMember.start(t);
  for (let i = 0; i < 20; i++) member.apply(put(`key${i}`, 'v'.repeat(200)));
  const dataDir = await member.directory();
  const segment = join(walPath(dataDir), readdirSync(walPath(dataDir))[0]!);
  writeFileSync(segment, readFileSync(segment).fill(0, 2048, 2560));
  assert.deepEqual(
    await exitCodesOf(
      ['verify', dataDir],
      ['recover', dataDir],
      ['restore', dataDir, '--dry-run'],
      ['save', '--data-dir', dataDir, '-o', join(scratch(t), 'saved.db')],
    ),
    [3, 0, 0, 0],
  );
});

test('says that a file with the name of an archive may have a damaged start', async (t) => {
  const path = join(scratch(t), 'backup.db.gz');
  writeFileSync(path, gzipSync(readFixture('snap/snap-3.6.db')).fill(0x1e, 0, 1));
  assert.match(
    (await runCommand(['verify', path])).stdout,
    /UNCHECKED\n[^]* is named like gzip, but its start is damaged/,
  );
  writeFileSync(path, gzipSync(readFixture('snap/snap-3.6.db')).fill(0, 0, 512));
  assert.equal((await runCommand(['verify', path])).exitCode, 3);
});
