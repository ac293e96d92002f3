/** The promises of `edit`. test/oracle/edit.gate.test.ts starts real servers from its results. */
import assert from 'node:assert/strict';
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { compareSync } from 'bcryptjs';
import { lockExclusive } from '../../../src/base/fs/lock.ts';
import { verify } from '../../../src/check/verify.ts';
import { CorruptError } from '../../../src/errors.ts';
import { ALARM_ACTION, ALARM_TYPE, internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { v2Request } from '../../../src/format/proto/v2pb.ts';
import { encodeSnapFile, formatSnapName } from '../../../src/format/snap/file.ts';
import { plainContext } from '../../../src/context.ts';
import { hashkv } from '../../../src/commands/hashkv/hashkv.ts';
import { editDatabase, type EditResult } from '../../../src/commands/edit/edit.ts';
import type { EditChanges } from '../../../src/commands/edit/changes.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { unpackSparsely } from '../../check/directories.ts';
import { put } from '../../store/apply/state-machine.ts';
import { readDatabaseRows } from '../../support/database-rows.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { fixture, restoredMemberDir, RESTORED, unpacked, VERSIONS } from '../../support/fixtures.ts';
import { appendTo, copyFixture, copyMember, editRows, treeOf } from '../../support/member-copy.ts';
import { versionsIn } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { unchanged } from '../../support/unchanged.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import {
  assertKeepsLateFile,
  changingFailure,
  corruptWrites,
  DATABASE,
  failureTests,
  Folder,
  PAGE,
  SEGMENT,
  zeroing,
} from '../../support/promises.ts';

const BACKUP = fixture('snap/snap-3.6.db');
const LEASE = 0x6155a1fc06338611n;
const SHRINK: EditChanges = { deletePrefixes: [Buffer.from('big'), Buffer.from('key')], compact: 'latest' };

const databaseIn = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db');

/** Without `output`, it makes a dry run. */
function edit(
  { file, output }: { file: string; output?: string },
  changes: EditChanges,
): Promise<EditResult> {
  return editDatabase(file, { changes, output, dryRun: output === undefined }, plainContext());
}

async function editFile(
  t: TestContext,
  changes: EditChanges,
  file = BACKUP,
): Promise<EditResult & { output: string }> {
  const output = join(scratch(t), 'out.db');
  const report = await unchanged(file, () => edit({ file, output }, changes));
  assert.equal((await verify(output)).verdict, (await verify(file)).verdict);
  return { ...report, output };
}

function rowsIn(path: string, bucket: string): string[] {
  return [...readDatabaseRows(path).keys()].filter((name) => name.startsWith(`${bucket}/`));
}

