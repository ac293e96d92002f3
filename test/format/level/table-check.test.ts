import assert from 'node:assert/strict';
import test from 'node:test';
import { MemorySource } from '../../../src/base/fs/source.ts';
import { TableCheck } from '../../../src/format/level/table-check.ts';
import { type Table, TableRun } from '../../../src/format/level/table.ts';
import { type RowSpec, tableOf } from '../../support/level-spec.ts';

const ROWS: RowSpec[] = Array.from({ length: 30 }, (_, index) => ({
  key: `key/${String(index >> 1).padStart(3, '0')}`,
  sequence: 1000 - index,
  // A deletion and the older version of its key.
  ...(index % 6 === 0 ? {} : { value: `${index} `.repeat(index % 9) }),
}));

interface Outcome {
  codes: string[];
  rows: string[];
  checkedBytes: number;
}

function examine(table: Table): Outcome {
  const codes: string[] = [];
  const check = new TableCheck(table, ({ code }) => codes.push(code));
  for (const _ of check.run());
  const rows: string[] = [];
  const run = new TableRun([table], () => {});
  for (let more = run.seek(undefined); more; more = run.next()) {
    const { keyBytes, keyEnd, sequence, isDeletion, valueBytes, valueStart, valueEnd } = run.row;
    const value = isDeletion ? undefined : Buffer.from(valueBytes.subarray(valueStart, valueEnd)).toString();
    rows.push(`${Buffer.from(keyBytes.subarray(0, keyEnd)).toString()}@${sequence}=${value}`);
  }
  return { codes, rows, checkedBytes: check.checkedBytes };
}

const GOOD = tableOf(ROWS);
const EXPECTED = ROWS.map(({ key, sequence, value }) => `${key}@${sequence}=${value}`);

test('an intact table has no findings, and every byte is checked', () => {
  assert.deepEqual(examine(GOOD), { codes: [], rows: EXPECTED, checkedBytes: GOOD.sizeBytes });
  assert.deepEqual(examine(tableOf(ROWS.slice(0, 1))).codes, []);
});

test('a flipped bit in a table is detected or harmless', () => {
  let harmless = 0;
  for (let bit = 0; bit < GOOD.bytes.length * 8; bit += 3) {
    const twin = Buffer.from(GOOD.bytes);
    twin[bit >> 3]! ^= 1 << (bit & 7);
    const { codes, rows } = examine({ ...GOOD, source: new MemorySource(twin) });
    if (codes.length > 0) continue;
    assert.deepEqual(rows, EXPECTED, `bit ${bit}`);
    harmless++;
  }
  // A varint may be longer than necessary.
  assert.ok(harmless <= 2, `${harmless} bits`);
});

test('reports a table truncated at any offset', () => {
  for (let size = 0; size < GOOD.bytes.length; size++) {
    const { codes } = examine({ ...GOOD, source: new MemorySource(GOOD.bytes.subarray(0, size)) });
    assert.notDeepEqual(codes, [], `${size} bytes`);
  }
});

test('reports unsorted rows and keys that contradict the manifest or the index', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((key, index) => ({ key, sequence: index + 1, value: key })) as [
    RowSpec,
    RowSpec,
    RowSpec,
  ];
  assert.deepEqual(examine(tableOf([a, c, b])).codes, ['level.order']);
  assert.deepEqual(examine(tableOf([a, b, { ...b, sequence: 9 }])).codes, ['level.order']);
  assert.deepEqual(examine(tableOf([b, a], { rowsPerBlock: 1 })).codes, ['level.order']);
  const { stored } = tableOf([b]);
  assert.deepEqual(examine({ ...tableOf([a, b]), stored }).codes, ['level.table.range']);
  assert.deepEqual(examine({ ...tableOf([b, c]), stored }).codes, ['level.table.range']);
});

test('seeks to the first key at or after the target in every block', () => {
  const table = tableOf(ROWS, { rowsPerBlock: 7 });
  for (let index = 0; index < 30; index += 2) {
    for (const key of [ROWS[index]!.key, ROWS[index]!.key.slice(0, -1)]) {
      const run = new TableRun([table], assert.fail);
      const expected = ROWS.find((row) => row.key >= key)!;
      assert.ok(run.seek(Buffer.from(key)));
      assert.equal(run.row.sequence, expected.sequence);
    }
  }
  assert.equal(new TableRun([table], assert.fail).seek(Buffer.from('l')), false);
});

test('does not reread a block that the index lists repeatedly', () => {
  const run = new TableRun([tableOf(ROWS, { indexRepeats: 500 })], () => {});
  let count = 0;
  for (let more = run.seek(undefined); more; more = run.next()) count++;
  assert.equal(count, ROWS.length);
});
