/** Reads valid, truncated and damaged gzip files. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { readParts } from '../../../src/format/archive/reader.ts';
import { partsOf } from '../../support/archives.ts';
import { Random } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';
import { fullOnly } from '../../support/tier.ts';

/** Spans several chunks, with incompressible and highly compressible sections. */
const CONTENT = Buffer.concat([
  new Random(1).bytes(300_000),
  Buffer.alloc(1_500_000),
  Buffer.from('end'.repeat(50_000)),
]);
const PACKED = gzipSync(CONTENT);
const PACKED_START = gzipSync(CONTENT.subarray(0, 1000));

const changed = (offset: number): Buffer => {
  const bytes = Buffer.from(PACKED);
  bytes[offset < 0 ? bytes.length + offset : offset]! ^= 0x10;
  return bytes;
};

/** Returns the first bit flip from `offset` on that gunzip rejects. Some flips in runs of zeros are harmless. */
function harmfulFrom(offset: number): Buffer {
  for (let at = offset; ; at++) {
    const bytes = changed(at);
    try {
      gunzipSync(bytes);
    } catch {
      return bytes;
    }
  }
}

const CASES: ReadonlyArray<[what: string, input: Buffer, code: string | undefined, content?: Buffer]> = [
  ['one member', PACKED, undefined, CONTENT],
  ['no content', gzipSync(''), undefined, Buffer.alloc(0)],
  ['members one after another', Buffer.concat([PACKED_START, PACKED, gzipSync('')]), undefined],
  ['zeros behind the end', Buffer.concat([PACKED, Buffer.alloc(70_000)]), undefined, CONTENT],
  [
    'something else behind the end',
    Buffer.concat([PACKED, Buffer.alloc(9), Buffer.from('x')]),
    undefined,
    CONTENT,
  ],
  ['cut within the header', PACKED.subarray(0, 7), 'bundle.truncated'],
  ['cut within the content', PACKED.subarray(0, 200_000), 'bundle.truncated'],
  ['cut before the trailer', PACKED.subarray(0, -8), 'bundle.truncated', CONTENT],
  ['cut within the trailer', PACKED.subarray(0, -1), 'bundle.truncated', CONTENT],
  ['a wrong checksum', changed(-8), 'bundle.gzip', CONTENT],
  ['a wrong length', changed(-4), 'bundle.gzip', CONTENT],
  ['an unknown flag', changed(3), 'bundle.gzip', Buffer.alloc(0)],
  ['damaged content', harmfulFrom(150_000), 'bundle.gzip'],
  ['damage where much comes of little', harmfulFrom(PACKED.length - 600), 'bundle.gzip'],
];

test('returns the content of a gzip file, and reports truncation and damage', async (t) => {
  const path = join(scratch(t), 'input.gz');
  for (const [what, input, code, content] of CASES) {
    writeFileSync(path, input);
    const { parts, findings, error } = await partsOf(path);
    assert.equal(error?.code, code, what);
    assert.equal(findings.length, what.startsWith('something else') ? 1 : 0, what);
    if (content) assert.ok(content.equals(parts['input'] ?? Buffer.alloc(0)), what);
  }
});

test('stops when the signal is aborted', async (t) => {
  const path = join(scratch(t), 'input.gz');
  writeFileSync(path, gzipSync(Buffer.concat([CONTENT, CONTENT, CONTENT]), { level: 1 }));
  const controller = new AbortController();
  const { signal } = controller;
  const reading = async (): Promise<void> => {
    for await (const part of readParts(path, { report: () => assert.fail(), signal })) {
      // The delay lets the pacer check the signal.
      for await (const _ of part.chunks) {
        controller.abort();
        await setTimeout(25);
      }
    }
  };
  await assert.rejects(reading(), { code: 'interrupted' });
});

test('inflates a bomb in constant memory', { skip: fullOnly }, async (t) => {
  const path = join(scratch(t), 'bomb.gz');
  const size = 160 << 20;
  writeFileSync(path, gzipSync(Buffer.alloc(size), { level: 1 }));
  const before = process.memoryUsage.rss();
  let [peak, sizeBytes] = [0, 0];
  for await (const part of readParts(path, { report: () => assert.fail() })) {
    for await (const chunk of part.chunks) {
      sizeBytes += chunk.length;
      peak = Math.max(peak, process.memoryUsage.rss() - before);
    }
  }
  assert.equal(sizeBytes, size);
  assert.ok(peak < 80 << 20, `${peak} bytes more than before`);
});
