/** The destination of `backup --follow` as an input. Exit 0 needs the newest stored state, or that of the point. */
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { recover, type RecoverOptions } from '../../src/index.ts';
import { put, remove } from '../store/apply/state-machine.ts';
import { backupName } from '../support/backup-names.ts';
import { runCommand } from '../support/command.ts';
import { fakeClock, FollowedMember } from '../support/followed.ts';
import { scratch } from '../support/scratch.ts';
import { contentOf } from '../support/simulated-member.ts';
import { compact, puts } from '../support/workloads.ts';

/** Backups at the revisions 4 and 7, and a piece for each of the revisions 5 to 10. `times[R]` is just after revision R was stored. */
async function setUp(t: TestContext, version = '3.6.0') {
  fakeClock(t);
  const followed = await FollowedMember.start(t, { version });
  const round = await followed.follow();
  await round(...puts(3));
  const backups = [await followed.backUp()];
  const times: Record<number, Date> = {};
  for (let revision = 5; revision <= 10; revision++) {
    await round(compact(revision - 1), put('key', `at ${revision}`));
    times[revision] = new Date(Date.now() + 5000);
    if (revision === 7) backups.push(await followed.backUp());
  }
  const pieceOf = (revision: number): string => followed.pieces[revision - 4]!;
  return { followed, folder: followed.folder, round, backups, times, pieceOf };
}

/** Returns the verdict, the revision and the losses, or the code of the error. */
async function judge(folder: string, options: RecoverOptions = {}): Promise<string> {
  return await recover(folder, options).then(
    ({ verdict, revision, losses }) =>
      [`${verdict} ${revision}`, ...losses.map(({ message }) => message)].join('; '),
    (error: { code: string }) => error.code,
  );
}

function flip(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(path, bytes);
}

for (const version of ['3.5.0', '3.6.0'])
  test(`recovers the records of etcd ${version}, and names their time`, async (t) => {
    const { followed, folder, times } = await setUp(t, version);
    const output = join(scratch(t), 'out.db');
    const { summary } = await recover(folder, { output });
    const time = new Date(times[10]!.getTime() - 5001).toISOString();
    assert.ok(summary.startsWith(`CONSISTENT up to revision 10 (as stored at ${time}`), summary);
    assert.deepEqual(
      contentOf(readFileSync(output).subarray(0, -32)),
      contentOf(await followed.member.commit()),
    );
  });

/** The job goes on with an empty member, up to revision 3. */
async function wipe(t: TestContext, folder: string, clusterId: bigint): Promise<void> {
  const wiped = await FollowedMember.start(t, { folder, clusterId });
  const round = await wiped.follow();
  await round(put('new'));
  await wiped.backUp();
  await round(put('new'));
}

/** Returns the result of each time that the refusal of a folder offers. */
async function followHint(folder: string): Promise<string[]> {
  const { exitCode, stderr } = await runCommand(['restore', folder, '--dry-run']);
  assert.equal(exitCode, 4);
  const times = stderr.match(/(?<=--until\s+)\S+Z/g) ?? [];
  return await Array.fromAsync(times, (until) => judge(folder, { until }));
}

for (const clusterId of [7n, 8n])
  test(`offers the last piece before a wipe to the id ${clusterId}`, async (t) => {
    const { folder } = await setUp(t);
    await wipe(t, folder, clusterId);
    assert.deepEqual(await followHint(folder), ['consistent 10', 'consistent 3']);
  });

test('offers the last piece before a wipe that a second host has stored first', async (t) => {
  const { followed, folder, round } = await setUp(t);
  await followed.backUp('other');
  await round(put('later'));
  const wiped = await FollowedMember.start(t, { folder });
  await wiped.backUp('other');
  await wiped.backUp();
  assert.equal((await followHint(folder))[0], 'consistent 11');
});

test('offers a point for a fall that a backup has followed', async (t) => {
  const { followed, folder, round } = await setUp(t);
  await round(remove('k', 'l'));
  await followed.backUp();
  assert.deepEqual(await followHint(folder), ['consistent 11']);
});

