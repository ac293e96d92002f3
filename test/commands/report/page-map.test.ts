import assert from 'node:assert/strict';
import { test } from 'node:test';
import { layOutGrid, type PageMap } from '../../../src/commands/report/page-map.ts';
import type { SurveyedRun } from '../../../src/inspect/pages/survey.ts';

function mapPages(...runs: readonly (readonly [SurveyedRun['kind'], number])[]): PageMap {
  const list: SurveyedRun[] = [];
  let first = 0;
  for (const [kind, count] of runs) {
    list.push({ first, count, kind });
    first += count;
  }
  return { pageSize: 4096, pageCount: first, counts: new Map(), runs: () => list };
}

test('uses one cell per page if all pages fit', () => {
  const { pagesPerCell, cells } = layOutGrid(mapPages(['meta', 2], ['leaf', 1], ['free', 1]), 4);
  assert.equal(pagesPerCell, 1);
  assert.deepEqual(cells, ['meta', 'meta', 'leaf', 'free']);
});

test('shows the most common kind in a cell, unless it has a problem page', () => {
  const { pagesPerCell, cells } = layOutGrid(
    mapPages(
      ['leaf', 3],
      ['overflow', 1],
      ['free', 3],
      ['leaf', 1],
      ['free', 4],
      ['leaf', 3],
      ['lost', 1],
      ['branch', 1],
    ),
    5,
  );
  assert.equal(pagesPerCell, 4);
  assert.deepEqual(cells, ['leaf', 'mixed', 'free', 'lost', 'branch']);
});

test('fits 250,000 pages in the cell limit', () => {
  const { pagesPerCell, cells } = layOutGrid(mapPages(['meta', 2], ['leaf', 249_997], ['damaged', 1]), 2048);
  assert.equal(pagesPerCell, 128);
  assert.equal(cells.length, Math.ceil(250_000 / 128));
  assert.equal(cells.at(-1), 'damaged');
});
