import assert from 'node:assert/strict';
import { chmodSync, existsSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { plainContext } from '../../../src/context.ts';
import { convert } from '../../../src/commands/convert/convert.ts';
import { defrag } from '../../../src/commands/defrag/defrag.ts';
import { migrate } from '../../../src/commands/migrate/migrate.ts';
import { rebuildLevel } from '../../../src/output/rewrite/level-rebuild.ts';
import { LevelBackend } from '../../../src/server/backend/level.ts';
import { failureOf, hastyDisk, watchedDisk } from '../../support/faulty-disk.ts';
import { contentOfLevel } from '../../support/level-content.ts';
import { copyFixture, treeOf } from '../../support/member-copy.ts';
import { NEEDS_LEVELDB } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

const context = plainContext({ disk: hastyDisk() });
const OPTIONS = { timeout: 200 };

/** Creates a data directory whose LevelDB has obsolete rows. */
async function member(
  t: TestContext,
  version: '3.5' | '3.6',
): Promise<{ dataDir: string; database: string }> {
  const folder = scratch(t);
  const dataDir = join(folder, 'level');
  await convert(copyFixture(folder, version), { output: dataDir, to: 'level' }, context);
  const database = join(dataDir, 'member', 'snap', 'db');
  const backend = await LevelBackend.open(hastyDisk(), database);
  for (let round = 0; round < 4; round++) {
    for (let i = 0; i < 50; i++)
      backend.put('lease', Buffer.from(`rest-${i}`), Buffer.alloc(5000, `${round} ${i}`));
    await backend.commit();
  }
  for (let i = 0; i < 50; i++) backend.delete('lease', Buffer.from(`rest-${i}`));
  await backend.close();
  return { dataDir, database };
}

test('defrag keeps the rows and drops obsolete data', NEEDS_LEVELDB, async (t) => {
  const { dataDir, database } = await member(t, '3.6');
  const content = contentOfLevel(database);
  const before = treeOf(dataDir);
  const dry = await defrag(dataDir, { ...OPTIONS, dryRun: true }, context);
  assert.deepEqual(treeOf(dataDir), before);
  const report = await defrag(dataDir, OPTIONS, context);
  assert.deepEqual([dry.sizeBytes, dry.hash], [report.sizeBytes, report.hash]);
  assert.ok(report.sizeBytes < report.sizeBeforeBytes / 10, JSON.stringify(report));
  assert.deepEqual(contentOfLevel(database), content);
  const kinds = readdirSync(database).filter((name) => /^\d+\.|MANIFEST/.test(name));
  assert.deepEqual(kinds.map((name) => name.replaceAll(/\d/g, '')).sort(), ['.ldb', '.log', 'MANIFEST-']);
  const backend = await LevelBackend.open(hastyDisk(), database);
  backend.put('meta', Buffer.from('k'), Buffer.from('v'));
  await backend.close();
  assert.equal(contentOfLevel(database).get('meta')!.get('k'), 'v');
});

test('defrag to a new directory does not change the input', NEEDS_LEVELDB, async (t) => {
  const { database } = await member(t, '3.6');
  const before = treeOf(database);
  const output = join(scratch(t), 'new');
  await defrag(database, { ...OPTIONS, output }, context);
  assert.deepEqual(treeOf(database), before);
  assert.deepEqual(contentOfLevel(output), contentOfLevel(database));
});

test('migrate changes the storage version in both directions', NEEDS_LEVELDB, async (t) => {
  const { dataDir, database } = await member(t, '3.5');
  const before = contentOfLevel(database);
  const up = await migrate(dataDir, { ...OPTIONS, targetVersion: '3.6' }, context);
  assert.deepEqual([up.from, up.to, up.storageVersions], ['3.5', '3.6', ['3.6.0']]);
  assert.equal(contentOfLevel(database).get('meta')!.get('storageVersion'), '3.6.0');
  await migrate(dataDir, { ...OPTIONS, targetVersion: '3.5' }, context);
  assert.deepEqual(contentOfLevel(database), before);
});

test('does not rewrite a directory that a server has open', NEEDS_LEVELDB, async (t) => {
  const { dataDir, database } = await member(t, '3.6');
  const { lockExclusive } = await import('../../../src/base/fs/lock.ts');
  const backend = await LevelBackend.open(hastyDisk(), database, {
    lock: (path) => lockExclusive(path, { timeoutMs: 1 }),
  });
  const before = contentOfLevel(database);
  await assert.rejects(defrag(dataDir, { timeout: 1 }, context), { code: 'lock.held' });
  assert.deepEqual(contentOfLevel(database), before);
  await backend.close();
  const withoutOurs = await LevelBackend.open(hastyDisk(), database);
  await assert.rejects(defrag(dataDir, { timeout: 1 }, context), { code: 'lock.held' });
  await assert.rejects(convert(dataDir, { output: `${dataDir}.bolt`, to: 'bolt' }, context), {
    code: 'lock.held',
  });
  await withoutOurs.close();
});

test('reports a damaged LevelDB as damaged', NEEDS_LEVELDB, async (t) => {
  const { dataDir, database } = await member(t, '3.6');
  rmSync(join(database, 'CURRENT'));
  const damage = { name: 'CorruptError', code: 'level.current' };
  await assert.rejects(defrag(dataDir, OPTIONS, context), damage);
  await assert.rejects(migrate(dataDir, { ...OPTIONS, targetVersion: '3.5' }, context), damage);
  await assert.rejects(convert(dataDir, { output: `${dataDir}.bolt`, to: 'bolt' }, context), damage);
});

test(
  'keeps the files of a LevelDB that another process opened during the rewrite',
  NEEDS_LEVELDB,
  async (t) => {
    const { database } = await member(t, '3.6');
    const intruder = {
      ...hastyDisk(),
      // This is the last operation before CURRENT is staged.
      syncDirectory() {
        renameSync(join(database, 'CURRENT'), join(database, 'old'));
        writeFileSync(join(database, 'CURRENT'), 'MANIFEST-999999\n');
        writeFileSync(join(database, '999999.ldb'), 'new');
      },
    };
    await assert.rejects(rebuildLevel(intruder, database, { pacer: new Pacer() }), { code: 'lock.held' });
    assert.ok(existsSync(join(database, '999999.ldb')));
  },
);

test('does not reuse the leftovers of a killed run', NEEDS_LEVELDB, async (t) => {
  const { dataDir, database } = await member(t, '3.6');
  let isDead = false;
  const dying = watchedDisk(
    (call, run) => {
      if (isDead) throw failureOf(call, 'EIO');
      isDead = call.operation === 'rename';
      return run();
    },
    { disk: hastyDisk() },
  );
  await assert.rejects(defrag(dataDir, OPTIONS, plainContext({ disk: dying })));
  const backend = await LevelBackend.open(hastyDisk(), database);
  backend.put('lease', Buffer.from('written'), Buffer.from('between the two'));
  await backend.close();
  const content = contentOfLevel(database);
  await defrag(dataDir, OPTIONS, context);
  assert.deepEqual(contentOfLevel(database), content);
});

test('keeps the modes in place, and makes a separate result private', NEEDS_LEVELDB, async (t) => {
  const { database } = await member(t, '3.6');
  const output = join(scratch(t), 'new');
  chmodSync(database, 0o750);
  chmodSync(join(database, 'CURRENT'), 0o640);
  await defrag(database, { ...OPTIONS, output }, context);
  await defrag(database, { ...OPTIONS, inPlace: true }, context);
  for (const [directory, directoryMode, fileMode] of [
    [database, 0o750, 0o640],
    [output, 0o700, 0o600],
  ] as const) {
    assert.equal(statSync(directory).mode & 0o777, directoryMode);
    for (const name of readdirSync(directory).filter((file) => /CURRENT|^\d/.test(file)))
      assert.equal(statSync(join(directory, name)).mode & 0o777, fileMode, name);
  }
});
