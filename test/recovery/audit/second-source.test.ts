import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { latin1 } from '../../../src/base/bytes/order.ts';
import { lease } from '../../../src/format/proto/leasepb.ts';
import { keyValue } from '../../../src/format/proto/mvccpb.ts';
import { plainContext } from '../../../src/context.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { encodeRevision } from '../../../src/store/mvcc/record.ts';
import { encodeIndex } from '../../../src/store/schema/rows.ts';
import { mapDatabase } from '../../fuzz/database-map.ts';
import { backupOf } from '../../fuzz/simulation/files.ts';
import { grant, put } from '../../store/apply/state-machine.ts';
import { MEMBER, sealed, text } from '../../store/database-builder.ts';
import { recoverGraded } from '../../support/graded-recovery.ts';
import { appendTo } from '../../support/member-copy.ts';
import { liveAt, versionsIn } from '../../support/recovery-truth.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, type Request, SimulatedMember } from '../../support/simulated-member.ts';
import { compact, puts } from '../../support/workloads.ts';

describe('for a wrong version of a key below the compaction, beside a purged WAL', () => {
  async function directories(t: TestContext): Promise<Record<'unlinked' | 'linked' | 'damaged', string>> {
    const member = await SimulatedMember.start(t);
    member.apply(...puts(5));
    const database = await member.commit();
    member.apply(...puts(20));
    const firstIndex = member.lastIndex - 5;
    const linked = await member.directory({ firstIndex });
    const unlinked = await member.directory({ firstIndex, database });
    member.apply(put('k0', 'again'));
    const position = encodeRevision(member.revision, 0);
    member.apply(put('other'), compact(member.revision + 1), put('last'));
    const record = keyValue.decode(member.backend.get('key', position)!);
    member.backend.put('key', position, keyValue.encode({ ...record, version: record.version + 4 }));
    await member.commit();
    member.apply(put('one more', 'commit'));
    return { unlinked, linked, damaged: await member.directory({ firstIndex }) };
  }

  for (const hasOlderCopy of [false, true]) {
    test(`names the key with an earlier copy${hasOlderCopy ? ', and one that the WAL does not reach' : ''}`, async (t) => {
      const { unlinked, linked, damaged } = await directories(t);
      const inputs = [damaged, linked, ...(hasOlderCopy ? [unlinked] : [])];
      const { verdict, losses } = await recoverGraded(inputs, {}, plainContext());
      assert.equal(verdict, 'PARTIAL');
      assert.match(losses.map(({ message }) => message).join(), /leads to other records of 1 key/);
    });
  }
});

for (const version of ['3.4.0', '3.6.0'])
  test(`names a key of a backup that a member of etcd ${version} has lost below its compaction`, async (t) => {
    const member = await SimulatedMember.start(t, MEMBER, version);
    const backup = join(scratch(t), 'backup.db');
    member.apply(put('lost'), ...puts(10));
    const firstIndex = member.lastIndex - 3;
    writeFileSync(backup, backupOf(await member.commit()));
    member.apply(put('a'), put('b'), compact(member.revision + 2), put('c'));
    const sound = await member.directory({ firstIndex });
    member.backend.delete('key', encodeRevision(2, 0));
    await member.commit();
    member.apply(put('one more', 'commit'));
    const damaged = await recoverGraded([await member.directory({ firstIndex }), backup], {}, plainContext());
    assert.deepEqual((await recoverGraded([sound, backup], {}, plainContext())).losses, []);
    assert.match(damaged.losses.map(({ message }) => message).join(), /leads to other records of 1 key/);
  });

/** Restores a database with the same ids each time, and applies the requests. Returns the directory and its backup. */
async function restoredWith(
  t: TestContext,
  backup: string,
  requests: Request[],
  bump = 0,
): Promise<[string, string]> {
  const [dataDir, next] = [join(scratch(t), 'restored'), join(scratch(t), 'backup.db')];
  await restoreSnapshot(backup, { target: { dataDir }, bump, initialClusterToken: 'same' }, plainContext());
  const member = await SimulatedMember.open(t, 0n, readFileSync(databasePath(dataDir)));
  member.append(new Uint8Array());
  appendTo(dataDir, (writer) => {
    for (const entry of requests.map((request) => member.append(request))) {
      member.applier.apply(entry).compaction?.finish();
      writer.entry(entry);
    }
    writer.state({ term: member.term, vote: 0n, commit: member.lastIndex });
  });
  writeFileSync(databasePath(dataDir), await member.commit());
  writeFileSync(next, sealed(await member.commit()));
  return [dataDir, next];
}

test('accepts the backup of a restore whose last write the member has repeated at the same entry', async (t) => {
  const empty = join(scratch(t), 'empty.db');
  writeFileSync(empty, sealed(await (await SimulatedMember.start(t)).commit()));
  const [, backup] = await restoredWith(t, empty, puts(3));
  const [dataDir] = await restoredWith(t, backup, [...puts(3), put('later')]);
  assert.deepEqual((await recoverGraded([dataDir, backup], {}, plainContext())).losses, []);
});

