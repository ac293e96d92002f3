// Tests `edit` on the fixtures. test/oracle/edit.test.ts starts real servers from its results.
import assert from 'node:assert/strict';
import {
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
import { lockExclusive } from '../../../src/bytes/lock.ts';
import { verify } from '../../../src/check/verify.ts';
import { CorruptError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/ops/context.ts';
import { hashKV } from '../../../src/ops/inspect/hashkv.ts';
import type { EditChanges } from '../../../src/ops/maintenance/edit-changes.ts';
import { editDatabase, type EditReport, type EditTarget } from '../../../src/ops/maintenance/edit.ts';
import { restoreSnapshot } from '../../../src/ops/snapshot/restore.ts';
import { readDatabaseRows } from '../../support/database-rows.ts';
import { hastyDisk, watchedDisk } from '../../support/faulty-disk.ts';
import { fixture, restoredMemberDir, RESTORED, unpacked, VERSIONS } from '../../support/fixtures.ts';
import { appendTo, copyFixture, copyMember, editRows, treeOf } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { unchanged } from '../../support/unchanged.ts';

const BACKUP = fixture('snap/snap-3.6.db');
const LEASE = 0x6155a1fc06338611n;
const SHRINK: EditChanges = { deletePrefixes: [Buffer.from('big'), Buffer.from('key')], compact: 'latest' };

const databaseIn = (dataDir: string): string => join(dataDir, 'member', 'snap', 'db');

function edit(
  target: EditTarget,
  changes: EditChanges,
  { isDryRun = false, timeoutMs = 10_000 } = {},
): Promise<EditReport> {
  return editDatabase(target, { changes, isDryRun, timeoutMs }, plainContext());
}

async function editFile(
  t: TestContext,
  changes: EditChanges,
  file = BACKUP,
): Promise<EditReport & { output: string }> {
  const output = join(scratch(t), 'out.db');
  const report = await unchanged(file, () => edit({ file, output }, changes));
  assert.equal((await verify(output)).verdict, (await verify(file)).verdict);
  return { ...report, output };
}

function rowsIn(path: string, bucket: string): string[] {
  return [...readDatabaseRows(path).keys()].filter((name) => name.startsWith(`${bucket}/`));
}

async function assertGood(dataDir: string): Promise<void> {
  const { verdict, findings } = await verify(dataDir);
  assert.match(verdict, /^GOOD/, JSON.stringify(findings));
}

describe('edit of a backup', () => {
  for (const version of VERSIONS) {
    test(`writes the size and the hash that a dry run predicts for etcd ${version}`, async (t) => {
      const file = fixture(`snap/snap-${version}.db`);
      const predicted = await edit({ file, output: undefined }, SHRINK, { isDryRun: true });
      const { output, sizeBytes, hashKv } = await editFile(t, SHRINK, file);
      assert.deepEqual([predicted.sizeBytes, predicted.hashKv], [sizeBytes, hashKv]);
      assert.equal(statSync(output).size, sizeBytes);
      assert.equal((await hashKV(output, { revision: 0 }, plainContext())).hash, hashKv);
    });
  }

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
    const { hashRevision, compactRevision } = await hashKV(output, { revision: 0 }, plainContext());
    assert.deepEqual([hashRevision, compactRevision], [19, 15]);
  });

  test('drops deleted values only with a compaction', async (t) => {
    const { deletePrefixes = [] } = SHRINK;
    const [kept, dropped] = [await editFile(t, { deletePrefixes }), await editFile(t, SHRINK)];
    assert.deepEqual(
      [kept, dropped].map(({ output }) => readFileSync(output).includes('big')),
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
  });

  test('disables authentication and keeps the users', async (t) => {
    const dataDir = copyFixture(scratch(t), '3.6');
    await editRows(dataDir, 'auth', { authEnabled: Uint8Array.of(1) });
    const { output, changes } = await editFile(t, { disableAuth: true }, databaseIn(dataDir));
    assert.deepEqual(changes, ['disabled authentication']);
    assert.deepEqual((await editFile(t, { disableAuth: true }, output)).changes, [
      'authentication is already disabled',
    ]);
    assert.equal(rowsIn(output, 'authUsers').length, 2);
  });

  test('writes nothing if a later change is rejected', async (t) => {
    const output = join(scratch(t), 'out.db');
    const rejected: EditChanges[] = [
      { removeMembers: [1n] },
      { password: { user: 'unknown', password: 'new' } },
      { password: { user: 'root', password: 'x'.repeat(73) } },
    ];
    for (const changes of rejected)
      await assert.rejects(edit({ file: BACKUP, output }, { ...SHRINK, ...changes }), {
        code: 'edit.rejected',
      });
    assert.deepEqual(readdirSync(dirname(output)), []);
  });

  test('does not remove the last voter, even if a learner remains', async (t) => {
    const folder = scratch(t);
    const cluster = { initialCluster: 'm1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380', learners: ['m2'] };
    const target = { allMembers: folder };
    const { members } = await restoreSnapshot(
      BACKUP,
      { ...cluster, target },
      plainContext({ disk: hastyDisk() }),
    );
    const voter = members.find(({ name }) => name === 'm1')!;
    const file = databaseIn(voter.dataDir!);
    await assert.rejects(editFile(t, { removeMembers: [voter.id] }, file), /it is the last voter/);
  });

  test('writes nothing if the result would be damaged', async (t) => {
    const dataDir = copyFixture(scratch(t), '3.6');
    const [file, output] = [databaseIn(dataDir), join(scratch(t), 'out.db')];
    const id = rowsIn(file, 'members')[0]!.replace('members/', '');
    const learner = `{"id":${BigInt(`0x${id}`)},"peerURLs":["http://10.0.0.1:2380"],"isLearner":true}`;
    await editRows(dataDir, 'members', { [id]: learner });
    await assert.rejects(edit({ file, output }, SHRINK), /would be DAMAGED: every member/);
    assert.deepEqual(readdirSync(dirname(output)), []);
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
    test(`replaces the database of etcd ${version} and keeps the old one`, async (t) => {
      const dataDir = copyFixture(scratch(t), version);
      const [tree, old] = [treeOf(dataDir), readFileSync(databaseIn(dataDir))];
      const changes = { ...SHRINK, revokeLeases: ['expired' as const] };
      const predicted = await edit({ dataDir }, changes, { isDryRun: true });
      assert.deepEqual(treeOf(dataDir), tree);
      const { before, hashKv } = await edit({ dataDir }, changes);
      assert.equal(before, `${databaseIn(dataDir)}.before-edit`);
      assert.ok(readFileSync(before).equals(old));
      assert.deepEqual([statSync(databaseIn(dataDir)).size, hashKv], [predicted.sizeBytes, predicted.hashKv]);
      assert.equal((await hashKV(dataDir, { revision: 0 }, plainContext())).hash, hashKv);
      await assertGood(dataDir);
    });
  }

  test('applies the WAL before the changes', async (t) => {
    const dataDir = copyMember(scratch(t), unpacked('tail/tail-before-3.6.tar.gz', 'tail-3.6/member'));
    const { hash } = await hashKV(dataDir, { revision: 0 }, plainContext());
    const { hashKv, notes } = await edit({ dataDir }, { disarm: true });
    assert.equal(hashKv, hash);
    assert.deepEqual(notes, ['entries 19 to 61 of the WAL were applied to the database']);
    await assertGood(dataDir);
  });

  test('clears an alarm that the WAL has raised', async (t) => {
    const member = unpacked('datadir/misc-alarm-downgrade-promote-3.6.tar.gz', 'mi/member');
    const dataDir = copyMember(scratch(t), member);
    await edit({ dataDir }, { disarm: true });
    assert.deepEqual(rowsIn(databaseIn(dataDir), 'alarm'), []);
    await assertGood(dataDir);
  });

  test('removes another member, but not its own', async (t) => {
    const dataDir = copyMember(scratch(t), restoredMemberDir(RESTORED[2]));
    const self = BigInt(`0x${String((await verify(dataDir)).facts['memberId'])}`);
    const ids = rowsIn(databaseIn(dataDir), 'members').map((name) => BigInt(name.replace('members/', '0x')));
    await assert.rejects(edit({ dataDir }, { removeMembers: [self] }), /its own data directory/);
    const { notes } = await edit({ dataDir }, { removeMembers: [ids.find((id) => id !== self)!] });
    assert.match(notes.join('\n'), /has 2 members[^]*removal at entry 4 of term 2/);
    assert.equal(rowsIn(databaseIn(dataDir), 'members_removed').length, 1);
    await assertGood(dataDir);
  });

  test('rejects a member whose WAL has lost committed entries', async (t) => {
    const dataDir = copyFixture(scratch(t), '3.6');
    appendTo(dataDir, (writer) => writer.state({ term: 2, vote: 0n, commit: 34 }));
    const tree = treeOf(dataDir);
    await assert.rejects(edit({ dataDir }, SHRINK), { code: 'log.start', message: /entries are lost/ });
    assert.deepEqual(treeOf(dataDir), tree);
  });

  test('changes nothing if the disk loses the entry that removes a member', async (t) => {
    const dataDir = copyMember(scratch(t), unpacked('restore/restored-3node-by-3.6.tar.gz', 'r3.6/member'));
    const tree = treeOf(dataDir);
    let appended: string | undefined;
    const disk = watchedDisk((call, run) => {
      if (call.operation === 'openForUpdate') appended ??= call.path;
      return call.operation === 'write' && call.path === appended ? (undefined as never) : run();
    });
    const options = { changes: { removeMembers: [0xa558a9a88b05001bn] }, timeoutMs: 10_000 };
    await assert.rejects(editDatabase({ dataDir }, options, plainContext({ disk })), {
      code: 'migrate.failed',
    });
    assert.deepEqual(treeOf(dataDir), tree);
  });

  test('changes nothing while the database is locked, or an older one is kept', async (t) => {
    const dataDir = copyFixture(scratch(t), '3.6');
    writeFileSync(`${databaseIn(dataDir)}.before-edit`, 'older');
    const tree = treeOf(dataDir);
    const lock = await lockExclusive(databaseIn(dataDir), { timeoutMs: 10_000 });
    await assert
      .rejects(edit({ dataDir }, SHRINK, { timeoutMs: 50 }), { code: 'lock.held' })
      .finally(() => lock.release());
    await assert.rejects(edit({ dataDir }, SHRINK), /db.before-edit exists/);
    assert.deepEqual(treeOf(dataDir), tree);
  });
});
