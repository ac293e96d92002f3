/** The members, the token and the bump that a restore chooses if the options leave them open. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test, type TestContext } from 'node:test';
import { sh } from '../../../src/base/text/shell.ts';
import type { Member } from '../../../src/format/proto/member-json.ts';
import { plainContext } from '../../../src/context.ts';
import type { RestoreRequest } from '../../../src/commands/restore/request.ts';
import type { RestoreResult } from '../../../src/commands/restore/result.ts';
import { restoreSnapshot } from '../../../src/commands/restore/restore.ts';
import { findUnstarted, type OldMembers } from '../../../src/commands/restore/old-members.ts';
import type { SnapshotFacts } from '../../../src/commands/restore/write/source.ts';
import { deriveInitialCluster } from '../../../src/commands/restore/cluster.ts';
import { planNextSteps } from '../../../src/commands/restore/host/next-steps.ts';
import { CLOCK_REVISION_MIN } from '../../../src/store/mvcc/newest-revision.ts';
import { put } from '../../store/apply/state-machine.ts';
import { sealed } from '../../store/database-builder.ts';
import { scratch } from '../../support/scratch.ts';
import { type Request, SimulatedMember } from '../../support/simulated-member.ts';

const POD = put('/registry/pods/default/web', '{}');
const ONE_OF_TWO = {
  target: { name: 'a', peerUrls: 'http://10.0.0.1:2380' },
  initialCluster: 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380',
};

/** Plans the restore of a backup that holds the writes. The default target is all members. */
async function rehearse(
  t: TestContext,
  writes: Request[],
  options: Partial<RestoreRequest> = {},
): Promise<RestoreResult> {
  const member = await SimulatedMember.start(t, memberNamed('m', 1));
  member.apply(...writes);
  const folder = scratch(t);
  const path = join(folder, 'backup.db');
  writeFileSync(path, sealed(await member.commit()));
  const target = options.target
    ? { ...options.target, dataDir: join(folder, 'new') }
    : { allMembers: folder };
  return await restoreSnapshot(path, { ...options, target, dryRun: true }, plainContext());
}

function memberNamed(name: string, id: number, isLearner = false): Member {
  return { id: BigInt(id), name, peerUrls: [`http://10.0.0.${id}:2380`], isLearner, clientUrls: [] };
}

describe('a restore of the whole cluster', () => {
  test('takes the members of the input, and has new ids in every run', async (t) => {
    for (const options of [{}, { target: {} }]) {
      const [first, second] = [await rehearse(t, [], options), await rehearse(t, [], options)];
      assert.notEqual(first.clusterId, second.clusterId);
      assert.equal(
        (await rehearse(t, [], { ...options, initialClusterToken: first.token! })).clusterId,
        first.clusterId,
      );
    }
    const [{ name, peerUrls }] = (await rehearse(t, [])).members as [RestoreResult['members'][0]];
    assert.deepEqual([name, peerUrls], ['m', ['http://10.0.0.1:2380']]);
  });

  test('raises the revision of any data, unless the bump is 0', async (t) => {
    for (const write of [POD, put('key', 'value')])
      assert.ok((await rehearse(t, [write])).bump!.newRevision > CLOCK_REVISION_MIN);
    assert.equal((await rehearse(t, [POD], { bump: 0 })).bump, null);
  });

  test('keeps the defaults of etcdutl if it is compatible', async (t) => {
    const { token, bump, warnings } = await rehearse(t, [POD], { isCompatible: true });
    assert.deepEqual([token, bump, warnings], ['etcd-cluster', null, []]);
  });
});

describe('a restore of one member of several', () => {
  test('warns about the default token and a fixed bump', async (t) => {
    const { warnings } = await rehearse(t, [POD], ONE_OF_TWO);
    assert.match(warnings.join('\n'), /the bump must exceed that too[^]*--initial-cluster-token/);
    assert.deepEqual(
      (await rehearse(t, [POD], { ...ONE_OF_TWO, initialClusterToken: 'new', bump: 0 })).warnings,
      [],
    );
  });

  test('rejects an empty token', (t) =>
    assert.rejects(rehearse(t, [], { ...ONE_OF_TWO, initialClusterToken: '' }), { code: 'usage' }));

  test('refuses to compute the bump', async (t) => {
    for (const options of [{ bump: 'auto' as const }, { oldDataDir: ['old'] }])
      await assert.rejects(rehearse(t, [POD], { ...ONE_OF_TWO, ...options }), { code: 'restore.bump' });
  });
});

