import assert from 'node:assert/strict';
import fs, { readdirSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { onDispose } from '../../src/base/closing.ts';
import { MemorySource } from '../../src/base/fs/source.ts';
import { Pacer } from '../../src/base/work/pacer.ts';
import type { Finding } from '../../src/errors.ts';
import { BulkWriter } from '../../src/format/bolt/bulk.ts';
import { BoltFile } from '../../src/format/bolt/file.ts';
import { LevelDirectory } from '../../src/format/level/directory.ts';
import { encodeBucket, encodeRow, type LevelRow } from '../../src/format/level/rows.ts';
import { BoltView } from '../../src/store/backend/bolt-view.ts';
import { bucketsOf, rowCountOf } from '../../src/store/backend/level-files.ts';
import { copyLevelRows, levelDryRun, LevelRowWriter, levelTarget } from '../../src/store/level-copy.ts';
import { boltSource, readBack, rewrite, type RewriteResult } from '../../src/store/rewrite.ts';
import { withVariables } from '../support/command.ts';
import { hastyDisk } from '../support/faulty-disk.ts';
import { type RowSpec, tableOf, writeDatabase } from '../support/level-spec.ts';
import { NEEDS_LEVELDB } from '../support/needs.ts';
import { scratch } from '../support/scratch.ts';

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

const ROWS = [
  encodeBucket('alarm'),
  ...['a', 'b\0', 'b\0c'].map((key) => encodeRow('key', Buffer.from(key), Buffer.alloc(9000, key))),
  encodeBucket('keys'),
  encodeRow('keys', Buffer.from('a'), new Uint8Array()),
].map(({ key, value }, index): RowSpec => ({ key: latin1(key), value: latin1(value), sequence: index + 1 }));

interface Copied extends RewriteResult {
  source: MemorySource;
}

async function copy(
  path: string,
  rows: readonly RowSpec[],
  report?: (finding: Finding) => void,
): Promise<Copied> {
  writeDatabase(path, { tables: [tableOf(rows)], batches: [], sequence: rows.length });
  const level = LevelDirectory.open(path);
  const bytes = Buffer.alloc(1 << 20);
  try {
    const output = { write: (part: Uint8Array, at: number): void => bytes.set(part, at) };
    const writer = new BulkWriter(output, { pageSize: 4096 });
    const copied = await copyLevelRows(level, writer, { pacer: new Pacer(), report });
    const result = { ...copied, ...writer.finish({ txid: 2n }) };
    return { ...result, source: new MemorySource(bytes.subarray(0, result.sizeBytes)) };
  } finally {
    level.close();
  }
}

test('copies every bucket and row in order, including empty buckets', async (t) => {
  const { source, hash, recordCount } = await copy(join(scratch(t), 'db'), ROWS);
  const bolt = new BoltFile(source);
  const view = new BoltView(source);
  const found = bolt
    .buckets()
    .map(({ label }) => [label, ...Array.from(view.scan(label), ({ key }) => latin1(key))]);
  assert.deepEqual(found, [['alarm'], ['key', 'a', 'b\0', 'b\0c'], ['keys', 'a']]);
  assert.equal(latin1(view.get('key', Buffer.from('b\0'))!), latin1(Buffer.alloc(9000, 'b\0')));
  assert.deepEqual(await readBack(source, new Pacer()), { hash, recordCount });
  assert.equal(recordCount, 4);
});

test('throws on a row with a wrong checksum, or reports and skips it', async (t) => {
  const directory = scratch(t);
  const damaged = ROWS.map((row, index) => (index === 2 ? { ...row, value: `${row.value!}x` } : row));
  await assert.rejects(copy(join(directory, 'strict'), damaged), { code: 'level.row.checksum' });
  const findings: Finding[] = [];
  const { recordCount } = await copy(join(directory, 'db'), damaged, (finding) => findings.push(finding));
  assert.equal(recordCount, 3);
  assert.deepEqual(
    findings.map(({ code, severity }) => [code, severity]),
    [['level.row.checksum', 'lossy']],
  );
});

test('throws on or reports a missing row in a counted bucket', async (t) => {
  const directory = scratch(t);
  const { key, value } = encodeBucket('key', 4);
  const counted = ROWS.toSpliced(1, 0, { key: latin1(key), value: latin1(value), sequence: 1 });
  await assert.rejects(copy(join(directory, 'strict'), counted), { code: 'level.row.missing' });
  const codes: string[] = [];
  await copy(join(directory, 'db'), counted, ({ code }) => codes.push(code));
  assert.deepEqual(codes, ['level.row.missing']);
});

test('stores the row counts of the large buckets in a new LevelDB', NEEDS_LEVELDB, async (t) => {
  const path = scratch(t);
  const { source } = await copy(join(scratch(t), 'db'), ROWS);
  await rewrite(boltSource(new BoltFile(source)), undefined, levelTarget(hastyDisk(), path), new Pacer());
  const level = LevelDirectory.open(path);
  assert.deepEqual(bucketsOf(level), ['alarm', 'key', 'keys']);
  assert.deepEqual(
    bucketsOf(level).map((name) => rowCountOf(level, name)),
    [undefined, 3, undefined],
  );
  level.close();
});

test('stores a row count of zero for an empty large bucket', () => {
  const rows: LevelRow[] = [];
  const writer = new LevelRowWriter({ add: (row) => rows.push(row) });
  writer.beginBucket(Buffer.from('lease'), 0n);
  writer.endBucket();
  assert.deepEqual(rows, [encodeBucket('lease', 0)]);
});

test('rejects buckets that LevelDB cannot represent', () => {
  const writer = new LevelRowWriter({ add() {} });
  for (const [name, sequence] of [
    ['a\0b', 0n],
    ['a', 1n],
  ] as const)
    assert.throws(() => writer.beginBucket(Buffer.from(name), sequence), { code: 'bolt.bucket' });
});

test('needs temporary space also for a dry run, and leaves no file there', NEEDS_LEVELDB, async (t) => {
  const { source } = await copy(join(scratch(t), 'db'), ROWS);
  const temporary = scratch(t);
  using _ = withVariables({ TMPDIR: temporary });
  const dryRun = () => rewrite(boltSource(new BoltFile(source)), undefined, levelDryRun(), new Pacer());
  assert.ok((await dryRun()).sizeBytes > 0);
  assert.deepEqual(readdirSync(temporary), []);

  const statfs = t.mock.method(fs, 'statfsSync', () => ({ bavail: 1e6, bsize: 1 }));
  syncBuiltinESMExports();
  using _restore = onDispose(() => {
    statfs.mock.restore();
    syncBuiltinESMExports();
  });
  await assert.rejects(dryRun(), { code: 'io.no-space', message: /1(\.0)? MB are free/, hint: /TMPDIR/ });
  assert.deepEqual(readdirSync(temporary), []);
});
