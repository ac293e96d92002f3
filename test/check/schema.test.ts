import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Pacer } from '../../src/base/work/pacer.ts';
import { walkDatabase } from '../../src/check/database.ts';
import { checkSchema } from '../../src/check/schema.ts';
import { labelWhere, type Severity } from '../../src/errors.ts';
import { user } from '../../src/format/proto/authpb.ts';
import { encodeConfState } from '../../src/format/proto/member-json.ts';
import { BUCKETS } from '../../src/store/schema/buckets.ts';
import { encodeIndex } from '../../src/store/schema/rows.ts';
import {
  buildDatabase,
  type DatabaseSpec,
  deletion,
  leaseRow,
  MEMBER,
  memberRow,
  metaRows,
  openBytes,
  put,
  text,
} from '../store/database-builder.ts';
import { readFixture } from '../support/fixtures.ts';
import {
  check,
  cluster,
  findingsOf,
  members,
  meta,
  OTHER,
  pending,
  roleRow,
  ROOT,
  userRow,
} from './schema-specs.ts';

type Case = [code: string, severity: Severity, message: RegExp, spec: DatabaseSpec];

function describeCases(what: string, cases: readonly Case[]): void {
  describe(what, () => {
    for (const [code, severity, message, spec] of cases) {
      test(`${severity}: ${message.source}`, async () => {
        const findings = await check(spec);
        const messages = findings.map((finding) => `${finding.code}: ${finding.message}`).join('\n');
        assert.deepEqual(
          findings.map((finding) => [finding.code, finding.severity]),
          [[code, severity]],
          messages,
        );
        assert.match(findings[0]!.message, message);
        assert.equal(findings[0]!.where.file, 'test.db');
        assert.ok(labelWhere(findings[0]!.where).field, 'names the bucket');
      });
    }
  });
}

describeCases('buckets', [
  ...BUCKETS.filter((name) => !['key', 'meta', 'cluster', 'members'].includes(name)).map((name): Case => [
    'schema.bucket',
    'lossy',
    new RegExp(`^bucket ${name} is missing`),
    { buckets: { [name]: undefined } },
  ]),
  ['schema.bucket', 'fatal', /^bucket key is missing/, { buckets: { key: undefined } }],
  ['schema.bucket', 'lossy', /^bucket "test" is not an etcd bucket/, { buckets: { test: [] } }],
  ['schema.meta', 'lossy', /^bucket meta holds "other"/, meta({ other: text('x') })],
  [
    'schema.meta',
    'lossy',
    /^bucket auth holds "authRevisioN"/,
    { buckets: { auth: [[text('authRevisioN'), encodeIndex(1)]] } },
  ],
  ['schema.meta', 'lossy', /^bucket cluster holds "Downgrade"/, cluster({ Downgrade: '{}' })],
]);

describeCases('fields of meta', [
  [
    'schema.meta',
    'lossy',
    /consistent_index is missing: a server would apply its whole WAL again/,
    { ...meta({ consistent_index: undefined }), records: [put(2, 'a')] },
  ],
  [
    'schema.meta',
    'note',
    /consistent_index is missing: no entry was applied yet/,
    meta({ consistent_index: undefined, term: undefined }),
  ],
  [
    'schema.meta',
    'lossy',
    /term is missing although the storage version is written/,
    meta({ term: undefined }),
  ],
  ['schema.meta', 'lossy', /^term is 0$/, meta({ term: encodeIndex(0) })],
  [
    'schema.unsupported',
    'fatal',
    /storage version 3\.9\.0 is not known/,
    meta({ storageVersion: text('3.9.0') }),
  ],
  [
    'schema.version',
    'note',
    /written by etcd 3\.4/,
    meta({ storageVersion: undefined, term: undefined, confState: undefined }),
  ],
]);

describeCases('membership', [
  ['schema.membership', 'note', /^no members are stored/, members()],
  [
    'schema.membership',
    'note',
    /member 8e9e05c52164694d is listed and also marked as removed/,
    { buckets: { members_removed: [[text('8e9e05c52164694d'), text('removed')]] } },
  ],
  [
    'schema.membership',
    'note',
    /members 8e9e05c52164694d and abc share the peer URL http:\/\/127\.0\.0\.1:2380/,
    {
      buckets: {
        members: [memberRow(MEMBER), memberRow({ ...OTHER, peerUrls: MEMBER.peerUrls })],
        meta: metaRows({ confState: encodeConfState({ voters: [MEMBER.id, OTHER.id] }) }),
      },
    },
  ],
  [
    'schema.conf-state',
    'note',
    /lists 8e9e05c52164694d, but the members are 8e9e05c52164694d, abc/,
    members(memberRow(MEMBER), memberRow(OTHER)),
  ],
  ['schema.conf-state', 'note', /lists no members/, meta({ confState: encodeConfState({ voters: [] }) })],
]);

