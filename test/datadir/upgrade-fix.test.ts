import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1 } from '../../src/base/bytes/order.ts';
import { type Fix, planFix } from '../../src/datadir/upgrade-fix.ts';
import { encodeMember } from '../../src/format/proto/member-json.ts';
import { CONF_CHANGE_TYPE } from '../../src/format/proto/raftpb.ts';
import { changeAt, literalMember, type MemberSpec, memberWithId } from './literal-member.ts';

const { addNode, removeNode } = CONF_CHANGE_TYPE;
const fixOf = (spec: MemberSpec, minor = 6): Fix => planFix({ major: 3, minor }, literalMember(spec), 1n);

/** Returns the edited rows by `bucket/key`. */
function editsOf({ edits }: Fix): Record<string, string | undefined> {
  const rows = [...edits].flatMap(([bucket, edit]) =>
    Array.from(edit.rows!, ([key, value]) => [`${bucket}/${key}`, value && latin1(value)]),
  );
  return Object.fromEntries(rows);
}

test('writes a snapshot record and a commit index only if the WAL lacks them', () => {
  const rows: Array<[MemberSpec, commit: number | undefined, needsRecord: boolean]> = [
    [{}, undefined, true],
    [{ commit: 19 }, 20, true],
    [{ commit: 25 }, undefined, true],
    [
      {
        records: [
          { index: 0, term: 0 },
          { index: 20, term: 2 },
        ],
      },
      undefined,
      false,
    ],
    [{ records: [{ index: 20, term: 2 }], appliedTerm: undefined }, undefined, false],
    [{ records: [{ index: 20, term: 2 }], commit: 19 }, 20, true],
    [{ records: [{ index: 20, term: 1 }] }, undefined, true],
  ];
  for (const [spec, ...expected] of rows) {
    const { point, commit, needsRecord, edits } = fixOf(spec);
    assert.deepEqual([point, edits.size, commit, needsRecord], [{ index: 20, term: 2 }, 0, ...expected]);
  }
});

test('refuses a WAL that does not belong to the database', () => {
  for (const spec of [
    { appliedTerm: undefined },
    { schema: { term: undefined } },
    { schema: { members: [memberWithId(2n)] } },
  ])
    assert.throws(() => fixOf(spec), { code: 'migrate.blocked' });
  for (const appliedTerm of [1, 3]) assert.throws(() => fixOf({ appliedTerm }), { code: 'log.tail' });
});

test('lowers the cluster version but never raises it, and cancels only a running downgrade', () => {
  const downgrade = (isEnabled: boolean): MemberSpec => ({
    schema: { downgrade: { isEnabled, targetVersion: '3.5.0' } },
  });
  assert.deepEqual(editsOf(fixOf({}, 5)), { 'cluster/clusterVersion': '3.5.0' });
  assert.deepEqual(
    [5, 7].map((minor) => fixOf({}, minor).store.clusterVersion),
    ['3.5.0', '3.6.0'],
  );
  assert.deepEqual(editsOf(fixOf(downgrade(false), 7)), {});
  assert.deepEqual(editsOf(fixOf(downgrade(true))), {
    'cluster/downgrade': '{"target-version":"","enabled":false}',
  });
});

test('corrects the member rows to the membership of raft at the applied entry', () => {
  const promoted = memberWithId(2n, { clientUrls: ['http://m2:2379'] });
  const events = [
    ...[1, 2, 3, 4].map((id) => changeAt(id, addNode, BigInt(id))),
    changeAt(20, removeNode, 4n),
    changeAt(21, addNode, 5n),
  ];
  const members = [memberWithId(1n), { ...promoted, isLearner: true }, memberWithId(4n)];
  const fix = fixOf({
    log: { events },
    schema: { members, removedMembers: [1n], storageVersion: undefined },
  });
  assert.deepEqual([fix.voters, fix.learners, fix.store.removedMembers], [[1n, 2n, 3n], [], [4n]]);
  assert.deepEqual(editsOf(fix), {
    'members/2': latin1(encodeMember(promoted)),
    'members/3': latin1(encodeMember(memberWithId(3n))),
    'members/4': undefined,
    'members_removed/4': 'removed',
    'members_removed/1': undefined,
  });
});

test('keeps a learner out of the voters', () => {
  const { voters, learners } = fixOf({
    schema: { members: [memberWithId(1n), memberWithId(2n, { isLearner: true })] },
  });
  assert.deepEqual([voters, learners], [[1n], [2n]]);
});
