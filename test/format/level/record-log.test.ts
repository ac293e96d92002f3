import assert from 'node:assert/strict';
import test from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { LOG_BLOCK_SIZE } from '../../../src/format/level/layout.ts';
import { type RecordLogEnd, RecordReader } from '../../../src/format/level/record-log.ts';
import { logOf } from '../../support/level-spec.ts';
import { cpuMs, isFull } from '../../support/tier.ts';

interface Outcome {
  records: Buffer[];
  codes: string[];
  end: RecordLogEnd;
}

function read(bytes: Uint8Array): Outcome {
  const codes: string[] = [];
  const reader = new RecordReader(new MemorySource(bytes), ({ code }) => codes.push(code));
  const records: Buffer[] = [];
  for (let record = reader.next(); record; record = reader.next()) records.push(Buffer.from(record));
  return { records, codes, end: reader.end! };
}

/** Returns a record without zero bytes, so that only unwritten sectors are zero. */
const record = (size: number, seed: number): Buffer => {
  const bytes = Buffer.alloc(size);
  for (let i = 0; i < size; i++) bytes[i] = 1 + ((i * 31 + seed * 7 + (i >> 8)) % 255);
  return bytes;
};
const SMALL = [40, 0, 300, 1, 700, 90].map(record);
/** Record sizes that end at, just before and just after the last header that fits in a block. */
const LARGE = [LOG_BLOCK_SIZE - 7, LOG_BLOCK_SIZE - 14, 5, LOG_BLOCK_SIZE - 10 - 12, 3, 100_000, 20].map(
  record,
);

const isStartOf = (some: readonly Buffer[], all: readonly Buffer[]): boolean =>
  some.every((bytes, index) => bytes.equals(all[index]!));

test('reads records, including records that cross blocks', () => {
  for (const records of [[], SMALL, LARGE]) {
    const bytes = logOf(records);
    assert.deepEqual(read(bytes), { records, codes: [], end: { verdict: 'end', offset: bytes.length } });
  }
});

test('returns all records before a truncation without reporting damage', () => {
  const bytes = logOf(SMALL);
  for (let size = 0; size < bytes.length; size++) {
    const { records, codes, end } = read(bytes.subarray(0, size));
    assert.deepEqual(codes, [], `${size} bytes`);
    assert.ok(isStartOf(records, SMALL) && records.length < SMALL.length);
    assert.equal(end.verdict === 'end', end.offset === size);
  }
  const large = logOf(LARGE);
  for (let size = 0; size < large.length; size += 997) {
    const { records, codes } = read(large.subarray(0, size));
    assert.deepEqual(codes, [], `${size} bytes`);
    assert.ok(isStartOf(records, LARGE) && records.length < LARGE.length);
  }
});

test('treats any number of unwritten sectors at the end as torn, not damaged', () => {
  const bytes = logOf(SMALL);
  for (const more of [0, 1, 4096, 3 * LOG_BLOCK_SIZE]) {
    for (let size = 512; size < bytes.length; size += 512) {
      const twin = Buffer.alloc(bytes.length + more);
      bytes.copy(twin, 0, 0, size);
      const { records, codes, end } = read(twin);
      assert.deepEqual(codes, [], `${size} bytes and ${more} zeros`);
      assert.ok(isStartOf(records, SMALL) && records.length < SMALL.length);
      assert.equal(end.verdict, 'torn');
    }
  }
});

test('detects a flipped bit and loses at most one record', () => {
  const bytes = logOf(SMALL);
  for (let bit = 0; bit < bytes.length * 8; bit += 3) {
    const twin = Buffer.from(bytes);
    twin[bit >> 3]! ^= 1 << (bit & 7);
    const { records, codes } = read(twin);
    assert.notDeepEqual(codes, [], `bit ${bit}`);
    const lost = SMALL.filter((one) => !records.some((other) => other.equals(one)));
    assert.ok(
      lost.length <= 1 && records.length >= SMALL.length - 1,
      `bit ${bit} costs ${lost.length} records`,
    );
  }
});

test('reports damage in a long log once and loses only that record', () => {
  const bytes = logOf(LARGE);
  for (let at = 0; at < bytes.length; at += 1009) {
    const twin = Buffer.from(bytes);
    twin[at]! ^= 0x10;
    const { records, codes } = read(twin);
    assert.equal(codes.length, 1, `byte ${at}: ${codes.join()}`);
    assert.ok(
      records.length >= LARGE.length - 1,
      `byte ${at} costs ${LARGE.length - records.length} records`,
    );
  }
});

test('reports zeros in the middle as damage', () => {
  const bytes = logOf(LARGE);
  bytes.fill(0, LOG_BLOCK_SIZE * 2, LOG_BLOCK_SIZE * 3);
  const { records, codes } = read(bytes);
  assert.notDeepEqual(codes, []);
  assert.ok(records.some((one) => one.equals(LARGE.at(-1)!)));
});

test('reads a hostile log in linear time', () => {
  const small = logOf([Buffer.alloc(0)]);
  const broken = Buffer.from(small);
  broken[0]! ^= 1;
  const patterns = [
    Buffer.of(1),
    Buffer.of(0, 0, 0, 0, 0, 0, 1),
    Buffer.of(1, 64),
    Buffer.of(9, 9, 9, 9, 0, 60, 2),
    // Each intact record follows damaged ones, which forces a search.
    Buffer.concat([small, broken, broken]),
  ];
  for (const pattern of patterns) {
    const began = cpuMs();
    const { codes } = read(Buffer.alloc(1 << 18, pattern));
    assert.ok(codes.length > 0 && codes.length <= (1 << 18) / 7);
    if (isFull) assert.ok(cpuMs() - began < 10_000, pattern.toString('hex'));
  }
});