describe('edit of a backup', () => {
  for (const version of VERSIONS) {
    test(`writes the size and the hash that a dry run predicts for etcd ${version}`, async (t) => {
      const file = fixture(`snap/snap-${version}.db`);
      const predicted = await edit({ file }, SHRINK);
      const { output, sizeBytes, hashKv } = await editFile(t, SHRINK, file);
      assert.deepEqual([predicted.sizeBytes, predicted.hashKv], [sizeBytes, hashKv]);
      assert.equal(statSync(output).size, sizeBytes);
      assert.equal((await hashkv(output, {}, plainContext())).hash, hashKv);
    });
  }

  test('deletes the keys of all changes in one revision', async () => {
    const changes = {
      revokeLeases: [LEASE],
      deleteKeys: [Buffer.from('big')],
      deletePrefixes: [Buffer.from('key')],
    };
    const { revision, deletedCount } = await edit({ file: BACKUP }, changes);
    assert.deepEqual({ revision, deletedCount }, { revision: 20, deletedCount: 9 });
  });

  test('writes the same bytes for the same edit', async (t) => {
    const changes = { ...SHRINK, revokeLeases: [LEASE], password: { user: 'root', password: 'new' } };
    const [first, second] = [await editFile(t, changes), await editFile(t, changes)];
    assert.ok(readFileSync(first.output).equals(readFileSync(second.output)));
    const hash = /\$2a\$10\$[\w./]{53}/g;
    const old = new Set(readFileSync(BACKUP, 'latin1').match(hash));
    const added = readFileSync(first.output, 'latin1')
      .match(hash)!
      .filter((one) => !old.has(one));
    assert.deepEqual(
      added.map((one) => compareSync('new', one)),
      [true],
    );
  });

  test('compacts at a given revision', async (t) => {
    const { output } = await editFile(t, { compact: 15 });
    const { hashRevision, compactRevision } = await hashkv(output, {}, plainContext());
    assert.deepEqual([hashRevision, compactRevision], [19, 15]);
  });

  test('drops deleted values only with a compaction', async (t) => {
    const { deletePrefixes = [] } = SHRINK;
    const [kept, dropped] = [await editFile(t, { deletePrefixes }), await editFile(t, SHRINK)];
    assert.deepEqual(
      [kept, dropped].map(({ output }) =>
        versionsIn(readFileSync(output)).some(({ key, value }) => key === 'big' && value),
      ),
      [true, false],
    );
    assert.deepEqual([kept.notes.length, dropped.notes.length], [1, 0]);
  });

  test('revokes a lease as expired only if its TTL has passed since the last write', async (t) => {
    const file = join(scratch(t), 'aged.db');
    copyFileSync(BACKUP, file);
    for (const [ageSeconds, leaseCount] of [
      [1800, 1],
      [3700, 0],
    ] as const) {
      utimesSync(file, Date.now() / 1000, Date.now() / 1000 - ageSeconds);
      const { output } = await editFile(t, { revokeLeases: ['expired'] }, file);
      assert.equal(rowsIn(output, 'lease').length, leaseCount);
    }
    const copy = join(scratch(t), 'snapshot_2025-01-01_000000.db');
    copyFileSync(BACKUP, copy);
    assert.equal(rowsIn((await editFile(t, { revokeLeases: ['expired'] }, copy)).output, 'lease').length, 0);
    // The files of a bundle have this time.
    utimesSync(file, new Date('1980-01-01'), new Date('1980-01-01'));
    await assert.rejects(
      editFile(t, { revokeLeases: ['expired'] }, file),
      /time of the last write is unknown/,
    );
  });

  test('disables authentication and keeps the users', async (t) => {
    const dataDir = copyFixture(scratch(t), '3.6');
    await editRows(dataDir, 'auth', { authEnabled: Uint8Array.of(1) });
    const output = join(scratch(t), 'out.db');
    const options = { changes: { disableAuth: true }, output, acceptLoss: true };
    const { changes } = await editDatabase(databaseIn(dataDir), options, plainContext());
    assert.deepEqual(changes, ['disabled authentication']);
    assert.deepEqual((await editFile(t, { disableAuth: true }, output)).changes, [
      'authentication is already disabled',
    ]);
    assert.equal(rowsIn(output, 'authUsers').length, 2);
  });

  test('writes nothing if a later change is rejected', async (t) => {
    const output = join(scratch(t), 'out.db');
    const rejected: EditChanges[] = [
      { revokeLeases: [1n] },
      { password: { user: 'root', password: Buffer.of(0xe4).toString() } },
      { password: { user: 'unknown', password: 'new' } },
      { password: { user: 'root', password: 'x'.repeat(73) } },
    ];
    for (const changes of rejected)
      await assert.rejects(edit({ file: BACKUP, output }, { ...SHRINK, ...changes }), {
        code: 'edit.rejected',
      });
    assert.deepEqual(readdirSync(dirname(output)), []);
  });

  test('deletes one key, and not those that begin with it', async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(put('db', '1'), put('db-new', '1'), put('web/a', '1'));
    const file = await member.directory();
    const deleting = (...keys: string[]): Promise<EditResult> =>
      edit({ file }, { deleteKeys: keys.map((key) => Buffer.from(key)) });
    const { deletedKeys, changes } = await deleting('db', 'none');
    assert.deepEqual(
      [deletedKeys, changes[1]],
      [[{ key: 'db', keyBase64: 'ZGI=' }], 'the key "none" does not exist'],
    );
    await assert.rejects(deleting('web/'), { code: 'edit.rejected', hint: /--delete-prefix/ });
  });

  test('records its changes until a restore', async (t) => {
    const first = await editFile(t, { compact: 15 });
    const second = await editFile(t, { disarm: true }, first.output);
    const changes = [...first.changes, ...second.changes];
    assert.deepEqual((await verify(second.output)).origin?.changes, changes);
    const target = { dataDir: join(scratch(t), 'data') };
    const { origin } = await restoreSnapshot(second.output, { target }, plainContext({ disk: hastyDisk() }));
    assert.deepEqual(origin?.changes, changes);
    assert.ok(!readFileSync(databaseIn(target.dataDir)).includes('etcdkit.origin'));
  });

  test('writes nothing if the result would be damaged', async (t) => {
    const dataDir = copyFixture(scratch(t), '3.6');
    const [file, output] = [databaseIn(dataDir), join(scratch(t), 'out.db')];
    const id = rowsIn(file, 'members')[0]!.replace('members/', '');
    const learner = `{"id":${BigInt(`0x${id}`)},"peerURLs":["http://10.0.0.1:2380"],"isLearner":true}`;
    await editRows(dataDir, 'members', { [id]: learner });
    const editing = editDatabase(file, { changes: SHRINK, output, acceptLoss: true }, plainContext());
    await assert.rejects(editing, /would be DAMAGED: every member/);
    assert.deepEqual(readdirSync(dirname(output)), []);
  });

  test('rejects a backup that is cut within its SHA-256', async (t) => {
    const file = join(scratch(t), 'cut.db');
    writeFileSync(file, readFileSync(BACKUP).subarray(0, -10));
    await assert.rejects(edit({ file }, SHRINK), { code: 'backup.size' });
  });

  test('rejects a backup whose SHA-256 does not match', async (t) => {
    const [file, output] = [join(scratch(t), 'bad.db'), join(scratch(t), 'out.db')];
    const bytes = readFileSync(BACKUP);
    bytes[bytes.length - 1]! ^= 1;
    writeFileSync(file, bytes);
    await assert.rejects(edit({ file, output }, SHRINK), CorruptError);
    assert.ok(!existsSync(output));
  });
});

