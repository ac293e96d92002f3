/** Hostile and damaged zip entries are rejected or reported, and valid entries are still read. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { partsOf, zipOf, zipOfEntries } from '../../support/archives.ts';
import { Random } from '../../support/mutate.ts';
import { projectRoot } from '../../support/project.ts';
import { scratch } from '../../support/scratch.ts';

const content = Buffer.from('some content, some content');
const GOOD = { name: 'good', content };
const LAST = { name: 'last', content: Buffer.from('last') };
type ZipEntry = Parameters<typeof zipOfEntries>[0][number];

const REFUSED: ReadonlyArray<[entry: ZipEntry, message: RegExp]> = [
  [{ name: '../out', content }, /leads out/],
  [{ name: '/../etc/passwd', content }, /leads out/],
  [{ name: 'a\\..\\b', content }, /leads out/],
  [{ name: 'link', content, attributes: 0o120777 * 2 ** 16 }, /link or device/],
  [{ name: 'device', content, attributes: 0o060777 * 2 ** 16 }, /link or device/],
  [{ name: 'GOOD', content }, /of that name already/],
  [{ name: 'bzip2', content, method: 12 }, /method 12/],
  [{ name: 'directory/', content }, /directory with content/],
];

test('skips and reports hostile entries', async (t) => {
  const path = join(scratch(t), 'hostile.zip');
  for (const [entry, message] of REFUSED) {
    writeFileSync(path, zipOfEntries([GOOD, entry, LAST]));
    const { parts, findings, error } = await partsOf(path);
    assert.deepEqual({ parts, error }, { parts: { good: content, last: LAST.content }, error: undefined });
    assert.deepEqual(
      findings.map(({ code }) => code),
      ['bundle.entry'],
      String(message),
    );
    assert.match(findings[0]!.message, message);
  }
});

test('rejects content that contradicts the central directory', async (t) => {
  const path = join(scratch(t), 'damaged.zip');
  const codeOf = async (bytes: Buffer): Promise<string | undefined> => {
    writeFileSync(path, bytes);
    return (await partsOf(path)).error?.code;
  };
  for (const method of [0, 8]) {
    assert.equal(await codeOf(zipOfEntries([{ ...GOOD, method }])), undefined);
    assert.equal(await codeOf(zipOfEntries([{ ...GOOD, method, crc: 1 }])), 'bundle.zip');
  }
  assert.equal(await codeOf(zipOfEntries([{ ...GOOD, sizeBytes: 5 }])), 'bundle.size');
  assert.equal(await codeOf(zipOfEntries([{ ...GOOD, sizeBytes: 500 }])), 'bundle.size');
  const whole = zipOf({ good: content });
  assert.equal(await codeOf(whole.subarray(0, -1)), 'bundle.truncated');
  assert.equal(await codeOf(whole.subarray(0, 30)), 'bundle.truncated');
  assert.equal(await codeOf(Buffer.concat([whole, Buffer.from('more')])), 'bundle.zip');
  assert.equal(await codeOf(Buffer.concat([whole, Buffer.alloc(512)])), undefined);
  const flipped = (at: number, bit: number): Buffer => Buffer.from(whole).fill(whole[at]! ^ bit, at, at + 1);
  assert.equal(await codeOf(flipped(whole.length - 10, 1)), 'bundle.zip', 'size of the directory');
  assert.equal(
    await codeOf(flipped(whole.indexOf('PK\u0001\u0002') + 8, 8)),
    'bundle.zip',
    'missing descriptor',
  );
});

test('reads the files of a zip without a central directory', async (t) => {
  const path = join(scratch(t), 'broken-off.zip');
  const noise = Buffer.from(new Random(1).bytes(60_000));
  const files = { first: content, second: noise, third: content };
  const whole = zipOf(files);
  const read = async (size: number) => {
    writeFileSync(path, whole.subarray(0, size));
    const { parts, error } = await partsOf(path);
    assert.equal(error?.code, 'bundle.truncated');
    return parts;
  };
  assert.deepEqual(await read(whole.length - 30), files);
  const { first, second, ...rest } = await read(50_000);
  assert.deepEqual([first, rest], [content, {}]);
  assert.ok(second!.length > 45_000 && noise.subarray(0, second!.length).equals(second!));
  // Go, and therefore k3s, writes the checksum and sizes after the content.
  const one = zipOf({ a: noise });
  const packedEnd = 31 + one.readUInt32LE(18);
  const told = Buffer.concat([Buffer.from('PK\u0007\u0008'), one.subarray(14, 26)]);
  const header = Buffer.from(one.subarray(0, 31)).fill(0, 14, 26);
  header[6] = 8;
  writeFileSync(path, Buffer.concat([header, one.subarray(31, packedEnd), told, one.subarray(0, 20)]));
  const { parts, error } = await partsOf(path);
  assert.deepEqual([parts, error?.code], [{ a: noise }, 'bundle.truncated']);
});

const READER = `
  import { readParts } from ${JSON.stringify(join(projectRoot(), 'dist/src/format/archive/reader.js'))};
  for await (const part of readParts('-', { report: console.error })) {
    let size = 0;
    for await (const chunk of part.chunks) size += chunk.length;
    console.log(part.name, size);
  }`;

test('reads every format from standard input', () => {
  const files = { a: content, b: Buffer.alloc(300_000) };
  for (const [input, output] of [
    [zipOf(files), 'a 26\nb 300000\n'],
    [gzipSync(files.b), 'stdin 300000\n'],
    [files.b, 'stdin 300000\n'],
  ] as const) {
    const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', READER], { input });
    assert.deepEqual([stdout.toString(), stderr.toString()], [output, '']);
  }
});

test('reads the backslashes of Windows PowerShell as separators', async (t) => {
  const path = join(scratch(t), 'windows.zip');
  writeFileSync(path, zipOfEntries([{ name: 'member\\snap\\db', content }]));
  assert.deepEqual(await partsOf(path), {
    parts: { 'member/snap/db': content },
    findings: [],
    error: undefined,
  });
});
