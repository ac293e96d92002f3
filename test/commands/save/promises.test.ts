/** The promises of `snapshot save`. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { verify } from '../../../src/check/verify.ts';
import { CorruptError } from '../../../src/errors.ts';
import { ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { listSegments } from '../../../src/format/wal/reader.ts';
import { plainContext } from '../../../src/context.ts';
import { hashkv } from '../../../src/commands/hashkv/hashkv.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { saveSnapshot } from '../../../src/commands/save/stopped-member.ts';
import { snapshotStatus } from '../../../src/commands/status/status.ts';
import { filesIn } from '../../check/directories.ts';
import { hurry } from '../../check/writer.ts';
import { appendTo, copyFixture, editRows, treeOf } from '../../support/member-copy.ts';
import { readDatabaseRows } from '../../support/database-rows.ts';
import { scratch } from '../../support/scratch.ts';
import { SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';
import {
  assertDurable,
  assertKeepsLateFile,
  changeValue,
  changingFailure,
  corruptWrites,
  DATABASE,
  dumpedBuckets,
  failureTests,
  Folder,
  resealed,
  SEGMENT,
  userData,
  zeroing,
} from '../../support/promises.ts';
import { sendBackup, type Sent, startSnapshotServer } from '../../support/snapshot-server.ts';
import { runCommand } from '../../support/command.ts';

type Scope = Parameters<typeof scratch>[0];
const context = plainContext();

interface Given {
  folder: string;
  dataDir: string;
  output: string;
}

/** Returns the fixture, whose database and WAL both end with entry 33. */
function given(t: Scope): Given {
  const folder = scratch(t);
  return { folder, dataDir: copyFixture(folder, '3.6'), output: join(folder, 'backup.db') };
}

/** Appends `keys` to the WAL only, starting at entry 34, and sets its commit index to `commit`. */
function appendPuts(dataDir: string, keys: string[], commit: number): void {
  appendTo(dataDir, (writer) => {
    for (const [i, key] of keys.entries()) {
      const data = internalRaftRequest.encode({
        header: { id: BigInt(i + 1) },
        put: { key: Buffer.from(key), value: Buffer.from('in the log') },
      });
      writer.entry({ type: ENTRY_TYPE.normal, term: 3, index: 34 + i, data });
    }
    writer.state({ term: 3, vote: 1n, commit });
  });
}

test('includes entries that are only in the WAL, and does not change the directory', async (t) => {
  const { dataDir, output } = given(t);
  appendPuts(dataDir, ['x', 'y', 'z'], 35);
  const before = treeOf(dataDir);
  const report = await saveSnapshot({ dataDir, output }, context);
  assert.deepEqual(treeOf(dataDir), before);
  assert.deepEqual(
    [report.replay.baseIndex, report.replay.appliedIndex, report.replay.lastIndex],
    [33, 36, 36],
  );
  assert.deepEqual([report.replay.baseRevision, report.revision], [19, 22]);
  assert.deepEqual(report.replay.requests, [{ kind: 'put', entryCount: 3 }]);

  const { verdict, facts } = await verify(output);
  assert.deepEqual([verdict, facts['revision'], facts['consistentIndex']], ['GOOD', 22, 36]);
  const status = await snapshotStatus(output, context);
  assert.deepEqual([status.hash, status.revision, status.digest], [report.hash, 22, 'good']);
});

test('leaves a write that may not be committed to the operator', async (t) => {
  const { dataDir, output } = given(t);
  await editRows(dataDir, 'members', {
    abc: '{"id":2748,"peerURLs":["http://10.0.0.9:2380"],"name":"other"}',
  });
  appendPuts(dataDir, ['x', 'y', 'z'], 35);
  await assert.rejects(saveSnapshot({ dataDir, output }, context), { code: 'recover.loss' });
  const report = await saveSnapshot({ dataDir, output, acceptLoss: true }, context);
  assert.deepEqual([report.replay.appliedIndex, report.replay.lastIndex, report.revision], [35, 36, 21]);
  const whole = await saveSnapshot({ dataDir, output: `${output}.all`, keepTail: true }, context);
  assert.deepEqual([whole.replay.appliedIndex, whole.revision], [36, 22]);
});

