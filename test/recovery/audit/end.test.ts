import assert from 'node:assert/strict';
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE, confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE, internalRaftRequest } from '../../../src/format/proto/rpcpb.ts';
import { formatSnapName, receivedName } from '../../../src/format/snap/file.ts';
import { formatSegmentName } from '../../../src/format/wal/name.ts';
import { plainContext } from '../../../src/context.ts';
import { describeVerdict } from '../../../src/recovery/recover-summary.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { put } from '../../store/apply/state-machine.ts';
import { MEMBER } from '../../store/database-builder.ts';
import { type GradedReport, recoverGraded } from '../../support/graded-recovery.ts';
import { appendTo, endOf } from '../../support/member-copy.ts';
import { databasePath, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

const PAGE_SIZE = 4096;

const plan = (dataDir: string): Promise<GradedReport> => recoverGraded([dataDir], {}, plainContext());
const snapPath = (dataDir: string, name: string): string => join(dataDir, 'member', 'snap', name);

async function started(t: TestContext): Promise<SimulatedMember> {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(3), put('key', 'first value'));
  return member;
}

/** Returns members of a cluster of three, after the same writes. */
async function threeMembers(t: TestContext): Promise<SimulatedMember[]> {
  const ids = [MEMBER.id, 7n, 8n];
  const members = await Promise.all(ids.map((id) => SimulatedMember.open(t, id)));
  for (const member of members) {
    for (const id of ids) {
      const context = encodeMember({ ...MEMBER, id, peerUrls: [`http://m${id}:2380`] });
      member.applier.apply(member.append(confChange.encode({ nodeId: id, context }), ENTRY_TYPE.confChange));
    }
    member.apply({ clusterVersionSet: { ver: '3.6.0' } }, ...puts(3));
  }
  return members;
}

function changeFile(path: string, change: (bytes: Buffer) => Buffer): void {
  writeFileSync(path, change(readFileSync(path)));
}

describe('does not take a zeroed end of the WAL for a torn write', () => {
  const OTHER_DAMAGE: Record<string, (dataDir: string) => void> = {
    'the database contradicts the WAL': (dataDir) =>
      changeFile(databasePath(dataDir), (bytes) =>
        bytes.fill('g', bytes.indexOf('first value'), bytes.indexOf('irst value')),
      ),
    'a raft snapshot is damaged': (dataDir) =>
      writeFileSync(snapPath(dataDir, formatSnapName({ term: 2, index: 3 })), Buffer.alloc(512)),
  };

  for (const [name, damage] of Object.entries(OTHER_DAMAGE))
    test(`if ${name}`, async (t) => {
      const member = await started(t);
      const options = { database: await member.commit(), cuts: [member.lastIndex + 1] };
      member.apply(put('large', 'x'.repeat(2 * PAGE_SIZE)), ...puts(3));
      const dataDir = await member.directory(options);
      changeFile(endOf(walPath(dataDir)).file, (bytes) => bytes.fill(0, PAGE_SIZE));
      assert.equal((await plan(dataDir)).verdict, 'CONSISTENT');
      damage(dataDir);
      assert.equal((await plan(dataDir)).verdict, 'PARTIAL');
    });
});

test('does not take the end of a truncated file for the end of the WAL', async (t) => {
  const dataDir = await (await started(t)).directory();
  const { file, offset } = endOf(walPath(dataDir));
  truncateSync(file, offset);
  const { verdict, limits } = await plan(dataDir);
  assert.deepEqual(
    [verdict, limits],
    ['CONSISTENT with limits', [`${walPath(dataDir)} has no preallocated space, so it may be truncated`]],
  );
});

