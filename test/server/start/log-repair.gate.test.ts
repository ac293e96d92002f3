import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { SECTOR_SIZE } from '../../../src/format/wal/layout.ts';
import { listSegments } from '../../../src/format/wal/reader.ts';
import { databaseOf } from '../../support/migration.ts';
import { beginAll, openAt } from '../../support/opened-member.ts';
import { scratch } from '../../support/scratch.ts';

const MARK = 'ACKNOWLEDGED';
const LIMITS = { segmentBytes: 1 << 16 };
const UTF16 = Buffer.from('important text '.repeat(100), 'utf16le');

type Change = (bytes: Buffer, valueAt: number) => void;
const flipBit: Change = (bytes, at) => void (bytes[at]! ^= 1);
const nextSector = (at: number): number => Math.ceil(at / SECTOR_SIZE) * SECTOR_SIZE;

/** Returns a data directory whose last write is only in the WAL, and applies `change` to its segment. */
async function damaged(
  t: TestContext,
  value: Buffer,
  change: Change,
): Promise<{ dataDir: string; path: string; bytes: Buffer }> {
  const dataDir = join(scratch(t), 'data');
  const member = await openAt(dataDir, LIMITS);
  await member.backend.commit();
  const database = readFileSync(databaseOf(dataDir));
  await beginAll(member, [
    { put: { key: Buffer.from('k'), value: Buffer.concat([Buffer.from(MARK), value]) } },
  ])();
  const { path } = listSegments(join(dataDir, 'member', 'wal')).segments.at(-1)!;
  const bytes = readFileSync(path);
  await member.release();
  change(bytes, bytes.indexOf(MARK));
  writeFileSync(path, bytes);
  writeFileSync(databaseOf(dataDir), database);
  return { dataDir, path, bytes };
}

const REFUSED: Array<[title: string, value: Buffer, change: Change]> = [
  ['a flipped bit in UTF-16 text', UTF16, flipBit],
  ['a flipped bit in UTF-16 text shifted by one byte', UTF16.subarray(1), flipBit],
  [
    'a partly zeroed sector',
    UTF16,
    (bytes, at) => bytes.fill(0, nextSector(at) + 8, nextSector(at) + SECTOR_SIZE),
  ],
];
for (const [title, value, change] of REFUSED) {
  test(`bit-flip-in-last-record: refuses ${title} and keeps the segment`, async (t) => {
    const { dataDir, path, bytes } = await damaged(t, value, change);
    await assert.rejects(openAt(dataDir, LIMITS), { code: 'wal.record.crc' });
    assert.deepEqual(readFileSync(path), bytes);
  });
}

test('removes a last record with an all-zero sector and keeps a copy of the segment', async (t) => {
  const { dataDir, path, bytes } = await damaged(t, UTF16, (segment, at) =>
    segment.fill(0, nextSector(at), nextSector(at) + SECTOR_SIZE),
  );
  const member = await openAt(dataDir, LIMITS);
  await member.release();
  assert.ok(member.isRepaired);
  assert.deepEqual(readFileSync(`${path}.broken`), bytes);
});