test('offers a way to the pieces of one of two clusters', async (t) => {
  const { folder, round } = await setUp(t);
  const other = await FollowedMember.start(t, { folder, clusterId: 8n });
  const otherRound = await other.follow({ source: 'other' });
  await otherRound(put('other'));
  const backup = await other.backUp('other');
  await round(put('later'));
  await otherRound(put('other'));
  assert.match((await runCommand(['restore', folder, '--dry-run'])).stderr, /hint: move the files/);
  for (const path of [backup, ...other.pieces.filter((piece) => piece.includes('-other-'))]) rmSync(path);
  assert.equal(await judge(folder), 'consistent 11');
});

test('says that a time is before the first backup', async (t) => {
  const { folder } = await setUp(t);
  const { exitCode, stderr } = await runCommand([
    'restore',
    folder,
    '--until=2026-03-02T08:00:00Z',
    '--dry-run',
  ]);
  assert.notEqual(exitCode, 0);
  assert.equal(stderr.match(/before the first backup/g)?.length, 1);
});

type Setting = Awaited<ReturnType<typeof setUp>>;
type Row = [what: string, expected: RegExp, run: (setting: Setting, t: TestContext) => unknown];

/** A row can return the options of the recovery. */
const ROWS: readonly Row[] = [
  ['a time before the last backup', /^consistent 6$/, ({ times }) => ({ until: times[6] })],
  ['a time after it', /^consistent 9$/, ({ times }) => ({ until: times[9] })],
  ['a time after the last file', /^mvcc.future$/, ({ times }) => ({ until: times[10] })],
  ['a compacted revision', /^consistent 5$/, () => ({ until: 5 })],
  ['a revision after the last one', /^mvcc.future$/, () => ({ until: 11 })],
  ['a missing piece', /^partial /, ({ pieceOf }) => rmSync(pieceOf(9))],
  ['a missing piece before the last backup', /^consistent 10$/, ({ pieceOf }) => rmSync(pieceOf(5))],
  ['a damaged last piece', /^partial 9; .*was stored: .*digest/, ({ pieceOf }) => flip(pieceOf(10))],
  ['a truncated last piece', /^partial 9; /, ({ pieceOf }) => truncateSync(pieceOf(10), 20)],
  [
    'a time whose piece is missing',
    /^partial 8; .*is missing/,
    ({ pieceOf, times }) => (rmSync(pieceOf(9)), { until: times[9] }),
  ],
  ['a revision whose piece is damaged', /^partial 9; /, ({ pieceOf }) => (flip(pieceOf(10)), { until: 10 })],
  ['a revision before a damaged piece', /^consistent 9$/, ({ pieceOf }) => (flip(pieceOf(10)), { until: 9 })],
  [
    'a revision whose piece is missing, before a backup',
    /^consistent 11$/,
    async ({ followed, round, pieceOf }) => {
      await round(put('eleven'));
      await round(put('twelve'));
      await followed.backUp();
      rmSync(pieceOf(11));
      return { until: 11 };
    },
  ],
  ...Object.entries({ damaged: flip, truncated: (path: string) => truncateSync(path, 300) }).map(
    ([how, spoil]): Row => [
      `a revision beside the ${how} backup of another job`,
      /^partial 11; .*may be of another history/,
      async ({ followed, round }) => {
        spoil(await followed.backUp('other'));
        await followed.backUp();
        await round(put('eleven'));
        await round(put('twelve'));
        await followed.backUp();
        return { until: 11 };
      },
    ],
  ),
  [
    'the truncated backup of another job that has an older good one',
    /^consistent 10$/,
    async ({ followed }) => {
      await followed.backUp('other');
      truncateSync(await followed.backUp('other'), 300);
      await followed.backUp();
    },
  ],
  ...[11, 13].map((until): Row => [
    `revision ${until}, if only a backup at 12 follows the last piece`,
    until === 11 ? /^consistent 11$/ : /^mvcc.future$/,
    async ({ followed }) => {
      followed.write(put('eleven'), put('twelve'));
      await followed.backUp();
      return { until };
    },
  ]),
  ['a damaged last backup', /^consistent 10$/, ({ backups }) => flip(backups[1]!)],
  [
    'a damaged last backup that no piece reaches',
    /^partial 10; .*had reached 11/,
    async ({ followed }) => {
      followed.write(put('unshipped'));
      truncateSync(await followed.backUp(), 300);
    },
  ],
  [
    'a backup after the last piece',
    /^consistent 11$/,
    async ({ followed }) => {
      followed.write(put('unshipped'));
      await followed.backUp();
    },
  ],
  [
    'a job that was killed, before its next backup',
    /^consistent 12$/,
    async ({ followed }) => {
      followed.write(put('while down'));
      const round = await followed.follow();
      await round(put('later'));
    },
  ],
  [
    'a time at which the job was down',
    /^recover.until$/,
    async ({ followed, times }, t) => {
      followed.write(put('while down'));
      t.mock.timers.tick(600_000);
      const round = await followed.follow();
      await round(put('later'));
      return { until: times[10] };
    },
  ],
  [
    'a time at which the cluster was idle',
    /^consistent 10$/,
    async ({ followed, times }, t) => {
      t.mock.timers.tick(600_000);
      await followed.backUp();
      return { until: times[10] };
    },
  ],
  [
    'the deletion of a key before the last backup',
    /^consistent 10$/,
    async ({ followed, round }) => {
      await round(remove('key'), put('later'), compact(12));
      await round(put('last'), compact(13));
      await followed.backUp();
      return { until: 'before-delete:key' };
    },
  ],
  ['a fall within the stream', /^backup.choice$/, ({ round }) => round(remove('k', 'l'))],
  ['the loss of half of the keys', /^consistent 11$/, ({ round }) => round(remove('k0', 'k2'))],
  [
    'a point before a fall',
    /^consistent 10$/,
    async ({ round, times }) => (await round(remove('k', 'l')), { until: times[10] }),
  ],
  [
    'a second host that has more',
    /^consistent 11$/,
    async ({ followed }) => {
      const round = await followed.follow({ source: 'other' });
      await round();
      await followed.backUp('other');
      await round(put('later'));
    },
  ],
  [
    'the stream of a second host that has ended before a wipe',
    /^consistent 3$/,
    async ({ followed, folder }, t) => {
      const round = await followed.follow({ source: 'other' });
      await round();
      await wipe(t, folder, 7n);
      return { until: 3 };
    },
  ],
  [
    'a second host whose member is down',
    /^consistent 11$/,
    async ({ followed, round }) => {
      await followed.backUp('other');
      await round(put('later'));
    },
  ],
  ...[7n, 8n].flatMap((clusterId): Row[] => [
    [
      `a revision from before a wipe to the id ${clusterId}`,
      /^consistent 9$/,
      async ({ folder }, t) => (await wipe(t, folder, clusterId), { until: 9 }),
    ],
    [
      `a revision from after a wipe to the id ${clusterId}`,
      /^consistent 3$/,
      async ({ folder }, t) => (await wipe(t, folder, clusterId), { until: 3 }),
    ],
    [
      `a deletion before a wipe to the id ${clusterId}`,
      /^consistent 10$/,
      async ({ folder, round }, t) => {
        await round(remove('key'));
        await wipe(t, folder, clusterId);
        return { until: 'before-delete:key' };
      },
    ],
    [
      `later pieces of another cluster with the id ${clusterId}`,
      /^(?:partial|agreement|recover\.)/,
      async ({ folder }, t) => {
        const round = await (await FollowedMember.start(t, { folder, clusterId })).follow();
        await round(put('a', 'other'), put('b', 'other'));
      },
    ],
    [
      `a revision that the job of another cluster with the id ${clusterId} has too`,
      /^(?:partial|agreement|backup.choice)/,
      async ({ followed, folder, round }, t) => {
        const other = await FollowedMember.start(t, { folder, clusterId });
        const otherRound = await other.follow({ source: 'other' });
        await otherRound(...puts(7).map((_, i) => put(`other ${i}`)));
        await other.backUp('other');
        await otherRound(...puts(20).map((_, i) => put(`later ${i}`)));
        await other.backUp('other');
        await round(put('later'));
        await followed.backUp();
        return { until: 9 };
      },
    ],
    [
      `the job of another cluster with the id ${clusterId}`,
      /^(?:partial|agreement|backup.choice)/,
      async ({ folder }, t) => {
        const other = await FollowedMember.start(t, { folder, clusterId });
        const round = await other.follow({ source: 'other' });
        await round(...puts(20).map((_, i) => put(`other ${i}`)));
        await other.backUp('other');
        await round(put('later'));
      },
    ],
  ]),
];

