import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { backupLs } from '../../../src/commands/backup/ls-command.ts';
import type { BackupName } from '../../../src/backups/name.ts';
import { backupName } from '../../support/backup-names.ts';
import { runCommand } from '../../support/command.ts';
import { writeFiles } from '../../support/layouts.ts';
import { S3Stub } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

const DAY_MS = 86_400_000;
const daysAgo = (days: number, over: Partial<BackupName> = {}): string =>
  backupName({ timeMs: Date.now() - days * DAY_MS, extension: '.db.gz.age', ...over });
const folderOf = (t: TestContext, ...names: string[]): string =>
  writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, Buffer.alloc(600)])));

test('judges the age by the newest usable backup that is not from the future', async (t) => {
  const isTooOld = async (...names: string[]) =>
    (await backupLs(folderOf(t, ...names), { maxAge: 2 * DAY_MS })).tooOld;
  assert.equal(await isTooOld(daysAgo(9), daysAgo(1)), false);
  assert.equal(await isTooOld(daysAgo(9), daysAgo(1, { mark: 'incomplete' })), false);
  assert.equal(await isTooOld(daysAgo(9), daysAgo(1, { mark: 'damaged' }), daysAgo(-9)), true);
  assert.equal(await isTooOld(), true);
});

test('warns of a silent series, but not of the names that its job had in an earlier release', async (t) => {
  const folder = folderOf(t, daysAgo(40).replace('-job', ''), daysAgo(30, { source: 'other' }), daysAgo(1));
  const { tooOld, warnings, series } = await backupLs(folder, { maxAge: 2 * DAY_MS });
  assert.deepEqual([tooOld, series.map(({ source }) => source)], [false, [null, 'other', 'job']]);
  assert.match(warnings.join('\n'), /^cluster 7 from other has had no backup since [^\n]+$/);
  assert.equal((await backupLs(folder, { maxAge: 2 * DAY_MS, source: 'other' })).tooOld, true);
});

for (const [flag, rules] of Object.entries({
  '--keep': 'n2',
  '--keep-daily': 'd2',
  '--keep-weekly': 'w2',
  '--keep-monthly': 'm2',
}))
  test(`${flag} shows what would be pruned, and removes nothing`, async (t) => {
    const folder = folderOf(t, daysAgo(99), ...[90, 50, 1].map((days) => daysAgo(days, { rules })));
    assert.match((await runCommand(['backup', 'ls', folder, flag, '2'])).stdout, /, 1 to prune$/m);
    assert.equal(readdirSync(folder).length, 4);
  });

test('prints a table with a row for each backup', async (t) => {
  const { stdout } = await runCommand(['backup', 'ls', folderOf(t, daysAgo(2), daysAgo(1)), '-w', 'table']);
  assert.equal(stdout.match(/^\|.* job .* 600 B .* good /gm)?.length, 2);
});

test('names the source if only that has no backups', async (t) => {
  const flags = ['--source', 'other', '--max-age', '2d'];
  const { stdout, stderr } = await runCommand(['backup', 'ls', folderOf(t, daysAgo(1)), ...flags]);
  assert.match(stdout, /: no backups from source other\n$/);
  assert.match(stderr, /backup\s+from\s+source\s+other\n/);
});

test('lists a bucket with one request', async (t) => {
  const stub = await S3Stub.start(t);
  stub.objects.set(`etcd/${daysAgo(1)}`, Buffer.alloc(600));
  assert.equal((await backupLs('s3://bucket/etcd')).newestBackup?.sizeBytes, 600);
  assert.equal(stub.requests.length, 1);
});

test('writes metrics, also if the destination cannot be listed', async (t) => {
  const folder = folderOf(t, daysAgo(1));
  const file = join(scratch(t), 'ls.prom');
  const flags = ['--max-age', '2d', '-w', 'prometheus', '--output', file];
  for (const [destination, exitCode] of [
    [folder, 0],
    [join(folder, 'absent'), 1],
  ] as const) {
    assert.equal((await runCommand(['backup', 'ls', destination, ...flags])).exitCode, exitCode);
    const metrics = readFileSync(file, 'utf8');
    assert.match(metrics, new RegExp(`^etcdkit_backup_check_success{.*} ${1 - exitCode}$`, 'm'));
    assert.match(metrics, /^etcdkit_backup_max_age_seconds{.*} 172800$/m);
  }
});

test('is too old if one cluster has no recent backup, although another has', async (t) => {
  const folder = folderOf(t, daysAgo(30, { source: 'other', clusterId: 8n }), daysAgo(1));
  assert.equal((await runCommand(['backup', 'ls', folder, '--max-age=2d'])).exitCode, 1);
});

test('fails for a file of another size, and with --check for other bytes or a name without a digest', async (t) => {
  const name = daysAgo(1, { rules: '' });
  const folder = folderOf(t, daysAgo(2, { rules: '' }), name);
  const judge = async (...flags: string[]): Promise<string> => {
    const { exitCode, stdout } = await runCommand(['backup', 'ls', folder, '-w', 'prometheus', ...flags]);
    return `${exitCode} ${/^etcdkit_backup_check_success.* (\d)$/m.exec(stdout)![1]}`;
  };
  assert.deepEqual([await judge(), await judge('--check')], ['0 1', '0 1']);
  writeFileSync(join(folder, daysAgo(3)), Buffer.alloc(600));
  assert.deepEqual([await judge(), await judge('--check')], ['0 1', '1 0']);
  writeFileSync(join(folder, name), Buffer.alloc(600, 1));
  assert.deepEqual([await judge(), await judge('--check')], ['0 1', '3 0']);
  writeFileSync(join(folder, name), Buffer.alloc(300));
  assert.equal(await judge(), '3 0');
});

test('compares the digests in a bucket', async (t) => {
  const stub = await S3Stub.start(t);
  const [changed, sound] = [2, 1].map((days) => `etcd/${daysAgo(days, { rules: '' })}`);
  stub.objects.set(changed!, Buffer.alloc(600, 1)).set(sound!, Buffer.alloc(600));
  const { alteredPaths, uncheckedPaths } = await backupLs('s3://bucket/etcd', { check: true });
  assert.deepEqual([alteredPaths, uncheckedPaths], [[`s3://bucket/${changed}`], []]);
});
