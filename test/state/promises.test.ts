/** The promises of `--backups`, and of a folder with a point: a command gets the state of that revision, or fails. */
import assert from 'node:assert/strict';
import { appendFileSync, cpSync, utimesSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { BackupName } from '../../src/backups/name.ts';
import { plainContext } from '../../src/context.ts';
import { listPastBackups } from '../../src/state/past-search.ts';
import { readState } from '../../src/state/state.ts';
import { put, remove } from '../store/apply/state-machine.ts';
import { MEMBER, sealed } from '../store/database-builder.ts';
import { backupName } from '../support/backup-names.ts';
import type { CommandResult } from '../support/command.ts';
import { Folder, PAGE, replacing } from '../support/promises.ts';
import { SimulatedMember } from '../support/simulated-member.ts';
import { compact } from '../support/workloads.ts';

const CLUSTER_ID = MEMBER.id + 1n;
const DELETED_AT = 17;
const LAST_REVISION = 33;

interface History {
  member: SimulatedMember;
  /** Backups by their revisions 6, 16 and 26. They are compacted at none, 11 and 21. */
  backups: Map<number, Buffer>;
  /** The output of `kv get` for all keys, by revision. */
  states: Map<number, string>;
  /** The index of the entry that wrote each revision. */
  indexes: Map<number, number>;
}

/** Writes the revisions 2 to 33, of which 17 deletes `fixed`. The member is compacted at 31. */
async function makeHistory(t: TestContext, word = 'value'): Promise<History> {
  const member = await SimulatedMember.start(t);
  const history: History = { member, backups: new Map(), states: new Map(), indexes: new Map() };
  const keys = new Map<string, string>();
  for (let revision = 2; revision <= LAST_REVISION; revision++) {
    const key = ['fixed', 'lasting'][revision - 2] ?? `k${revision % 3}`;
    const value = `${word}-${revision}.`;
    member.apply(revision === DELETED_AT ? remove('fixed') : put(key, value));
    if (revision === DELETED_AT) keys.delete('fixed');
    else keys.set(key, value);
    history.states.set(
      revision,
      [...keys]
        .map((pair) => `${pair.join('\n')}\n`)
        .sort()
        .join(''),
    );
    history.indexes.set(revision, member.lastIndex);
    if (revision % 10 === 6) history.backups.set(revision, Buffer.from(sealed(await member.commit())));
    if (revision % 10 === 1) member.apply(compact(revision));
  }
  return history;
}

const nameAt = (revision: number, over: Partial<BackupName> = {}): string =>
  `b/${backupName({ timeMs: Date.UTC(2020, 0, revision), clusterId: CLUSTER_ID, revision, ...over })}`;

/** A folder with the backups in `b`, the backup `last.db`, and the member `m` whose WAL begins at a revision. */
async function setUp(t: TestContext, walRevision = 4) {
  const history = await makeHistory(t);
  const { member, backups, states, indexes } = history;
  const folder = new Folder(t);
  cpSync(await member.directory({ firstIndex: indexes.get(walRevision)! }), folder.path('m'), {
    recursive: true,
  });
  folder.write('last.db', sealed(await member.commit()));
  const names = new Map([...backups.keys()].map((revision) => [revision, nameAt(revision)]));
  for (const [revision, name] of names) folder.write(name, gzipSync(backups.get(revision)!));
  const assertState = async (input: string, revision: number, exitCode = 0): Promise<string> => {
    const { stdout, stderr } = await folder.run(`kv get ${input} a z --rev ${revision}`, exitCode);
    assert.equal(stdout, states.get(revision), `${input} at ${revision}`);
    return stderr;
  };
  const assertUnread = async (input: string, revision: number): Promise<CommandResult> => {
    const result = await folder.run(`kv get ${input} a z --rev ${revision}`, 1);
    assert.equal(result.stdout, '');
    return result;
  };
  return { ...history, folder, names, assertState, assertUnread };
}

test('reads a compacted revision from the newest backup before it and the WAL', async (t) => {
  const { names, assertState, assertUnread } = await setUp(t);
  for (const revision of [2, 6, 7, 16, 17, 25, 30]) await assertState('m --backups b', revision);
  assert.ok((await assertState('m --backups b', 18)).includes(`${names.get(16)} and the WAL`));
  await assertUnread('m', 18);
  await assertUnread('m --backups b', LAST_REVISION + 1);
});

test('reads from a folder only the revisions that a backup holds', async (t) => {
  const { assertState, assertUnread } = await setUp(t);
  for (const input of ['b', 'last.db --backups b']) {
    for (const revision of [6, 11, 16, 21, 26]) await assertState(input, revision);
    for (const revision of [7, 10, 27]) await assertUnread(input, revision);
  }
  assert.match((await assertUnread('b', 18)).stderr, /nearest .* revision 16 and revision 21/);
});

test('does not continue a backup with a WAL that begins after it', async (t) => {
  const { folder, names, assertState, assertUnread } = await setUp(t, 19);
  await assertState('m --backups b', 28);
  for (const revision of [6, 16]) {
    const stderr = await assertState('m --backups b', revision, 3);
    assert.ok(stderr.includes(`nothing proves that ${names.get(revision)}`), stderr);
  }
  await folder.run('recover m --until 12 --backups b', 3);
  for (const revision of [7, 17, 20]) await assertUnread('m --backups b', revision);
});

test('reads from the WAL alone if it is complete', async (t) => {
  const { member, folder, names, assertState } = await setUp(t);
  cpSync(await member.directory(), folder.path('whole'), { recursive: true });
  await assertState(`whole --backups ${names.get(26)}`, 8);
});

test('passes over a backup that is cut off, or whose SHA-256 is wrong', async (t) => {
  const { folder, backups, names, assertState } = await setUp(t);
  const backup = backups.get(16)!;
  for (const damaged of [
    gzipSync(backup).subarray(0, 400),
    gzipSync(replacing('value-16.', 'wrong-16.')(backup)),
  ]) {
    folder.write(names.get(16)!, damaged);
    await assertState('m --backups b', 18);
  }
});

test('passes over the backups of another history, although their ids are equal', async (t) => {
  const { folder, assertState, assertUnread } = await setUp(t);
  const twin = await makeHistory(t, 'other');
  for (const [name, backup] of [
    ['twins/a.db', twin.backups.get(26)!],
    ['b/twin.db', twin.backups.get(16)!],
  ] as const)
    folder.write(name, backup);
  assert.match(await assertState('m --backups b', 18), /twin\.db is skipped/);
  await assertUnread('last.db --backups twins', 24);
  await assertUnread('last.db --backups b/twin.db', 14);
});

test('refuses a backup of an abandoned history, although it has a record of the member', async (t) => {
  const { folder } = await setUp(t, 19);
  const abandoned = await SimulatedMember.start(t);
  abandoned.apply(put('fixed', 'value-2.'), put('lasting', 'value-3.'), put('k1', 'abandoned'));
  folder.write('unproven.db', sealed(await abandoned.commit()));
  assert.match(
    (await folder.run('kv get m k1 --rev 4 --backups unproven.db', 3)).stderr,
    /unproven\.db is of/,
  );
  // This WAL holds the entries that the backup claims.
  const whole = await setUp(t, 3);
  whole.folder.write('abandoned.db', folder.read('unproven.db'));
  const { stdout, stderr } = await whole.folder.run('kv get m k1 --rev 4 --backups abandoned.db', 4);
  assert.deepEqual([stdout, /of another history/.test(stderr)], ['', true]);
});

async function listRevisions(folder: Folder, line: string, exitCode = 0) {
  const { stdout, stderr } = await folder.run(`${line} -w jsonl`, exitCode);
  const items = stdout.split('\n').flatMap((text) => (text ? JSON.parse(text) : []));
  const gaps = Array.from(stderr.replaceAll(/\s+/g, ' ').matchAll(/has a gap: \D*(\d+)\D*?(\d+)/g));
  return {
    revisions: items.map((item) => item.revision ?? item.kv.mod_revision),
    gaps: gaps.map(([, first, last]) => `${first}-${last}`),
    items,
  };
}

const range = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, index) => first + index);

