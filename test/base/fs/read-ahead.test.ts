import assert from 'node:assert/strict';
import { readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { ReadAhead } from '../../../src/base/fs/read-ahead.ts';
import { openFile } from '../../../src/base/fs/source.ts';
import { scratch } from '../../support/scratch.ts';

const MB = 1 << 20;

function isOpen(path: string): boolean {
  return readdirSync('/proc/self/fd').some((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === path;
    } catch {
      return false;
    }
  });
}

const skip = process.platform === 'linux' ? false : 'needs Linux';

test('closes its descriptor at the end of the file or when stopped', { skip }, async (t) => {
  const path = join(scratch(t), 'file');
  for (const size of [0, 1, 4 * MB, 33 * MB]) {
    writeFileSync(path, Buffer.alloc(size));
    await new ReadAhead(path, size).done;
    const stopped = new ReadAhead(path, size);
    stopped.stop();
    await stopped.done;
    assert.equal(isOpen(path), false);
  }
});

test('reads a file once for all its readers', async (t) => {
  const path = join(scratch(t), 'file');
  writeFileSync(path, Buffer.alloc(MB));
  await using file = await open(path);
  const readv = t.mock.method(Object.getPrototypeOf(file) as typeof file, 'readv');
  await Promise.all([new ReadAhead(path, MB).done, new ReadAhead(path, MB).done]);
  assert.equal(readv.mock.callCount(), 1);
});

test('ignores a missing or truncated file', async (t) => {
  const path = join(scratch(t), 'file');
  await new ReadAhead(path, MB).done;
  writeFileSync(path, 'short');
  await new ReadAhead(path, 100 * MB).done;
});

test('starts when reads reach the disk, and stops when the source is closed', async (t) => {
  const path = join(scratch(t), 'file');
  writeFileSync(path, Buffer.alloc(MB));
  let fsRead = 100;
  t.mock.method(process, 'resourceUsage', () => ({ fsRead }));
  const stop = t.mock.method(ReadAhead.prototype, 'stop');
  for (const blocksPerHint of [0, 8, 4096]) {
    const source = openFile(path);
    for (let hint = 0; hint < 3; hint++, fsRead += blocksPerHint) source.readAhead();
    source.close();
    assert.equal(stop.mock.callCount(), blocksPerHint < 4096 ? 0 : 1);
  }
  await (stop.mock.calls[0]!.this as ReadAhead).done;
});
