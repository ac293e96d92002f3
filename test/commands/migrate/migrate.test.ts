import assert from 'node:assert/strict';
import { existsSync, readFileSync, renameSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { readMetas } from '../../../src/format/bolt/meta.ts';
import { plainContext } from '../../../src/context.ts';
import { canEditInPlace } from '../../../src/commands/migrate/files.ts';
import { migrate } from '../../../src/commands/migrate/migrate.ts';
import { NEEDS_LOCKS } from '../../support/needs.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { appendTo, copyFixture, endOf, treeOf } from '../../support/member-copy.ts';
import { databaseOf, membersIn, runMigrate as run } from '../../support/migration.ts';
import { scratch } from '../../support/scratch.ts';

test('rolls back if the committed files do not read back as planned', NEEDS_LOCKS, async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const before = treeOf(dataDir);
  // The disk reports success for the rename of the database, but loses the new file.
  const rename = (from: string, to: string): void =>
    to === databaseOf(dataDir) ? rmSync(from) : renameSync(from, to);
  const options = { targetVersion: '3.5', timeout: 50, fixClusterVersion: true };
  await assert.rejects(migrate(dataDir, options, plainContext({ disk: { ...hastyDisk(), rename } })), {
    code: 'migrate.failed',
  });
  assert.deepEqual(treeOf(dataDir), before);
});

test('supports a separate WAL directory', NEEDS_LOCKS, async (t) => {
  const folder = scratch(t);
  const dataDir = copyFixture(folder, '3.7');
  const walDir = join(folder, 'log');
  renameSync(join(dataDir, 'member', 'wal'), walDir);
  const before = treeOf(walDir);
  await run(dataDir, '3.5', { walDir, fixClusterVersion: true });
  assert.notDeepEqual(treeOf(walDir), before);
  assert.ok(!existsSync(join(dataDir, 'member', 'wal')));
});

test('truncates a torn tail as a server would', NEEDS_LOCKS, async (t) => {
  const dataDir = copyFixture(scratch(t), '3.7');
  const { file, offset } = endOf(join(dataDir, 'member', 'wal'));
  appendTo(dataDir, (writer) =>
    writer.entry({ type: 0, term: 2, index: 34, data: new Uint8Array(3000).fill(1) }),
  );
  truncateSync(file, offset + 1000);
  await run(dataDir, '3.5', { fixClusterVersion: true });
  const { wal } = await membersIn(dataDir);
  assert.deepEqual([wal.reader.end!.verdict, wal.lastIndex], ['end', 33]);
});

test('a forced fix discards no intact record behind a hole in the WAL', NEEDS_LOCKS, async (t) => {
  const dataDir = copyFixture(scratch(t), '3.6');
  const { file } = endOf(join(dataDir, 'member', 'wal'));
  appendTo(dataDir, (writer) => {
    for (const index of [34, 35]) writer.entry({ type: 0, term: 2, index, data: Buffer.alloc(2000, 1) });
    writer.state({ term: 2, vote: 0n, commit: 35 });
  });
  writeFileSync(file, readFileSync(file).fill(0, 26 * 512, 27 * 512));
  const before = treeOf(dataDir);
  await assert.rejects(run(dataDir, '3.5', { fixClusterVersion: true, force: true }), { code: 'wal.torn' });
  assert.deepEqual(treeOf(dataDir), before);
});

test('appends only to a database that has all its pages, and nothing after them', (t) => {
  const path = databaseOf(copyFixture(scratch(t), '3.6'));
  const { highWaterMark, pageSize } = readMetas(new MemorySource(readFileSync(path))).live;
  const canEditWith = (extraBytes: number): boolean => {
    truncateSync(path, highWaterMark * pageSize + extraBytes);
    return canEditInPlace(path);
  };
  assert.deepEqual([pageSize, 32, 0, -pageSize].map(canEditWith), [true, false, true, false]);
});