test('the history reaches back as far as the backups and the WAL allow, with any point or none', async (t) => {
  const { folder } = await setUp(t);
  for (const [flags, expected] of [
    ['', range(2, LAST_REVISION)],
    [' --rev 32', range(2, 32)],
    [' --rev 18', range(2, 18)],
    [' --from-rev 12 --to-rev 22', range(12, 22)],
  ] as const) {
    const { revisions, gaps } = await listRevisions(folder, `kv history m  --prefix --backups b${flags}`);
    assert.deepEqual([revisions, gaps], [expected, []], flags);
  }
  assert.deepEqual(
    (await listRevisions(folder, 'kv events m --backups b')).revisions,
    range(2, LAST_REVISION),
  );
});

test('the history names its gaps, and is in doubt if the WAL does not lead to a backup', async (t) => {
  const { folder } = await setUp(t, 19);
  const events = await listRevisions(folder, 'kv events m --backups b', 3);
  assert.deepEqual(events.revisions, [...range(2, 6), ...range(11, 16), ...range(21, LAST_REVISION)]);
  assert.deepEqual(events.gaps, ['7-10', '17-20']);
  await listRevisions(folder, 'kv events m --backups b --from-rev 21');
  const { items, gaps } = await listRevisions(folder, 'kv history last.db k1 --backups b', 3);
  assert.deepEqual(gaps, ['7-10', '17-20', '27-30']);
  assert.deepEqual(
    items.flatMap(({ revision, compactedVersionCount }) => (compactedVersionCount ? revision : [])),
    [10, 31],
  );
});

test('opens no backup that is named as damaged, or as of another cluster', async (t) => {
  const { folder, assertState } = await setUp(t);
  for (const over of [{ mark: 'damaged' }, { clusterId: 5n }] as const)
    folder.write(nameAt(17, over), 'unreadable');
  assert.doesNotMatch(await assertState('m --backups b', 18), /skipped/);
});