describe('edit of a data directory', () => {
  for (const version of VERSIONS) {
    test(`writes a backup of etcd ${version}, and leaves the directory unchanged`, async (t) => {
      const [file, output] = [copyFixture(scratch(t), version), join(scratch(t), 'out.db')];
      const tree = treeOf(file);
      const { hashKv } = await edit({ file, output }, { ...SHRINK, revokeLeases: ['expired'] });
      assert.deepEqual(treeOf(file), tree);
      assert.equal((await hashkv(output, {}, plainContext())).hash, hashKv);
      const { kind, damageCount, origin } = await verify(output);
      assert.deepEqual([kind, damageCount, origin?.command], ['backup', 0, 'edit']);
    });
  }

  test('applies the WAL before the changes', async () => {
    const file = unpacked('tail/tail-before-3.6.tar.gz', 'tail-3.6');
    const { hash } = await hashkv(file, {}, plainContext());
    const { hashKv, notes } = await edit({ file }, { disarm: true });
    assert.equal(hashKv, hash);
    assert.deepEqual(notes, ['entries 19 to 61 of the WAL were applied to the database']);
  });

  test('applies the entries of one member of three that are not known to be committed', async (t) => {
    const file = copyMember(scratch(t), restoredMemberDir(RESTORED[2]));
    const { revision } = await edit({ file }, { disarm: true });
    const data = internalRaftRequest.encode({ header: { id: 1n }, ...put('last', 'v') });
    const database = join(file, 'member', 'snap', 'db');
    const started = await SimulatedMember.open(t, 0n, readFileSync(database));
    const election = { type: 0, term: 2, index: 4, data: new Uint8Array() };
    started.applier.apply(election);
    writeFileSync(database, await started.commit());
    appendTo(file, (writer) => {
      writer.entry(election).state({ term: 2, vote: 0n, commit: 4 });
      writer.entry({ ...election, index: 5, data });
    });
    const report = await edit({ file }, { disarm: true });
    assert.deepEqual([report.consistentIndex, report.revision], [5, revision + 1]);
  });

  test('refuses to guess which of two permissions of a key a grant replaces in a large role', async (t) => {
    const grant = (key: string, rangeEnd = ''): Request => ({
      authRoleGrantPermission: {
        name: 'r',
        perm: { key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) },
      },
    });
    const member = await SimulatedMember.start(t);
    member.apply(put('a'), { authRoleAdd: { name: 'r' } }, grant('app'), grant('app', 'apq'));
    member.apply(...Array.from({ length: 10 }, (_, i) => grant(`z${i}`)));
    const database = await member.commit();
    member.apply(grant('app'), grant('a1'));
    await edit({ file: await member.directory({ database }) }, { compact: 'latest' });
    member.apply(grant('app'));
    const file = await member.directory({ database });
    await assert.rejects(edit({ file }, { compact: 'latest' }), { code: 'recover.loss' });
  });

  test('refuses to drop a transaction that an earlier patch release has applied', async (t) => {
    const member = await SimulatedMember.start(t);
    member.apply(put('a'), {
      alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.nospace },
    });
    const database = await member.commit();
    member.apply({ txn: { success: [{ requestTxn: { success: [{ requestPut: put('nested').put }] } }] } });
    const file = await member.directory({ database });
    await assert.rejects(edit({ file }, { disarm: true }), { code: 'recover.loss' });
    const options = { changes: { disarm: true }, dryRun: true, acceptLoss: true };
    const { notes, warnings } = await editDatabase(file, options, plainContext());
    assert.match(notes.join(), /depends on the release/);
    assert.match(warnings.join(), /may have applied or rejected 1 request/);
    assert.equal((await recover([file], {}, plainContext())).verdict, 'PARTIAL');
  });

  test('drops the row of a member that raft does not have', async (t) => {
    const [file, output] = [copyFixture(scratch(t), '3.4'), join(scratch(t), 'out.db')];
    const rows = rowsIn(databaseIn(file), 'members');
    await editRows(file, 'members', { '4d': '{"id":77,"peerURLs":["http://10.0.0.9:2380"],"name":"old"}' });
    await edit({ file, output }, { disarm: true });
    assert.deepEqual(rowsIn(output, 'members'), rows);
  });

  test('clears an alarm that the WAL has raised', async (t) => {
    const file = unpacked('datadir/misc-alarm-downgrade-promote-3.6.tar.gz', 'mi');
    const output = join(scratch(t), 'out.db');
    await edit({ file, output }, { disarm: true });
    assert.deepEqual(rowsIn(output, 'alarm'), []);
  });

  test('rejects a member whose WAL has lost committed entries', async (t) => {
    const file = copyFixture(scratch(t), '3.6');
    appendTo(file, (writer) => writer.state({ term: 2, vote: 0n, commit: 34 }));
    await assert.rejects(edit({ file }, SHRINK), { code: 'recover.loss', message: /entry 34 is missing/ });
    assert.match(
      (
        await editDatabase(file, { changes: SHRINK, dryRun: true, acceptLoss: true }, plainContext())
      ).warnings.join(),
      /entry 34 is missing/,
    );
  });

  test('refuses a member with v2 keys in its WAL or its raft snapshot', async (t) => {
    const [inWal, inSnap] = [copyFixture(scratch(t), '3.5'), copyFixture(scratch(t), '3.5')];
    const data = v2Request.encode({ id: 1n, method: 'PUT', path: '/1/leader', val: 'x' }, { zeros: 'write' });
    appendTo(inWal, (writer) => writer.entry({ type: 0, term: 2, index: 34, data }));
    const node = (Path: string, Children: object | null): object => ({ Path, Value: '', Children });
    const store = {
      Root: node('/', { 1: node('/1', { leader: node('/1/leader', null) }) }),
      CurrentIndex: 9,
    };
    const metadata = { index: 21, term: 2, confState: { voters: [1n] } };
    const snap = encodeSnapFile({ data: Buffer.from(JSON.stringify(store)), metadata }, { zeros: 'write' });
    writeFileSync(join(inSnap, 'member', 'snap', formatSnapName(metadata)), snap);
    for (const file of [inWal, inSnap])
      await assert.rejects(edit({ file }, SHRINK), { code: 'v2store.custom-content', message: /leader/ });
  });

  test('refuses to work in place, inside the directory, or while etcd runs', NEEDS_LOCKS, async (t) => {
    const file = copyFixture(scratch(t), '3.6');
    const tree = treeOf(file);
    await assert.rejects(editDatabase(file, { changes: SHRINK }, plainContext()), { code: 'edit.in-place' });
    await assert.rejects(edit({ file, output: join(file, 'member', 'out.db') }, SHRINK), { code: 'usage' });
    const lock = await lockExclusive(databaseIn(file), { timeoutMs: 10_000 });
    await assert.rejects(edit({ file }, SHRINK), { code: 'lock.held' }).finally(() => lock.release());
    assert.deepEqual(treeOf(file), tree);
  });
});