describe('the members of an input', () => {
  const [a, b] = [memberNamed('a', 1), memberNamed('b', 2)];
  const listed = (members: Member[], voters?: bigint[], learners: string[] = []): string => {
    const confState = voters && {
      voters,
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    };
    return deriveInitialCluster(
      { members, confState },
      { target: { allMembers: 'out' }, repeat: () => sh`RUN`, learner: learners },
    );
  };

  test('are accepted with a named learner, and with the traces of an earlier restore', () => {
    const both = 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380';
    assert.equal(listed([b, a], [8n, 9n]), both);
    assert.equal(listed([b, a, { ...a, id: 7n }]), both);
    assert.equal(listed([a, { ...b, isLearner: true }], undefined, ['b']), both);
  });

  test('count as voters if raft says so, although their rows are those of unstarted learners', () => {
    const stale = { ...b, name: '', isLearner: true };
    assert.equal(listed([a, stale], [1n, 2n]), 'a=http://10.0.0.1:2380,unnamed-2=http://10.0.0.2:2380');
  });

  const cases: Array<[string, Member[], bigint[] | undefined, string]> = [
    ['b is listed as a learner', [a, { ...b, isLearner: true }], undefined, 'b=http://10.0.0.2:2380'],
    ['b may have been removed', [a, b], [1n], 'b=http://10.0.0.2:2380'],
    ['2 may be missing', [a], [1n, 2n], 'a=http://10.0.0.1:2380'],
    ['b has no peer URL', [a, { ...b, peerUrls: [] }], undefined, 'b=URL'],
    ['it lists no member', [], undefined, 'NAME=URL'],
    ...['', 'a', '../b', 'b,c', 'b=c'].map((name): (typeof cases)[number] => [
      '2 has no usable name',
      [a, { ...b, name }],
      undefined,
      'NAME-OF-2=http://10.0.0.2:2380',
    ]),
  ];
  for (const [i, [problem, members, voters, entry]] of cases.entries()) {
    test(`are left to the operator if ${problem} (${i})`, () => {
      const hint = new RegExp(`: RUN --initial-cluster \\S*${entry}\\S*$`);
      assert.throws(() => listed(members, voters), {
        code: 'restore.membership',
        message: new RegExp(problem),
        hint,
      });
    });
  }
});

describe('a member without a name', () => {
  const a = { ...memberNamed('a', 1), clientUrls: ['http://10.0.0.1:2379'] };
  const [added, named] = [memberNamed('', 2), memberNamed('b', 2)];
  const find = (version: string, rows: Member[], members?: Member[], old: OldMembers[] = []): Member[] =>
    findUnstarted({ members, facts: { version, state: { members: rows } } as SnapshotFacts }, old);

  test('is left out, and raft does not miss it', () => {
    const members = [a, added];
    const confState = {
      voters: [1n, 2n],
      learners: [],
      votersOutgoing: [],
      learnersNext: [],
      autoLeave: false,
    };
    const input = { members, confState, unstarted: find('3.6', members) };
    assert.equal(deriveInitialCluster(input, { target: { allMembers: 'out' } }), 'a=http://10.0.0.1:2380');
  });

  test('is kept if the WAL, the rows of a restore, or an old directory have its name', () => {
    assert.deepEqual(find('3.6', [a, added], [a, named]), []);
    assert.deepEqual(find('3.4', [a, named], [a, added]), []);
    const old = { path: 'old', members: [a, named], removedMembers: [], lastIndex: 0 };
    assert.deepEqual(find('3.6', [a, added], undefined, [old]), []);
  });

  test('is kept if only rows that record no starts list it', () => {
    assert.deepEqual(find('3.5', [a, added]), []);
    assert.deepEqual(find('3.6', [memberNamed('a', 1), added]), []);
    assert.deepEqual(find('3.5', [a, added], [a, added]), [added]);
  });
});

test('--learner takes a name, a peer URL, or the id in the input', async (t) => {
  const initialCluster = 'm=http://10.0.0.1:2380,n=http://10.0.0.2:2380';
  for (const text of ['m', 'http://10.0.0.1:2380', '1']) {
    const { members } = await rehearse(t, [POD], { initialCluster, learner: [text] });
    assert.deepEqual(
      members.flatMap(({ name, learner }) => (learner ? name : [])),
      ['m'],
      text,
    );
  }
});

test('the start command has a quota above the size of a large database, and room for its learners', () => {
  const commandFor = (databaseBytes: number, learnerCount = 0): string => {
    const members = [1, 2, 3].map((id) => ({
      ...memberNamed(`m${id}`, id, id <= learnerCount),
      dataDir: 'd',
    }));
    const restored = { members, oldMembers: [], token: 't', isAllMembers: true, databaseBytes };
    return planNextSteps({ ...restored, isTokenRandom: true, targetVersion: '3.6' }).at(-1)!.commands[0]!;
  };
  assert.doesNotMatch(commandFor(1e9, 1), /quota|learners/);
  assert.match(commandFor(2.1e9), / --quota-backend-bytes 4294967296$/);
  assert.match(commandFor(2.2e9), / --quota-backend-bytes 5368709120$/);
  assert.match(commandFor(1e6, 2), / --max-learners 2$/);
});
