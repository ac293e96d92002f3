import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { constants, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { CorruptError } from '../../../src/errors.ts';
import { decryptAge, startEncryption } from '../../../src/format/archive/age.ts';
import { ChunkReader } from '../../../src/format/archive/chunk-reader.ts';
import { partsOf, tarOf } from '../../support/archives.ts';
import { readFixture } from '../../support/fixtures.ts';
import { encrypted, IDENTITY, RECIPIENT } from '../../support/layouts.ts';

const BACKUP = readFixture('snap/snap-3.6.db');
const ZSTD = readFixture('wrappers/snap.zst');
const AGE = readFixture('wrappers/snap.zst.age');
const FILES = {
  zlib: deflateSync(BACKUP),
  zstd: ZSTD,
  lzw: readFixture('wrappers/snap.Z'),
  age: AGE,
  armor: readFixture('wrappers/snap.zst.pem'),
};

function read(
  bytes: Uint8Array,
  { chunkSize = 1 << 16, identities = [IDENTITY] } = {},
): ReturnType<typeof partsOf> {
  const count = Math.ceil(bytes.length / chunkSize);
  const chunks = Array.from({ length: count }, (_, i) => bytes.subarray(i * chunkSize, (i + 1) * chunkSize));
  return partsOf('stream', { input: Readable.from(chunks), identities });
}

for (const [name, file] of Object.entries(FILES)) {
  test(`reads ${name} in chunks of any size`, async () => {
    for (const chunkSize of [7, 1 << 16])
      assert.deepEqual(await read(file, { chunkSize }), {
        parts: { stdin: BACKUP },
        findings: [],
        error: undefined,
      });
  });

  test(`reports truncated ${name}, and data after its end`, async () => {
    for (const size of [60, file.length >> 1, file.length - 2])
      assert.ok((await read(file.subarray(0, size))).error instanceof CorruptError, String(size));
    const { error, findings } = await read(Buffer.concat([file, Buffer.from('more')]));
    assert.ok(error instanceof CorruptError || findings[0]?.code === 'bundle.trailing');
  });

  // LZW has no checksum, and leaves that to the SHA-256 of its content.
  if (name === 'lzw') continue;
  test(`returns no other content for ${name} with a flipped bit`, async () => {
    for (let at = file.length - 2; at > 40; at -= 23) {
      const { error, parts } = await read(Buffer.from(file).fill(file[at]! ^ 4, at, at + 1));
      assert.ok(error !== undefined || parts['stdin']!.equals(BACKUP), String(at));
    }
  });
}

test('reads LZW without a leading clear code', async () => {
  const codes = BigInt(`0x${Buffer.from(FILES.lzw).reverse().toString('hex')}`) >> 9n;
  const digits = codes.toString(16);
  const bytes = Buffer.from(digits.padStart(digits.length + (digits.length % 2), '0'), 'hex').reverse();
  assert.deepEqual((await read(bytes)).parts, { stdin: BACKUP });
});

test('yields every chunk of age before a damaged one', async () => {
  const { encrypt, identity } = await startEncryption([RECIPIENT]);
  const file = await buffer(encrypt(Readable.from([Buffer.alloc(7 << 16, 1)])));
  let size = 0;
  const input = new ChunkReader(Readable.from([file.subarray(0, -1)]));
  const archive = { identities: [identity], corrupt: () => new CorruptError('bundle.age', 'damaged') };
  await assert.rejects(async () => {
    for await (const chunk of decryptAge(input, archive as never)) size += chunk.length;
  }, CorruptError);
  assert.equal(size, 6 << 16);
});

test('decrypts age of every length around a chunk, and rejects a cut or an addition there', async () => {
  for (const sizeBytes of [0, 1, (1 << 16) - 1, 1 << 16, (1 << 16) + 1, 2 << 16]) {
    const { encrypt, identity } = await startEncryption([RECIPIENT]);
    const content = Buffer.alloc(sizeBytes, 'content');
    const file = await buffer(encrypt(Readable.from([content])));
    const archive = { identities: [identity], corrupt: () => new CorruptError('bundle.age', 'damaged') };
    const decrypt = (bytes: Buffer): Promise<Buffer> =>
      buffer(decryptAge(new ChunkReader(Readable.from([bytes])), archive as never));
    assert.ok((await decrypt(file)).equals(content));
    const lastSize = (sizeBytes === 0 ? 0 : ((sizeBytes - 1) % (1 << 16)) + 1) + 16;
    for (const cutSize of [1, lastSize, lastSize + 1])
      await assert.rejects(decrypt(file.subarray(0, -cutSize)), CorruptError);
    await assert.rejects(decrypt(Buffer.concat([file, Buffer.alloc(16)])), CorruptError);
  }
});

test('reads several frames of zstd, and skips skippable ones', async () => {
  const skippable = Buffer.from('502a4d1803000000010203', 'hex');
  const { parts } = await read(Buffer.concat([skippable, ZSTD, skippable, ZSTD]));
  assert.deepEqual(parts['stdin'], Buffer.concat([BACKUP, BACKUP]));
});

test('leaves zstd with a huge window unchecked', async () => {
  assert.equal((await read(Buffer.from(ZSTD).fill(0xa8, 5, 6))).error?.code, 'bundle.compression');
});

test('reads a reference of zstd that goes back 100 MiB, also without a checksum', async () => {
  const content = Buffer.concat([BACKUP, Buffer.alloc(100 << 20), BACKUP]);
  const params = { [constants.ZSTD_c_windowLog]: 27, [constants.ZSTD_c_enableLongDistanceMatching]: 1 };
  const file = zstdCompressSync(content, { params });
  const { parts, error } = await read(file);
  assert.equal(error, undefined);
  assert.ok(parts['stdin']!.equals(content));
});

test('yields all content of zstd before a wrong checksum', async () => {
  const { parts, error } = await read(Buffer.from(ZSTD).fill(0, ZSTD.length - 4));
  assert.equal(error?.code, 'bundle.zstd');
  assert.match(error.message, /does not match its XXH64/);
  assert.deepEqual(parts['stdin'], BACKUP);
});

for (const blockCount of [3, 40])
  test(`yields the ${blockCount} blocks of a zstd frame before a damaged one, and before a cut`, async () => {
    const [header, repeatedByte, reservedType] = ['28b52ffd0038', '02200061', '070000'];
    const intact = header + repeatedByte.repeat(blockCount);
    const endings = { 'bundle.zstd': reservedType, 'bundle.truncated': '' };
    for (const [code, ending] of Object.entries(endings)) {
      const file = Buffer.from(intact + ending, 'hex');
      const { parts, error } = await read(file);
      assert.equal(error?.code, code);
      assert.equal(error.where?.offset, file.length);
      assert.deepEqual(parts['stdin'], Buffer.alloc(blockCount << 10, 'a'));
    }
  });

test('names the program for a format that it cannot read', async () => {
  const starts = { '7z': '377abcaf271c', rar: '526172211a07', lzip: '4c5a495001', compress: '1f9d90' };
  for (const [program, start] of Object.entries(starts)) {
    const { error } = await read(Buffer.from(start.padEnd(2000, '1'), 'hex'));
    assert.equal(error?.message, `stream is compressed with ${program}`);
  }
});

test('finds a tar archive below nested wrappers', async () => {
  const file = await encrypted(deflateSync(gzipSync(tarOf({ '/backup/a': BACKUP }))));
  assert.deepEqual((await read(file)).parts, { 'backup/a': BACKUP });
});

test('tells a missing identity from damage', async () => {
  assert.equal((await read(AGE, { identities: [] })).error?.code, 'bundle.identity');
  const { error } = await read(AGE, { identities: [`${IDENTITY}X`] });
  assert.equal(error?.code, 'usage');
  assert.doesNotMatch(error.message, /AGE-SECRET/);
});
