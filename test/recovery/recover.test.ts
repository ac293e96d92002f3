/** Damage that only the history shows, gaps in the WAL, archives as inputs, and the checks around the output. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { MemorySource } from '../../src/base/fs/source.ts';
import { latin1 } from '../../src/base/bytes/order.ts';
import { render } from '../../src/base/text/render.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { RefusedError } from '../../src/errors.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { plainContext } from '../../src/context.ts';
import { openInput } from '../../src/input/input.ts';
import type { KnownLosses } from '../../src/recovery/recover-summary.ts';
import { recover } from '../../src/commands/recover/command.ts';
import { openRecovery } from '../../src/recovery/recover-opening.ts';
import { filesIn, unchangedTree } from '../check/directories.ts';
import { commit } from '../check/writer.ts';
import { mapDatabase } from '../fuzz/database-map.ts';
import { grant, put, remove } from '../store/apply/state-machine.ts';
import { sealed, text } from '../store/database-builder.ts';
import { needs } from '../support/needs.ts';
import { faultyDisk, hastyDisk } from '../support/faulty-disk.ts';
import { type GradedReport, recoverGraded } from '../support/graded-recovery.ts';
import { liveAt, versionsIn } from '../support/recovery-truth.ts';
import { scratch } from '../support/scratch.ts';
import { databasePath, SimulatedMember, walPath } from '../support/simulated-member.ts';
import { compact, puts, swap } from '../support/workloads.ts';
import { planMember } from '../../src/state/member-state.ts';

const plan = (...inputs: string[]): Promise<GradedReport> => recoverGraded(inputs, {}, plainContext());

function fileOf(t: TestContext, name: string, bytes: Uint8Array): string {
  const path = join(scratch(t), name);
  writeFileSync(path, bytes);
  return path;
}

test('reports a key that survived a compaction twice', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('first', 'a'), put('other', 'b'), ...puts(3), compact(5));
  const database = Buffer.from(
    (await member.commit()).toString('latin1').replaceAll('other', 'first'),
    'latin1',
  );
  const { losses } = await plan(fileOf(t, 'db', database));
  assert.match(losses[1]!.message, /revision 3 contradicts the history/);
});

test('scans the pages if bucket key leads to the root page of an old commit', async (t) => {
  const member = await SimulatedMember.start(t);
  const value = 'v'.repeat(700);
  const commitPuts = (...keys: string[]): Promise<Buffer> => {
    member.apply(...keys.map((key) => put(key, value)));
    return member.commit();
  };
  const rootOf = (database: Buffer): number => new BoltFile(new MemorySource(database)).bucket('key')!.root;
  const old = await commitPuts('a', 'b', 'c');
  await commitPuts(...Array.from({ length: 20 }, (_, i) => `key${i}`));
  member.apply(put('only in the last commit', value));
  const database = await commitPuts('in the WAL');
  const [from, to] = [rootOf(old) * 4096, rootOf(database) * 4096];
  // The first 8 bytes are the id of the page.
  old.copy(database, to + 8, from + 8, from + 4096);
  const output = join(scratch(t), 'rescued.db');
  const dataDir = await member.directory({ database, firstIndex: member.lastIndex });
  await recoverGraded([dataDir], { output }, plainContext());
  assert.ok(liveAt(versionsIn(readFileSync(output))).has('only in the last commit'));
});

test('reports a meta page that has changed places with a part of a value', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('large', 'v'.repeat(20_000)), ...puts(3));
  await member.commit();
  member.apply(put('last', 'v'));
  const database = await member.commit();
  const inValue = Math.ceil(database.lastIndexOf('large') / 4096) * 4096;
  const meta = Buffer.from(database.subarray(0, 4096));
  database.copy(database, 0, inValue, inValue + 4096);
  meta.copy(database, inValue);
  const { verdict, warnings } = await plan(
    await member.directory({ database, firstIndex: member.lastIndex - 1 }),
  );
  assert.equal(verdict, 'PARTIAL');
  assert.match(warnings.join(), new RegExp(`a meta page was written to offset ${inValue}`));
});

test('keeps an intact record whose lease came from a damaged one', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(grant(7n), put('key', 'a'), put('key', 'b', 7n), ...puts(3), put('pin', 'v'));
  member.apply({ put: { key: text('key'), value: text('c'), ignoreLease: true } }, put('last', 'v'));
  const database = await member.commit();
  const { valueStart } = mapDatabase(database).records.find(({ main }) => main === 3)!;
  database.write('bad', database.indexOf('key', valueStart));
  const output = join(scratch(t), 'rescued.db');
  await recoverGraded([await member.directory({ database, firstIndex: 7 })], { output }, plainContext());
  assert.equal(liveAt(versionsIn(readFileSync(output))).get('key')!.lease, 7n);
});

test('does not replace a value by that of a transaction whose outcome is assumed', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('key', 'old'), put('pin', 'v'), swap('key', 'failed', 0), swap('key', 'right', 2));
  member.apply(...puts(3), compact(6), put('victim', 'a'), put('victim', 'b'), put('last', 'v'));
  const database = await member.commit();
  database.write('V', database.indexOf('victim', mapDatabase(database).records.at(-3)!.valueStart));
  const output = join(scratch(t), 'rescued.db');
  await recoverGraded([await member.directory({ database, firstIndex: 4 })], { output }, plainContext());
  assert.equal(liveAt(versionsIn(readFileSync(output))).get('key')!.value, 'right');
});

test('does not adapt the tombstone of a revocation to a damaged key', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(grant(7n), put('victim', 'a', 7n), ...puts(3), compact(4), put('pin', 'v'));
  member.apply({ leaseRevoke: { id: 7n } }, put('last', 'v'));
  const database = await member.commit();
  database.write('V', database.indexOf('victim', mapDatabase(database).records[0]!.valueStart));
  const { losses } = await plan(await member.directory({ database, firstIndex: 7 }));
  assert.match(losses[1]!.message, /revision 7 contradicts the history/);
});

test('does not use the older meta page if the last commit contradicts a record that both share', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('victim', 'a'), ...puts(200), compact(100));
  await member.commit();
  member.apply(remove('victim'));
  const database = await member.commit();
  const { valueStart } = mapDatabase(database).records[0]!;
  database.write('V', database.indexOf('victim', valueStart));
  const dataDir = await member.directory({ database, firstIndex: 150 });
  assert.equal((await plan(dataDir)).verdict, 'PARTIAL');
  using input = await openInput(dataDir, {}, plainContext());
  using planned = await planMember(input, {}, new Pacer());
  assert.equal(planned.damage[0]?.code, 'mvcc.tombstone');
});

test('applies the entries behind a gap, and names their keys', async (t) => {
  const member = await SimulatedMember.start(t);
  const database = await member.commit();
  member.apply(
    put('before', 'v'),
    put('gap', 'v'),
    put('behind', 'v'),
    swap('swapped', 'v', 0),
    remove('a', 'c'),
  );
  const dataDir = await member.directory({ database, cuts: [4, 5] });
  rmSync(filesIn(walPath(dataDir)).paths.toSorted()[1]!);
  const { revision, affected } = await plan(dataDir);
  const named = affected.flatMap(({ examples }) =>
    examples.map(({ key, doubt }) => `${latin1(key)} ${doubt}`),
  );
  assert.deepEqual([revision, named], [7, ['behind replayed', 'swapped replayed', 'a replayed']]);
});

const tarOf = (folder: string, ...names: string[]): Buffer =>
  execFileSync('tar', ['-cf', '-', '-C', folder, ...names]);

/** Returns a member whose last five writes are only in the second segment, and an older backup. */
async function archived(t: TestContext): Promise<{ dataDir: string; backup: Uint8Array }> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(10));
  const database = await member.commit();
  member.apply(...puts(5));
  return {
    dataDir: await member.directory({ database, firstIndex: 5, cuts: [13] }),
    backup: sealed(database),
  };
}

