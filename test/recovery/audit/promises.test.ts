/** The reasons for which the audit reports a loss or a limit. */
import assert from 'node:assert/strict';
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../../src/context.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { ALARM_ACTION, ALARM_TYPE } from '../../../src/format/proto/rpcpb.ts';
import { formatSnapName } from '../../../src/format/snap/file.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { snapFile } from '../../check/directories.ts';
import { put, remove } from '../../store/apply/state-machine.ts';
import { MEMBER, sealed } from '../../store/database-builder.ts';
import { endOf } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath, SimulatedMember, walPath } from '../../support/simulated-member.ts';
import { puts } from '../../support/workloads.ts';

type Options = Parameters<typeof recover>[1];

const additionOf = (id: bigint): Uint8Array =>
  confChange.encode({
    nodeId: id,
    context: encodeMember({ ...MEMBER, id, peerUrls: [`http://m${id}:2380`] }),
  });

/** Returns a member of a cluster of this size, at revision 4. */
async function memberOf(t: TestContext, id = 1n, voterCount = 1): Promise<SimulatedMember> {
  const member = await SimulatedMember.open(t, id);
  for (let other = 1n; other <= voterCount; other++)
    member.applier.apply(member.append(additionOf(other), ENTRY_TYPE.confChange));
  member.apply({ clusterVersionSet: { ver: '3.6.0' } }, ...puts(3));
  return member;
}

/** Returns the directories of some members, of which the first `holderCount` have an uncommitted write. */
async function directoriesOf(
  t: TestContext,
  ids: bigint[],
  voterCount: number,
  holderCount = 0,
): Promise<string[]> {
  const directories: string[] = [];
  for (const id of ids) {
    const member = await memberOf(t, id, voterCount);
    const commit = member.lastIndex;
    if (directories.length < holderCount) member.append(put('tail'));
    directories.push(await member.directory({ clusterId: 5n, commit }));
  }
  return directories;
}

function fileOf(t: TestContext, bytes: Uint8Array): string {
  const path = join(scratch(t), 'backup.db');
  writeFileSync(path, bytes);
  return path;
}

/** Returns the verdict, the revision, the losses and the limits. */
async function judge(paths: readonly string[], options: Options = {}): Promise<string> {
  const { verdict, revision, losses, limits } = await recover(paths, options, plainContext());
  return [`${verdict} ${revision}`, ...losses.map(({ message }) => message), ...limits].join('; ');
}

const VOTES: ReadonlyArray<
  [what: string, ids: bigint[], voterCount: number, holderCount: number, expected: RegExp]
> = [
  ['two of three voters', [1n, 2n], 3, 0, /^CONSISTENT 4$/],
  ['two of four voters', [1n, 2n], 4, 0, /^CONSISTENT 4; the other voters may have later writes$/],
  ['a write that two of three hold', [1n, 2n], 3, 2, /^CONSISTENT 5$/],
  ['a write that two of four hold', [1n, 2n], 4, 2, /^PARTIAL 4; .*may not be committed/],
  ['a write that two of three lack', [1n, 2n, 3n], 3, 1, /^CONSISTENT 4$/],
  ['a write that one of three lacks', [1n, 2n], 3, 1, /^PARTIAL 4; .*may not be committed/],
];

for (const [what, ids, voterCount, holderCount, expected] of VOTES)
  test(`counts the majority for ${what}`, async (t) =>
    assert.match(await judge(await directoriesOf(t, ids, voterCount, holderCount)), expected));

type Row = [
  what: string,
  expected: RegExp,
  run: (member: SimulatedMember, t: TestContext) => Promise<string>,
];

