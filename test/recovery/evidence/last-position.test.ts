import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openFile } from '../../../src/base/fs/source.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { scanLastPosition } from '../../../src/recovery/evidence/last-position.ts';
import { fixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

test('ignores a consistent index that no cluster can reach', async (t) => {
  const indexIn = async (path: string): Promise<number> => {
    using source = openFile(path);
    return (await scanLastPosition({ source, pageSize: 4096, pacer: new Pacer({}) })).index;
  };
  const [sound, damaged] = [fixture('snap/snap-3.6.db'), join(scratch(t), 'db')];
  const text = readFileSync(sound, 'latin1').replaceAll('consistent_index\0', 'consistent_index\xff');
  writeFileSync(damaged, text, 'latin1');
  assert.ok((await indexIn(sound)) > 0);
  assert.equal(await indexIn(damaged), 0);
});