test('has a limit beside an archive that is not read', async (t) => {
  const member = await started(t);
  for (const name of [
    'member/snap/db.gz',
    'member.tar.gz',
    'old/later.tgz',
    `member/wal/${formatSegmentName({ sequence: 1, index: 9 })}.gz`,
  ]) {
    const dataDir = await member.directory();
    mkdirSync(dirname(join(dataDir, name)), { recursive: true });
    writeFileSync(join(dataDir, name), gzipSync(await member.commit()));
    assert.equal((await plan(dataDir)).verdict, 'CONSISTENT with limits', name);
  }
});

test('has a limit beside a second database behind the first one', async (t) => {
  const member = await started(t);
  const dataDir = await member.directory();
  member.apply(put('later'));
  appendFileSync(databasePath(dataDir), await member.commit());
  const { verdict, limits } = await plan(dataDir);
  assert.deepEqual(
    [verdict, limits],
    [
      'CONSISTENT with limits',
      [`${databasePath(dataDir)} continues with a second database, which may be later`],
    ],
  );
});

test('accepts a database from the leader whose free pages hold later records', async (t) => {
  const member = await started(t);
  const dataDir = await member.directory();
  member.apply(...puts(200));
  const [received, index] = [await member.commit(), member.lastIndex];
  member.apply(put('later'));
  const later = await member.commit();
  received.copy(later, 0, 0, 2 * PAGE_SIZE);
  writeFileSync(snapPath(dataDir, receivedName(index)), later);
  const { verdict, revision } = await plan(dataDir);
  assert.deepEqual([verdict, revision], ['CONSISTENT with limits', member.revision - 1]);
});

test('does not count the WAL of a member that was a candidate in a later term', async (t) => {
  const members = (await threeMembers(t)).slice(0, 2);
  const dataDirs = await Promise.all(members.map((member) => member.directory({ clusterId: 1n })));
  const verdict = async (): Promise<string> => (await recoverGraded(dataDirs, {}, plainContext())).verdict;
  assert.equal(await verdict(), 'CONSISTENT');
  appendTo(dataDirs[0]!, (writer) => writer.state({ term: 3, vote: 7n, commit: members[0]!.lastIndex }));
  assert.equal(await verdict(), 'CONSISTENT with limits');
});

test('reports a commit index behind damage, whose entries have replaced the readable tail', async (t) => {
  const members = await threeMembers(t);
  const dataDirs = await Promise.all(members.map((member) => member.directory({ clusterId: 1n })));
  const index = members[0]!.lastIndex + 1;
  const entry = {
    index,
    type: ENTRY_TYPE.normal,
    data: internalRaftRequest.encode(put('tail', 'x'.repeat(100))),
  };
  appendTo(dataDirs[0]!, (writer) => writer.entry({ ...entry, term: 2 }));
  const { file, offset: start } = endOf(walPath(dataDirs[0]!));
  appendTo(dataDirs[0]!, (writer) => writer.entry({ ...entry, term: 3 }));
  const end = endOf(walPath(dataDirs[0]!)).offset;
  appendTo(dataDirs[0]!, (writer) => writer.state({ term: 3, vote: 7n, commit: index }));
  changeFile(file, (bytes) => bytes.fill(0, start, end));
  const { losses } = await recoverGraded(dataDirs, {}, plainContext());
  assert.match(
    losses.map(({ message }) => message).join(),
    /has committed entry \d+, but that entry may be unreadable/,
  );
});

test('does not drop the entry of a later leader because old copies lack it', async (t) => {
  const members = await threeMembers(t);
  const dataDirs = await Promise.all(members.map((member) => member.directory({ clusterId: 1n })));
  const { lastIndex } = members[0]!;
  appendTo(dataDirs[0]!, (writer) => {
    writer.state({ term: 3, vote: MEMBER.id, commit: lastIndex });
    writer.entry({
      term: 3,
      index: lastIndex + 1,
      type: ENTRY_TYPE.normal,
      data: internalRaftRequest.encode(put('a')),
    });
  });
  assert.equal((await recoverGraded(dataDirs, {}, plainContext())).verdict, 'PARTIAL');
});