describeCases('the cluster', [
  ['schema.cluster-version', 'note', /no cluster version is stored yet/, { buckets: { cluster: [] } }],
  [
    'schema.downgrade',
    'note',
    /a downgrade to 3\.5\.0 is enabled/,
    cluster({ downgrade: '{"target-version":"3.5.0","enabled":true}' }),
  ],
]);

describeCases('users and roles', [
  [
    'schema.auth',
    'note',
    /enabled, but there is no user root/,
    { buckets: { auth: [[text('authEnabled'), Uint8Array.of(1)]] } },
  ],
  [
    'schema.auth',
    'lossy',
    /user root has role reader, which does not exist/,
    { buckets: { authUsers: [userRow({ roles: ['reader', 'root'] })] } },
  ],
  [
    'schema.auth',
    'lossy',
    /key "root": the row is not one that etcd writes/,
    {
      buckets: {
        authUsers: [[text('root'), Buffer.concat([user.encode(ROOT), Buffer.from('2801', 'hex')])]],
      },
    },
  ],
  [
    'schema.auth',
    'lossy',
    /key "reader": the row is not one that etcd writes/,
    {
      buckets: {
        authRoles: [[text('reader'), Buffer.concat([roleRow({})[1], Buffer.from('2801', 'hex')])]],
      },
    },
  ],
]);

describeCases('marks of compaction', [
  [
    'mvcc.compaction',
    'lossy',
    /^compaction is finished at 9, but scheduled at none/,
    meta({ finishedCompactRev: 9 }),
  ],
  [
    'mvcc.compaction',
    'lossy',
    /^compaction is finished at 9, but scheduled at 7/,
    meta({ finishedCompactRev: 9, scheduledCompactRev: 7 }),
  ],
  [
    'mvcc.compaction',
    'lossy',
    /scheduled at 9, but no record has that revision/,
    pending([put(2, 'a'), put(3, 'a', { createRevision: 2, version: 2 })], 9),
  ],
  [
    'mvcc.compaction',
    'lossy',
    /scheduled at 9, but no record has that revision/,
    pending([put(2, 'a'), deletion(3, 'a')], 9),
  ],
  ['mvcc.compaction', 'note', /scheduled at 9 and almost finished/, pending([put(4, 'b')], 9)],
  [
    'mvcc.compaction',
    'note',
    /scheduled at 9 and almost finished/,
    pending([put(4, 'b'), put(10, 'a'), put(11, 'a', { createRevision: 10, version: 2 })], 9),
  ],
  [
    'mvcc.lease',
    'note',
    /^2 key\(s\) name a lease that does not exist, the first is "b" \(revision 3, lease ff\)/,
    {
      records: [put(2, 'a', { lease: 7n }), put(3, 'b', { lease: 255n }), put(4, 'c', { lease: 256n })],
      buckets: { lease: [leaseRow(7n)] },
    },
  ],
]);

describe('reports nothing', () => {
  const cases: Array<[what: string, spec: DatabaseSpec]> = [
    ['in a healthy database', { records: [put(2, 'a')] }],
    ['in a database of 3.5', meta({ storageVersion: undefined })],
    [
      'when confState lists a learner as a learner',
      {
        buckets: {
          members: [memberRow(MEMBER), memberRow({ ...OTHER, isLearner: true })],
          meta: metaRows({ confState: encodeConfState({ voters: [MEMBER.id], learners: [OTHER.id] }) }),
        },
      },
    ],
    ['when a downgrade was cancelled', cluster({ downgrade: '{"target-version":"","enabled":false}' })],
    [
      'when authentication is on, with a user without password',
      {
        buckets: {
          auth: [
            [text('authEnabled'), Uint8Array.of(1)],
            [text('authRevision'), encodeIndex(3)],
          ],
          authUsers: [
            userRow({}),
            userRow({
              name: text('x'),
              password: text(''),
              roles: ['reader'],
              options: { noPassword: true },
            }),
          ],
          authRoles: [roleRow({})],
        },
      },
    ],
    [
      'when a compaction is pending at an existing revision',
      pending([put(2, 'a'), deletion(3, 'a'), put(4, 'b')], 3),
    ],
    [
      'when a password was changed to an empty one',
      { buckets: { authUsers: [userRow({ password: text('') })] } },
    ],
    [
      'when etcd 3.4 has set the password of a user without one',
      { buckets: { authUsers: [userRow({ options: { noPassword: true } })] } },
    ],
    ['in term 1', meta({ term: encodeIndex(1) })],
    [
      'when a member was removed for good',
      { buckets: { members_removed: [[text('abc'), text('removed')]] } },
    ],
    [
      'when a user has no options, as before 3.4',
      { buckets: { authUsers: [[text('u'), user.encode({ name: text('u'), password: text('x') })]] } },
    ],
    ['when the compaction marks agree', meta({ scheduledCompactRev: 9, finishedCompactRev: 9 })],
  ];
  for (const [what, spec] of cases) test(what, async () => assert.deepEqual(await check(spec), []));

  for (const version of ['3.5', '3.6', '3.7']) {
    test(`in a backup of etcd ${version}`, async () => {
      assert.deepEqual(await findingsOf(openBytes(readFixture(`snap/snap-${version}.db`))), []);
    });
  }
});

