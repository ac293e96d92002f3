/** The promises of `verify` on the pieces of `backup --follow`. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test, type TestContext } from 'node:test';
import { verify } from '../../../src/commands/verify/command.ts';
import type { VerifyResult } from '../../../src/commands/verify/result.ts';
import { text } from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { fixture } from '../../support/fixtures.ts';
import { RECIPIENT } from '../../support/layouts.ts';
import { flipByte, PieceFolder, steadyFolder } from '../../support/piece-folder.ts';
import { S3Stub } from '../../support/s3-stub.ts';
import { scratch } from '../../support/scratch.ts';

const newPath = (t: TestContext): string => join(scratch(t), 'dest');

function summarize({ verdict, pieceFolders: [pieces], inputs }: VerifyResult): string {
  const codes = inputs.flatMap(({ findings }) => findings).filter(({ severity }) => severity !== 'note');
  const outcomes = pieces?.replays.map(({ outcome }) => outcome) ?? [];
  return [`${verdict}:`, ...outcomes, ...codes.map(({ code }) => code)].join(' ');
}

const put = (value: string) => ({ put: { key: text('a'), value: text(value) } });

const CASES: Array<[string, (folder: PieceFolder, t: TestContext) => unknown, string]> = [
  ['a steady job', () => {}, 'good: equal equal ended'],
  ['a missing piece', ({ pieces }) => rmSync(pieces[2]!), 'damaged: unlinked equal ended backup.pieces'],
  ['a changed piece', ({ pieces }) => flipByte(pieces[9]!), 'damaged: equal equal unlinked backup.altered'],
  [
    'a piece that is cut off',
    ({ pieces }) => truncateSync(pieces[2]!, 9),
    'damaged: unlinked equal ended backup.altered',
  ],
  [
    'the lost start of a stream',
    ({ pieces }) => pieces.slice(0, 2).map((path) => rmSync(path)),
    'damaged: unlinked equal ended backup.pieces',
  ],
  [
    'a backup with another value than the WAL',
    async (folder) => {
      folder.apply(put('logged'), put('stored'));
      await folder.storeBackup();
      await folder.storePiece();
    },
    'damaged: equal equal failed ended backup.pieces',
  ],
  [
    'a compaction, and entries that make no piece',
    async (folder) => {
      folder.apply(put('1'));
      folder.apply(put('2'));
      folder.apply({ compaction: { revision: BigInt(folder.member.revision) } });
      await folder.storePiece();
      folder.apply({ alarm: {} });
      await folder.storeBackup();
      await folder.storeBackup();
    },
    'good: equal equal equal equal ended',
  ],
  [
    'a break',
    async (folder) => {
      folder.put(5);
      folder.stream = folder.startStream('job', folder.recordCount);
      await folder.write(1);
      await folder.storeBackup();
    },
    'good: equal equal unlinked ended',
  ],
  [
    'a new history with the same ids and higher indexes',
    (folder, t) => folder.restart(t, 30),
    'good: equal equal unlinked ended',
  ],
  ['a new history with lower indexes', (folder, t) => folder.restart(t), 'good: equal equal unlinked ended'],
  [
    'a second host, which outlives the first',
    async (folder) => {
      folder.stream = folder.startStream('other', 4);
      await folder.write(2);
      await folder.storeBackup();
      await folder.write(2);
    },
    'good: equal equal equal ended',
  ],
];

for (const [title, change, expected] of CASES)
  test(`replays the backups after ${title}`, async (t) => {
    const folder = await steadyFolder(t, newPath(t));
    await change(folder, t);
    assert.equal(summarize(await verify(folder.path)), expected);
  });

test('replays past a damaged backup', async (t) => {
  const { path, backups } = await steadyFolder(t, newPath(t));
  truncateSync(backups[1]!, 300);
  const [pieces] = (await verify(path)).pieceFolders;
  assert.deepEqual(
    pieces!.replays.map(({ nextPath, outcome, revision }) => [nextPath, outcome, revision]),
    [
      [backups[2], 'equal', 15],
      [null, 'ended', 21],
    ],
  );
});

test('accepts an old backup whose pieces are pruned', async (t) => {
  const { path } = await steadyFolder(t, newPath(t), 60);
  await runCommand(['backup', 'prune', path, '--keep=1', '--keep-monthly=2', '--yes']);
  assert.match(summarize(await verify(path)), /^good: (?:unlinked )+ended$/);
});

test('reads only the pieces of the selected backups and layers', async (t) => {
  const { path, pieces } = await steadyFolder(t, newPath(t), 60);
  flipByte(pieces[1]!);
  assert.equal(summarize(await verify(path, { newest: 1 })), 'good: ended');
  assert.equal(summarize(await verify(path, { quick: true })), 'damaged: backup.altered');
  assert.equal(summarize(await verify(path, { layers: ['pages'] })), 'good:');
  assert.equal(summarize(await verify(path, { exclude: ['pieces'] })), 'good:');
});

test('leaves encrypted pieces unchecked without their key', async (t) => {
  const folder = await PieceFolder.start(t, newPath(t), [RECIPIENT]);
  await folder.write(2);
  assert.equal(summarize(await verify(folder.path)), 'unchecked: failed bundle.identity');
  assert.equal(
    summarize(await verify(folder.path, { identity: [fixture('wrappers/test-key.txt')] })),
    'good: ended',
  );
});

test('warns if all pieces are gone', async (t) => {
  const { path } = await steadyFolder(t, newPath(t));
  rmSync(join(path, 'pieces'), { recursive: true });
  assert.match((await verify(path)).warnings.join(), /has no pieces/);
  mkdirSync(join(path, 'pieces'));
  assert.match((await verify(path)).warnings.join(), /has no pieces/);
});

test('counts the pieces as no backup, and as no folder of backups', async (t) => {
  const { path, pieces } = await steadyFolder(t, newPath(t));
  const run = async (...flags: string[]): Promise<string> => {
    const { exitCode, stdout } = await runCommand(['verify', ...flags], { directory: dirname(path) });
    return `${stdout}exit ${exitCode}`;
  };
  assert.match(
    await run('dest', '--summary', '--max-age=2h'),
    /\ndest\/pieces: 10 pieces, replayed to 2 backups with equal hashes, and to revision 21\n3 backups: 3 good, 0 damaged\nexit 0$/,
  );
  assert.match(await run('.', '--recursive'), /^GOOD +dest +3 backups.*\n1 folder: 1 good\nexit 0$/);
  rmSync(pieces[5]!);
  assert.match(await run('dest'), /\ndest\/pieces: DAMAGED\n +damage +1 piece is missing[^]*exit 3$/);
  assert.match(await run('dest', '--summary'), /\n3 backups: 3 good, 0 damaged; pieces are damaged\nexit 3$/);
  assert.match(await run('dest', '--max-age=1m'), /the newest is too old/);
  assert.match(await run('.', '--recursive'), /^DAMAGED +dest +3 of 3 backups good.*missing[^]*exit 3$/);
  const metrics = await run('dest', '-w', 'prometheus');
  assert.match(metrics, /^etcdkit_backup_failed\S*file="dest\/pieces",state="damaged"\} 1$/m);
  assert.match(metrics, /^etcdkit_backup_newest_good_revision\S* 15\n[^]*check_success\S* 0$/m);
});

test('fetches each backup of a bucket once, and passes over a piece that is pruned meanwhile', async (t) => {
  const { path, backups, pieces } = await steadyFolder(t, newPath(t));
  const stub = await S3Stub.start(t);
  const toKey = (file: string): string => `etcd/${relative(path, file)}`;
  for (const file of [...backups, ...pieces]) stub.objects.set(toKey(file), readFileSync(file));
  assert.equal(summarize(await verify('s3://bucket/etcd')), 'good: equal equal ended');
  const fetched = stub.requests.filter(({ method, key }) => method === 'GET' && key.endsWith('.db.gz'));
  assert.equal(fetched.length, backups.length);
  stub.intercept = ({ key }) => key === toKey(backups[1]!) && stub.objects.delete(toKey(pieces[0]!)) && false;
  assert.match(summarize(await verify('s3://bucket/etcd')), /^good: unlinked /);
});
