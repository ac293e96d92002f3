import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { assertAbsentOrEmpty, assertOutside } from '../../src/output/path.ts';
import { scratch } from '../support/scratch.ts';

for (const part of ['member', 'member/wal', 'member/snap'])
  test(`rejects an output in the directory to which ${part} of an input links`, (t) => {
    const [dataDir, otherDisk] = [scratch(t), scratch(t)];
    mkdirSync(dirname(join(dataDir, part)), { recursive: true });
    symlinkSync(otherDisk, join(dataDir, part));
    assert.throws(() => assertOutside(join(otherDisk, 'new'), dataDir), { code: 'usage' });
    assertOutside(join(scratch(t), 'new'), dataDir);
  });

test('an empty directory is free, but no file, no link and no directory with an entry', (t) => {
  const folder = scratch(t);
  assertAbsentOrEmpty(folder);
  writeFileSync(join(folder, 'file'), '');
  symlinkSync(scratch(t), join(folder, 'link'));
  for (const name of ['', 'file', 'link'])
    assert.throws(() => assertAbsentOrEmpty(join(folder, name)), { code: 'restore.target-exists' });
});
