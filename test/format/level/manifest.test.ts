import assert from 'node:assert/strict';
import test from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { UnsupportedError } from '../../../src/errors.ts';
import { readLevelManifest, type LevelVersion } from '../../../src/format/level/manifest.ts';
import * as fc from '../../support/fast-check.ts';
import { editsOf, logOf, tableOf } from '../../support/level-spec.ts';

const TABLE = tableOf([{ key: 'a', sequence: 1, value: 'one' }]);

function read(edits: readonly Uint8Array[]): { version: LevelVersion; codes: string[] } {
  const codes: string[] = [];
  const version = readLevelManifest(new MemorySource(logOf(edits)), ({ code }) => codes.push(code));
  return { version, codes };
}

test('edits add, move and remove tables', () => {
  const edits = editsOf({ tables: [TABLE], sequence: 7 });
  const { version, codes } = read(edits);
  assert.deepEqual([codes, version.isWhole], [[], true]);
  assert.deepEqual([version.logNumber, version.sequence, version.nextFileNumber], [9, 7, 10]);
  const { level, sizeBytes, smallest, largest } = version.tables.get(5)!;
  assert.deepEqual(
    [level, sizeBytes, smallest, largest],
    [1, TABLE.sizeBytes, Uint8Array.of(97), Uint8Array.of(97)],
  );
  const [moved] = editsOf({ tables: [{ ...TABLE, level: 2 }], sequence: 7 });
  const move = Buffer.concat([Buffer.of(6, 1, 5), moved!]);
  assert.equal(read([...edits, move]).version.tables.get(5)!.level, 2);
  assert.equal(read([...edits, Buffer.of(6, 1, 5)]).version.tables.size, 0);
});

test('reports a malformed edit with a valid checksum', async () => {
  const good = editsOf({ tables: [TABLE], sequence: 7 });
  for (const nonsense of [
    Buffer.of(8, 1),
    Buffer.of(7, 9),
    Buffer.of(2),
    Buffer.of(1, 200),
    Buffer.of(7, 0, 1, 1, 1, 1),
  ]) {
    const { codes, version } = read([...good, nonsense]);
    assert.deepEqual([codes, version.isWhole], [['level.manifest'], false]);
  }
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 12 }), (nonsense) => {
      try {
        const { codes, version } = read([...good, nonsense]);
        assert.equal(codes.length === 0, version.isWhole);
      } catch (error) {
        // Random bytes can form a valid edit that names an unknown comparator.
        if (!(error instanceof UnsupportedError && error.code === 'level.comparator')) throw error;
      }
    }),
  );
});
