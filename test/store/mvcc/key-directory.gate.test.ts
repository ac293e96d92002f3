import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { realDisk } from '../../../src/base/fs/disk.ts';
import { ScratchFile } from '../../../src/base/fs/scratch-file.ts';
import { crc32c } from '../../../src/base/hash/crc32c.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import type { BackendView, Pair } from '../../../src/store/backend/backend.ts';
import { KeyDirectory, type KeyEntry } from '../../../src/store/mvcc/key-directory.ts';
import { Random } from '../../support/mutate.ts';
import { SEED } from '../../support/tier.ts';
import { bump, deletion, put } from '../database-builder.ts';

const random = new Random(SEED);

function viewOf(rows: readonly (readonly [Uint8Array, Uint8Array])[]): BackendView {
  return {
    get: () => undefined,
    *scan(): Generator<Pair> {
      for (const [key, value] of rows) yield { key, value };
    },
  };
}

const options = { disk: realDisk(), pacer: new Pacer() };

/** Returns random changes of a few long and short keys, as rows and as expected entries. */
function history(count: number): {
  rows: (readonly [Uint8Array, Uint8Array])[];
  expected: Map<string, KeyEntry>;
} {
  const rows: (readonly [Uint8Array, Uint8Array])[] = [];
  const expected = new Map<string, KeyEntry>();
  for (let main = 2; main < count + 2; main++) {
    const number = random.below(300);
    const key = number % 7 === 0 ? `k${number}`.padEnd(200 + number, '\xff') : `k${number}`;
    const before = expected.get(key);
    const isDeletion = before !== undefined && !before.isDeleted && main % 5 === 0;
    const value = 'x'.repeat(main % 40);
    const isNew = !before || before.isDeleted;
    const createRevision = isNew ? main : before.createRevision;
    const version = isNew ? 1 : before.version + 1;
    const lease = main % 3 === 0 ? 0x7123456789abcdefn : 0n;
    const row = isDeletion ? deletion(main, key) : put(main, key, { value, createRevision, version, lease });
    rows.push(row);
    const size = row[0].length + row[1].length;
    expected.set(key, {
      ...(before ?? { putCount: 0, putBytes: 0, tombstoneCount: 0, tombstoneBytes: 0, valueAt: -1 }),
      key,
      modRevision: main,
      sub: 0,
      isDeleted: isDeletion,
      ...(isDeletion
        ? {
            newestBytes: 0,
            tombstoneCount: before.tombstoneCount + 1,
            tombstoneBytes: before.tombstoneBytes + size,
          }
        : {
            createRevision,
            version,
            lease,
            valueSize: value.length,
            digest: crc32c(Buffer.from(value)),
            newestBytes: size,
            putCount: (before?.putCount ?? 0) + 1,
            putBytes: (before?.putBytes ?? 0) + size,
          }),
    } as KeyEntry);
  }
  return { rows, expected };
}

/** Omits the fields that are meaningless for a deleted key. */
function told(entry: KeyEntry): Partial<KeyEntry> {
  if (!entry.isDeleted) return entry;
  const {
    version: _,
    createRevision: __,
    lease: ___,
    valueSize: ____,
    digest: _____,
    valueAt: ______,
    ...rest
  } = entry;
  return rest;
}

describe('lists keys in byte order with their summaries', () => {
  for (const [name, memoryMax] of [
    ['in memory', undefined],
    ['through a file, in many runs', 1],
  ] as const) {
    test(name, async () => {
      const { rows, expected } = history(memoryMax ? 1500 : 20_000);
      const limits = memoryMax === undefined ? {} : { memoryMax };
      const directory = await KeyDirectory.read(viewOf(rows), { ...options, ...limits, isDigested: true });
      const names = [...expected.keys()].sort();
      for (let pass = 0; pass < 2; pass++) {
        assert.deepEqual(
          [...directory.entries()].map(told),
          names.map((key) => told(expected.get(key)!)),
          'the same each time it is asked',
        );
      }
      assert.equal(directory.revision, rows.length + 1);
      directory.close();
    });
  }
});

describe('starts a listing at any key', () => {
  const names = Array.from({ length: 6000 }, (_, number) => `k${number}`.padEnd(number % 50, '-'));
  const deleted = new Set(names.filter((_, number) => number % 7 === 0));
  const rows = [
    ...names.map((name, number) => put(number + 2, name)),
    ...[...deleted].map((name, number) => deletion(number + 7000, name)),
  ];
  const live = names.filter((name) => !deleted.has(name)).sort();

  for (const [name, memoryMax] of [
    ['in memory', 64 << 20],
    ['through a file', 700_000],
  ] as const) {
    test(name, async (t) => {
      using directory = await KeyDirectory.read(viewOf(rows), { ...options, memoryMax });
      const reads = t.mock.method(ScratchFile.prototype, 'readInto');
      const starts = ['', 'l', ...Array.from({ length: 300 }, () => names[random.below(names.length)]!)];
      for (const from of starts) {
        const to = `${from}1`;
        const entries = directory.live({ from: Buffer.from(from), to: Buffer.from(to) });
        assert.deepEqual(
          Array.from(entries, ({ key }) => key),
          live.filter((key) => key >= from && key < to),
        );
      }
      const readBytes = reads.mock.calls.reduce((sum, call) => sum + call.arguments[1].length, 0);
      assert.equal(readBytes > 0, memoryMax < 1 << 20);
      // The file has about 500 kB.
      assert.ok(readBytes / starts.length < 100_000, `${readBytes} bytes`);
    });
  }
});

test('filters by range, and skips the record of --bump-revision', async () => {
  const rows = [put(2, 'a'), put(3, 'b'), put(4, 'ba'), put(5, 'c'), bump(1000)];
  const range = { from: Buffer.from('b'), to: Buffer.from('c') };
  const directory = await KeyDirectory.read(viewOf(rows), { ...options, range });
  assert.deepEqual(
    [...directory.live()].map(({ key }) => key),
    ['b', 'ba'],
  );
  assert.equal(directory.revision, 1000);
});

test('throws on a malformed record, or reports and skips it', async () => {
  const rows = [put(2, 'a'), [put(3, 'b')[0], Buffer.from([0xff])] as const, put(4, 'c')];
  await assert.rejects(KeyDirectory.read(viewOf(rows), options), { code: 'mvcc.value' });
  const codes: string[] = [];
  const directory = await KeyDirectory.read(viewOf(rows), {
    ...options,
    report: ({ code }) => codes.push(code),
  });
  assert.deepEqual(codes, ['mvcc.value']);
  assert.equal([...directory.live()].length, 2);
});

test('sums the records of keys that are longer than the buffer of a batch', async () => {
  const keys = ['a', 'b'.repeat(10_000), 'c'.repeat(70_000), 'd'];
  const rows = Array.from({ length: 200 }, (_, i) => put(i + 2, keys[i % keys.length]!));
  using directory = await KeyDirectory.read(viewOf(rows), options);
  assert.deepEqual(
    Array.from(directory.entries(), ({ key, putCount, modRevision }) => [key, putCount, modRevision]),
    keys.map((key, i) => [key, 50, 198 + i]),
  );
});
