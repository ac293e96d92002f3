import assert from 'node:assert/strict';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { Pacer } from '../../../src/base/work/pacer.ts';
import { type Finding, ToolError } from '../../../src/errors.ts';
import { BoltFile } from '../../../src/format/bolt/file.ts';
import { plainContext } from '../../../src/context.ts';
import { type SpaceOptions, measureSpace, type SpaceReport } from '../../../src/inspect/space/measure.ts';
import { sumBytes, type SpaceSums } from '../../../src/inspect/space/rows.ts';
import { defrag } from '../../../src/commands/defrag/defrag.ts';
import { BoltView } from '../../../src/store/backend/bolt-view.ts';
import { Overlay } from '../../../src/store/backend/overlay.ts';
import { MvccStore } from '../../../src/store/mvcc/store.ts';
import { memberOf, unpackSparsely } from '../../check/directories.ts';
import { databaseBases } from '../../fuzz/bases.ts';
import { editOf } from '../../fuzz/edits.ts';
import { generateDatabase } from '../../fuzz/generated-database.ts';
import { buildDatabase, bump, deletion, put } from '../../store/database-builder.ts';
import { fixture, VERSIONS } from '../../support/fixtures.ts';
import { damage, describeEdit, Random, randomFor } from '../../support/mutate.ts';
import { rewriteDatabase } from '../../support/rewrite-database.ts';
import { scratch } from '../../support/scratch.ts';
import { SEED } from '../../support/tier.ts';
import { unchanged } from '../../support/unchanged.ts';

const context = plainContext();
const folder = scratch({ after });

interface Measured extends SpaceReport {
  findings: Finding[];
}

async function measure(input: string | Uint8Array, options: Partial<SpaceOptions> = {}): Promise<Measured> {
  const path = typeof input === 'string' ? input : join(folder, 'test.db');
  if (typeof input !== 'string') writeFileSync(path, input);
  const findings: Finding[] = [];
  const report = (finding: Finding): void => void findings.push(finding);
  const grouping = { by: 'prefix', depth: 2, registryPrefix: '/registry' } as const;
  const space = await measureSpace(path, { grouping, rowsMax: 1000, report, ...options }, context);
  return { ...space, findings };
}

const sum = (items: readonly { bytes: number }[]): number => items.reduce((all, { bytes }) => all + bytes, 0);

/** Asserts that the parts add up to the file size and the rows to the total. */
function assertSums({ parts, sizeBytes, rows, others, total, written }: SpaceReport, size: number): void {
  assert.equal(sizeBytes, size);
  assert.equal(sum(parts), size);
  for (const { what, bytes } of parts) assert.ok(bytes > 0, `${what}: ${bytes}`);
  for (const field of Object.keys(total) as (keyof SpaceSums)[]) {
    const added = rows.reduce((all, row) => all + row[field], others[field]);
    assert.equal(added, total[field], field);
  }
  if (!written) {
    const ofKeys = parts.filter(({ kind }) => kind === undefined);
    assert.equal(sum(ofKeys), sumBytes(total));
  }
}

describe('the parts add up to the file', () => {
  const archives = ['bbolt', 'kubernetes'].flatMap((name) =>
    readdirSync(fixture(name))
      .filter((file) => /\.db(?:\.gz)?$/.test(file))
      .map((file) => `${name}/${file}`),
  );
  const files: Array<[name: string, path: () => string]> = [
    ...VERSIONS.map((version): [string, () => string] => [
      `snap-${version}`,
      () => fixture(`snap/snap-${version}.db`),
    ]),
    ...archives.map((path): [string, () => string] => [
      path,
      () => (path.endsWith('.gz') ? unpackSparsely(path) : fixture(path)),
    ]),
    ['a preallocated one', () => join(memberOf('3.6'), 'snap', 'db')],
    ...['3.4', '3.7'].map((version): [string, () => string] => [
      `restored by ${version}`,
      () => join(unpackSparsely(`restore/restored-3node-by-${version}.tar.gz`), 'member', 'snap', 'db'),
    ]),
    ['bumped', () => join(unpackSparsely('restore/restored-bump1000-by-3.6.tar.gz'), 'member', 'snap', 'db')],
  ];
  for (const [name, pathOf] of files) {
    test(name, async () => {
      const path = pathOf();
      const report = await unchanged(path, () => measure(path));
      assertSums(report, statSync(path).size);
      assert.deepEqual(report.findings, []);
    });
  }

  for (const pageSize of [1024, 4096, 65536]) {
    test(`with ${pageSize}-byte pages and a freelist`, async () => {
      const options = { pageSize, keys: 80, changes: 600, freePages: 5 };
      const bytes = generateDatabase(new Random(SEED), options);
      const report = await measure(bytes);
      assertSums(report, bytes.length);
      const free = report.parts.find(({ what }) => what === 'free pages');
      assert.equal(free?.bytes, 5 * pageSize);
      assert.ok(report.parts.some(({ what }) => what === 'freelist'));
    });
  }

  test('for any damage that leaves the file readable', async () => {
    let counted = 0;
    for (const [index, base] of databaseBases(SEED).entries()) {
      for (let i = 0; i < 5; i++) {
        const edit = editOf(randomFor(SEED, index, i), base);
        const bytes = damage(base.bytes, edit);
        const name = `ETCDKIT_SEED=${SEED} ${base.name} ${describeEdit(edit)}`;
        const report = await measure(bytes).catch((error: unknown) => {
          assert.ok(error instanceof ToolError, `${name}: ${String(error)}`);
        });
        if (!report) continue;
        counted++;
        try {
          assertSums(report, bytes.length);
        } catch (error) {
          throw new Error(name, { cause: error });
        }
      }
    }
    assert.ok(counted > 30, `${counted} could be read`);
  });
});

