import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import test from 'node:test';
import { onAsyncDispose } from '../../../src/base/closing.ts';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import type { Finding } from '../../../src/errors.ts';
import {
  type BuiltLevel,
  copyBuiltLevel,
  LevelBulkWriter,
  writeCurrent,
} from '../../../src/format/level/bulk.ts';
import { LevelDirectory } from '../../../src/format/level/directory.ts';
import { parseLevelName } from '../../../src/format/level/layout.ts';
import type { LevelRow } from '../../../src/format/level/rows.ts';
import { hastyDisk } from '../../support/faulty-disk.ts';
import { type LevelWriter, openWriter } from '../../support/level-writer.ts';
import { NEEDS_LEVELDB } from '../../support/needs.ts';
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

/** Copies a new database into `path`, without CURRENT. */
async function build(path: string, count: number, firstNumber?: number): Promise<BuiltLevel> {
  const writer = await LevelBulkWriter.open(firstNumber);
  await using _ = onAsyncDispose(() => writer.close());
  let doneCount = 0;
  for (const row of rows(count)) {
    writer.add(row);
    if (++doneCount % 500 === 0) await writer.drain();
  }
  const built = await writer.finish();
  await copyBuiltLevel(built, { disk: hastyDisk(), path, pacer: new Pacer() });
  return built;
}

async function create(path: string, count: number): Promise<void> {
  writeCurrent(hastyDisk(), path, await build(path, count));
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

test('LevelDB reads every row and can write to the directory', NEEDS_LEVELDB, async (t) => {
  const path = scratch(t);
  await create(path, 10_000);
  assert.ok(readdirSync(path).filter((name) => name.endsWith('.ldb')).length > 1);
  await assertHolds(path, 10_000);
  const level = await openWriter(path);
  for (const { key, value } of rows(10_000))
    assert.ok(Buffer.from(value).equals(level.getSync(Buffer.from(key))!));
  await level.put(Buffer.from('key/00000001'), Buffer.from('new'));
  await level.close();
  const again = LevelDirectory.open(path);
  assert.equal(Buffer.from(again.get(Buffer.from('key/00000001'))!).toString(), 'new');
  again.close();
});

test('writes an empty database if there are no rows', NEEDS_LEVELDB, async (t) => {
  const path = scratch(t);
  await create(path, 0);
  await assertHolds(path, 0);
});

test('does not affect an existing database until CURRENT is replaced', NEEDS_LEVELDB, async (t) => {
  const path = scratch(t);
  await create(path, 300);
  const { current, names } = await build(path, 200, 100);
  for (const name of names) assert.ok(parseLevelName(name).number >= 100, name);
  await assertHolds(path, 300);
  const disk = realDisk();
  const fd = disk.openForUpdate(`${path}/CURRENT`);
  disk.write(fd, current, 0);
  disk.close(fd);
  await assertHolds(path, 200);
});

test('fails if rows are left in the log, as after a failed compaction', NEEDS_LEVELDB, async (t) => {
  const other = await openWriter(scratch(t));
  await other.close();
  t.mock.method(Object.getPrototypeOf(other) as LevelWriter, 'compactRange', async () => {});
  const path = scratch(t);
  await assert.rejects(build(path, 10), { code: 'io.failed', message: /did not write its last table/ });
  assert.deepEqual(readdirSync(path), []);
});
