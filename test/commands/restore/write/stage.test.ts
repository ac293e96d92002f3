import assert from 'node:assert/strict';
import { appendFileSync, copyFileSync, readdirSync, renameSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Disk } from '../../../../src/base/fs/disk.ts';
import { restoreSnapshot } from '../../../../src/commands/restore/restore.ts';
import { plainContext } from '../../../../src/context.ts';
import { hastyDisk } from '../../../support/faulty-disk.ts';
import { readFixture } from '../../../support/fixtures.ts';
import { scratch } from '../../../support/scratch.ts';

function replace(path: string): void {
  copyFileSync(path, `${path}.new`);
  renameSync(`${path}.new`, path);
}

for (const [what, change] of [
  ['grows', (path: string) => appendFileSync(path, '1')],
  ['is replaced', replace],
] as const)
  test(`commits nothing if the input ${what} after its copy, although it keeps its time`, async (t) => {
    const folder = scratch(t);
    const path = join(folder, 'backup.db');
    writeFileSync(path, readFixture('snap/snap-3.6.db'));
    utimesSync(path, 1000, 1000);
    const disk = hastyDisk();
    const create: Disk['create'] = (name, mode) => {
      if (name.endsWith('.wal')) change(path);
      utimesSync(path, 1000, 1000);
      return disk.create(name, mode);
    };
    const options = { target: { dataDir: join(folder, 'data') } };
    await assert.rejects(restoreSnapshot(path, options, plainContext({ disk: { ...disk, create } })), {
      code: 'backup.changing',
    });
    assert.deepEqual(readdirSync(folder), ['backup.db']);
  });
