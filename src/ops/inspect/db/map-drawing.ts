/** Draws a page map as SVG: rows of cells and a legend with counts. */
import { humanizeBytes } from '../../../bytes/text/humanize.ts';
import { type Cell, type Grid, gridOf, type PageMap } from './map-cells.ts';

/** A palette that is readable with red-green colour blindness. */
const COLOURS: Readonly<Record<Cell, string>> = {
  meta: '#7b3fa0',
  branch: '#e08214',
  leaf: '#2166ac',
  overflow: '#92c5de',
  freelist: '#8c6d46',
  free: '#eceff1',
  mixed: '#c3d3de',
  lost: '#f7d038',
  unreached: '#b8a13c',
  damaged: '#d7191c',
  missing: '#222222',
};

/** Maximum number of cells. More cells would be too small to see. */
const CELLS_MAX = 1 << 16;
const WIDTH = 1024;
const MARGIN = 16;
/** Minimum width that fits the legend. */
const WIDTH_MIN = 360;
const CELL_MAX = 32;
/** Minimum cell size at which grid lines are drawn. */
const GRID_MIN = 8;
const LINE = 20;

export function drawMap(map: PageMap): string {
  const grid = gridOf(map, CELLS_MAX);
  const columns = columnsFor(grid.cells.length);
  const size = Math.min(CELL_MAX, WIDTH / columns);
  const top = MARGIN + LINE;
  const legendTop = top + Math.ceil(grid.cells.length / columns) * size + MARGIN;
  const legend = legendOf(map, grid);
  const height = legendTop + legend.length * LINE + MARGIN;
  const title = titleOf(map, grid);
  const width = Math.max(WIDTH_MIN, columns * size) + 2 * MARGIN;
  const parts = [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" font-family="sans-serif" font-size="13">`,
    `<title>${title}</title>`,
    `<rect width="100%" height="100%" fill="#ffffff"/>`,
    `<text x="${MARGIN}" y="${MARGIN + 9}">${title}</text>`,
    `<g transform="translate(${MARGIN} ${top}) scale(${size})">`,
    ...[...pathsOf(grid.cells, columns)].map(([cell, path]) => `<path fill="${COLOURS[cell]}" d="${path}"/>`),
    size < GRID_MIN ? '' : gridLines(grid.cells.length, columns),
    '</g>',
    ...legend.map(([cell, text], line) => legendLine(cell, text, legendTop + line * LINE)),
    '</svg>',
  ];
  return `${parts.filter((part) => part !== '').join('\n')}\n`;
}

function gridLines(count: number, columns: number): string {
  const rows = Math.ceil(count / columns);
  const down = Array.from({ length: columns - 1 }, (_, at) => `M${at + 1} 0v${rows}`);
  const across = Array.from({ length: rows - 1 }, (_, at) => `M0 ${at + 1}h${columns}`);
  return `<path stroke="#ffffff" stroke-width="0.06" d="${[...down, ...across].join('')}"/>`;
}

/**
 * Returns the number of columns for a roughly square grid. The number is a power of two, which makes it easy to work
 * out the file offset of a cell.
 */
function columnsFor(count: number): number {
  let columns = 16;
  while (columns * columns < count) columns *= 2;
  return columns;
}

/** Returns one SVG path for each kind of cell. */
export function pathsOf(cells: readonly Cell[], columns: number): Map<Cell, string> {
  const paths = new Map<Cell, string>();
  for (let start = 0; start < cells.length;) {
    const cell = cells[start]!;
    const rowEnd = Math.min(cells.length, (Math.floor(start / columns) + 1) * columns);
    let end = start + 1;
    while (end < rowEnd && cells[end] === cell) end++;
    const run = `M${start % columns} ${Math.floor(start / columns)}h${end - start}v1h${start - end}z`;
    paths.set(cell, (paths.get(cell) ?? '') + run);
    start = end;
  }
  return paths;
}

function titleOf({ pageCount, pageSize }: PageMap, { pagesPerCell }: Grid): string {
  const each = pagesPerCell === 1 ? '' : `, ${pagesPerCell} in each cell`;
  return `${pageCount} pages of ${pageSize} bytes${each}`;
}

function legendOf({ counts, pageCount, pageSize }: PageMap, { cells }: Grid): [Cell, string][] {
  const lines: [Cell, string][] = [...counts].map(([kind, count]) => [
    kind,
    `${kind}: ${count} page${count === 1 ? '' : 's'}, ${humanizeBytes(count * pageSize)}, ${((100 * count) / pageCount).toFixed(1)} %`,
  ]);
  if (cells.includes('mixed')) lines.push(['mixed', 'mostly free']);
  return lines;
}

function legendLine(cell: Cell, text: string, y: number): string {
  const box = `<rect x="${MARGIN}" y="${y}" width="12" height="12" fill="${COLOURS[cell]}" stroke="#888888" stroke-width="0.5"/>`;
  return `${box}<text x="${MARGIN + 20}" y="${y + 11}">${text}</text>`;
}
