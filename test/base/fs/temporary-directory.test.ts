import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { ScratchFile } from '../../../src/base/fs/scratch-file.ts';
import { makeTemporaryDirectory } from '../../../src/base/fs/temporary-directory.ts';
import { ToolError } from '../../../src/errors.ts';
import { scratch } from '../../support/scratch.ts';

test('hints at TMPDIR if the temporary directory is missing or full', (t) => {
  const folder = scratch(t);
  const usual = process.env['TMPDIR'];
  t.after(() => {
    if (usual === undefined) delete process.env['TMPDIR'];
    else process.env['TMPDIR'] = usual;
  });
  process.env['TMPDIR'] = join(folder, 'absent');
  const message = `make a directory in ${folder}/absent: no such file or directory`;
  for (const make of [() => makeTemporaryDirectory('test'), () => new ScratchFile(realDisk())])
    assert.throws(make, { code: 'io.not-found', message, hint: /TMPDIR/ });
  process.env['TMPDIR'] = folder;
  const write = (): never => {
    throw new ToolError('io.no-space', 'no space left on device');
  };
  const file = new ScratchFile({ ...realDisk(), write });
  assert.throws(() => file.append(new Uint8Array(1)), { code: 'io.no-space', hint: /TMPDIR/ });
  file.close();
  assert.deepEqual(readdirSync(folder), []);
});
