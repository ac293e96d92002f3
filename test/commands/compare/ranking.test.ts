import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Agreement } from '../../../src/commands/compare/agreement.ts';
import type { ComparedMember } from '../../../src/commands/compare/member.ts';
import { judgeCompleteness, rankMembers } from '../../../src/commands/compare/ranking.ts';

const VOTERS = [1n, 2n, 3n];

function member(id: bigint, over: Partial<ComparedMember> = {}): ComparedMember {
  return {
    path: `m${id}`,
    kind: 'data directory',
    verdict: 'GOOD',
    isRead: true,
    damageCount: 0,
    damage: undefined,
    isRunning: false,
    memberId: id,
    clusterId: 7n,
    name: '',
    knownIds: VOTERS,
    voterIds: VOTERS,
    committedVoterIds: VOTERS,
    warnings: [],
    corruptIds: [],
    schemaVersion: '3.6',
    applied: { term: 3, index: 90 },
    last: { term: 3, index: 100 },
    commit: 100,
    revision: 80,
    compactRevision: -1,
    ...over,
  };
}

const damaged = {
  verdict: 'DAMAGED',
  damageCount: 2,
  damage: { code: 'mvcc.gap', severity: 'lossy', where: {}, message: 'revision 5 is missing' },
} as const;

function agreement(...groups: ComparedMember[][]): Agreement {
  const hashed = groups.map((members, hash) => ({ hash, members }));
  return { revision: 80, compactRevision: -1, isAsServed: true, groups: hashed, leftOut: [] };
}

const paths = (members: readonly ComparedMember[], data?: Agreement): string[] =>
  rankMembers(members, data ?? agreement([...members])).map((ranked) => ranked.member.path);

test('ranks members by last term, then by last index', () => {
  const long = member(1n, { last: { term: 2, index: 500 } });
  const late = member(2n, { last: { term: 4, index: 90 } });
  assert.deepEqual(paths([long, member(3n), late]), ['m2', 'm3', 'm1']);
});

test('ranks damaged members and members with a CORRUPT alarm last', () => {
  const ahead = { last: { term: 9, index: 900 } };
  assert.deepEqual(paths([member(1n, { ...ahead, ...damaged }), member(2n)]), ['m2', 'm1']);
  const accuser = member(2n, { corruptIds: [1n] });
  const ranking = rankMembers([member(1n, ahead), accuser], agreement([accuser]));
  assert.deepEqual(
    ranking.map((ranked) => ranked.member.path),
    ['m2', 'm1'],
  );
  assert.match(ranking[1]!.reasons[0]!, /CORRUPT/);
});

test('prefers the data of the majority and breaks a tie by the WAL', () => {
  const [a, b, c] = [member(1n), member(2n), member(3n, { last: { term: 3, index: 101 } })];
  assert.deepEqual(paths([c, a, b], agreement([a, b], [c])), ['m1', 'm2', 'm3']);
  assert.deepEqual(paths([a, c], agreement([a], [c])), ['m3', 'm1']);
});

test('assigns the same rank to members that tie', () => {
  const ranking = rankMembers([member(1n), member(2n), member(3n, damaged)], undefined);
  assert.deepEqual(
    ranking.map(({ rank }) => rank),
    [1, 1, 3],
  );
});

test('reports completeness only if the missing voters are a minority', () => {
  const judge = (...members: ComparedMember[]): ReturnType<typeof judgeCompleteness> =>
    judgeCompleteness(rankMembers(members, agreement(members)));
  const five = { voterIds: [1n, 2n, 3n, 4n, 5n], committedVoterIds: [1n, 2n, 3n, 4n, 5n] };
  assert.equal(judge(member(1n), member(2n))?.isComplete, true);
  assert.equal(judge(member(1n))?.isComplete, false);
  assert.equal(judge(member(1n), member(1n))?.isComplete, false, 'the same one twice');
  assert.equal(judge(member(1n), member(2n, damaged))?.isComplete, false);
  assert.equal(judge(member(1n, five), member(2n, five))?.isComplete, false);
  assert.equal(judge(member(1n, five), member(2n, five), member(3n, five))?.isComplete, true);
  const recreated = member(2n, { last: { term: 1, index: 3 } });
  assert.equal(judge(member(1n), recreated)?.isComplete, false, 'a member that never had a leader');
  const removing = { voterIds: [2n, 3n, 4n], committedVoterIds: [1n, 2n, 3n, 4n] };
  assert.equal(judge(member(2n, removing), member(1n, removing))?.isComplete, false, 'a removal in the tail');
  const ahead = member(3n, { ...damaged, last: { term: 3, index: 120 } });
  assert.deepEqual(judge(member(1n), member(2n), ahead), {
    isComplete: false,
    reason: 'the WAL of m3 goes further, to entry 120 of term 3',
  });
  assert.deepEqual(
    judge(member(1n), member(2n, { damageCount: 1, applied: { term: 3, index: 101 } }), member(3n)),
    {
      isComplete: false,
      reason: 'm2 shows that entry 101 is committed',
    },
  );
  assert.deepEqual(judge(member(1n), member(2n, { endLoss: 'is truncated' })), {
    isComplete: false,
    reason: 'the WAL of m2 is truncated',
  });
  assert.equal(judge(member(1n, { last: undefined })), undefined, 'a backup has no WAL');
});