test('counts a change without a revision as a write, like restore', async (t) => {
  const { folder, dataDir, output } = given(t);
  await editRows(dataDir, 'members', {
    abc: '{"id":2748,"peerURLs":["http://10.0.0.9:2380"],"name":"other"}',
  });
  const data = internalRaftRequest.encode({ header: { id: 1n }, authRoleAdd: { name: 'late' } });
  appendTo(dataDir, (writer) => writer.entry({ type: ENTRY_TYPE.normal, term: 3, index: 34, data }));
  await assert.rejects(saveSnapshot({ dataDir, output }, context), { code: 'recover.loss' });
  const target = { dataDir: join(folder, 'new') };
  await assert.rejects(restoreSnapshot(dataDir, { target }, context), { code: 'recover.loss' });
});

test('restores a directory with its WAL and leaves no temporary files', async (t) => {
  const { folder, dataDir, output } = given(t);
  appendPuts(dataDir, ['x'], 34);
  const target = join(folder, 'new');
  const report = await restoreSnapshot(dataDir, { target: { dataDir: target }, bump: 0 }, context);
  assert.deepEqual([report.path, report.revision], [dataDir, 20]);
  assert.match(report.notes[0]!, /^entry 34 of the WAL was applied to the database .*db$/);
  assert.deepEqual(readdirSync(folder).sort(), ['data', 'new']);
  await saveSnapshot({ dataDir, output }, context);
  const hashes = await Promise.all([target, output].map((path) => hashkv(path, {}, context)));
  assert.deepEqual(hashes[0], hashes[1]);
});

test('a directory that cannot be restored leaves nothing behind', async (t) => {
  const { folder, dataDir } = given(t);
  const target = join(folder, 'new');
  const restore = (dryRun: boolean): Promise<unknown> =>
    restoreSnapshot(dataDir, { target: { dataDir: target, name: 'unknown' }, dryRun }, context);
  await assert.rejects(restore(false), { code: 'restore.membership' });
  await assert.rejects(restore(true), { code: 'restore.membership' });
  assert.deepEqual(readdirSync(folder), ['data']);
});

test('rejects a file, a missing WAL and an existing output', async (t) => {
  const { folder, dataDir, output } = given(t);
  const database = join(dataDir, 'member', 'snap', 'db');
  await assert.rejects(saveSnapshot({ dataDir: database, output }, context), { code: 'kind.unknown' });
  await assert.rejects(saveSnapshot({ dataDir, output, walDir: scratch(t) }, context), {
    code: 'wal.sequence',
  });
  writeFileSync(output, 'foreign');
  await assert.rejects(saveSnapshot({ dataDir, output }, context), { code: 'restore.target-exists' });
  rmSync(output);
  assert.deepEqual(readdirSync(folder), ['data']);
});

test('does not write into the input directory', async (t) => {
  const { dataDir } = given(t);
  const output = join(dataDir, 'new');
  await assert.rejects(saveSnapshot({ dataDir, output }, context), { code: 'usage' });
  await assert.rejects(restoreSnapshot(dataDir, { target: { dataDir: output } }, context), { code: 'usage' });
  assert.deepEqual(readdirSync(dataDir), ['member']);
});

test('leaves nothing when interrupted', async (t) => {
  const { folder, dataDir, output } = given(t);
  hurry(t);
  const controller = new AbortController();
  controller.abort();
  const stopped = plainContext({ signal: controller.signal });
  await assert.rejects(saveSnapshot({ dataDir, output }, stopped), { code: 'interrupted' });
  assert.deepEqual(readdirSync(folder), ['data']);
});

test('saves what is left of a damaged WAL only if the loss is accepted', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(5));
  const database = await member.commit();
  member.apply(...puts(20));
  const dataDir = await member.directory({ database });
  const [segment] = filesIn(walPath(dataDir)).paths as [string];
  const bytes = readFileSync(segment);
  bytes[bytes.findLastIndex((byte) => byte !== 0) - 500]! ^= 1;
  writeFileSync(segment, bytes);
  const options = { dataDir, output: join(scratch(t), 'b.db') };
  await assert.rejects(saveSnapshot(options, plainContext()), CorruptError);
  const { verdict, revision } = await saveSnapshot({ ...options, acceptLoss: true }, plainContext());
  assert.ok(verdict === 'partial' && revision > 6);
  assert.equal((await verify(options.output, {})).origin?.isLossy, true);
});

