import assert from 'node:assert/strict';
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { type ListedBackup, listInputs } from '../../../src/input/backup-list.ts';
import { plainContext } from '../../../src/context.ts';
import type { BackupSummary } from '../../../src/commands/verify/backup-summary.ts';
import { verifySeries } from '../../../src/commands/verify/verify-series.ts';
import { verifySnapshot } from '../../../src/check/verify-input.ts';
import { changeValue, HOUR_MS, writeBackup } from '../../support/backup-series.ts';
import { needsLinux } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';
import { backupName } from '../../support/backup-names.ts';

type Row = readonly [name: string, revision: number, ageHours: number, damage?: typeof changeValue];

const context = plainContext();
const verify = ({ path }: ListedBackup): ReturnType<typeof verifySnapshot> =>
  verifySnapshot(path, {}, context);
const check = async (...paths: string[]): Promise<BackupSummary> =>
  verifySeries(await listInputs(paths, {}, context), { verify, maxAge: 26 * HOUR_MS }, context);
const statesOf = ({ backups }: BackupSummary): string[] =>
  backups.map(({ path, state }) => `${basename(path)} ${state}`);

function folderOf(t: TestContext, ...rows: Row[]): string {
  const folder = scratch(t);
  for (const [name, revision, ageHours, damage] of rows)
    writeBackup(join(folder, name), { revision, ageHours, damage });
  return folder;
}

test('orders by state, then by time and not by name', async (t) => {
  const summary = await check(folderOf(t, ['a', 9, 1], ['b', 5, 50, changeValue], ['c', 7, 25]));
  assert.deepEqual(statesOf(summary), ['b damaged', 'a good', 'c good']);
  assert.deepEqual([summary.verdict, summary.isTooOld, summary.hasAdvanced], ['damaged', false, true]);
});

test('fails just above the maximum age, and lets damage take precedence', async (t) => {
  const judged = async (row: Row): Promise<unknown> => {
    const { verdict, isTooOld } = await check(folderOf(t, row));
    return [verdict, isTooOld];
  };
  assert.deepEqual(await judged(['a', 2, 25.9]), ['good', false]);
  assert.deepEqual(await judged(['a', 2, 26.1]), ['too-old', true]);
  assert.deepEqual(await judged(['a', 2, 26.1, changeValue]), ['damaged', true]);
});

test('a file from the future does not hide old backups', async (t) => {
  const summary = await check(folderOf(t, ['old', 2, 30], ['future', 3, -1000]));
  assert.deepEqual(
    [summary.isTooOld, summary.postdated.map(({ path }) => basename(path))],
    [true, ['future']],
  );
});

test('an equal or lower revision has not advanced, and does not fail the check', async (t) => {
  for (const revision of [5, 4]) {
    const summary = await check(folderOf(t, ['a', 5, 25], ['b', revision, 1]));
    assert.deepEqual([summary.hasAdvanced, summary.verdict], [false, 'good']);
  }
});

test('compares revisions neither with a damaged backup nor with a link to the newest', async (t) => {
  const folder = folderOf(t, ['a', 5, 49], ['b', 9, 25, changeValue], ['c', 6, 1]);
  symlinkSync('c', join(folder, 'latest'));
  assert.equal((await check(folder)).hasAdvanced, true);
  assert.equal((await check(join(folder, 'c'))).hasAdvanced, undefined);
});

test('a directory without a backup fails, even beside a good one', async (t) => {
  const empty = scratch(t);
  writeFileSync(join(empty, 'a.db.part'), '');
  const { verdict, backups } = await check(folderOf(t, ['a', 2, 1]), empty);
  assert.deepEqual([verdict, backups.map(({ state }) => state)], ['missing', ['missing', 'good']]);
  assert.equal(
    (await verifySeries(await listInputs([empty], {}, context), { verify }, context)).verdict,
    'missing',
  );
});