for (const [what, expected, run] of ROWS)
  test(`judges ${what}`, async (t) => {
    const setting = await setUp(t);
    const options = (await run(setting, t)) as RecoverOptions | undefined;
    assert.match(await judge(setting.folder, options), expected);
  });

test('sends the operator to the pieces if the last file before the point is a backup of another cluster', async (t) => {
  const { folder, round, backups } = await setUp(t);
  const name = backupName({ timeMs: Date.now(), clusterId: 8n, source: 'other' });
  copyFileSync(backups[0]!, join(folder, name));
  const until = new Date(Date.now() + 5000);
  await round(put('later'));
  await assert.rejects(recover(folder, { until }), { code: 'backup.choice', hint: /^move the files/ });
});

test('is an input of the readers, of --backups and of restore', async (t) => {
  const { followed, folder, times, pieceOf } = await setUp(t);
  const run = async (...words: string[]): Promise<string> => {
    const { exitCode, stdout } = await runCommand(words);
    return `${exitCode} ${stdout.match(/at \d+/g)?.join() ?? ''}`;
  };
  const at6 = ['--until', times[6]!.toISOString()];
  const purged = await followed.member.directory({
    clusterId: 7n,
    firstIndex: followed.member.lastIndex - 4,
  });
  assert.equal(await run('kv', 'get', folder, 'key'), '0 at 10');
  assert.equal(await run('kv', 'get', folder, 'key', ...at6), '0 at 6');
  assert.equal(await run('kv', 'get', folder, 'key', '--rev=8'), '0 at 8');
  assert.equal(await run('kv', 'get', purged, 'key', '--backups', folder, ...at6), '0 at 6');
  for (const [flags, expected] of [
    [[folder], '0 at 10'],
    [[folder, ...at6], '0 at 6'],
    [[purged, '--backups', folder, ...at6], '0 at 6'],
  ] as const) {
    const target = join(scratch(t), 'restored');
    assert.match(await run('restore', ...flags, '--data-dir', target), /^0/);
    assert.equal(await run('kv', 'get', target, 'key'), expected);
  }
  flip(pieceOf(10));
  assert.equal(await run('kv', 'get', folder, 'key'), '3 at 9');
  assert.match(await run('restore', folder, '--dry-run'), /^4/);
  assert.match(await run('restore', folder, '--dry-run', '--accept-loss'), /^[03]/);
});