test('rejects a database whose other meta page is damaged, because its last commit may be lost', async (t) => {
  const file = join(scratch(t), 'db');
  writeFileSync(file, readFileSync(BACKUP).subarray(0, -32).fill(0, 0, 4096));
  await assert.rejects(edit({ file }, SHRINK), CorruptError);
  const target = { dataDir: join(scratch(t), 'data') };
  await assert.rejects(restoreSnapshot(file, { target, skipHashCheck: true }, plainContext()), CorruptError);
});

test('refuses to apply the WAL of a version whose rules are unknown', async () => {
  const file = unpackSparsely('datadir/auth-3.2.tar.gz');
  await assert.rejects(edit({ file }, { compact: 'latest' }), { code: 'recover.loss' });
});

test('rejects a database that has lost a bucket, which the result would hide', async (t) => {
  const file = join(scratch(t), 'db');
  const content = readFileSync(BACKUP).subarray(0, -32).toString('latin1');
  writeFileSync(file, content.replaceAll('authUsers', 'authUsert'), 'latin1');
  await assert.rejects(edit({ file }, SHRINK), { code: 'schema.bucket' });
});

test('refuses the database of a member without the WAL beside it', async () => {
  const file = databaseIn(unpackSparsely('tail/tail-before-3.6.tar.gz'));
  await assert.rejects(edit({ file }, { compact: 'latest' }), { code: 'recover.loss' });
});

