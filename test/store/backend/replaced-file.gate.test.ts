import assert from 'node:assert/strict';
import { linkSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { test, type TestContext } from 'node:test';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { readMetas } from '../../../src/format/bolt/meta.ts';
import { plainContext } from '../../../src/context.ts';
import { defrag } from '../../../src/commands/defrag/defrag.ts';
import { migrate } from '../../../src/commands/migrate/migrate.ts';
import { BoltBackend } from '../../../src/server/backend/bolt.ts';
import { invalidateAfter } from '../../../src/store/backend/replaced-file.ts';
import { assertUnchanged, type Database, openDatabase } from '../../../src/store/database.ts';
import { copyFixture } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { databasePath } from '../../support/simulated-member.ts';

const REPLACEMENTS: Record<string, (dataDir: string) => Promise<unknown>> = {
  defrag: (dataDir) => defrag(dataDir, { timeout: 1000 }, plainContext()),
  'migrate with a fix': (dataDir) =>
    migrate(dataDir, { targetVersion: '3.5', fixClusterVersion: true, timeout: 1000 }, plainContext()),
  async 'an online defragmentation'(dataDir) {
    const backend = await BoltBackend.open(realDisk(), databasePath(dataDir));
    await backend.defrag();
    await backend.close();
  },
};

function openMember(t: TestContext): { dataDir: string; old: Database } {
  const dataDir = copyFixture(scratch(t), '3.6');
  const old = openDatabase(databasePath(dataDir));
  t.after(() => old.close());
  return { dataDir, old };
}

for (const [name, replace] of Object.entries(REPLACEMENTS)) {
  test(`${name} invalidates both meta pages of the old file`, async (t) => {
    const { dataDir, old } = openMember(t);
    await replace(dataDir);
    assert.throws(() => readMetas(old.source), { code: 'bolt.meta.none' });
    assert.throws(() => assertUnchanged(old), /CHANGED WHILE READ/);
    openDatabase(old.path).close();
  });

  test(`${name} does not touch an old file that has another link`, async (t) => {
    const { dataDir, old } = openMember(t);
    const link = `${dirname(dataDir)}/kept.db`;
    linkSync(old.path, link);
    const before = readFileSync(link);
    await replace(dataDir);
    assert.ok(readFileSync(link).equals(before));
  });
}

test('leaves the file valid if it could not be replaced', (t) => {
  const { old } = openMember(t);
  assert.throws(() => invalidateAfter(realDisk(), old.path, () => assert.fail('no rename')), /no rename/);
  assertUnchanged(old);
});