test('counts the voters at the last committed entry if only the leader holds the applied tail', async (t) => {
  const members = await threeMembers(t);
  const commit = members[0]!.lastIndex;
  members[0]!.append(put('late'));
  const dataDirs = await Promise.all(members.map((member) => member.directory({ clusterId: 1n, commit })));
  assert.equal(
    describeVerdict(await recover(dataDirs, { keepTail: true }, plainContext())),
    `CONSISTENT up to revision 5 (the last commit is entry ${commit} for 3 of 3 voters; ` +
      'the result includes writes that may be uncommitted)',
  );
});

test('accepts a result with a CORRUPT alarm on which two members agree, and warns', async (t) => {
  const members = (await threeMembers(t)).slice(0, 2);
  const alarm = { action: ALARM_ACTION.activate, memberId: 8n, alarm: ALARM_TYPE.corrupt };
  // Files with the same commit count as copies.
  await members[1]!.commit();
  for (const member of members) member.apply({ alarm });
  const dataDirs = await Promise.all(members.map((member) => member.directory({ clusterId: 1n })));
  const { verdict, warnings } = await recoverGraded(dataDirs, {}, plainContext());
  assert.equal(verdict, 'CONSISTENT');
  assert.match(warnings.join(), /alarm CORRUPT is active in the result/);
});

test('expects no later writes of a voter that had not started', async (t) => {
  for (const [name, reason] of [
    ['', /had not started yet/],
    ['b', /may have later writes/],
  ] as const) {
    const member = await started(t);
    const context = encodeMember({
      id: 7n,
      name,
      peerUrls: ['http://b:2380'],
      isLearner: false,
      clientUrls: [],
    });
    member.applier.apply(member.append(confChange.encode({ nodeId: 7n, context }), ENTRY_TYPE.confChange));
    assert.match(JSON.stringify((await plan(await member.directory())).limits), reason);
  }
});

test('does not count a learner whose row has lost that flag', async (t) => {
  const member = await SimulatedMember.open(t, 7n);
  const context = encodeMember({ ...MEMBER, id: 7n, isLearner: false });
  const addition = confChange.encode({ type: CONF_CHANGE_TYPE.addLearnerNode, nodeId: 7n, context });
  member.applier.apply(member.append(addition, ENTRY_TYPE.confChange));
  member.apply({ clusterVersionSet: { ver: '3.6.0' } }, ...puts(3));
  assert.equal((await plan(await member.directory())).verdict, 'CONSISTENT with limits');
});

test('reports no v2 keys for etcd 3.6 before it has stored its storage version', async (t) => {
  const member = await started(t);
  member.backend.delete('meta', Buffer.from('storageVersion'));
  member.apply(...puts(20));
  const dataDir = await member.directory();
  changeFile(endOf(walPath(dataDir)).file, (bytes) =>
    bytes.fill('g', bytes.indexOf('first value'), bytes.indexOf('irst value')),
  );
  assert.deepEqual((await plan(dataDir)).losses, []);
});

test('does not take a missing segment for a sign of a restore', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(30));
  const walDir = walPath(await member.directory({ cuts: [15, 25] }));
  rmSync(join(walDir, readdirSync(walDir).sort()[1]!));
  const { losses } = await recoverGraded([walDir], {}, plainContext());
  assert.doesNotMatch(losses.map(({ message }) => message).join(), /restored/);
});

test('reads the other segments if the last one is a link without a target', async (t) => {
  const member = await SimulatedMember.start(t);
  member.apply(...puts(30));
  const dataDir = await member.directory();
  const name = formatSegmentName({ sequence: 1, index: member.lastIndex + 1 });
  symlinkSync('nowhere', join(walPath(dataDir), name));
  const { verdict, revision } = await recoverGraded([dataDir], {}, plainContext());
  assert.deepEqual([verdict, revision], ['PARTIAL', member.revision]);
});
