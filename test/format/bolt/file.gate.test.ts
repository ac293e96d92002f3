import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { MemorySource, openFile, type Source } from '../../../src/base/fs/source.ts';
import { labelWhere } from '../../../src/errors.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { CLAIM } from '../../../src/format/bolt/reachable-pages.ts';
import { boltFile, type BoltReading, latin1, readBolt } from '../../support/bolt-spec.ts';
import { fixture, readFixture, unpacked, VERSIONS } from '../../support/fixtures.ts';
import { unchanged } from '../../support/unchanged.ts';

const bytes = (text: string): Uint8Array => Buffer.from(text);

/** Files written by bbolt, by their name in `bbolt-handmade.txt`. */
const HANDMADE = {
  init: fixture('bbolt/init.db'),
  'init-nofl': fixture('bbolt/init-nofl.db'),
  nested: fixture('bbolt/nested.db'),
  smallfl: unpacked('bbolt/smallfl.db.gz', 'smallfl.db'),
  bigfl: unpacked('bbolt/bigfl-0xffff.db.gz', 'bigfl-0xffff.db'),
  ps1024: unpacked('bbolt/ps1024.db.gz', 'ps1024.db'),
  ps2048: unpacked('bbolt/ps2048.db.gz', 'ps2048.db'),
  ps8192: unpacked('bbolt/ps8192.db.gz', 'ps8192.db'),
  ps16384: unpacked('bbolt/ps16384.db.gz', 'ps16384.db'),
  ps65536: unpacked('bbolt/ps65536.db.gz', 'ps65536.db'),
};
const SNAPSHOTS = VERSIONS.map((version) => [`snap-${version}`, fixture(`snap/snap-${version}.db`)] as const);

async function reading<T>(path: string, use: (read: BoltReading) => T): Promise<T> {
  return unchanged(path, () => {
    const source = openFile(path);
    try {
      return use(readBolt(source));
    } finally {
      source.close();
    }
  });
}

/** Returns the recorded output of `bbolt stats` and `bbolt pages`. */
function expectedOf(name: string): { branch: number; leaf: number; leafOverflow: number; keys: number } {
  const text = name.startsWith('snap-')
    ? readFixture(`expected/bbolt-stats-${name}.txt`).toString()
    : readFixture('expected/bbolt-handmade.txt')
        .toString()
        .split('== ')
        .find((part) => part.startsWith(`${name}\n`))!;
  const number = (label: string): number => Number(new RegExp(`${label}: (\\d+)`).exec(text)![1]);
  return {
    branch: number('logical branch pages'),
    leaf: number('logical leaf pages'),
    leafOverflow: number('leaf overflow pages'),
    keys: number('keys/value pairs'),
  };
}

for (const [name, path] of [...Object.entries(HANDMADE), ...SNAPSHOTS]) {
  test(`${name}: has no findings and the same page counts as in bbolt`, async () => {
    const expected = expectedOf(name);
    await reading(path, ({ file, findings, buckets }) => {
      assert.deepEqual(findings, []);
      const { claims, live } = file;
      assert.equal(claims.count(CLAIM.branch), expected.branch);
      // bbolt's statistics exclude the leaf of the root bucket.
      assert.equal(claims.count(CLAIM.leaf), expected.leaf + 1);
      const freelistPages =
        live.freelist === undefined ? 0 : claims.count(CLAIM.overflow) - expected.leafOverflow;
      assert.equal(claims.count(CLAIM.overflow) - freelistPages, expected.leafOverflow);
      assert.equal(freelistPages, name === 'bigfl' ? 619 : 0);
      assert.equal(countPairs(buckets), expected.keys);
    });
  });
}

/** Counts pairs like bbolt, where a bucket counts as a pair of its parent. */
function countPairs(buckets: BoltReading['buckets']): number {
  let count = 0;
  for (const bucket of buckets.values())
    count += bucket.pairs.size + bucket.buckets.size + countPairs(bucket.buckets);
  return count;
}

for (const pageSize of [1024, 2048, 8192, 16384, 65536] as const) {
  test(`page size ${pageSize}: finds every pair by walking and by lookup`, async () => {
    await reading(HANDMADE[`ps${pageSize}`], ({ file, buckets }) => {
      assert.equal(file.live.pageSize, pageSize);
      const value = '\0'.repeat(50);
      const expected = Array.from({ length: 300 }, (_, i) => [`k${String(i).padStart(4, '0')}`, value]);
      assert.deepEqual([...buckets.get('b')!.pairs], expected);
      const bucket = file.bucket('b')!;
      for (const [key] of expected) assert.equal(latin1(file.get(bucket, bytes(key!))!), value);
      for (const absent of ['', 'a', 'k', 'k0000a', 'k01505', 'z']) {
        assert.equal(file.get(bucket, bytes(absent)), undefined);
      }
    });
  });
}