test('reports all consequences of a missing bucket meta', async () => {
  const findings = await check({ records: [put(2, 'a')], buckets: { meta: undefined } });
  assert.deepEqual(findings.map(({ code, severity }) => `${severity} ${code}`).sort(), [
    'fatal schema.bucket',
    'lossy schema.meta',
    'note schema.version',
  ]);
});

test('reports the page and offset of a row', async () => {
  const bytes = buildDatabase({ buckets: { authUsers: [userRow({ roles: ['absent'] })] } });
  const [finding] = await findingsOf(openBytes(bytes));
  assert.equal(
    finding!.where.offset,
    Buffer.from(bytes).indexOf(Buffer.concat(userRow({ roles: ['absent'] }))),
  );
  assert.match(labelWhere(finding!.where).unit ?? '', /^page \d+$/);
});

test('reports the offset of a compaction mark', async () => {
  const bytes = buildDatabase(pending([put(2, 'a'), deletion(3, 'a')], 9));
  const [finding] = await findingsOf(openBytes(bytes));
  assert.equal(finding!.where.offset, Buffer.from(bytes).indexOf('scheduledCompactRev'));
});

test('returns the decoded state despite findings', async () => {
  const walk = await walkDatabase(
    openBytes(buildDatabase({ buckets: { lease: undefined } })),
    { pages() {}, history: undefined, schema: undefined },
    new Pacer(),
  );
  const state = checkSchema(walk, () => {});
  assert.deepEqual(
    [state.consistentIndex, state.term, state.storageVersion, state.members],
    [20, 2, '3.6.0', [MEMBER]],
  );
});

describe('rows that decode but that etcd refuses or misuses', () => {
  const downgrade = (target: string, enabled = true): DatabaseSpec =>
    cluster({ downgrade: JSON.stringify({ 'target-version': target, enabled }) });
  const learner = memberRow({ ...MEMBER, isLearner: true });
  const [key, value] = memberRow({ ...OTHER, isLearner: true });
  const renamed = text(Buffer.from(value).toString().replace('isLearner', 'i{Learner'));
  const withPeer = (peerUrls: string[]): DatabaseSpec =>
    members(memberRow(MEMBER), memberRow({ ...OTHER, peerUrls }));
  const rows: Array<[title: string, spec: DatabaseSpec, code?: string]> = [
    ['a downgrade without a target', downgrade(''), 'schema.downgrade'],
    ['a downgrade target without a patch number', downgrade('3.5'), 'schema.downgrade'],
    ['a cancelled downgrade', downgrade('', false)],
    ['cluster version 7.6.0', cluster({ clusterVersion: '7.6.0' }), 'schema.cluster-version'],
    ['cluster version 3.60.0', cluster({ clusterVersion: '3.60.0' }), 'schema.cluster-version'],
    ['cluster version 3.6.1', cluster({ clusterVersion: '3.6.1' }), 'schema.cluster-version'],
    ['the initial cluster version 3.0.0', cluster({ clusterVersion: '3.0.0' })],
    ['a cluster version ahead of the storage version', cluster({ clusterVersion: '3.7.0' })],
    ['storage version 3.5.0', meta({ storageVersion: text('3.5.0') }), 'schema.version'],
    ['the only voter marked as a learner', members(learner), 'schema.membership'],
    ['a member without a peer URL', withPeer([]), 'schema.membership'],
    ['an invalid peer URL', withPeer(['httt://a:1']), 'schema.membership'],
    ['an unknown field of a member', members(memberRow(MEMBER), [key, renamed]), 'schema.membership'],
    ['an unknown field of confState', meta({ confState: text('{"vote2s":[1]}') }), 'schema.conf-state'],
    ['an unknown field of a downgrade', cluster({ downgrade: '{"enabmed":true}' }), 'schema.downgrade'],
    ['a learner beside a voter', members(learner, memberRow(OTHER))],
    [
      'the stale learner flag of 3.5',
      { buckets: { members: [learner], meta: metaRows({ storageVersion: undefined }) } },
    ],
  ];
  for (const [title, spec, code] of rows) {
    test(`${code ? 'reports' : 'accepts'} ${title}`, async () => {
      const damage = (await check(spec)).filter(({ severity }) => severity !== 'note');
      assert.deepEqual(
        damage.map((finding) => finding.code),
        code ? [code] : [],
      );
    });
  }
});
