/** The promises of `backup prune`. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { BackupName } from '../../../src/backups/name.ts';
import { backupPrune } from '../../../src/index.ts';
import { backupName, FILLER } from '../../support/backup-names.ts';
import { runCommand } from '../../support/command.ts';
import { writeFiles } from '../../support/layouts.ts';
import { S3Stub, sendError } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

const ofDay = (day: number, over: Partial<BackupName> = {}): string =>
  backupName({ timeMs: Date.UTC(2020, 0, day), ...over });
const folderWith = (t: TestContext, names: readonly string[]): string =>
  writeFiles(scratch(t), Object.fromEntries(names.map((name) => [name, FILLER])));

const MIXED = [
  ofDay(1).replace('-job', ''),
  ofDay(2),
  ofDay(3, { rules: '' }),
  ofDay(4, { rules: 'm12' }),
  ofDay(5, { rules: 'n9' }),
];

test('applies the rules to the backups of all rules and releases', async (t) => {
  const folder = folderWith(t, [...MIXED, 'notes.txt']);
  await backupPrune(folder, { keep: 2, yes: true });
  assert.deepEqual(readdirSync(folder), [...MIXED.slice(3), 'notes.txt']);
});

test('removes nothing without a rule, in a dry run, or without a confirmation', async (t) => {
  const folder = folderWith(t, MIXED);
  await assert.rejects(backupPrune(folder, { yes: true }), { code: 'usage.arguments' });
  await assert.rejects(backupPrune(folder, { keep: 1 }), { code: 'usage' });
  await assert.rejects(backupPrune(folder, { keep: 1, onConfirm: () => false }), { code: 'declined' });
  await backupPrune(folder, { keep: 1, yes: true, dryRun: true });
  const { exitCode, stderr } = await runCommand(['backup', 'prune', folder, '--keep=1']);
  assert.match(`${exitCode} ${stderr}`, /^2 .*4 to prune[^]*add --yes/);
  assert.deepEqual(readdirSync(folder), MIXED);
});

test('prunes one source, and asks for it if there are several', async (t) => {
  const others = [ofDay(1, { source: 'other' }), ofDay(2, { source: 'other' })];
  const folder = folderWith(t, [...others, ofDay(3), ofDay(4)]);
  await assert.rejects(backupPrune(folder, { keep: 1, yes: true }), { code: 'backup.choice' });
  await assert.rejects(backupPrune(folder, { source: 'job', names: others, yes: true }), { code: 'usage' });
  await backupPrune(folder, { keep: 1, source: 'job', yes: true });
  assert.deepEqual(readdirSync(folder), [...others, ofDay(4)]);
});

test('removes a pinned backup only if it is named', async (t) => {
  const names = [ofDay(1, { revision: 9 }), ofDay(2), ofDay(3), ofDay(4)];
  const folder = folderWith(t, names);
  await backupPrune(folder, { keep: 1, yes: true });
  assert.deepEqual(readdirSync(folder), names.toSpliced(2, 1));
  assert.equal((await runCommand(['backup', 'prune', folder, names[0]!, 'typo', '--yes'])).exitCode, 1);
  assert.equal((await runCommand(['backup', 'prune', folder, join(folder, names[0]!), '--yes'])).exitCode, 0);
  assert.deepEqual(readdirSync(folder), [names[1], names[3]]);
});

test('removes nothing if a backup that the plan keeps has gone meanwhile', async (t) => {
  const folder = folderWith(t, MIXED);
  const onConfirm = (): boolean => (rmSync(join(folder, MIXED[4]!)), true);
  await assert.rejects(backupPrune(folder, { keep: 1, onConfirm }), { code: 'backup.choice' });
  assert.deepEqual(readdirSync(folder), MIXED.slice(0, 4));
});

test('removes nothing if a single rule has come to keep a backup meanwhile', async (t) => {
  const names = [1, 2, 3].map((day) => backupName({ timeMs: Date.UTC(2020, 0, day) }));
  const folder = folderWith(t, names);
  const onConfirm = (): boolean => (rmSync(join(folder, names[1]!)), true);
  await assert.rejects(backupPrune(folder, { keep: 2, onConfirm }), { code: 'backup.choice' });
});

test('prunes a bucket', async (t) => {
  const stub = await S3Stub.start(t);
  for (const name of MIXED) stub.objects.set(`etcd/${name}`, FILLER);
  await backupPrune('s3://bucket/etcd', { keep: 1, yes: true });
  assert.deepEqual(
    [...stub.objects.keys()].map((key) => basename(key)),
    MIXED.slice(4),
  );
});

test('fails if a backup cannot be removed', async (t) => {
  const stub = await S3Stub.start(t);
  for (const name of MIXED) stub.objects.set(name, FILLER);
  stub.intercept = ({ method }, response) => method === 'DELETE' && sendError(response, 403, 'AccessDenied');
  await assert.rejects(backupPrune('s3://bucket/', { keep: 1, yes: true }), /0 of 4 backups are removed/);
});

test('takes the source from the named backup, and removes it after a confirmation', async (t) => {
  const shared = [7n, 8n, 7n, 8n].map((clusterId, at) => ofDay(at + 2, { clusterId }));
  const names = [ofDay(1, { source: 'other' }), ...shared];
  const folder = folderWith(t, names);
  await backupPrune(folder, { names: [shared[1]!], onConfirm: () => true });
  assert.deepEqual(readdirSync(folder), names.toSpliced(2, 1));
});
