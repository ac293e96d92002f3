import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { type BackupList, listBackups, type ListOptions } from '../../src/input/backup-list.ts';
import { chooseInList } from '../../src/input/newest-backup.ts';
import { plainContext } from '../../src/context.ts';
import { plantMember } from '../check/directories.ts';
import { fixture } from '../support/fixtures.ts';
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
