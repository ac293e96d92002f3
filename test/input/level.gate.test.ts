import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import type { VerifyReport } from '../../src/check/report.ts';
import { plainContext } from '../../src/context.ts';
import { openInput } from '../../src/input/input.ts';
import { requireLocalPath } from '../../src/input/operand.ts';
import { createBundle } from '../../src/commands/bundle/bundle.ts';
import { hashkv } from '../../src/commands/hashkv/hashkv.ts';
import { checkUpgrade } from '../../src/commands/upgrade-check/upgrade-check.ts';
import { restoreSnapshot } from '../../src/commands/restore/restore.ts';
import { verifySnapshot, type VerifySnapshotOptions } from '../../src/check/verify-input.ts';
import { tarOf } from '../support/archives.ts';
import { memberDir } from '../support/fixtures.ts';
import { levelOf } from '../support/level-rows.ts';
import { writeDatabase } from '../support/level-spec.ts';
import { copyMember, treeOf } from '../support/member-copy.ts';
import { scratch } from '../support/scratch.ts';
import { adviceText } from '../support/advice.ts';

const context = plainContext();
const folder = scratch({ after });
const plain = copyMember(folder, memberDir('3.6'), 'plain');
const level = join(folder, 'level');
const database = join('member', 'snap', 'db');
cpSync(plain, level, { recursive: true });
rmSync(join(level, database));
writeDatabase(join(level, database), levelOf(join(plain, database)));

const newest = { rev: 0 };
const verify = (path: string, options: VerifySnapshotOptions = {}): Promise<VerifyReport> =>
  verifySnapshot(path, options, context);
const bytesOf = ({ bytes }: VerifyReport): string[] =>
  bytes.map(({ what }) => what).filter((what) => what.startsWith('LevelDB'));