test('takes no pieces of another history for a member', async (t) => {
  const { folder, times } = await setUp(t);
  const other = await FollowedMember.start(t);
  other.write(...puts(30).map((_, i) => put('key', `other ${i}`)), compact(30));
  const purged = await other.member.directory({ clusterId: 7n, firstIndex: other.member.lastIndex - 2 });
  const { exitCode } = await runCommand([
    'kv',
    'get',
    purged,
    'key',
    '--backups',
    folder,
    '--until',
    times[6]!.toISOString(),
  ]);
  assert.notEqual(exitCode, 0);
});

test('takes the pieces of a member from before a wipe', async (t) => {
  const { followed, folder, times } = await setUp(t);
  const { member } = followed;
  const purged = await member.directory({ clusterId: 7n, firstIndex: member.lastIndex - 4 });
  await wipe(t, folder, 7n);
  const point = ['--backups', folder, '--until', times[6]!.toISOString()];
  const { exitCode, stdout } = await runCommand(['kv', 'get', purged, 'key', ...point]);
  assert.deepEqual([exitCode, stdout], [0, 'key\nat 6\n']);
});

test('takes no entry of another history for a time at which the cluster was idle', async (t) => {
  const { followed, folder } = await setUp(t);
  await followed.backUp();
  const time = new Date().toISOString();
  t.mock.timers.tick(600_000);
  await followed.backUp();
  const other = await FollowedMember.start(t);
  other.write(...puts(30).map((_, i) => put('key', `other ${i}`)));
  const member = await other.member.directory({ clusterId: 7n });
  const { exitCode, stdout } = await runCommand([
    'kv',
    'get',
    member,
    'key',
    '--backups',
    folder,
    '--until',
    time,
  ]);
  assert.notEqual(exitCode, 0, stdout);
});
