import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { zstdDecompressSync } from 'node:zlib';
import { packedBytesMin } from '../../../src/format/archive/archive.ts';
import { BLOCK_SIZE } from '../../../src/format/archive/blocks.ts';
import { COMPRESSORS } from '../../../src/format/archive/writer.ts';
import { Folder } from '../../support/promises.ts';

test('pads zstd of zeros to a ratio that a reader accepts', async () => {
  const zeros = Buffer.alloc(BLOCK_SIZE);
  const blockCount = 1100;
  async function* chunks() {
    for (let at = 0; at < blockCount; at++) yield zeros;
  }
  const { length } = await buffer(COMPRESSORS.zst(chunks()));
  assert.ok(packedBytesMin(2 * blockCount * BLOCK_SIZE) > 0);
  assert.ok(length >= packedBytesMin(2 * blockCount * BLOCK_SIZE), `${length}`);
});

for (const [line, output] of [
  ['save data -o', 'out.db.zst'],
  ['edit backup.db --compact -o', 'out.zst'],
  ['recover data --lost lost.jsonl -o', 'out.db.zst'],
  ['bundle create data -o', 'out.tar.zst'],
  ['bundle create backup.db -o', 'out.db.zst'],
] as const)
  test(`${line} ${output} writes zstd that verify accepts`, async (t) => {
    const folder = new Folder(t);
    await folder.run(`${line} ${output}`);
    assert.ok(zstdDecompressSync(readFileSync(folder.path(output))).length > 0);
    assert.equal(folder.mode(output), '600');
    await folder.run(`verify ${output}`);
  });
