// Runs the commands in the hints and in the last line of `verify`.
import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { ioError } from '../../src/base/fs/io-error.ts';
import { render } from '../../src/base/text/render.ts';
import { plainContext } from '../../src/context.ts';
import { verifySnapshot } from '../../src/check/verify-input.ts';
import { unreadableReport, withRecoverCommand } from '../../src/check/repair-advice.ts';
import { tarOf } from '../support/archives.ts';
import { readFixture } from '../support/fixtures.ts';
import { runPrinted } from '../support/printed-command.ts';
import { scratch } from '../support/scratch.ts';
import { adviceText } from '../support/advice.ts';

const context = plainContext();
const BACKUP = Buffer.from(readFixture('snap/snap-3.6.db'));
const WRONG_DIGEST = Buffer.concat([BACKUP.subarray(0, -32)], BACKUP.length);

function fileOf(t: TestContext, bytes: Uint8Array, name = 'my input'): { path: string; folder: string } {
  const folder = scratch(t);
  writeFileSync(join(folder, name), bytes);
  return { path: join(folder, name), folder };
}

test('the hint for a wrong SHA-256 shows that all records are readable', async (t) => {
  const { path, folder } = fileOf(t, WRONG_DIGEST);
  const { findings } = await verifySnapshot(path, {}, context);
  assert.match(
    runPrinted(findings[0]!.hint!, folder, 3),
    /records +17 from[^]*any key may be wrong or missing/,
  );
});

test('prints working commands for a path that begins with a dash', (t) => {
  const { folder } = fileOf(t, WRONG_DIGEST, '-a.db');
  const lines = runPrinted('etcdkit snapshot verify -- -a.db', folder, 3).trimEnd().split('\n');
  assert.match(runPrinted(lines.at(-1)!, folder, 3), /inputs +\.\/-a\.db\n[^]*written +rescued\.db/);
});

test('prints a working restore after an earlier one has filled its folder', (t) => {
  const { folder } = fileOf(t, BACKUP, 'a.db');
  for (const target of ['out', 'out-2']) {
    runPrinted(runPrinted('etcdkit verify a.db', folder, 0).trimEnd().split('\n').at(-1)!, folder, 0);
    assert.ok(existsSync(join(folder, target)));
  }
});

test('names other files to recover from if the input is foreign', async (t) => {
  const sqlite = Buffer.concat([Buffer.from('SQLite format 3\0')], 8192);
  for (const bytes of [Buffer.alloc(0), sqlite, tarOf({ a: Buffer.from('a'), b: Buffer.from('b') })]) {
    const { next } = await verifySnapshot(fileOf(t, bytes).path, {}, context);
    assert.match(adviceText(next), /from other files: etcdkit recover BACKUP-OR-DATA-DIR -o \S+$/);
  }
});

test('recovers a backup without meta pages', async (t) => {
  const { path, folder } = fileOf(t, Buffer.from(BACKUP).fill(0, 0, 8192));
  runPrinted(adviceText((await verifySnapshot(path, {}, context)).next), folder, 3);
  assert.equal((await verifySnapshot(join(folder, 'rescued.db'), {}, context)).facts['keys'], 12);
});

test('advises a recovery after a read error of the disk, but not for a missing file', () => {
  const nextAfter = (code: string): string =>
    adviceText(
      withRecoverCommand(unreadableReport('db', ioError({ code }, { operation: 'read', path: 'db' }))).next,
    );
  assert.match(nextAfter('EIO'), /: etcdkit recover db -o \S+$/);
  assert.doesNotMatch(nextAfter('ENOENT'), /recover/);
});

test('advises to unpack an oversized archive before the recovery', async (t) => {
  const { path } = fileOf(t, gzipSync(BACKUP));
  const { next } = await verifySnapshot(path, { limits: { sizeBytesMax: 1000 } }, context);
  assert.match(adviceText(next), /unpack it .*: etcdkit recover UNPACKED -o \S+$/);
});

test('names the damaged one of several backups in an archive', async (t) => {
  const { path, folder } = fileOf(t, tarOf({ 'a.db': BACKUP, 'b.db': WRONG_DIGEST }));
  assert.ok(adviceText((await verifySnapshot(path, {}, context)).next).endsWith(`'${path}/b.db'`));
  const { findings, next } = render(await verifySnapshot(`${path}/b.db`, {}, context), context);
  assert.ok(findings[0]!.hint!.endsWith(`etcdkit recover '${path}/b.db'`));
  runPrinted(adviceText(next), folder, 3);
  assert.ok(existsSync(join(folder, 'rescued.db')));
});

test('names a flag that verify has for an archive without a WAL', async (t) => {
  const files = { 'member/snap/db': BACKUP.subarray(0, -32), notes: Buffer.from('a') };
  const { path, folder } = fileOf(t, tarOf(files));
  const { hint } = (await verifySnapshot(path, {}, context)).findings.find(
    ({ code }) => code === 'log.start',
  )!;
  assert.match(hint!, /--wal-dir/);
  assert.match(
    runPrinted(`run: etcdkit verify '${path}' --wal-dir DIR`, folder, 1),
    /there is no WAL at DIR/,
  );
});
