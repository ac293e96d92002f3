import assert from 'node:assert/strict';
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { throwDamage } from '../../../src/errors.ts';
import { BLOCK_SIZE } from '../../../src/format/archive/blocks.ts';
import { gzipChunks } from '../../../src/format/archive/gzip.ts';
import { readParts } from '../../../src/format/archive/reader.ts';
import { readFixture } from '../../support/fixtures.ts';
import { scratch } from '../../support/scratch.ts';

test('writes more than a gigabyte of zeros within the limit on the compression ratio', async (t) => {
  const start = readFixture('snap/snap-3.6.db');
  const zeros = new Uint8Array(BLOCK_SIZE);
  async function* content(): AsyncGenerator<Uint8Array> {
    yield start;
    for (let count = 0; count < 1100; count++) yield zeros;
  }
  const path = join(scratch(t), 'backup.db.gz');
  await pipeline(gzipChunks(content()), createWriteStream(path));
  let sizeBytes = 0;
  for await (const { chunks } of readParts(path, { report: throwDamage }))
    for await (const chunk of chunks) sizeBytes += chunk.length;
  assert.equal(sizeBytes, start.length + 1100 * BLOCK_SIZE);
});
