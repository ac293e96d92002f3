import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import { plainContext } from '../../src/context.ts';
import { assertBackupUndamaged } from '../../src/output/write-backup.ts';
import { readBack } from '../../src/store/rewrite.ts';
import { fixture, readFixture } from '../support/fixtures.ts';

test('rejects an undamaged backup whose rows are not those that were written', async () => {
  const name = 'snap/snap-3.6.db';
  const written = await readBack(new MemorySource(readFixture(name)), new Pacer());
  await assertBackupUndamaged(fixture(name), plainContext(), written);
  for (const change of [{ hash: written.hash + 1 }, { recordCount: written.recordCount + 1 }])
    await assert.rejects(assertBackupUndamaged(fixture(name), plainContext(), { ...written, ...change }), {
      code: 'defrag.failed',
    });
});