test('reads nested buckets, sequences, overflow and buckets at the inline limit', async () => {
  await reading(HANDMADE.nested, ({ file, buckets }) => {
    assert.deepEqual([...buckets.keys()], ['big', 'emptyb', 'in1024', 'in1025', 'outer']);
    const outer = buckets.get('outer')!;
    assert.equal(outer.sequence, 42n);
    assert.deepEqual(
      [...outer.pairs],
      [
        ['empty', ''],
        ['plain', 'v'],
      ],
    );
    const inner = outer.buckets.get('inner')!;
    assert.equal(inner.sequence, 7n);
    assert.deepEqual([...inner.pairs], [['x', 'y']]);
    assert.deepEqual([...inner.buckets.get('deep')!.pairs], [['d', 'e']]);
    assert.equal(buckets.get('big')!.pairs.get('ov'), '\0'.repeat(10000));
    assert.equal(buckets.get('emptyb')!.pairs.size, 0);
    assert.ok(file.bucket('in1024')!.inline);
    assert.equal(file.bucket('in1025')!.inline, undefined);
    assert.equal(latin1(file.get(file.bucket('in1024')!, bytes('k'))!), '\0'.repeat(1024 - 33));
  });
});

for (const [name, path] of SNAPSHOTS) {
  test(`${name}: reads the same pairs as an independent reader`, async () => {
    const expected = JSON.parse(readFixture(`expected/buckets-${name}.json`).toString()) as {
      meta: { txid: number; hwm: number; root: number };
      buckets: Record<string, Array<[string, string]>>;
    };
    await reading(path, ({ file, buckets }) => {
      const { txid, highWaterMark, root } = file.live;
      assert.deepEqual({ txid: Number(txid), hwm: highWaterMark, root }, expected.meta);
      assert.equal(file.sizeBytes, readFileSync(path).length - 32);
      const hex = (text: string): string => Buffer.from(text, 'latin1').toString('hex');
      const found = [...buckets].map(([label, { pairs }]) => [
        label,
        [...pairs].map((pair) => pair.map(hex)),
      ]);
      assert.deepEqual(Object.fromEntries(found), expected.buckets);
    });
  });
}

/** Returns the codes reported by a full check of `source`. */
function codesIn(source: Source): string[] {
  return readBolt(source).findings.map(({ code }) => code);
}

test('reports a plain key in the root bucket and an invalid bucket header', () => {
  const root = [['plain', 'v'], { bucket: 'short', root: 0 }, { bucket: 'sound', inline: [] }] as const;
  const content = boltFile({ root: 2, pages: { 2: { leaf: root } } });
  assert.deepEqual(codesIn(new MemorySource(content)), ['bolt.bucket', 'bolt.bucket']);
  assert.throws(() => new BoltFile(new MemorySource(content)).buckets(), { code: 'bolt.bucket' });
});

test('reports an inline page with an invalid header', () => {
  const inline = boltFile({ root: 2, pages: { 2: { leaf: [{ bucket: 'b', inline: [['k', 'v']] }] } } });
  // Skips the page header, the element, the name and the bucket header.
  const at = 2 * 1024 + 16 + 16 + 1 + 16;
  for (const [offset, value] of [
    [0, 9],
    [8, 1],
    [10, 2],
    [12, 1],
  ] as const) {
    const damaged = inline.slice();
    damaged[at + offset] = value;
    assert.equal(codesIn(new MemorySource(damaged)).length, 1, `byte ${offset}`);
  }
});

test('reports pages beyond the file without allocating for a huge high-water mark', () => {
  const pages = { 2: { leaf: [{ bucket: 'b', root: 4_000_000_000 }] } };
  const content = boltFile({ root: 2, highWaterMark: 3, pages, metas: [{}, { highWaterMark: 2 ** 40 }] });
  const { findings, file } = readBolt(new MemorySource(content));
  assert.deepEqual(
    findings.map(({ code, where }) => [code, labelWhere(where).unit]),
    [['bolt.page.bounds', 'page 4000000000']],
  );
  assert.ok(file.claims.highWaterMark < 10);
});

test('a lookup fails on a cycle or an unusable page', () => {
  const branch = (child: number): Uint8Array =>
    boltFile({
      root: 2,
      pages: { 2: { leaf: [{ bucket: 'b', root: 3 }] }, 3: { branch: [['a', child]] }, 4: { freelist: [] } },
    });
  for (const child of [3, 4]) {
    const file = new BoltFile(new MemorySource(branch(child)));
    assert.throws(() => file.get(file.bucket('b')!, bytes('a')), { code: 'bolt.page.flags' });
  }
});