test('edits a member whose compaction is unfinished', async (t) => {
  const dataDir = join(scratch(t), 'data');
  await restoreSnapshot(BACKUP, { target: { dataDir }, bump: 100 }, plainContext());
  await assert.doesNotReject(edit({ file: dataDir }, { disarm: true }));
});

test('deletes a key that is given twice', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'), put('ab'));
  const key = Buffer.from('a');
  await assert.doesNotReject(edit({ file: await member.directory() }, { deleteKeys: [key, key] }));
});

const DISARM = '--disarm -o out.db';

test('edit does not replace a file that appears during the run', (t) =>
  assertKeepsLateFile(new Folder(t), `edit backup.db ${DISARM}`, 'out.db'));

test('a dry run fails if the input changes after it was checked', async (t) => {
  const file = new Folder(t).path('backup.db');
  const changes = {
    get disarm() {
      appendFileSync(file, Buffer.alloc(PAGE));
      return true;
    },
  };
  await assert.rejects(edit({ file }, changes), { code: 'backup.changing' });
});

failureTests('edit', [
  changingFailure(`backup.db ${DISARM}`, 'backup.db'),
  ...[DATABASE, SEGMENT].map((file) => changingFailure(`data ${DISARM}`, file)),
  {
    when: 'a member with a lost page, also with --accept-loss',
    line: `data ${DISARM} --accept-loss`,
    exitCode: 3,
    code: 'bolt.',
    prepare: (folder) => folder.change(DATABASE, zeroing(2, 14)),
  },
  {
    when: 'the input as its output',
    line: 'backup.db --disarm -o backup.db',
    exitCode: 4,
    code: 'restore.target-exists',
  },
  {
    when: 'a disk that stores other bytes',
    line: `backup.db ${DISARM}`,
    exitCode: 3,
    code: 'defrag.failed',
    prepare: (folder) => corruptWrites(folder, 'val5'),
  },
]);
