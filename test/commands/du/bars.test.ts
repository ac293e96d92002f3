import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type BarRow, printBars } from '../../../src/commands/du/bars.ts';
import { displayWidth } from '../../../src/ui/print/table.ts';

const ROWS: BarRow[] = [
  { cells: ['size', 'keys', 'revisions'], name: 'prefix', size: 0 },
  { cells: ['900 kB', '12', '1,234'], name: '/registry/pods/', size: 900 },
  { cells: ['300 kB', '7', '8'], name: '/registry/日本/', size: 300 },
  { cells: ['1 B', '1', '1'], name: '/x/', size: 0.001 },
];

test('prints full rows without bars to a pipe', () => {
  assert.equal(
    printBars(ROWS),
    `    size  keys  revisions  prefix
  900 kB    12      1,234  /registry/pods/
  300 kB     7          8  /registry/日本/
     1 B     1          1  /x/
`,
  );
});

test('draws a bar per row on a terminal', () => {
  assert.equal(
    printBars(ROWS, 60),
    `    size  keys  revisions  prefix
  900 kB    12      1,234  /registry/pods/  ████████████████
  300 kB     7          8  /registry/日本/  █████
     1 B     1          1  /x/
`,
  );
});

test('drops columns and shortens names on a narrow terminal', () => {
  assert.match(printBars(ROWS, 48), /^ {4}size {2}keys {2}prefix\n/);
  const long = [...ROWS, { cells: ['2 B', '1', '1'], name: `/registry/${'x'.repeat(80)}/end`, size: 400 }];
  for (const width of [50, 60, 80, 120, 300]) {
    const lines = printBars(long, width).split('\n');
    assert.ok(Math.max(...lines.map(displayWidth)) <= width, `${width} columns`);
    assert.match(lines[3]!, /1 B .*\/x\/$/);
    assert.match(lines[4]!, /\/registry\/x+…x+\/end {2}█+$/);
  }
});
