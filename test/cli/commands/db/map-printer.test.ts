import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mapText } from '../../../../src/cli/commands/db/map-printer.ts';
import type { PageMap } from '../../../../src/ops/inspect/db/map-cells.ts';

const RUNS = [
  { first: 0, count: 2, kind: 'meta' },
  { first: 2, count: 199_998, kind: 'leaf' },
  { first: 200_000, count: 49_999, kind: 'free' },
  { first: 249_999, count: 1, kind: 'lost' },
] as const;

const MAP: PageMap = {
  pageSize: 4096,
  pageCount: 250_000,
  counts: new Map(RUNS.map(({ kind, count }) => [kind, count])),
  runs: () => RUNS,
};

test('fits all pages on one screen', () => {
  for (const width of [60, 80, 200]) {
    const lines = mapText(MAP, { width, paint: (_colour, text) => text }).split('\n');
    assert.ok(
      lines.every((line) => line.length <= width),
      `${width}`,
    );
    assert.ok(lines.length < 50);
    // A single lost page is visible among 250,000.
    assert.match(lines.join('\n'), /^\? lost {5,} +1 /m);
    assert.match(
      lines.findLast((line) => /^ *\d+ {2}\S/.test(line))!,
      /\?$/,
    );
  }
});

test('colours each run of cells once', () => {
  const text = mapText(MAP, { width: undefined, paint: (colour, part) => `<${colour}>${part}</>` });
  assert.match(text, /<green>L{64}<\/>/);
});