function sizeOf(path: string): number {
  const files = readdirSync(path, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
}

test('verify accounts for every byte of a LevelDB and modifies none', async () => {
  const before = treeOf(level);
  const whole = await verify(level);
  assert.equal(whole.verdict, 'GOOD');
  assert.equal(whole.totalBytes, sizeOf(level));
  assert.deepEqual(bytesOf(whole), ['LevelDB tables', 'LevelDB manifest']);
  for (const options of [{ isQuick: true }, { layers: ['history'] as const }]) {
    const part = await verify(level, options);
    assert.equal(part.totalBytes, sizeOf(level));
    assert.deepEqual(bytesOf(part), ['LevelDB']);
  }
  assert.deepEqual(treeOf(level), before);
});

test('reads a LevelDB directly, in a member directory and in an archive', async () => {
  const expected = await hashkv(plain, newest, context);
  const bare = join(level, database);
  const files = readdirSync(bare).map((name) => [`etcd/${database}/${name}`, readFileSync(join(bare, name))]);
  const packed = join(folder, 'level.tar.gz');
  writeFileSync(packed, gzipSync(tarOf(Object.fromEntries(files) as Record<string, Uint8Array>)));
  for (const path of [level, join(level, 'member'), bare, packed])
    assert.deepEqual(await hashkv(path, newest, context), expected, path);
  assert.throws(() => requireLocalPath(packed, 'defrag'), { code: 'kind.packed', message: /is an archive/ });
});

test('restores a LevelDB member with its WAL to an etcd data directory', async () => {
  const dataDir = join(folder, 'restored');
  await restoreSnapshot(level, { target: { dataDir }, bump: 0 }, context);
  assert.deepEqual(await hashkv(dataDir, newest, context), await hashkv(plain, newest, context));
});

test('restores a bare LevelDB without a SHA-256', async () => {
  const dataDir = join(folder, 'restored-bare');
  await restoreSnapshot(join(level, database), { target: { dataDir }, bump: 0 }, context);
  assert.equal((await hashkv(dataDir, newest, context)).hash, (await hashkv(plain, newest, context)).hash);
});

test('refuses to restore into the LevelDB that it reads', async () => {
  const bare = join(level, database);
  const before = treeOf(bare);
  await assert.rejects(restoreSnapshot(bare, { target: { dataDir: join(bare, 'restored') } }, context), {
    code: 'usage',
    message: /is inside the input/,
  });
  assert.deepEqual(treeOf(bare), before);
});

test('bundles a LevelDB as a bbolt database', async () => {
  const file = join(folder, 'bundle.tar.gz');
  const options = { to: { file }, container: 'tar.gz', madeWith: 'test' } as const;
  await createBundle({ ...options, paths: [level] }, context);
  assert.equal((await verify(file)).verdict, 'GOOD');
  assert.ok((await verify(file)).starts.some(({ obstacle }) => obstacle === undefined));
  assert.deepEqual(await hashkv(file, newest, context), await hashkv(plain, newest, context));
});

test('reports that no etcd version starts from a LevelDB', async () => {
  const { starts, next } = await verify(level);
  assert.deepEqual([...new Set(starts.map(({ obstacle }) => obstacle))], ['its database is a LevelDB']);
  assert.match(adviceText(next), /etcd starts from it once it is converted/);
  const options = { to: '3.7', quotaBytes: 0, learnersMax: 1 } as const;
  const { findings } = await checkUpgrade(level, options, context);
  assert.deepEqual(
    findings.filter(({ severity }) => severity === 'fatal').map(({ code }) => code),
    ['upgrade.engine'],
  );
  assert.match(
    findings.find(({ code }) => code === 'upgrade.engine')?.hint ?? '',
    /^etcdkit convert .* --to bolt/,
  );
});

test('reports a flipped bit for every layer selection and computes no hash', async () => {
  const damaged = join(folder, 'damaged');
  cpSync(level, damaged, { recursive: true });
  const table = join(damaged, database, '000005.ldb');
  const bytes = readFileSync(table);
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(table, bytes);
  for (const options of [{}, { isQuick: true }, { layers: ['history'] as const }]) {
    const { verdict, findings } = await verify(damaged, options);
    assert.equal(verdict, 'DAMAGED');
    const found = findings.filter(({ code }) => code === 'level.block.checksum');
    assert.deepEqual(
      found.map(({ where }) => where.file),
      [table],
    );
  }
  await assert.rejects(hashkv(damaged, newest, context), { code: 'level.block.checksum' });
  // Only the manifest records data that was lost before bundling.
  const to = { file: join(folder, 'damaged.tar.gz') };
  const options = {
    paths: [damaged],
    to,
    container: 'tar.gz',
    madeWith: 'test',
    acceptLoss: true,
  } as const;
  const { manifest } = await createBundle(options, context);
  assert.ok(manifest.damage.some(({ code }) => code === 'level.block.checksum'));
  const { findings } = await verifySnapshot(to.file, {}, context);
  const lost = findings.filter(({ message }) => message.includes('level.block.checksum'));
  assert.deepEqual(
    lost.map(({ severity }) => severity),
    ['lossy'],
  );
});

test('detects a running server by the LevelDB lock', async (t) => {
  const lock = join(level, database, 'LOCK');
  writeFileSync(lock, '');
  // A single process, so that no child keeps the lock and the pipe after the kill.
  const script = 'exec 9<"$0"; flock -x 9; echo locked; exec sleep 3600';
  const holder = spawn('sh', ['-c', script, lock], { stdio: ['ignore', 'pipe', 'ignore'] });
  t.after(() => holder.kill('SIGKILL'));
  await once(holder.stdout, 'data');
  using input = await openInput(level, {}, context);
  assert.equal(input.isLocked(), true);
  // The lock is checked first, since copying a large LevelDB takes long.
  const told: string[] = [];
  const to = { file: join(folder, 'running.tar.gz') };
  const options = { paths: [level], to, container: 'tar.gz', madeWith: 'test' } as const;
  const bundling = createBundle(options, { ...context, notice: (text) => void told.push(text) });
  await assert.rejects(bundling, { code: 'lock.held', hint: /--endpoints/ });
  assert.deepEqual(told, []);
});
