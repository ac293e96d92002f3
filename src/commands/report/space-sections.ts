/** The sections of a report on space, writes and busiest keys. */
import { humanizeBytes, plural, withCommas } from '../../base/text/humanize.ts';
import { sumBytes, type SpaceSums } from '../../inspect/space/rows.ts';
import { forecastText } from './explanation.ts';
import type { SpaceFigures } from './figures.ts';
import { collapsed, type Content, countData, htmlTable, type Markup, markup, sizeData } from './markup.ts';
import type { NameType, Redaction } from './redaction.ts';
import { drawTreemap, type Tile } from './treemap.ts';
import type { Groups, ObjectGroups, WriteBin } from './usage.ts';

const SUM_HEADINGS = ['size', 'live', 'history', 'keys', 'revisions'];

function sumCells(sums: SpaceSums): Content[] {
  const { liveBytes, historyBytes, keyCount, recordCount } = sums;
  return [
    [sumBytes(sums), liveBytes, historyBytes].map(sizeData),
    [keyCount, recordCount].map(countData),
  ].flat();
}

export function spaceSection(space: SpaceFigures, redaction: Redaction): Markup {
  const { objects, levelBytes, parts, sizeBytes } = space;
  const views: Array<[NameType, Groups]> = [['prefix', space]];
  if (objects) views.unshift(['kind', objects.kinds], ['namespace', objects.namespaces]);
  const tabs = views.map(
    ([type], i) => markup`<input type="radio" name="by" id="by-${type}"${i === 0 && ' checked'}>
      <label for="by-${type}">By ${type}</label>`,
  );
  const note =
    levelBytes === undefined
      ? forecastText(space)
      : markup`That is the size of an equivalent bbolt file. The LevelDB has ${sizeData(levelBytes)}.`;
  const partRows = parts.map(({ what, bytes }) => [what, sizeData(bytes)]);
  return markup`<p class="note">The database file has ${sizeData(sizeBytes)}. ${note}</p>
    ${drawParts(space)}
    ${space.rows.length > 0 && markup`<div class="views">${tabs}${views.map(([type, groups]) => view(type, groups, objects, redaction))}</div>`}
    ${collapsed('Table of the parts of the file', htmlTable('parts', ['part', 'size'], partRows))}`;
}

/** Draws the file as one bar of live records, history, overhead and free space. */
function drawParts({ parts, total, sizeBytes }: SpaceFigures): Markup {
  const unused = parts.filter(({ use }) => use !== undefined);
  const free = unused.reduce((sum, { bytes }) => sum + bytes, 0);
  const shares: Array<[type: string, label: string, bytes: number]> = [
    ['leaf', 'live records', total.liveBytes],
    ['overflow', 'history and tombstones', total.historyBytes + total.tombstoneBytes],
    ['other', 'overhead and other', Math.max(0, sizeBytes - sumBytes(total) - free)],
    ['free', unused.some(({ use }) => use === 'unknown') ? 'free or lost' : 'free', free],
  ];
  let x = 0;
  const bars = shares.map(([type, , bytes]) => {
    const width = (100 * bytes) / sizeBytes;
    x += width;
    return markup`<rect class="${type}" x="${x - width}%" width="${width}%" height="100%"/>`;
  });
  const legend = shares.map(
    ([type, label, bytes]) => markup`<li><i class="${type}"></i>${label} ${sizeData(bytes)}</li>`,
  );
  return markup`<svg class="bar" aria-hidden="true">${bars}</svg><ul class="legend">${legend}</ul>`;
}

