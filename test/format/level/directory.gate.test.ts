import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { ascending } from '../../../src/base/bytes/order.ts';
import { CorruptError } from '../../../src/errors.ts';
import { isLevelDirectory } from '../../../src/format/level-current.ts';
import { LevelDirectory } from '../../../src/format/level/directory.ts';
import * as fc from '../../support/fast-check.ts';
import { filesOf, type LevelWriter, openWriter } from '../../support/level-writer.ts';
import { NEEDS_LEVELDB } from '../../support/needs.ts';
import { scratch } from '../../support/scratch.ts';

/** Keys and values as `latin1` strings, which sort like the bytes. */
type Rows = Map<string, string>;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
const bytes = (value: string): Buffer => Buffer.from(value, 'latin1');
const sorted = (rows: Rows): Array<[string, string]> => [...rows].sort(([a], [b]) => ascending(a, b));

function read(path: string, range?: { from?: Uint8Array; to?: Uint8Array }): Array<[string, string]> {
  const directory = LevelDirectory.open(path);
  try {
    return Array.from(directory.entries(range), ({ key, value }) => [text(key), text(value)]);
  } finally {
    directory.close();
  }
}

/** Values differ in their first bytes. Large values make LevelDB write tables. */
const VALUE_SIZES = [0, 1, 30, 400, 9000, 40_000, 1 << 20];
const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', 'ÿ'), minLength: 1, maxLength: 5 });
const change = fc.record({
  key,
  size: fc.option(
    fc.oneof({ weight: 30, arbitrary: fc.constantFrom(...VALUE_SIZES.slice(0, -1)) }, fc.constant(1 << 20)),
  ),
});
const step = fc.oneof(
  { weight: 12, arbitrary: fc.array(change, { minLength: 1, maxLength: 12 }) },
  { weight: 1, arbitrary: fc.constant('reopen' as const) },
  { weight: 1, arbitrary: fc.constant('compact' as const) },
);

async function apply(
  writer: LevelWriter,
  changes: Array<{ key: string; size: number | null }>,
  rows: Rows,
  seed: number,
): Promise<void> {
  const batch = changes.map(({ key: name, size }, index) => {
    const at = bytes(name);
    if (size === null) return { type: 'del' as const, key: at };
    const value = Buffer.alloc(size, `${seed}.${index} `);
    return { type: 'put' as const, key: at, value };
  });
  await writer.batch(batch);
  for (const operation of batch) {
    if (operation.type === 'del') rows.delete(text(operation.key));
    else rows.set(text(operation.key), text(operation.value));
  }
}

test('reads back everything that LevelDB wrote', NEEDS_LEVELDB, async (t) => {
  const root = scratch(t);
  let run = 0;
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 30 }),
      fc.boolean(),
      key,
      key,
      async (steps, compression, a, b) => {
        const path = join(root, String(run++));
        const rows: Rows = new Map();
        const writer = await openWriter(path, { compression });
        for (const [index, action] of steps.entries()) {
          if (action === 'reopen') {
            await writer.close();
            await writer.open();
          } else if (action === 'compact') await writer.compactRange(bytes('\0'), bytes('ÿÿÿÿÿÿ'));
          else await apply(writer, action, rows, index);
        }
        const expected = sorted(rows);
        assert.deepEqual(read(path), expected);
        await writer.close();
        assert.deepEqual(read(path), expected);
        const [from, to] = a < b ? [a, b] : [b, a];
        const inRange = expected.filter(([name]) => name >= from && name < to);
        assert.deepEqual(read(path, { from: bytes(from), to: bytes(to) }), inRange);
        const directory = LevelDirectory.open(path);
        for (const name of [a, b]) {
          const value = directory.get(bytes(name));
          assert.equal(value && text(value), rows.get(name));
        }
        directory.close();
        rmSync(path, { recursive: true });
      },
    ),
    { numRuns: 15 },
  );
});

test(
  'a state stays whole while the same process writes and compacts, and nothing is written to it',
  NEEDS_LEVELDB,
  async (t) => {
    const path = join(scratch(t), 'db');
    const writer = await openWriter(path);
    const keys = Array.from({ length: 40 }, (_, index) =>
      Buffer.from(`key${String(index).padStart(3, '0')}`),
    );
    const put = (round: number): Promise<void> => {
      const value = Buffer.alloc(2000, `${round} `);
      return writer.batch(keys.map((name) => ({ type: 'put' as const, key: name, value })));
    };
    await put(0);
    let isWriting = true;
    const writing = (async () => {
      for (let round = 1; round <= 40; round++) {
        await put(round);
        if (round % 10 === 0) await writer.compactRange(keys[0]!, keys.at(-1)!);
      }
      isWriting = false;
    })();
    const seen = new Set<string>();
    const held = LevelDirectory.open(path);
    const valuesOf = (directory: LevelDirectory): string[] =>
      Array.from(directory.entries(), ({ value }) => text(value.subarray(0, 8)));
    const before = valuesOf(held);
    while (isWriting) {
      const directory = LevelDirectory.open(path);
      const values = valuesOf(directory);
      directory.close();
      // Batches are atomic.
      assert.equal(values.length, keys.length);
      assert.equal(new Set(values).size, 1);
      seen.add(values[0]!);
      await new Promise((resolve) => {
        setImmediate(resolve);
      });
    }
    await writing;
    assert.ok(seen.size > 10, `${seen.size} states were seen`);
    assert.deepEqual(valuesOf(held), before);
    held.close();
    await writer.close();
    const files = filesOf(path);
    assert.equal(read(path).length, keys.length);
    assert.deepEqual(filesOf(path), files);
  },
);

test('rejects a directory that is not a LevelDB, and names a missing file', NEEDS_LEVELDB, async (t) => {
  const root = scratch(t);
  const path = join(root, 'db');
  assert.equal(isLevelDirectory(path), false);
  assert.throws(() => LevelDirectory.open(path), { code: 'level.current' });
  mkdirSync(path);
  assert.equal(isLevelDirectory(path), false);
  writeFileSync(join(path, 'CURRENT'), 'MANIFEST-000001\n');
  assert.equal(isLevelDirectory(path), true);
  assert.throws(() => LevelDirectory.open(path), { code: 'level.file.missing' });
  rmSync(path, { recursive: true });

  const writer = await openWriter(path);
  await writer.put(Buffer.from('a'), Buffer.alloc(100_000));
  await writer.close();
  await writer.open();
  await writer.put(Buffer.from('b'), Buffer.from('2'));
  await writer.close();
  const [table] = [...filesOf(path).keys()].filter((name) => name.endsWith('.ldb'));
  rmSync(join(path, table!));
  assert.throws(
    () => LevelDirectory.open(path),
    (error) =>
      error instanceof CorruptError && error.code === 'level.file.missing' && error.message.includes(table!),
  );
  const codes: string[] = [];
  const directory = LevelDirectory.open(path, { report: ({ code }) => codes.push(code) });
  assert.deepEqual(codes, ['level.file.missing']);
  assert.deepEqual(
    Array.from(directory.entries(), ({ key: name }) => text(name)),
    ['b'],
  );
  directory.close();
});
