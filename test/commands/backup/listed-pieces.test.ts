/** The promises of `backup ls` and `backup prune` on the pieces of `backup --follow`. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { backupLs } from '../../../src/commands/backup/ls-command.ts';
import { backupPrune } from '../../../src/commands/backup/prune-command.ts';
import { runCommand } from '../../support/command.ts';
import { flipByte, PieceFolder, steadyFolder, STEP_MS } from '../../support/piece-folder.ts';
import { scratch } from '../../support/scratch.ts';

const newPath = (t: TestContext): string => join(scratch(t), 'dest');

for (const [title, change, flags, exitCode] of [
  ['intact pieces', () => {}, ['--check'], 0],
  ['a missing piece', (path: string) => rmSync(path), [], 3],
  ['a piece that is cut off', (path: string) => truncateSync(path, 9), [], 3],
  ['a changed piece, with --check', flipByte, ['--check'], 3],
] as const)
  test(`exits with ${exitCode} for ${title}, and shows the moments that recover accepts`, async (t) => {
    const { path, pieces, timeMs: endMs } = await steadyFolder(t, newPath(t), 60);
    change(pieces[5]!);
    const listed = await runCommand(['backup', 'ls', path, ...flags, '-w', 'prometheus']);
    assert.equal(listed.exitCode, exitCode);
    assert.match(listed.stdout, new RegExp(`^etcdkit_backup_piece_losses\\S* ${exitCode && 1}$`, 'm'));
    assert.match(listed.stdout, new RegExp(`^etcdkit_backup_check_success\\S* ${exitCode ? 0 : 1}$`, 'm'));
    const { windows } = (await backupLs(path, { check: true })).pieces!;
    assert.equal(windows.length, exitCode === 0 ? 1 : 2);
    for (let timeMs = Date.parse(windows[0]!.startAt); timeMs < endMs; timeMs += STEP_MS) {
      const time = new Date(timeMs).toISOString();
      const recovered = await runCommand(['recover', path, '--until', time]);
      const isShown = windows.some(({ startAt, endAt }) => startAt <= time && time <= endAt);
      assert.equal(recovered.exitCode === 0, isShown, `${time}: ${recovered.stdout}${recovered.stderr}`);
    }
  });

test('prints a day of backups in a few lines, and all of them as a table', async (t) => {
  const folder = await PieceFolder.start(t, newPath(t));
  for (let count = 1; count < 24; count++) {
    await folder.write(1);
    await folder.storeBackup();
  }
  await folder.write(1);
  const { stdout } = await runCommand(['backup', 'ls', folder.path]);
  assert.match(stdout, /: 24 backups.*\n.*\n.*\n +… 22 more\n.*\n\n25 pieces, .*\n +window +\S+Z to \S+Z\n$/);
  const table = await runCommand(['backup', 'ls', folder.path, '-w', 'table']);
  assert.equal(table.stdout.match(/ good /g)?.length, 24);
});

test('counts the pieces that a prune removes', async (t) => {
  const { path } = await steadyFolder(t, newPath(t), 60);
  const countPieces = (): number => readdirSync(join(path, 'pieces')).length;
  const plan = await runCommand(['backup', 'prune', path, '--keep=1', '--dry-run']);
  assert.match(plan.stdout, /^5 pieces to prune$/m);
  assert.equal(countPieces(), 10);
  const pruned = await runCommand(['backup', 'prune', path, '--keep=1', '--yes']);
  assert.match(pruned.stdout, /^removed 2 backups and 5 pieces$/m);
  assert.equal(countPieces(), 5);
  assert.equal((await runCommand(['backup', 'ls', path])).exitCode, 0);
});

test('shows and prunes expired pieces although no backup expires', async (t) => {
  const { path, backups } = await steadyFolder(t, newPath(t), 60);
  rmSync(backups[0]!);
  assert.match(
    (await runCommand(['backup', 'ls', path, '--keep=24'])).stdout,
    /^10 pieces, .*, 2 to prune$/m,
  );
  const { prunedPaths, expiredPieceCount } = await backupPrune(path, { keep: 24, yes: true });
  assert.deepEqual([prunedPaths, expiredPieceCount, readdirSync(join(path, 'pieces')).length], [[], 2, 8]);
});

test('shows what a job with these flags prunes, whatever its period', async (t) => {
  const folder = await PieceFolder.start(t, newPath(t));
  folder.rules = 'n1p10';
  for (let count = 0; count < 2; count++) {
    await folder.write(3, 60);
    await folder.storeBackup();
  }
  const { series, pieces } = await backupLs(folder.path, { keep: 1 });
  assert.deepEqual(
    series[0]!.backups.map(({ keptFor }) => keptFor.join()),
    ['other-rules', '', 'newest,last'],
  );
  assert.equal(pieces!.expiredCount, 0);
});
