import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { hashFile, startSha256 } from '../../../src/base/hash/sha256.ts';
import { scratch } from '../../support/scratch.ts';

const MB = 1 << 20;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const expected = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');

test('hashes a prefix of a file across chunk boundaries', async (t) => {
  const path = join(scratch(t), 'file');
  const bytes = Uint8Array.from({ length: 2 * MB + 5 }, (_, i) => (i * 7919) >>> 3);
  writeFileSync(path, bytes);
  for (const length of [0, 1, MB / 8 - 1, MB / 8, MB / 8 + 1, MB, bytes.length])
    assert.equal(hex(await hashFile({ path, length })), expected(bytes.subarray(0, length)));
});

// Files below 32 MB are hashed on the main thread, larger ones in a worker.
for (const size of [1000, 31 * MB]) {
  test(`hashes a file of ${size} bytes`, async (t) => {
    const path = join(scratch(t), 'file');
    const bytes = Buffer.alloc(size, 'etcdkit');
    writeFileSync(path, bytes);
    assert.equal(hex(await startSha256({ path, length: size }).result), expected(bytes));
    assert.equal(hex(await startSha256({ path, length: size - 3 }).result), expected(bytes.subarray(0, -3)));
    truncateSync(path, size - 1);
    await assert.rejects(startSha256({ path, length: size }).result, {
      name: 'CorruptError',
      code: 'io.short-read',
    });
  });

  test(`fails to hash ${size} bytes of a missing file`, async (t) => {
    const path = join(scratch(t), 'absent');
    await assert.rejects(startSha256({ path, length: size }).result, { code: 'io.not-found' });
  });
}

test('uses a prepared worker, which does not keep the process alive while idle', (t) => {
  const path = join(scratch(t), 'file');
  const bytes = Buffer.alloc(31 * MB, 'etcdkit');
  writeFileSync(path, bytes);
  const module = new URL('../../../src/base/hash/sha256.js', import.meta.url).href;
  const program = `
    const { prepareSha256, startSha256 } = await import(${JSON.stringify(module)});
    for (const file of [${JSON.stringify(path)}, '/nowhere', '/']) prepareSha256(file);
    const hex = async (length) => Buffer.from(await startSha256({ path: ${JSON.stringify(path)}, length }).result).toString('hex');
    console.log(await hex(${bytes.length}), await hex(${bytes.length - 1}));
    prepareSha256(${JSON.stringify(path)});`;
  const { stdout, status } = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
    encoding: 'utf8',
  });
  assert.deepEqual([stdout, status], [`${expected(bytes)} ${expected(bytes.subarray(0, -1))}\n`, 0]);
});

test('an unawaited digest neither blocks nor fails the process', async (t) => {
  const path = join(scratch(t), 'file');
  writeFileSync(path, Buffer.alloc(31 * MB));
  const pending = startSha256({ path, length: 31 * MB });
  pending.cancel();
  startSha256({ path: `${path}-absent`, length: 31 * MB });
  startSha256({ path: `${path}-absent`, length: 5 });
  await sleep(50);
});
