/** The section of a report with the map of the pages. */
import { plural, withCommas } from '../../base/text/humanize.ts';
import { collapsed, countData, htmlTable, type Markup, markup, sizeData } from './markup.ts';
import { ALARMING, type Cell, layOutGrid, type PageMap } from './page-map.ts';

const CELLS_MAX = 2048;
/** Minimum ratio of the width of the map to its height. */
const ASPECT = 3;
const RUNS_SHOWN = 20;

export function pagesSection(map: PageMap): Markup {
  const { pageCount, pageSize, counts } = map;
  const { cells, pagesPerCell } = layOutGrid(map, CELLS_MAX);
  const columns = Math.max(24, 8 * Math.ceil(Math.sqrt(cells.length * ASPECT) / 8));
  const rows = Math.ceil(cells.length / columns);
  const paths = [...drawPaths(cells, columns)].map(
    ([cell, path]) => markup`<path class="${cell}" d="${path}"/>`,
  );
  const lines = [
    Array.from({ length: columns + 1 }, (_, x) => `M${x} 0v${rows}`),
    Array.from({ length: rows + 1 }, (_, y) => `M0 ${y}h${columns}`),
  ];
  // A cross marks damage without relying on colour.
  const crosses = cells.map(
    (cell, i) => cell === 'damaged' && `M${i % columns}.25 ${Math.floor(i / columns)}.25l.5.5m0-.5l-.5.5`,
  );
  const legend = [...counts].map(
    ([kind, count]) => markup`<li><i class="${kind}"></i>${kind} ${countData(count)}</li>`,
  );
  if (cells.includes('mixed')) legend.push(markup`<li><i class="mixed"></i>mostly free</li>`);
  const table = [...counts].map(([kind, count]) => [kind, countData(count), sizeData(count * pageSize)]);
  return markup`<p class="note">${plural(pageCount, 'page')} of ${withCommas(pageSize)} bytes, ${withCommas(pagesPerCell)} in each cell.</p>
    <svg class="map" viewBox="0 0 ${columns} ${rows}" role="img" aria-label="Map of the pages">
    ${paths}<path class="grid" d="${lines}"/><path class="cross" d="${crosses}"/></svg>
    <ul class="legend">${legend}</ul>
    ${listDamage(map)}
    ${collapsed('Table of the pages', htmlTable('page-kinds', ['kind', 'pages', 'size'], table))}`;
}

/** Returns one SVG path for each kind of cell. */
function drawPaths(cells: readonly Cell[], columns: number): Map<Cell, string> {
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

/** Lists the first runs of damaged, missing and lost pages. Unreached pages are only a consequence of those. */
function listDamage(map: PageMap): Markup | false {
  const runs: string[] = [];
  for (const { first, count, kind } of map.runs()) {
    if (kind === 'unreached' || !ALARMING.includes(kind)) continue;
    if (runs.length === RUNS_SHOWN) {
      runs.push('and more');
      break;
    }
    runs.push(`${first}${count > 1 ? `–${first + count - 1}` : ''} (${kind})`);
  }
  return runs.length > 0 && markup`<p class="bad" id="bad-pages">Affected pages: ${runs.join(', ')}</p>`;
}
