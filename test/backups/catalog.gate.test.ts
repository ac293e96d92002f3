import assert from 'node:assert/strict';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { drill, verify } from '../../src/index.ts';
import { type BackupMark } from '../../src/backups/name.ts';
import { backupName } from '../support/backup-names.ts';
import { changeValue, HOUR_MS, writeBackup } from '../support/backup-series.ts';
import { scratch } from '../support/scratch.ts';

type Row = [clusterId: bigint, source: string, revision: number, ageHours: number, mark?: BackupMark];

const maxAge = 26 * HOUR_MS;

/** Writes fresh copies, so that only the names tell the times. */
function folderOf(t: TestContext, ...rows: Row[]): string {
  const folder = scratch(t);
  for (const [clusterId, source, revision, ageHours, mark = 'good'] of rows) {
    const timeMs = Date.now() - ageHours * HOUR_MS;
    const name = backupName({ timeMs, clusterId, source, revision, mark });
    const damage = (bytes: Buffer): Buffer => gzipSync(mark === 'damaged' ? changeValue(bytes) : bytes);
    writeBackup(join(folder, name), { revision, ageHours: 0, damage });
  }
  return folder;
}

test('passes by the newest backup, and warns of a silent series', async (t) => {
  const folder = folderOf(t, [1n, 'stopped', 2, 720], [1n, 'running', 3, 25], [1n, 'running', 4, 1]);
  const results = [
    await verify(folder, { maxAge }),
    await verify(folder, { maxAge, newest: 1 }),
    await verify(folder, { maxAge, recursive: true }),
  ];
  await assert.rejects(drill(folder), { code: 'backup.choice', hint: /select a series/ });
  assert.equal((await drill(folder, { maxAge, source: 'stopped' })).verdict, 'too-old');
  assert.deepEqual(
    results.map(({ verdict }) => verdict),
    ['good', 'good', 'good'],
  );
  for (const { warnings } of results)
    assert.match(warnings.join('\n'), /^.*from stopped has had no backup.*$/);
  assert.deepEqual((await verify(folder)).warnings, []);
});

test('compares a revision with the previous one of its own series', async (t) => {
  const judge = async (revision: number) =>
    verify(folderOf(t, [1n, 'a', 3, 25], [2n, 'b', 9, 2], [1n, 'a', revision, 1]), { maxAge });
  const { advanced, warnings } = await judge(4);
  assert.deepEqual([advanced, warnings], [true, []]);
  assert.match((await judge(2)).warnings.join(), /revision fell from 3 to 2/);
});

test('sees a fall to the first backup of a new cluster id', async (t) => {
  assert.equal((await verify(folderOf(t, [1n, 'a', 9, 25], [2n, 'a', 3, 1]))).advanced, false);
});

test('reads the newest backup of each series, and compares none with another', async (t) => {
  const folder = folderOf(t, [1n, 'a', 8, 49], [1n, 'a', 9, 25], [1n, 'b', 3, 1]);
  const { inputs, warnings } = await verify(folder, { newest: 1 });
  assert.deepEqual([inputs.map(({ facts }) => facts.revision), warnings], [[9, 3], []]);
});

test('counts an incomplete backup as good, with a warning', async (t) => {
  const folder = folderOf(t, [1n, 'a', 2, 30], [1n, 'a', 3, 1, 'incomplete']);
  const { verdict, newestGood, warnings } = await verify(folder, { maxAge });
  assert.deepEqual([verdict, warnings.length], ['good', 1]);
  assert.match(basename(newestGood!), /-incomplete/);
  assert.match((await drill(folder)).warnings.join(), /is marked as incomplete/);
});

test('dates a marked file by its name', async (t) => {
  const folder = folderOf(t, [1n, 'a', 2, 50, 'damaged'], [1n, 'a', 3, 40, 'unchecked'], [1n, 'a', 4, 1]);
  const { verdict, newest, advanced } = await verify(folder, { maxAge });
  assert.deepEqual([verdict, advanced], ['damaged', true]);
  assert.match(newest!, /-r4-/);
  assert.equal((await drill(folder)).revision, 4);
});
