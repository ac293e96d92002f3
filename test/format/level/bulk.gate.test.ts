import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import test from 'node:test';
import { realDisk } from '../../../src/bytes/disk/disk.ts';
import { Pacer } from '../../../src/bytes/work/pacer.ts';
import type { Finding } from '../../../src/errors.ts';
import { LevelBulkWriter } from '../../../src/format/level/bulk.ts';
import { LevelDirectory } from '../../../src/format/level/directory.ts';
import type { LevelRow } from '../../../src/format/level/rows.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { NEEDS_LEVELDB, openWriter } from '../../support/level-writer.ts';
import { scratch } from '../../support/scratch.ts';

/** Incompressible bytes. */
const NOISE = createHash('shake256', { outputLength: 300_000 }).digest();

/** Rows of all sizes. */
function* rows(count: number): Generator<LevelRow> {
  for (let i = 0; i < count; i++) {
    const value = i % 150 === 0 ? Buffer.from(NOISE) : Buffer.alloc((i * 31) % 900, `value ${i} `);
    value.write(String(i));
    yield { key: Buffer.from(`key/${String(i).padStart(8, '0')}`), value };
  }
}

async function build(path: string, count: number, firstNumber?: number): Promise<LevelBulkWriter> {
  const writer = new LevelBulkWriter(hastyDisk(), path, firstNumber);
  for (const row of rows(count)) writer.add(row);
  return writer;
}

async function assertHolds(path: string, count: number): Promise<void> {
  const directory = LevelDirectory.open(path);
  const findings: Finding[] = [];
  await directory.check((finding) => findings.push(finding), new Pacer());
  assert.deepEqual(findings, []);
  const expected = rows(count);
  for (const { key, value } of directory.entries()) {
    const row = expected.next().value!;
    assert.ok(
      Buffer.from(row.key).equals(key) && Buffer.from(row.value).equals(value),
      Buffer.from(key).toString(),
    );
  }
  assert.equal(expected.next().done, true);
  directory.close();
}

test(
  'LevelDB reads every row, has nothing to compact, and can write to the directory',
  NEEDS_LEVELDB,
  async (t) => {
    const path = scratch(t);
    const writer = await build(path, 10_000);
    await writer.finishNew();
    assert.ok(readdirSync(path).filter((name) => name.endsWith('.ldb')).length > 1);
    await assertHolds(path, 10_000);
    const level = await openWriter(path);
    for (const { key, value } of rows(10_000))
      assert.ok(Buffer.from(value).equals(level.getSync(Buffer.from(key))!));
    const stats = level.getProperty('leveldb.stats');
    assert.match(stats, /^ +[1-6] +\d+ +\d+ +0 +0 +0$/m, stats);
    await level.put(Buffer.from('key/00000001'), Buffer.from('new'));
    await level.close();
    const again = LevelDirectory.open(path);
    assert.equal(Buffer.from(again.get(Buffer.from('key/00000001'))!).toString(), 'new');
    again.close();
  },
);

test('writes an empty database if there are no rows', async (t) => {
  const path = scratch(t);
  await new LevelBulkWriter(realDisk(), path).finishNew();
  await assertHolds(path, 0);
});

test('does not affect an existing database until CURRENT is replaced', async (t) => {
  const path = scratch(t);
  await (await build(path, 300)).finishNew();
  const writer = await build(path, 200, 100);
  const { current } = await writer.finish();
  await assertHolds(path, 300);
  const disk = realDisk();
  const fd = disk.openForUpdate(`${path}/CURRENT`);
  disk.write(fd, current, 0);
  disk.close(fd);
  await assertHolds(path, 200);
});

test('rejects unsorted rows', async (t) => {
  const writer = new LevelBulkWriter(hastyDisk(), scratch(t));
  writer.add({ key: Buffer.from('b'), value: Buffer.from('1') });
  assert.throws(() => writer.add({ key: Buffer.from('b'), value: Buffer.from('2') }), { code: 'unexpected' });
  await writer.abandon();
});
