import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify, type VerifyOptions } from '../../src/index.ts';
import { writeBackup } from '../support/backup-series.ts';
import { runCommand } from '../support/command.ts';
import { readFixture } from '../support/fixtures.ts';
import { writeFiles } from '../support/layouts.ts';
import { S3Stub } from '../support/s3-stub.ts';
import { scratch } from '../support/scratch.ts';

const BACKUP = readFixture('snap/snap-3.6.db');

const writeTree = (t: TestContext, names: readonly string[]): string =>
  writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, BACKUP])));

/** Returns `NAME VERDICT GOOD-COUNT` for each row of `verify --recursive`. */
async function listRows(root: string, options: VerifyOptions = {}): Promise<string[]> {
  const { fleet } = await verify(root, { recursive: true, ...options });
  return fleet!.series.map((row) => `${relative(root, row.path) || '.'} ${row.verdict} ${row.goodCount}`);
}

/** The rows of `verify --recursive`, and the number of backups that a reader of the folder finds. */
const TREES: Array<[title: string, names: string[], rows: string[], count: number]> = [
  ['runs of any name', ['b-20260301-0300/snapshot.db', 'b-20260302-0300/snapshot.db'], ['. good 2'], 2],
  ['days', ['2026-03-01/etcd-2026-03-01.db', '2026-03-02/a.db'], ['. good 2'], 2],
  ['seconds since 1970', ['1772442000/a.db', '1772528400/a.db'], ['. good 2'], 2],
  ['a first run', ['b-20260301/a.db'], ['. good 1'], 1],
  ['runs beside a manual backup', ['b-20260301/a.db', 'b-20260302/a.db', 'a.db'], ['. good 3'], 3],
  ['a single dated folder beside backups', ['b-20260301/a.db', 'a.db'], ['. good 1', 'b-20260301 good 1'], 1],
  [
    'runs beside a cluster with a date',
    ['b-20260301/a.db', 'b-20260302/a.db', 'prod-20240101/a.db'],
    ['. good 2', 'prod-20240101 good 1'],
    2,
  ],
  [
    'the runs of two clusters',
    ['a-20260301/1.db', 'a-20260302/1.db', 'b-20260301/1.db', 'b-20260302/1.db'],
    ['a-20260301 good 1', 'a-20260302 good 1', 'b-20260301 good 1', 'b-20260302 good 1'],
    0,
  ],
  [
    'clusters that are named by their first day',
    ['c-20240101/etcd-2026-03-02.db', 'c-20250101/etcd-2026-03-02.db'],
    ['c-20240101 good 1', 'c-20250101 good 1'],
    0,
  ],
  [
    'clusters in a day',
    ['20260301/a/1.db', '20260301/b/1.db'],
    ['20260301/a good 1', '20260301/b good 1'],
    0,
  ],
  ['a cluster in a run', ['20260301/1.db', '20260301/b/1.db'], ['. good 1', '20260301/b good 1'], 1],
  ['numbered clusters', ['etcd-1/snapshot.db', 'etcd-2/snapshot.db'], ['etcd-1 good 1', 'etcd-2 good 1'], 0],
];

for (const [title, names, rows, count] of TREES)
  test(`finds the backups of ${title}`, async (t) => {
    const root = writeTree(t, names);
    assert.deepEqual(await listRows(root), rows);
    const { inputs } = await verify(root);
    assert.equal(inputs.filter(({ verdict }) => verdict === 'good').length, count);
  });

test('reports a run without a backup, also among the newest', async (t) => {
  const root = writeTree(t, ['b-20260301/a.db', 'b-20260302/a.db.part']);
  mkdirSync(join(root, 'b-20260303'));
  const { inputs } = await verify(root);
  assert.deepEqual(
    inputs
      .filter(({ verdict }) => verdict === 'missing')
      .map(({ path }) => relative(root, path))
      .sort(),
    ['b-20260302/*', 'b-20260303/*'],
  );
  assert.deepEqual(await listRows(root), ['. missing 1']);
  assert.deepEqual(await listRows(root, { exclude: ['*.part', 'b-20260303'] }), ['. good 1']);
});

test('joins the runs of one job if the other is excluded', async (t) => {
  const root = writeTree(t, ['a-20260301/1.db', 'a-20260302/1.db', 'b-20260301/1.db', 'b-20260302/1.db']);
  assert.deepEqual(await listRows(root, { exclude: ['b-*'] }), ['. good 2']);
  assert.equal((await verify(root, { exclude: ['b-*'] })).inputs.length, 2);
});

test('takes a link to the first run for no other backup', async (t) => {
  const root = writeTree(t, ['b-20260301/a.db']);
  symlinkSync('b-20260301/a.db', join(root, 'latest.db'));
  assert.deepEqual(await listRows(root), ['. good 2']);
});

test('finds the runs in a bucket', async (t) => {
  const stub = await S3Stub.start(t);
  for (const day of [1, 2]) stub.objects.set(`etcd/b-2026030${day}/a.db`, Buffer.from(BACKUP));
  assert.deepEqual(await listRows('s3://bucket/etcd'), ['. good 2']);
});

test('reads the newest run', async (t) => {
  const directory = scratch(t);
  for (const day of [1, 2]) {
    const path = join(directory, `runs/etcd-backup-2026030${day}-030000/snapshot.db`);
    mkdirSync(dirname(path), { recursive: true });
    writeBackup(path, { revision: day + 1, ageHours: 3 - day });
  }
  const { exitCode, stdout } = await runCommand(['drill', 'runs'], { directory });
  assert.equal(exitCode, 0);
  assert.match(stdout, /^runs\/etcd-backup-20260302-030000\/snapshot\.db: COMES UP/);
});
