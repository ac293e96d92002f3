import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { plainContext } from '../../src/context.ts';
import { walkSeries } from '../../src/input/series-walk.ts';
import { FILLER } from '../support/backup-names.ts';
import { writeFiles } from '../support/layouts.ts';
import { scratch } from '../support/scratch.ts';

const folderWith = (t: TestContext, names: readonly string[]): string =>
  writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, FILLER])));

/** Returns each folder that is found, with its backups. A `!` marks an obstacle. */
async function walk(root: string, exclude: string[] = []): Promise<string[]> {
  const lines: string[] = [];
  for await (const series of walkSeries(root, { exclude, onSkipped() {} }, plainContext())) {
    const paths = (await series.list()).backups.map(({ path }) => relative(join(root, series.name), path));
    lines.push(`${series.name}${series.isObstacle ? '!' : ':'}${paths.join()}`);
  }
  return lines;
}

const FULL = 'Full-00000000-00000009-1772442000';
const KOPS = '2026-03-02T09:00:00Z-000001/etcd.backup.gz';
const KUBESPRAY = 'etcd-2026-03-02_09:00:00';
const RUNS = ['run-20260301-0300', 'run-20260302-0300'] as const;

for (const [what, names, expected] of [
  ['a parent with backups of its own', ['a.db', 'notes.txt', 'b/c/1.db'], ['.:a.db', 'b/c:1.db']],
  ['a folder that has lost its backups', ['notes.txt', 'a/1.db', 'b/notes.txt'], ['a:1.db', 'b:']],
  ['a root without backups', ['notes.txt'], ['.!']],
  ['hidden folders', ['.trash/1.db', 'lost+found/1.db', 'a/1.db'], ['a:1.db']],
  [
    'runs, and a folder in one of them',
    [`a/${RUNS[0]}/1.db`, `a/${RUNS[1]}/2.db`, `a/${RUNS[1]}/events/3.db`, `a/${RUNS[1]}/.old/4.db`],
    [`a:${RUNS[0]}/1.db,${RUNS[1]}/2.db`, `a/${RUNS[1]}/events:3.db`],
  ],
  ['a dated folder of clusters', [`${RUNS[0]}/a/1.db`], [`${RUNS[0]}/a:1.db`]],
  ['gardener', [`a/v2/${FULL}`, 'b/v2/1.db'], [`a:v2/${FULL}`, 'b/v2:1.db']],
  ['kOps', [`a/${KOPS}`, 'a/control/spec', 'b/control/1.db'], [`a:${KOPS}`, 'b/control:1.db']],
  [
    'Kubespray with a member that may have keys',
    [`a/${KUBESPRAY}/snapshot.db`, `a/${KUBESPRAY}/member/snap/db`],
    [`a:${KUBESPRAY},${KUBESPRAY}/snapshot.db`],
  ],
  ['a data directory', ['a/member/snap/db', 'a/member/wal/0.tmp', 'a/old/1.db'], ['a:', 'a/old:1.db']],
] as const)
  test(`finds the series of ${what}`, async (t) =>
    assert.deepEqual(await walk(folderWith(t, names)), expected));

test('leaves out a folder that is excluded by its name or by its path', async (t) => {
  const root = folderWith(t, ['a/x/1.db', 'a/y/1.db', 'b/x/1.db', 'b/y/1.db']);
  assert.deepEqual(await walk(root, ['x', 'a/y']), ['a:', 'b/y:1.db']);
});

test('searches a folder once and under its own name, and reports a loop', async (t) => {
  const root = folderWith(t, ['prod/1.db']);
  symlinkSync('prod', join(root, 'latest'));
  symlinkSync(folderWith(t, ['2.db']), join(root, 'mounted'));
  symlinkSync('..', join(root, 'prod/up'));
  assert.deepEqual(await walk(root), ['prod:1.db', 'prod/up!', 'mounted:2.db']);
});