describe('beside the backup of its restore', () => {
  /** Returns a restored member in which `from` is replaced by `to` everywhere, and that backup. */
  async function inputsOf(t: TestContext, bump: number, from = '', to = ''): Promise<string[]> {
    const backup = join(scratch(t), 'backup.db');
    const member = await SimulatedMember.start(t);
    member.apply(grant(3n, 9000n), put('old', 'intact value'), ...puts(10));
    writeFileSync(backup, sealed(await member.commit()));
    const later = Array.from({ length: 30 }, (_, i) => put(`later${i}`));
    const [dataDir] = await restoredWith(t, backup, later, bump);
    const content = readFileSync(databasePath(dataDir), 'latin1');
    assert.ok(content.includes(from));
    writeFileSync(databasePath(dataDir), content.replaceAll(from, to), 'latin1');
    return [dataDir, backup];
  }

  const [intact, flipped] = [9000, 808].map((ttl) => latin1(lease.encode({ id: 3n, ttl })));
  for (const bump of [0, 1000])
    for (const until of [undefined, { revision: 30 + bump }])
      test(`finds a flipped TTL after a bump of ${bump}${until ? ', with --until' : ''}`, async (t) => {
        const sound = await recoverGraded(await inputsOf(t, bump), { until }, plainContext());
        const damaged = await recoverGraded(
          await inputsOf(t, bump, intact, flipped),
          { until },
          plainContext(),
        );
        assert.deepEqual([sound.losses, damaged.verdict], [[], 'PARTIAL']);
      });

  test('takes the leases from it for its own revision', async (t) => {
    const { verdict, base, losses } = await recoverGraded(
      await inputsOf(t, 0),
      { until: { revision: 12 } },
      plainContext(),
    );
    assert.deepEqual([losses, verdict, base.kind], [[], 'CONSISTENT', 'backup']);
  });

  test('takes a damaged value from it', async (t) => {
    const output = join(scratch(t), 'rescued.db');
    await recoverGraded(await inputsOf(t, 0, 'intact value', 'intact valud'), { output }, plainContext());
    assert.ok(readFileSync(output).includes('intact value'));
  });
});

test('reaches a revision that a restored member has compacted, from the backup of its restore', async (t) => {
  const backup = join(scratch(t), 'backup.db');
  const member = await SimulatedMember.start(t);
  member.apply(put('old'), put('older'));
  writeFileSync(backup, sealed(await member.commit()));
  const updates = ['1', '2', '3', '4'].map((value) => put('key', value));
  const [dataDir] = await restoredWith(t, backup, [...updates, compact(member.revision + 4)]);
  const until = { revision: member.revision + 2 };
  const { verdict, revision } = await recoverGraded([dataDir, backup], { until }, plainContext());
  assert.deepEqual({ verdict, revision }, { verdict: 'PARTIAL', ...until });
});

test('does not continue the database of a restore that has never started', async (t) => {
  const [backup, other] = [join(scratch(t), 'backup.db'), join(scratch(t), 'other.db')];
  const member = await SimulatedMember.start(t);
  writeFileSync(backup, sealed(await member.commit()));
  member.apply(put('only in the other backup'));
  writeFileSync(other, sealed(await member.commit()));
  const [dataDir] = await restoredWith(t, backup, puts(3));
  const unstarted = join(scratch(t), 'unstarted');
  await restoreSnapshot(
    other,
    { target: { dataDir: unstarted }, bump: 0, initialClusterToken: 'same' },
    plainContext(),
  );
  writeFileSync(databasePath(dataDir), readFileSync(databasePath(unstarted)));
  assert.equal((await recoverGraded([dataDir], {}, plainContext())).verdict, 'PARTIAL');
});

for (const [wal, firstIndex] of [
  ['a complete', 1],
  ['a purged', 4],
] as const)
  test(`does not refuse writes by an auth revision that a failed change seems to explain, with ${wal} WAL`, async (t) => {
    const member = await SimulatedMember.start(t);
    const root = { authUserAdd: { name: 'root', options: { noPassword: true } } };
    member.apply(
      ...puts(3),
      root,
      root,
      { authUserGrantRole: { user: 'root', role: 'root' } },
      { authEnable: {} },
    );
    const header = { id: 1n, username: 'root', authRevision: member.applier.users.revision };
    member.backend.put('auth', text('authRevision'), encodeIndex(header.authRevision + 1));
    for (const request of puts(2)) member.append({ ...request, header });
    const { verdict } = await recoverGraded([await member.directory({ firstIndex })], {}, plainContext());
    assert.equal(verdict, 'PARTIAL');
  });

/** Zeroes the leaf of a database that holds its record at `position`. */
function zeroLeaf(path: string, position: number): void {
  const bytes = readFileSync(path);
  const { records, pageSize } = mapDatabase(bytes);
  const { page } = records.at(position)!;
  writeFileSync(path, bytes.fill(0, page * pageSize, (page + 1) * pageSize));
}

test('salvages a restored member beside a backup that only seems to lie on its WAL', async (t) => {
  const empty = join(scratch(t), 'empty.db');
  writeFileSync(empty, sealed(await (await SimulatedMember.start(t)).commit()));
  const [, backup] = await restoredWith(t, empty, puts(3));
  const [dataDir] = await restoredWith(t, backup, [...puts(3), ...puts(300)]);
  zeroLeaf(databasePath(dataDir), 150);
  const { revision } = await recoverGraded([dataDir, backup], {}, plainContext());
  assert.equal(revision, 307);
});

test('applies the WAL of a restored member without a database to its damaged backup', async (t) => {
  const member = await SimulatedMember.start(t);
  member.term = 3;
  member.apply(...puts(200));
  const [backup, output] = [join(scratch(t), 'backup.db'), join(scratch(t), 'rescued.db')];
  writeFileSync(backup, backupOf(await member.commit()));
  const [dataDir] = await restoredWith(
    t,
    backup,
    Array.from({ length: 300 }, (_, i) => put(`later${i}`)),
  );
  rmSync(databasePath(dataDir));
  zeroLeaf(backup, 100);
  await recoverGraded([dataDir, backup], { output }, plainContext());
  const keys = liveAt(versionsIn(readFileSync(output)));
  assert.deepEqual([keys.has('k199'), keys.has('later299')], [true, true]);
});
