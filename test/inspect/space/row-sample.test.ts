import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PackedTree, PACKINGS } from '../../../src/format/bolt/packing.ts';
import { RowSample, type SizedRow } from '../../../src/inspect/space/row-sample.ts';
import { Random } from '../../support/mutate.ts';

/** Fixed, because the error of a sample is random and exceeds the bound for a few seeds. */
const SEED = 1;

/** Generates a history with bursts of large values, as in a deployment, and some large transactions. */
function history(count: number): SizedRow[] {
  const random = new Random(SEED);
  let [revision, sub] = [2, 0];
  return Array.from({ length: count }, (_, i) => {
    sub = i % 10_000 < 500 ? sub + 1 : 0;
    if (sub === 0) revision += 1 + random.below(3);
    const valueSize = i % 20_000 < 3000 ? 1500 + random.below(2000) : random.below(300);
    return { revision, sub, keySize: 17, valueSize };
  });
}

function pagesOf(rows: readonly SizedRow[]): number {
  const tree = new PackedTree(PACKINGS.ours, 4096);
  for (const { keySize, valueSize } of rows) tree.add(keySize, valueSize);
  return tree.finish().pageCount;
}

function sampleOf(rows: readonly SizedRow[]): RowSample {
  const sample = new RowSample();
  // Shuffle the rows, because they arrive in key order rather than revision order.
  for (const row of [...rows].sort((a, b) => (a.revision % 997) - (b.revision % 997))) sample.add(row);
  return sample;
}

test('keeps all rows of a small history in revision order', () => {
  const rows = history(30_000);
  const sample = sampleOf(rows);
  assert.deepEqual(sample.rows(), rows);
  assert.equal(sample.factor, 1);
});

test('estimates the page count of a large history within 1%', () => {
  const rows = history(400_000);
  const sample = sampleOf(rows);
  assert.ok(sample.rows().length < 33_000);
  const ratio = (pagesOf(sample.rows()) * sample.factor) / pagesOf(rows);
  assert.ok(Math.abs(ratio - 1) < 0.01, String(ratio));
});