test('writes no backup if the WAL or the database is damaged', async (t) => {
  for (const spoil of [
    async (dataDir: string) => {
      await editRows(dataDir, 'key', { 'not a revision': 'x' });
      // Otherwise the state is recovered from the WAL.
      rmSync(listSegments(join(dataDir, 'member', 'wal')).segments[0]!.path);
    },
    async (dataDir: string) => {
      appendTo(dataDir, (writer) => {
        writer.entry({ type: ENTRY_TYPE.normal, term: 3, index: 34, data: Buffer.from([0xff]) });
        writer.state({ term: 3, vote: 1n, commit: 34 });
      });
    },
  ]) {
    const { folder, dataDir, output } = given(t);
    await spoil(dataDir);
    await assert.rejects(saveSnapshot({ dataDir, output }, context), { name: 'CorruptError' });
    assert.equal(existsSync(output), false);
    assert.deepEqual(readdirSync(folder), ['data']);
  }
});

test('names --accept-loss for a directory without a database and with a damaged WAL', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(100));
  const dataDir = await member.directory();
  rmSync(join(dataDir, 'member', 'snap', 'db'));
  const [segment] = filesIn(walPath(dataDir)).paths;
  const bytes = readFileSync(segment!);
  writeFileSync(segment!, bytes.fill(0, 1024, 1536));
  await assert.rejects(saveSnapshot({ dataDir, output: join(scratch(t), 'backup.db') }, context), {
    code: 'recover.loss',
    hint: '--accept-loss saves what is left',
  });
});

test('save keeps every row of a member, and syncs its result', async (t) => {
  const folder = new Folder(t);
  await assertDurable(folder, 'save data -o new.db');
  assert.deepEqual(userData(folder.buckets('new.db')), userData(dumpedBuckets()));
  folder.assertSealed('new.db');
});

for (const output of ['new.db', 'new.db.gz'])
  test(`save does not replace a file ${output} that appears during the run`, (t) =>
    assertKeepsLateFile(new Folder(t), `save data -o ${output}`, output));

failureTests('save', [
  ...[DATABASE, SEGMENT].map((file) => changingFailure('data -o new.db', file)),
  {
    when: 'a disk that stores other bytes',
    line: 'data -o new.db',
    exitCode: 3,
    code: '',
    prepare: (folder) => corruptWrites(folder, 'val5'),
  },
]);

/** Starts a server that sends `backup.db`, and returns the command line that saves it. */
async function serve(folder: Folder, change = (sent: Sent): Sent => sent): Promise<string> {
  const bytes = folder.read('backup.db');
  const sent = change({ database: bytes.subarray(0, -32), digest: bytes.subarray(-32) });
  const { server, endpoint } = await startSnapshotServer((stream) => sendBackup(stream, sent));
  folder.t.after(() => server.close(0));
  return `save -o new.db --endpoints ${endpoint} --dial-timeout 10m --json`;
}

test('save stores the rows that a server sends', async (t) => {
  const folder = new Folder(t);
  await folder.runKeeping(await serve(folder), { outputs: ['new.db'] });
  assert.deepEqual(readDatabaseRows(folder.path('new.db')), readDatabaseRows(folder.path('backup.db')));
  assert.equal((await verify(folder.path('new.db'))).verdict, 'GOOD');
});

const BAD_STREAMS: ReadonlyArray<[what: string, code: string, change: (sent: Sent) => Sent]> = [
  ['ends early', 'backup.short', (sent) => ({ ...sent, endsAt: 8192 })],
  ['lacks its SHA-256', 'backup.digest-missing', ({ database }) => ({ database })],
  [
    'has a changed value',
    'backup.digest',
    (sent) => ({ ...sent, database: changeValue(Buffer.from(sent.database)) }),
  ],
];

for (const [what, code, change] of BAD_STREAMS)
  test(`save stores nothing of a stream that ${what}`, async (t) => {
    const folder = new Folder(t);
    const { stdout } = await runCommand((await serve(folder, change)).split(' '), { directory: folder.root });
    assert.ok(stdout.includes(`"code":"${code}"`), stdout);
    assert.deepEqual(folder.list(), ['backup.db', 'data']);
  });

test('save keeps a damaged database of a server under a name that is free', async (t) => {
  const folder = new Folder(t);
  folder.change('backup.db', resealed(zeroing(5)));
  folder.write('new.db.damaged', 'earlier');
  await folder.runKeeping(await serve(folder), { exitCode: 3, outputs: ['new.db.damaged-2'] });
  assert.ok(folder.read('new.db.damaged-2').equals(folder.read('backup.db')));
});
