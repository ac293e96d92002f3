import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { ToolError } from '../../../src/errors.ts';
import { encodeMember, type Member } from '../../../src/format/proto/member-json.ts';
import { plainContext } from '../../../src/context.ts';
import type { RestoreRequest } from '../../../src/commands/restore/request.ts';
import type { RestoreResult } from '../../../src/commands/restore/result.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { deriveInitialCluster } from '../../../src/commands/restore/cluster.ts';
import { isBehind, listLeftOut, withoutMembers } from '../../../src/commands/restore/old-members.ts';
import { filesIn } from '../../check/directories.ts';
import { MEMBER } from '../../store/database-builder.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { fixture } from '../../support/fixtures.ts';
import { copyFixture, editRows } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, SimulatedMember, walPath } from '../../support/simulated-member.ts';

const BACKUP = fixture('snap/snap-3.6.db');
const GROWN = 'b=http://h2:2380,m3.6=http://h1:2380';
const context = plainContext({ disk: hastyDisk() });

/** Returns a data directory of a cluster with other members than the backup. */
async function grownMember(t: TestContext): Promise<string> {
  const folder = scratch(t);
  await restoreSnapshot(BACKUP, { target: { allMembers: folder }, initialCluster: GROWN }, context);
  return join(folder, 'b.etcd');
}

function rehearse(t: TestContext, path: string, options: Partial<RestoreRequest>): Promise<RestoreResult> {
  return restoreSnapshot(path, { target: { allMembers: scratch(t) }, dryRun: true, ...options }, context);
}

test('refuses the members of a backup if the old directory has others, also without its database', async (t) => {
  const old = await grownMember(t);
  const expected = { code: 'restore.membership', hint: new RegExp(`--initial-cluster '?${GROWN}`) };
  await assert.rejects(rehearse(t, BACKUP, { oldDataDir: [old] }), expected);
  rmSync(databasePath(old));
  await assert.rejects(rehearse(t, BACKUP, { oldDataDir: [old] }), expected);
});

test('warns about old members that the given cluster lacks', async (t) => {
  const options = { oldDataDir: [await grownMember(t)], initialCluster: 'm3.6=http://h1:2380' };
  assert.match((await rehearse(t, BACKUP, options)).warnings.join(), /the old cluster also has b, which/);
});

test('takes the members of a directory from raft, not from its rows', async (t) => {
  const dataDir = copyFixture(scratch(t), '3.4');
  await editRows(dataDir, 'members', { '4d': '{"id":77,"peerURLs":["http://10.0.0.9:2380"],"name":"old"}' });
  const { members } = await rehearse(t, dataDir, {});
  assert.deepEqual(
    members.map(({ name }) => name),
    ['m3.4'],
  );
});

test('refuses rows that an earlier restore left in the backup, if the old directory lacks those members', async (t) => {
  const member = await SimulatedMember.start(t);
  const phantom = { id: 77n, name: 'old', peerUrls: ['http://h9:2380'], clientUrls: [], isLearner: false };
  member.backend.put('members', Buffer.from('4d'), encodeMember(phantom));
  member.backend.delete('meta', Buffer.from('confState'));
  const lagging = await member.directory();
  member.apply({ put: { key: Buffer.from('order'), value: Buffer.from('paid') } });
  const withoutDatabase = await member.directory();
  rmSync(databasePath(withoutDatabase));
  const backup = join(scratch(t), 'backup.db');
  writeFileSync(backup, await member.commit());
  const options = { skipHashCheck: true };
  for (const old of [lagging, withoutDatabase])
    await assert.rejects(rehearse(t, backup, { ...options, oldDataDir: [old] }), {
      message: /has other members/,
    });
  assert.match((await rehearse(t, backup, options)).warnings.join(), /check the members/);
});

test('ignores a directory that has only missed later changes of membership', () => {
  const member = (id: number): Member => ({
    id: BigInt(id),
    name: `m${id}`,
    peerUrls: [`http://h${id}:2380`],
    isLearner: false,
    clientUrls: [],
  });
  const before = {
    path: 'old',
    members: [1, 2].map(member),
    removedMembers: [],
    lastIndex: 5,
    consistentIndex: 9,
  };
  const grown = { ...before, members: [1, 2, 3].map(member) };
  const shrunk = { ...before, members: [member(1)], removedMembers: [2n] };
  for (const later of [grown, shrunk])
    assert.deepEqual([isBehind(before, later), isBehind(later, before)], [true, false]);
  const moved = { ...before, members: [member(1), { ...member(2), peerUrls: ['http://new:2380'] }] };
  for (const old of [{ ...before, lastIndex: 9 }, { ...before, removedMembers: [3n] }, moved])
    assert.equal(isBehind(old, grown), false);
});

test('proposes the members of both the backup and a directory that knows nothing of them', async (t) => {
  const backup = join(scratch(t), 'backup.db');
  const [old, recreated] = [
    await SimulatedMember.start(t),
    await SimulatedMember.start(t, { ...MEMBER, id: 7n, name: 'new', peerUrls: ['http://h7:2380'] }),
  ];
  writeFileSync(backup, await old.commit());
  const withoutWal = await recreated.directory();
  for (const segment of filesIn(walPath(withoutWal)).paths) rmSync(segment);
  for (const dataDir of [await recreated.directory(), withoutWal]) {
    await assert.rejects(
      rehearse(t, backup, { skipHashCheck: true, oldDataDir: [dataDir] }),
      (error: ToolError) => {
        const { command } = error.steps![0]!;
        return [MEMBER.peerUrls[0]!, 'http://h7:2380'].every((url) => command.includes(url));
      },
    );
  }
});

test('leaves out each old member that has run, and of which the new cluster has no URL', () => {
  const member = (id: number, name = `m${id}`): Member => ({
    id: BigInt(id),
    name,
    peerUrls: [`http://h${id}:2380`, `http://h${id}:2381`],
    isLearner: false,
    clientUrls: name ? [`http://h${id}:2379`] : [],
  });
  const members = [...[1, 2, 3, 4].map((id) => member(id)), member(5, '')];
  const old = { path: 'old', members, rows: members, removedMembers: [], lastIndex: 9 };
  const replaced = [1n, 2n].map((memberId) => ({ ...old, memberId }));
  assert.deepEqual(listLeftOut(replaced, [member(9), { peerUrls: ['http://h3:2381'] }]), [member(4)]);
});

test('compares the members with every old directory, and omits every member that has not started', () => {
  const members = [1, 2, 3].map((id) => ({
    ...MEMBER,
    id: BigInt(id),
    name: `m${id}`,
    peerUrls: [`http://h${id}:2380`],
  }));
  assert.deepEqual(withoutMembers(members, members.slice(1)), members.slice(0, 1));
  const same = { path: 'same', members, removedMembers: [], lastIndex: 9 };
  const old = [same, { ...same, path: 'shrunk', members: members.slice(1) }];
  assert.throws(
    () => deriveInitialCluster({ members, confState: undefined }, { target: { allMembers: 'out' } }, old),
    /shrunk has other members/,
  );
});