test('finds the backup by its content if the names have no revision', async (t) => {
  const { folder, backups, assertState } = await setUp(t, 19);
  for (const [revision, backup] of backups) {
    folder.write(`plain/${revision}.db`, backup);
    utimesSync(folder.path(`plain/${revision}.db`), revision, revision);
  }
  for (const revision of [5, 13]) await assertState('m --backups plain', revision, 3);
  await assertState('m --backups plain', 29);
});

test('reads the state before a deletion that is compacted', async (t) => {
  const { folder, states } = await setUp(t);
  const { stdout } = await folder.runKeeping('kv get m a z --backups b --until before-delete:fixed');
  assert.equal(stdout, states.get(DELETED_AT - 1));
});

test('restore, recover, diff and hashkv get the same state, and change no input', async (t) => {
  const { folder, names, assertState, assertUnread } = await setUp(t);
  const outputs = ['out', 'out.db', 'early'];
  await folder.runKeeping('restore m --until 18 --backups b --data-dir out --bump-revision 0', { outputs });
  await folder.runKeeping('recover m --until 18 --backups b -o out.db', { outputs });
  for (const output of ['out/member/snap/db', 'out.db']) {
    await assertState(output, 18);
    await assertUnread(output, 19);
  }
  await folder.runKeeping('restore b --until 13 --data-dir early --bump-revision 0', { outputs });
  await assertState('early/member/snap/db', 13);
  await assertUnread('early/member/snap/db', 14);
  assert.match((await folder.run('diff m@16 m@17 --backups b', 1)).stdout, /^- fixed$/m);
  const hash = async (input: string): Promise<string> =>
    (await folder.run(`hashkv ${input} --rev 16`)).stdout;
  assert.equal(await hash(`m --backups ${names.get(16)}`), await hash(names.get(16)!));
});

test('restore and recover take a point that a backup has compacted from an earlier one', async (t) => {
  const { folder, assertState } = await setUp(t);
  await folder.run('recover last.db --until 13 --backups b -o out.db');
  await folder.run('restore last.db --until 13 --backups b --data-dir out --bump-revision 0');
  for (const output of ['out.db', 'out/member/snap/db']) await assertState(output, 13);
});

test('recover with --backups reads its further inputs too', async (t) => {
  const { folder } = await setUp(t);
  const { stdout } = await folder.run('recover m last.db --until 18 --backups b --json');
  assert.ok(JSON.parse(stdout).paths.includes('last.db'), stdout);
  await folder.runKeeping('recover m absent.db --until 18 --backups b -o out.db', { exitCode: 1 });
});

test('writes nothing for a revision that no backup holds, or for --backups without a point', async (t) => {
  const { folder } = await setUp(t, 19);
  await folder.runKeeping('restore m --until 18 --backups b --data-dir out', { exitCode: 1 });
  await folder.runKeeping('recover m --until 18 --backups b -o out.db', { exitCode: 1 });
  await folder.runKeeping('restore m --backups b --data-dir out', { exitCode: 2 });
  await folder.runKeeping('kv get m fixed --rev 5 --backups absent', { exitCode: 1 });
});

test('fails if a file from which the state is read changes meanwhile', async (t) => {
  const { folder, backups } = await setUp(t);
  folder.write('16.db', backups.get(16)!);
  const past = { backups: folder.path('16.db'), revision: 18 };
  for (const [input, options, file] of [
    ['m', past, `m/member/wal/${folder.list('m/member/wal')[0]}`],
    ['m', past, '16.db'],
    ['m', {}, 'm/member/snap/db'],
    ['last.db', {}, 'last.db'],
  ] as const) {
    const grow = async (): Promise<void> => appendFileSync(folder.path(file), Buffer.alloc(PAGE));
    const reading = readState(folder.path(input), { ...options, report() {} }, plainContext(), grow);
    await assert.rejects(reading, { code: 'backup.changing' }, file);
  }
});

test('tries the backups up to a point from the newest, and the later ones from the oldest', async (t) => {
  const folder = new Folder(t);
  const names = new Map([2, 4, 6, 8, 10].map((revision) => [revision, nameAt(revision)]));
  const toPath = (revision: number): string => folder.path(names.get(revision)!);
  for (const name of names.values()) folder.write(name, 'unread');
  const question = { backups: folder.path('b'), clusterId: CLUSTER_ID, skipped: toPath(2) };
  for (const until of [{ revision: 6 }, { timeMs: Date.UTC(2020, 0, 6) }])
    assert.deepEqual(await listPastBackups({ ...question, until }, plainContext()), {
      all: [4, 6, 8, 10].map(toPath),
      likely: [6, 4].map(toPath),
      later: [8, 10].map(toPath),
    });
});

test('begins a history at the oldest backup that the WAL continues', async (t) => {
  const { folder } = await setUp(t, 14);
  const options = { backups: folder.path('b'), history: { since: { revision: 2 } }, report() {} };
  const { base, revision } = await readState(
    folder.path('m'),
    options,
    plainContext(),
    async (state) => state,
  );
  assert.deepEqual([base?.revision, revision], [16, LAST_REVISION]);
});