test('splits usage into live data, history and tombstones for each grouping', async () => {
  const records = [
    put(2, '/a/x/1', { value: 'x'.repeat(100) }),
    put(3, '/a/x/1', { value: 'y'.repeat(200), createRevision: 2, version: 2 }),
    put(4, '/a/y'),
    put(5, '/a/z/1/2'),
    deletion(6, '/a/z/1/2'),
    put(7, 'b'),
    bump(1000),
  ];
  const sizes = records.map(([key, value]) => key.length + value.length);
  const bytes = buildDatabase({ records });
  const { rows, total, parts } = await measure(bytes);
  const row = (name: string, keyCount: number, recordCount: number, ...sums: number[]): object => ({
    name,
    keyCount,
    recordCount,
    liveBytes: sums[0],
    historyBytes: sums[1],
    tombstoneBytes: sums[2],
  });
  assert.deepEqual(rows, [
    row('/a/x/', 1, 2, sizes[1]!, sizes[0]!, 0),
    row('/a/z/', 0, 2, 0, sizes[3]!, sizes[4]!),
    row('/a/', 1, 1, sizes[2]!, 0, 0),
    row('', 1, 1, sizes[5]!, 0, 0),
  ]);
  assert.equal(total.keyCount, 3);
  assert.equal(parts.find(({ what }) => what === 'other records')?.bytes, sizes[6], 'the mark of the bump');

  const names = async (options: Partial<SpaceOptions>): Promise<string[]> =>
    (await measure(bytes, options)).rows.map(({ name }) => name);
  const by = (depth: number): SpaceOptions['grouping'] => ({ by: 'prefix', depth, registryPrefix: '' });
  assert.deepEqual(await names({ grouping: by(1) }), ['/a/', '']);
  for (const depth of [0, 9])
    assert.deepEqual(await names({ grouping: by(depth) }), ['/a/x/', '/a/z/1/', '/a/', '']);
  assert.deepEqual(await names({ grouping: { ...by(0), by: 'revisions' } }), ['2-10', '1']);
  assert.deepEqual(await names({ top: { by: 'size' }, rowsMax: 1 }), ['/a/x/1']);
  const few = await measure(bytes, { rowsMax: 1 });
  assert.equal(few.others.rowCount, 3);
  assertSums(few, bytes.length);
});

test('ranks keys by their writes between two revisions', async () => {
  const path = fixture('snap/snap-3.6.db');
  const top = { by: 'churn', from: 14, to: 17 } as const;
  const report = await measure(path, { top, rowsMax: 2 });
  assertSums(report, statSync(path).size);
  assert.deepEqual(report.written, { from: 14, to: 17 });
  assert.equal(report.total.recordCount, report.rows.length + report.others.rowCount);
  await assert.rejects(measure(path, { top: { by: 'churn', from: 11 } }), {
    code: 'mvcc.compacted',
    hint: /^--from-rev 12 or higher\n.*recover .* --until 11 /,
  });
  await assert.rejects(measure(path, { top: { by: 'churn', to: 20 } }), { code: 'mvcc.future' });
});

describe('the defragmentation forecast', () => {
  /** Returns the size after a real compaction and rewrite. */
  async function sizeAfter(bytes: Uint8Array, compactRevision: number): Promise<number> {
    const pacer = new Pacer();
    const overlay = new Overlay(new BoltView(new MemorySource(bytes)));
    const keys = await MvccStore.open(overlay, pacer);
    keys.compact(compactRevision).finish();
    const bolt = new BoltFile(new MemorySource(bytes));
    return (await rewriteDatabase(bolt, { write() {} }, { edits: overlay.edits(), pacer })).sizeBytes;
  }

  for (const pageSize of [1024, 4096]) {
    test(`is exact for ${pageSize}-byte pages`, async () => {
      const options = { pageSize, keys: 400, changes: 3000, freePages: 40 };
      const bytes = generateDatabase(new Random(SEED), options);
      const { forecast, revision, compactRevision } = await measure(bytes);
      const file = join(folder, 'test.db');
      const { sizeBytes: sizeAfterBytes } = await defrag(
        file,
        { timeout: 0, dryRun: true, inPlace: true },
        context,
      );
      assert.equal(forecast?.defragmented.ours, sizeAfterBytes);
      assert.equal(forecast?.compacted.ours, await sizeAfter(bytes, revision!));
      const middle = Math.floor((revision! + compactRevision!) / 2);
      const before = await measure(bytes, { compactRevision: middle });
      assert.equal(before.forecast?.compacted.ours, await sizeAfter(bytes, middle));
    });
  }

  test('is omitted for a file that defrag refuses', async () => {
    assert.equal((await measure(fixture('bbolt/nested.db'))).forecast, undefined);
  });
});

test('leaves the revision and the compaction unknown if the root of the records is lost', async () => {
  const bytes = Buffer.from(
    buildDatabase({ records: Array.from({ length: 300 }, (_, i) => put(i + 2, `key${i}`)) }),
  );
  const bolt = new BoltFile(new MemorySource(bytes));
  const start = bolt.bucket('key')!.root * bolt.live.pageSize;
  const { revision, compactRevision } = await measure(bytes.fill(0, start, start + bolt.live.pageSize));
  assert.deepEqual([revision, compactRevision], [undefined, undefined]);
});