function view(
  type: NameType,
  { rows, others }: Groups,
  objects: ObjectGroups | undefined,
  redaction: Redaction,
): Markup {
  const tiles = rows.map((row): Tile => {
    const tile = { label: redaction.name(type, row.name), bytes: sumBytes(row) };
    if (type !== 'kind' && type !== 'namespace') return tile;
    const inner = type === 'kind' ? 'namespace' : 'kind';
    const children = (objects?.pairs ?? [])
      .filter((pair) => pair[type] === row.name)
      .map((pair) => ({ label: redaction.name(inner, pair[inner]), bytes: pair.bytes }));
    const rest = children.reduce((left, { bytes }) => left - bytes, tile.bytes);
    if (children.length > 0 && rest > 0) children.push({ label: '(others)', bytes: rest });
    return { ...tile, children };
  });
  const table = rows.map((row, i) => [tiles[i]!.label, ...sumCells(row)]);
  if (others.rowCount > 0) {
    const label = `(${withCommas(others.rowCount)} more)`;
    tiles.push({ label, bytes: sumBytes(others), isRest: true });
    table.push([label, ...sumCells(others)]);
  }
  return markup`<div class="view" id="view-${type}"><h3>By ${type}</h3>
    ${drawTreemap(`Size of the records by ${type}`, tiles)}
    ${collapsed(`Table by ${type}`, htmlTable(`space-${type}`, [type, ...SUM_HEADINGS], table))}</div>`;
}

export function busiestSection({ busiest }: SpaceFigures, redaction: Redaction): Markup {
  if (busiest.length === 0) return markup`<p class="note">No keys were found.</p>`;
  const rows = busiest.map((row) => [
    redaction.name('key', row.name),
    countData(row.recordCount),
    ...[sumBytes(row), row.liveBytes].map(sizeData),
  ]);
  return markup`<p class="note">The keys with the most stored revisions.</p>
    ${htmlTable('busiest-keys', ['key', 'revisions', 'size', 'live'], rows)}`;
}

const BYTES_BASE = 112;
const DELETES_BASE = 172;

const rangeText = ({ from, to }: WriteBin): string => (from === to ? String(from) : `${from}–${to}`);

export function writesSection({ writes }: SpaceFigures): Markup {
  const [first, last] = [writes[0], writes.at(-1)];
  if (!first || !last) return markup`<p class="note">No writes after the last compaction were found.</p>`;
  const step = 100 / writes.length;
  const series = (type: string, base: number, height: number, of: (bin: WriteBin) => number): Markup => {
    const most = Math.max(...writes.map(of));
    const show = type === 'leaf' ? humanizeBytes : (count: number) => plural(count, 'deletion');
    const bars = writes.map((bin, i) => {
      const size = Math.max(1, (height * of(bin)) / most);
      return (
        of(bin) > 0 &&
        markup`<rect class="${type}" x="${i * step}%" y="${base - size}" width="${step * 0.85}%" height="${size}"><title>revision ${rangeText(bin)}: ${show(of(bin))}</title></rect>`
      );
    });
    return markup`<text y="${base - height - 6}">${type === 'leaf' ? 'Bytes written' : 'Deleted keys'}</text>
      <text x="100%" y="${base - height - 6}" text-anchor="end">highest bar: ${show(most)}</text>
      ${bars}<line class="axis" x2="100%" y1="${base}" y2="${base}"/>`;
  };
  const rows = writes.map((bin) => [
    rangeText(bin),
    countData(bin.putCount),
    countData(bin.deleteCount),
    sizeData(bin.bytes),
  ]);
  return markup`<p class="note">Since the last compaction, ${plural(first.to - first.from + 1, 'revision')} in each bar.</p>
    <svg class="chart" height="${DELETES_BASE + 20}" role="img" aria-label="Writes by revision">
    ${series('leaf', BYTES_BASE, 92, (bin) => bin.bytes)}
    ${series('branch', DELETES_BASE, 34, (bin) => bin.deleteCount)}
    <text y="${DELETES_BASE + 16}">revision ${first.from}</text>
    <text x="100%" y="${DELETES_BASE + 16}" text-anchor="end">${last.to}</text></svg>
    ${collapsed('Table of the writes', htmlTable('write-bins', ['revisions', 'puts', 'deletions', 'size'], rows))}`;
}
