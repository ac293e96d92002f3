import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { crc32, deflateRawSync, gzipSync } from 'node:zlib';
import { shellQuote } from '../../../src/base/text/shell.ts';
import type { ToolError } from '../../../src/errors.ts';
import { containerOf } from '../../../src/format/archive/container.ts';
import { readParts } from '../../../src/format/archive/reader.ts';
import { partsOf, tarOf, zipOf } from '../../support/archives.ts';
import { Random } from '../../support/mutate.ts';
import { scratch } from '../../support/scratch.ts';

const DATABASE = Buffer.alloc(40_000, 'a page of a database; ');
const FILES = {
  'member/snap/db': DATABASE,
  'member/wal/0.wal': Buffer.from('a log'),
  empty: Buffer.alloc(0),
};

test('yields the same parts for every archive format', async (t) => {
  const directory = scratch(t);
  const tar = tarOf(FILES);
  const containers = { tar: [tar, 'tar'], odd: [gzipSync(tar), 'gzip'], zip: [zipOf(FILES), 'zip'] } as const;
  for (const [name, [bytes, container]] of Object.entries(containers)) {
    const path = join(directory, name);
    writeFileSync(path, bytes);
    assert.equal(containerOf(path), container);
    const { parts, findings, error } = await partsOf(path);
    assert.deepEqual({ parts, findings, error }, { parts: FILES, findings: [], error: undefined }, name);
  }
});

test('detects no format for a plain or missing file', (t) => {
  const directory = scratch(t);
  writeFileSync(join(directory, 'empty'), '');
  writeFileSync(join(directory, 'database'), DATABASE);
  for (const name of ['', 'absent', 'empty', 'database'])
    assert.equal(containerOf(join(directory, name)), undefined);
});

const foreign: Array<[name: string, start: Buffer, message: RegExp, hint: string]> = [
  ['a.xz', Buffer.from('fd377a585a000004', 'hex'), /compressed with xz/, 'unpack it first: xz -dk '],
  // Session key packets for an RSA key, an elliptic curve key and a passphrase.
  ['a.gpg', Buffer.from('85018c03ee51052b', 'hex'), /encrypted with gpg/, 'decrypt it first: gpg -d '],
  ['b.gpg', Buffer.from('845e03ee51052b87', 'hex'), /encrypted with gpg/, 'decrypt it first: gpg -d '],
  ['c.gpg', Buffer.from('8c0d04090302ad42', 'hex'), /encrypted with gpg/, 'decrypt it first: gpg -d '],
];
for (const [name, start, message, hint] of foreign)
  test(`reports ${name} as unsupported, not as damaged`, async (t) => {
    const path = join(scratch(t), `last night's ${name}`);
    writeFileSync(path, start);
    const error = await readParts(path, { report: () => {} })
      .next()
      .then(
        () => assert.fail('it was read'),
        (reason: ToolError) => reason,
      );
    assert.equal(error.code, 'bundle.compression');
    assert.match(error.message, message);
    assert.ok(error.hint?.includes(hint + shellQuote(path)), error.hint);
  });

test('names a single compressed file as gunzip does', async (t) => {
  const directory = scratch(t);
  const withName = Buffer.concat([
    gzipSync('').subarray(0, 10),
    Buffer.from('stored.db\0'),
    deflateRawSync(DATABASE),
  ]);
  withName[3] = 8;
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(crc32(DATABASE));
  trailer.writeUInt32LE(DATABASE.length, 4);
  const named = Buffer.concat([withName, trailer]);
  for (const [file, bytes, name] of [
    ['plain.db', DATABASE, 'plain.db'],
    ['backup.db.gz', gzipSync(DATABASE), 'backup.db'],
    ['renamed.db.gz', named, 'renamed.db'],
    ['download', named, 'stored.db'],
    ['download2', gzipSync(DATABASE), 'download2'],
  ] as const) {
    const path = join(directory, file);
    writeFileSync(path, bytes);
    const { parts, findings, error } = await partsOf(path);
    assert.deepEqual(
      { parts, findings, error },
      { parts: { [name]: DATABASE }, findings: [], error: undefined },
    );
  }
});

test('does not mistake a stream of unknown size for a bomb', async () => {
  const content = Buffer.concat([Buffer.alloc(16 << 20), new Random(1).bytes(80_000)]);
  const packed = gzipSync(content, { level: 1 });
  const members = Array.from({ length: 64 }, () => packed);
  async function* input(): AsyncGenerator<Uint8Array> {
    yield tarOf({ 'a.db.gz': Buffer.concat(members) });
  }
  let sizeBytes = 0;
  for await (const part of readParts('-', { report: () => assert.fail(), input: input() }))
    for await (const chunk of part.chunks) sizeBytes += chunk.length;
  assert.equal(sizeBytes, members.length * content.length);
});
