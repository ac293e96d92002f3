import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type BackupList, listBackups, listInputs, type ListOptions } from '../../src/input/backup-list.ts';
import { chooseInList } from '../../src/input/newest-backup.ts';
import { plainContext } from '../../src/context.ts';
import { plantMember } from '../check/directories.ts';
import { fixture, readFixture } from '../support/fixtures.ts';
import { LAYOUTS, writeFiles } from '../support/layouts.ts';
import { scratch } from '../support/scratch.ts';

const listOf = (path: string, options: ListOptions = {}): Promise<BackupList> =>
  listBackups(path, options, plainContext());

test('skips files by name, and keeps every other file whatever it contains', async (t) => {
  const folder = scratch(t);
  const kept = ['a.db', 'b.db.gz', 'c.snap', 'etcd-snapshot-node-1700000000', 'part.zip'];
  const skipped = ['.a.db.etcdkit-1-0123abcd', 'SHA256SUMS', 'a.db.part', 'a.db.sha256', 'etcdkit.prom'];
  for (const name of [...kept, ...skipped]) writeFileSync(join(folder, name), '');
  mkdirSync(join(folder, 'lost+found'));
  const list = await listOf(folder);
  assert.deepEqual(
    list.backups.map(({ path }) => basename(path)),
    kept,
  );
  assert.deepEqual(
    list.skipped.map(({ path }) => basename(path)),
    [...skipped, 'lost+found'],
  );
});

test('does not expand a file, a missing path, or a directory of a member', async (t) => {
  const dataDir = scratch(t);
  const member = plantMember(dataDir);
  const parts = [dataDir, member, join(member, 'wal'), join(member, 'snap')];
  for (const path of [fixture('snap/snap-3.6.db'), join(dataDir, 'absent'), ...parts])
    assert.equal((await listOf(path)).isFolder, false, path);
});

test('does not expand a LevelDB that has lost its CURRENT file', async (t) => {
  const folder = scratch(t);
  writeFileSync(join(folder, '000005.ldb'), '');
  assert.equal((await listOf(folder)).isFolder, false);
});

test('finds the newest backup among all files that verify checks', async (t) => {
  const folder = scratch(t);
  copyFileSync(fixture('snap/snap-3.6.db'), join(folder, 'old.db'));
  utimesSync(join(folder, 'old.db'), 1, 1);
  copyFileSync(fixture('datadir/datadir-3.6.tar.gz'), join(folder, 'new.tar.gz'));
  assert.equal(chooseInList(await listOf(folder))?.newest.path, join(folder, 'new.tar.gz'));
});

test('lists the dated files beside a stray member for the nightly check', async (t) => {
  const folder = scratch(t);
  mkdirSync(join(folder, 'member/snap'), { recursive: true });
  mkdirSync(join(folder, 'member/wal'));
  for (const name of ['member/snap/db', 'snap-2026-03-02.db']) writeFileSync(join(folder, name), '');
  const pathsOf = async (options: ListOptions): Promise<string[]> =>
    (await listOf(folder, options)).backups.map(({ path }) => path);
  assert.deepEqual(await pathsOf({}), [folder]);
  assert.deepEqual(await pathsOf({ isNightly: true }), [folder, join(folder, 'snap-2026-03-02.db')]);
});

const folderWith = (t: TestContext, names: readonly string[]): string =>
  writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, Buffer.alloc(0)])));

const namesIn = async (folder: string, options: ListOptions = {}): Promise<string[]> =>
  (await listOf(folder, options)).backups.map(({ path }) => relative(folder, path));

const RUNS = ['run-20260301-0300', 'run-20260302-0300'] as const;
const KOPS = '2026-03-02T09:00:00Z-000001';
const KUBESPRAY = 'etcd-2026-03-02_09:00:00';
const FULL = 'Full-00000000-00000009-1772442000';
const DELTA = 'Incr-00000010-00000011-1772442001';
const [SNAPSHOT, RESOURCES] = [
  'snapshot_2026-03-02_090000.db',
  'static_kuberesources_2026-03-02_090000.tar.gz',
];

const LISTS: ReadonlyArray<[what: string, names: string[], options: ListOptions, expected: string[]]> = [
  ['a run that has failed', [`${RUNS[0]}/a.db`, `${RUNS[1]}/a.log`], {}, [`${RUNS[0]}/a.db`, `${RUNS[1]}/*`]],
  [
    'a run whose backup is excluded',
    [`${RUNS[0]}/a.db`, `${RUNS[1]}/a.log`, `${RUNS[1]}/b.db`],
    { exclude: ['b.db'] },
    [`${RUNS[0]}/a.db`],
  ],
  ['a run with the backup of another day', [`${RUNS[0]}/a-20250101.db`], {}, []],
  ['a lost backup of kOps', [`${KOPS}/_etcd_backup.meta`], {}, [`${KOPS}/etcd.backup.gz`]],
  [
    'a backup of kOps',
    [`${KOPS}/_etcd_backup.meta`, `${KOPS}/etcd.backup.gz`],
    {},
    [`${KOPS}/etcd.backup.gz`],
  ],
  ['a renamed backup of kOps', [`${KOPS}/etcd.backup`], {}, [`${KOPS}/etcd.backup`]],
  [
    'Kubespray with a member that may have keys',
    [`${KUBESPRAY}/snapshot.db`, `${KUBESPRAY}/member/snap/db`],
    {},
    [KUBESPRAY, `${KUBESPRAY}/snapshot.db`],
  ],
  [
    'gardener',
    [`v1/Backup-1/${FULL}`, `v2/${FULL}`, `v2/${DELTA}`],
    {},
    [`v1/Backup-1/${FULL}`, `v2/${FULL}`],
  ],
  ['a companion with its backup', [SNAPSHOT, RESOURCES], {}, [SNAPSHOT]],
  ['a companion without its backup', [RESOURCES], {}, [SNAPSHOT]],
  ['a companion whose backup is being written', [`${SNAPSHOT}.part`, RESOURCES], {}, []],
  ['a companion whose backup is excluded', [RESOURCES], { exclude: ['snapshot_*'] }, []],
];

for (const [what, names, options, expected] of LISTS)
  test(`lists the backups for ${what}`, async (t) =>
    assert.deepEqual(await namesIn(folderWith(t, names), options), expected));

test('lists a run once and under its own name, although a link leads to it', async (t) => {
  const folder = folderWith(t, [`${RUNS[1]}/a.db`]);
  symlinkSync(RUNS[1], join(folder, RUNS[0]));
  assert.deepEqual(await namesIn(folder), [`${RUNS[1]}/a.db`]);
});

test('skips companions, deltas and excluded files among several operands, unless none is left', async (t) => {
  const others = [DELTA, RESOURCES, 'old.db'];
  const folder = folderWith(t, [SNAPSHOT, ...others]);
  const list = async (names: string[]): Promise<string[]> => {
    const operands = names.map((name) => join(folder, name));
    const lists = await listInputs(operands, { exclude: ['old.db'] }, plainContext());
    return lists.map(({ path }) => basename(path));
  };
  assert.deepEqual([await list([...others, SNAPSHOT]), await list(others)], [[SNAPSHOT], others]);
});

test('takes the v2 backup of Kubespray for no member', async (t) => {
  const folder = writeFiles(scratch(t), await LAYOUTS['Kubespray']!(readFixture('snap/snap-3.6.db'), 2));
  assert.deepEqual(await namesIn(folder), [`${KUBESPRAY}/snapshot.db`]);
});