test('combines archives, and names them in the report', needs('tar'), async (t) => {
  const { dataDir, backup } = await archived(t);
  const gz = fileOf(t, 'backup.db.gz', gzipSync(backup));
  rmSync(databasePath(dataDir));
  for (const tar of [tarOf(dataDir, 'member'), tarOf(join(dataDir, 'member'), 'wal')]) {
    const archive = fileOf(t, 'data.tar.gz', gzipSync(tar));
    const { verdict, limits, revision, sources } = await recover([archive, gz]);
    assert.deepEqual([verdict, limits, revision], ['consistent', [], 16]);
    assert.deepEqual(
      sources.map(({ path }, i) => path.startsWith([gz, archive][i]!)),
      [true, true],
    );
  }
});

test('reports an archive that is cut between two files or within one', needs('tar'), async (t) => {
  const { dataDir } = await archived(t);
  const names = filesIn(dataDir).paths.map((path) => path.slice(dataDir.length + 1));
  const tar = tarOf(dataDir, ...names.toSorted());
  const lastHeader = tar.indexOf(names.toSorted().at(-1)!);
  for (const size of [tar.indexOf('member/wal/'), lastHeader, lastHeader + 600]) {
    const cut = tar.subarray(0, size);
    for (const path of [fileOf(t, 'data.tar', cut), fileOf(t, 'data.tar.gz', gzipSync(cut))]) {
      const { verdict, revision } = await plan(path);
      assert.deepEqual({ size, verdict, revision }, { size, verdict: 'PARTIAL', revision: 11 });
    }
  }
});

