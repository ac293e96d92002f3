import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EffectiveWal } from '../../src/datadir/effective-wal.ts';
import { currentCluster, isOwnerRemoved, listUnstarted } from '../../src/datadir/membership.ts';
import type { Snap } from '../../src/datadir/snap-reader.ts';
import type { Member } from '../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE } from '../../src/format/proto/raftpb.ts';
import { changeAt, literalMember, type MemberSpec, memberWithId } from './literal-member.ts';

const { addNode, removeNode } = CONF_CHANGE_TYPE;

test('takes the members from raft, and their other fields from the rows only since etcd 3.6', () => {
  const point = { index: 10, term: 2 };
  const store = {
    members: [1n, 2n, 3n].map((id) => memberWithId(id)),
    removedMembers: [],
    clusterVersion: '3.5.0',
  };
  const snap = { ...point, store, confState: { voters: [1n], learners: [2n] } } as unknown as Snap;
  const events = [10, 11, 21].map((index) => changeAt(index, addNode, BigInt(index)));
  const members = [1n, 2n, 3n].map((id) => memberWithId(id, { name: 'row' }));
  for (const [storageVersion, names, version] of [
    ['3.6.0', ['row', 'row', 'm11'], '3.6.0'],
    [undefined, ['m1', 'm2', 'm11'], '3.5.0'],
  ] as const) {
    const spec = { records: [point], snaps: [snap], log: { events }, schema: { members, storageVersion } };
    const cluster = currentCluster(literalMember(spec));
    assert.deepEqual(
      cluster.members.map(({ id, name, isLearner }) => [id, name, isLearner]),
      [
        [1n, names[0], false],
        [2n, names[1], true],
        [11n, names[2], false],
      ],
    );
    assert.equal(cluster.clusterVersion, version);
  }
});

test('a member is removed if its rows say so, or a committed entry that it has not applied', () => {
  const rows: Array<[MemberSpec, boolean]> = [
    [{ schema: { members: [memberWithId(2n)], removedMembers: [1n] } }, true],
    [{ schema: { members: [memberWithId(1n), memberWithId(2n)], removedMembers: [1n] } }, false],
    [{ log: { events: [changeAt(20, removeNode, 1n)] } }, false],
    [{ log: { events: [changeAt(21, removeNode, 1n)] } }, true],
    [{ log: { events: [changeAt(22, removeNode, 1n)] } }, true],
    [{ log: { events: [changeAt(23, removeNode, 1n)] } }, false],
    [{ log: { events: [changeAt(21, removeNode, 2n), changeAt(22, addNode, 1n)] } }, false],
  ];
  for (const [i, [spec, expected]] of rows.entries()) {
    const member = literalMember(spec);
    const wal = {
      reader: { metadata: { nodeId: 1n } },
      cluster: member.log,
      commit: 22,
    } as unknown as EffectiveWal;
    assert.equal(isOwnerRemoved(wal, member), expected, `row ${i}`);
  }
});

test('a member has not started only if no list names it, and its list has recorded another start', () => {
  const started = memberWithId(1n, { clientUrls: ['http://m1:2379'] });
  const added = memberWithId(2n, { name: '' });
  const rows: Array<[recording: Member[], other: Member[], Member[]]> = [
    [[started, added], [added], [added]],
    [[memberWithId(1n), added], [started], []],
    [[started, { ...added, clientUrls: ['http://m2:2379'] }], [], []],
    [[started, added], [memberWithId(2n, { peerUrls: [] })], []],
    [[started, added], [memberWithId(3n, { peerUrls: added.peerUrls })], []],
    [[started], [added], []],
  ];
  for (const [recording, other, expected] of rows)
    assert.deepEqual(listUnstarted({ recording: [recording, recording], others: [other] }), expected);
});