test(
  'skips a file that is deleted during the check, but not a dangling link or an undecodable name',
  needsLinux(),
  async (t) => {
    const folder = folderOf(t, ['a', 2, 25], ['b', 3, 1]);
    symlinkSync('nowhere', join(folder, 'c'));
    writeFileSync(Buffer.concat([Buffer.from(`${folder}/`), Buffer.of(0xff)]), '');
    const inputs = await listInputs([folder], {}, context);
    rmSync(join(folder, 'a'));
    const summary = await verifySeries(inputs, { verify }, context);
    assert.deepEqual(summary.skipped, [{ path: join(folder, 'a'), reason: 'removed during the check' }]);
    assert.deepEqual(statesOf(summary), ['\ufffd missing', 'c missing', 'b good']);
  },
);

test('a backup of another cluster is not good', async (t) => {
  const cluster = { endpoint: 'there', isSame: false, reason: 'differs', revision: 9, revisionsBehind: 7 };
  const summary = await verifySeries(
    await listInputs([folderOf(t, ['a', 2, 1])], {}, context),
    {
      verify: async (backup) => ({ ...(await verify(backup)), cluster }),
    },
    context,
  );
  assert.deepEqual(
    [summary.verdict, statesOf(summary), summary.newestGood],
    ['foreign', ['a foreign'], undefined],
  );
});

test('skips the folder of a backup that is deleted in two steps, but not one that stays half deleted', async (t) => {
  const folder = scratch(t);
  const [pruned, lost] = ['2026-03-01T09:00:00Z-000001', '2026-03-02T09:00:00Z-000002'];
  for (const name of [pruned, lost]) {
    mkdirSync(join(folder, name));
    writeFileSync(join(folder, name, '_etcd_backup.meta'), '{}');
  }
  const inputs = await listInputs([folder], {}, context);
  rmSync(join(folder, pruned), { recursive: true });
  const { backups } = await verifySeries(inputs, { verify }, context);
  assert.deepEqual(
    backups.map(({ path }) => path),
    [join(folder, lost, 'etcd.backup.gz')],
  );
});

test('compares revisions with the previous round, not with the other hosts of the same one', async (t) => {
  const folder = folderOf(
    t,
    ['etcd-snapshot-n1-1772400000', 3, 13],
    ['etcd-snapshot-n1-1772443200', 5, 1],
    ['etcd-snapshot-n2-1772443201', 5, 1],
  );
  const { hasAdvanced, previousGood } = await check(folder);
  assert.deepEqual([hasAdvanced, previousGood?.revision], [true, 3]);
});

test('warns if a backup that `newest` leaves out has a higher revision', async (t) => {
  const row = (revision: number, timeMs: number): Row => [
    backupName({ clusterId: 1n, revision, keyCount: 1, timeMs }),
    revision,
    1,
  ];
  const folder = folderOf(t, row(9, 1.7e12), row(2, 1.71e12));
  const inputs = await listInputs([folder], { newest: 1 }, context);
  const { doubts } = await verifySeries(inputs, { verify }, context);
  assert.match(doubts.join(), /the revision fell.*-r9-/);
});

test('does not take a name from the future for the newest', async (t) => {
  const nameAt = (host: string, hours: number): string =>
    `etcd-snapshot-${host}-${Math.floor((Date.now() + hours * HOUR_MS) / 1000)}`;
  const real = nameAt('n1', -2);
  const folder = folderOf(t, [nameAt('n2', 6), 3, 3], [real, 5, 2]);
  const [list] = await listInputs([folder], { newest: 1 }, context);
  assert.deepEqual(
    list!.backups.map(({ path }) => basename(path)),
    [real],
  );
});

test('a temporary file of OpenShift stands for its backup only while it may be written', async (t) => {
  for (const [ageHours, count] of [
    [0, 0],
    [20, 1],
  ] as const) {
    const folder = folderOf(t, ['snapshot_2026-03-02_090000.db.part', 3, ageHours]);
    writeFileSync(join(folder, 'static_kuberesources_2026-03-02_090000.tar.gz'), '');
    assert.equal((await listInputs([folder], {}, context))[0]!.backups.length, count);
  }
});