const ROWS: readonly Row[] = [
  [
    'a WAL that ends before its database',
    /^PARTIAL 5; .*ends before its database/,
    async (member) => {
      member.apply(put('later'));
      return judge([await member.directory({ lastIndex: member.lastIndex - 1 })]);
    },
  ],
  [
    'a later write in a renamed segment',
    /^PARTIAL 4; .*lost at least 1 committed write/,
    async (member) => {
      const dataDir = await member.directory();
      member.apply(put('later'));
      copyFileSync(endOf(walPath(await member.directory())).file, `${endOf(walPath(dataDir)).file}.broken`);
      return judge([dataDir]);
    },
  ],
  ...(
    [
      ['revision', put('later'), /^PARTIAL 4; .*reaches revision 5, and is not an input/],
      ['entry', { authRoleAdd: { name: 'later' } }, /^PARTIAL 4; .*reaches entry 6, and is not an input/],
    ] as const
  ).map(([what, request, expected]): Row => [
    `a later ${what} in a database that is no input`,
    expected,
    async (member) => {
      const dataDir = await member.directory();
      member.apply(request);
      writeFileSync(join(dataDir, 'copy.db'), await member.commit());
      return judge([dataDir]);
    },
  ]),
  [
    'a raft snapshot with another term than its entry',
    /^PARTIAL \d; .*shows other entries/,
    async (member) => {
      const database = await member.commit();
      member.apply(put('later'));
      const [dataDir, point] = [await member.directory({ database }), { index: member.lastIndex, term: 1 }];
      writeFileSync(join(dataDir, 'member/snap', formatSnapName(point)), snapFile(point));
      return judge([dataDir]);
    },
  ],
  [
    'a raft snapshot one entry after the WAL',
    /^PARTIAL 4; .*the cluster has reached entry 6/,
    async (member) => {
      const [dataDir, point] = [await member.directory(), { index: member.lastIndex + 1, term: member.term }];
      writeFileSync(join(dataDir, 'member/snap', formatSnapName(point)), snapFile(point));
      return judge([dataDir]);
    },
  ],
  [
    'a gap between a backup and a WAL',
    /^PARTIAL 8; 1 WAL entry is lost/,
    async (member, t) => {
      const backup = fileOf(t, sealed(await member.commit()));
      member.apply(put('lost'), put('later'), put('last'));
      return judge([backup, walPath(await member.directory({ firstIndex: member.lastIndex - 1 }))]);
    },
  ],
  [
    'a backup that nothing links to the WAL of the point',
    /^PARTIAL 4; .*nothing proves that \S+ is of the history/,
    async (member, t) => {
      const backup = fileOf(t, sealed(await member.commit()));
      member.apply(...puts(3));
      const wal = walPath(await member.directory({ firstIndex: member.lastIndex }));
      return judge([backup, wal], { until: { revision: 4 } });
    },
  ],
  [
    'a member that has lost its WAL',
    /^PARTIAL 4; .*has no segments/,
    async (member) => {
      const dataDir = await member.directory();
      rmSync(endOf(walPath(dataDir)).file);
      return judge([dataDir]);
    },
  ],
  [
    'an invalid meta page without a WAL',
    /^PARTIAL 4; .*reaches entry 6; .*the end of \S+ is unreadable/,
    async (member, t) => {
      await member.commit();
      member.apply(put('later'));
      return judge([fileOf(t, (await member.commit()).fill(0, 0, 4096))]);
    },
  ],
  [
    'the result of a partial recovery',
    /^PARTIAL 4; .*is itself a partial recovery/,
    async (_, t) => {
      const output = join(scratch(t), 'partial.db');
      await judge(await directoriesOf(t, [1n], 3, 1), { output });
      return judge([output]);
    },
  ],
  [
    'the alarm CORRUPT without a second member',
    /^PARTIAL 4; .*alarm CORRUPT is active/,
    async (member) => {
      member.apply({ alarm: { action: ALARM_ACTION.activate, memberId: 1n, alarm: ALARM_TYPE.corrupt } });
      return judge([await member.directory({ firstIndex: member.lastIndex })]);
    },
  ],
  [
    'a role that was added after the point',
    /^PARTIAL 3; .*users and roles are those of revision 5, and entry 6 has changed them/,
    async (member) => {
      member.apply({ authRoleAdd: { name: 'later' } }, put('later'));
      return judge([await member.directory({ firstIndex: 3 })], { until: { revision: 3 } });
    },
  ],
  [
    'a deletion in a history that may go on',
    /^PARTIAL 4; .*the point may be later/,
    async (member) => {
      member.apply(remove('k0'), put('later'));
      const dataDir = await member.directory();
      const point = { index: member.lastIndex + 1, term: member.term };
      writeFileSync(join(dataDir, 'member/snap', formatSnapName(point)), snapFile(point));
      return judge([dataDir], { until: { deletedKey: 'k0' } });
    },
  ],
  [
    'a database of another term than its WAL',
    /^PARTIAL 5; .*has applied entry 6 in term 3, which contradicts/,
    async (member, t) => {
      const other = await memberOf(t);
      other.term++;
      for (const each of [member, other]) each.apply(put('later'));
      const dataDir = await member.directory({ firstIndex: 4 });
      writeFileSync(databasePath(dataDir), await other.commit());
      return judge([dataDir]);
    },
  ],
];

for (const [what, expected, run] of ROWS)
  test(`reports ${what}`, async (t) => assert.match(await run(await memberOf(t), t), expected));
