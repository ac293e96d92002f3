import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { encodeMember, type Member } from '../../src/format/proto/member-json.ts';
import { currentCluster, describeDifferences, membershipDifferences } from '../../src/datadir/membership.ts';
import { obstaclesTo } from '../../src/datadir/upgrade.ts';
import { RESTORED, restoredMemberDir, unpacked, VERSIONS } from '../support/fixtures.ts';
import { copyFixture, copyMember, editRows } from '../support/member-copy.ts';
import { membersIn } from '../support/migration.ts';
import { scratch } from '../support/scratch.ts';

async function differencesIn(dataDir: string): Promise<string> {
  return describeDifferences(membershipDifferences((await membersIn(dataDir)).state));
}

const gone: Member = {
  id: 77n,
  peerUrls: ['http://127.0.0.1:9'],
  isLearner: false,
  name: 'gone',
  clientUrls: [],
};

describe('directories that real etcd wrote', () => {
  for (const version of VERSIONS) {
    test(`${version}: the rows match raft`, async (t) => {
      assert.equal(await differencesIn(copyFixture(scratch(t), version)), '');
    });
  }

  for (const restored of RESTORED.filter(({ archive }) => archive.startsWith('restored-3node'))) {
    test(`restored by ${restored.by}`, async (t) => {
      const said = await differencesIn(copyMember(scratch(t), restoredMemberDir(restored)));
      // 3.4 keeps the rows of the old cluster.
      if (restored.by === '3.4')
        assert.match(said, /^\w+ is missing, \w+ is missing, \w+ is no longer a member$/);
      else assert.equal(said, '');
    });
  }

  test('3.5.19: detects promotions that are missing from the rows', async () => {
    const dataDir = unpacked('datadir/learners-3.5.19.tar.gz', 'learners');
    assert.equal(await differencesIn(dataDir), 'e52197b6d43c32cf is a voter, 802847398d14a4dc is a voter');
  });
});

for (const version of ['3.5', '3.6', '3.7'] as const) {
  test(`${version}: detects a member that exists only in the rows`, async (t) => {
    const dataDir = copyFixture(scratch(t), version);
    await editRows(dataDir, 'members', { '4d': encodeMember(gone) });
    const { state } = await membersIn(dataDir);
    assert.equal(describeDifferences(membershipDifferences(state)), '4d is no longer a member');
    assert.deepEqual(
      currentCluster(state).members.map(({ id }) => id),
      state.schema.members.map(({ id }) => id).filter((id) => id !== 77n),
    );
    // One vote of two is not a majority. With a second real member, two of three would be.
    const severityFor = (minor: number): string | undefined =>
      obstaclesTo({ major: 3, minor }, state).find(({ kind }) => kind === 'membership')?.severity;
    assert.deepEqual([severityFor(6), severityFor(7)], ['lossy', 'fatal']);
  });
}

test('accepts as many learners as --max-learners allows', async (t) => {
  const dataDir = copyMember(
    scratch(t),
    join(unpacked('datadir/learners-3.5.19.tar.gz', 'learners'), 'member'),
  );
  const { state } = await membersIn(dataDir);
  const kinds = (learnersMax?: number): string[] =>
    obstaclesTo({ major: 3, minor: 6 }, state, { learnersMax }).map(({ kind }) => kind);
  assert.deepEqual(kinds(), ['learners', 'membership']);
  // With this limit, 3.6 gets far enough to replay the promotions.
  assert.deepEqual(kinds(2), []);
});