test('reports a compressed database whose checksum is wrong', async (t) => {
  const { dataDir } = await archived(t);
  const gz = gzipSync(readFileSync(databasePath(dataDir)), { level: 0 });
  gz.write('w9', gz.indexOf('v9'));
  assert.equal((await plan(fileOf(t, 'db.gz', gz))).verdict, 'PARTIAL');
});

async function undamagedDirectory(t: TestContext): Promise<string> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5), put('key', 'right value'));
  return await member.directory();
}

test('writes no output if the disk stores a different value than it received', async (t) => {
  const dataDir = await undamagedDirectory(t);
  const folder = scratch(t);
  const disk = hastyDisk();
  const write: typeof disk.write = (fd, bytes, position) => {
    const changed = latin1(bytes).replace('right value', 'wrong value');
    disk.write(fd, Buffer.from(changed, 'latin1'), position);
  };
  const options = { output: join(folder, 'rescued.db'), lost: join(folder, 'lost.jsonl') };
  await assert.rejects(
    recoverGraded([dataDir], options, plainContext({ disk: { ...disk, write } })),
    (error: Error) => render(error).message.includes('/rescued.db reads back as'),
  );
  assert.deepEqual(readdirSync(folder), []);
});

const INPUT_CHANGES: Record<string, (dataDir: string) => void> = {
  database: (dataDir) => commit(databasePath(dataDir)),
  WAL: (dataDir) => appendFileSync(filesIn(walPath(dataDir)).paths[0]!, Buffer.alloc(8)),
};

for (const [name, change] of Object.entries(INPUT_CHANGES)) {
  test(`writes no output if the ${name} changes while the backup is written`, async (t) => {
    const dataDir = await undamagedDirectory(t);
    const folder = scratch(t);
    const disk = faultyDisk(undefined, {
      disk: hastyDisk(),
      onCall({ operation, path }) {
        if (operation === 'sync' && path.includes('rescued.db')) change(dataDir);
      },
    });
    const options = { output: join(folder, 'rescued.db'), lost: join(folder, 'lost.jsonl') };
    await assert.rejects(recoverGraded([dataDir], options, plainContext({ disk })), {
      code: 'backup.changing',
    });
    assert.deepEqual(readdirSync(folder), []);
  });
}

test('rejects an output inside an input directory, and accepts one beside it', async (t) => {
  const dataDir = await undamagedDirectory(t);
  const walDir = join(scratch(t), 'wal');
  renameSync(walPath(dataDir), walDir);
  const link = join(scratch(t), 'link');
  symlinkSync(dataDir, link);
  const context = plainContext({ disk: hastyDisk() });
  for (const folder of [dataDir, join(dataDir, 'member'), walDir, link]) {
    for (const target of [{ output: join(folder, 'rescued.db') }, { lost: join(folder, 'lost.jsonl') }]) {
      const run = unchangedTree(folder, () => recoverGraded([dataDir], { ...target, walDir }, context));
      await assert.rejects(run, { code: 'usage', message: /is inside the input/ });
    }
  }
  const { verdict } = await recoverGraded([dataDir], { output: `${dataDir}.db`, walDir }, context);
  assert.equal(verdict, 'CONSISTENT');
});

test('prefers an intact database to a different one from a damaged archive', async (t) => {
  const { dataDir } = await archived(t);
  const database = readFileSync(databasePath(dataDir));
  const gz = gzipSync(database, { level: 0 });
  gz.write('w9', gz.indexOf('v9'));
  const folder = scratch(t);
  writeFileSync(join(folder, 'm.db.gz'), gz);
  for (const name of ['a.db', 'z.db']) {
    writeFileSync(join(folder, name), database);
    assert.equal((await plan(join(folder, name), join(folder, 'm.db.gz'))).base.path, join(folder, name));
  }
});

test('rejects a file name with a trailing slash as an ordinary error', async (t) => {
  await assert.rejects(plan(`${fileOf(t, 'db', new Uint8Array())}/`), { code: 'io.not-a-directory' });
});

test('refuses a loss that the planner knows without an audit', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(put('a'));
  const database = await member.commit();
  for (let i = 0; i < 20; i++) member.apply(put(`key${i}`));
  using input = await openInput(await member.directory({ database, firstIndex: 15 }), {}, plainContext());
  const refusal = (known: KnownLosses): RefusedError =>
    new RefusedError('recover.loss', 'verdict' in known ? 'audited' : 'planned');
  await assert.rejects(openRecovery([input], { refusal }, input.context), { message: 'planned' });
});
