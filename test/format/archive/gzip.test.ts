import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { gunzipSync, gzipSync, inflateRawSync } from 'node:zlib';
import { BLOCK_SIZE } from '../../../src/format/archive/blocks.ts';
import { gzipChunks } from '../../../src/format/archive/gzip.ts';

/** Returns bytes that repeat every 20,011, and change slowly. A wrong dictionary or a reused block shows in them. */
function contentOf(sizeBytes: number): Buffer {
  const unit = createHash('shake128', { outputLength: 20_011 }).digest();
  const content = Buffer.alloc(sizeBytes, unit);
  for (let at = 0; at < sizeBytes; at += 4099) content[at] = at % 251;
  return content;
}

async function* inOneBuffer(content: Buffer, chunkSize: number): AsyncGenerator<Uint8Array> {
  const chunk = Buffer.alloc(chunkSize);
  for (let at = 0; at < content.length; at += chunkSize) yield chunk.subarray(0, content.copy(chunk, 0, at));
}

for (const sizeBytes of [0, 1, BLOCK_SIZE - 1, BLOCK_SIZE, BLOCK_SIZE + 1, 12 * BLOCK_SIZE])
  test(`writes ${sizeBytes} bytes as one member, whatever the chunks`, async () => {
    const content = contentOf(sizeBytes);
    const packed = await buffer(gzipChunks(inOneBuffer(content, 70_001)));
    assert.ok(gunzipSync(packed).equals(content));
    assert.ok(inflateRawSync(packed.subarray(10, -8)).equals(content));
    assert.ok(packed.equals(await buffer(gzipChunks(inOneBuffer(content, 3 * BLOCK_SIZE)))));
    assert.ok(packed.length <= 1.05 * gzipSync(content, { level: 4 }).length);
  });

test('rethrows the error of its input', async () => {
  const error = new RangeError('unreadable');
  async function* failing(): AsyncGenerator<Uint8Array> {
    yield contentOf(3 * BLOCK_SIZE);
    throw error;
  }
  await assert.rejects(buffer(gzipChunks(failing())), error);
});
