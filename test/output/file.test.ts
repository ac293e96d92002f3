import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { plainContext } from '../../src/context.ts';
import { OutputFile } from '../../src/output/file.ts';
import { hastyDisk } from '../support/faulty-disk.ts';
import { scratch } from '../support/scratch.ts';

const context = plainContext({ disk: hastyDisk() });

for (const [name, unpack] of [
  ['out', (bytes: Buffer) => bytes],
  ['out.gz', gunzipSync],
  ['out.zst', zstdDecompressSync],
] as const)
  test(`${name} has the form of its name, and replaces a late file only on request`, async (t) => {
    const folder = scratch(t);
    const path = join(folder, name);
    const careful = new OutputFile(path, {}, context);
    writeFileSync(path, 'foreign');
    await assert.rejects(careful.writeText('new'));
    assert.equal(readFileSync(path, 'utf8'), 'foreign');
    await new OutputFile(path, { canReplace: true }, context).writeText('new');
    assert.deepEqual([unpack(readFileSync(path)).toString(), readdirSync(folder)], ['new', [name]]);
  });

test('sends nothing to standard output before the content has passed its check', async () => {
  let sent = '';
  const stdout = (bytes: Uint8Array): void => void (sent += Buffer.from(bytes).toString());
  const file = new OutputFile('-', {}, { ...context, stdout });
  const failing = file.write((staged) => {
    staged.write(Buffer.from('damaged'), 0);
    assert.fail('the check');
  });
  await assert.rejects(failing, /the check/);
  await file.writeText('good');
  assert.equal(sent, 'good');
});
