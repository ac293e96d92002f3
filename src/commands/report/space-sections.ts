/** The sections of a report on space, and on the largest and the busiest keys. */
import { withCommas } from '../../base/text/humanize.ts';
import { type SpaceRow, type SpaceSums, sumBytes } from '../../inspect/space/rows.ts';
import { forecastText } from './explanation.ts';
import type { SpaceFigures } from './figures.ts';
import { collapsed, type Content, countData, htmlTable, type Markup, markup, sizeData } from './markup.ts';
import { countedBytes } from './quota.ts';
import type { NameType, Redaction } from './redaction.ts';
import { drawTreemap, type Tile } from './treemap.ts';
import type { Groups, ObjectGroups } from './usage.ts';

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
  const usedBytes = countedBytes(space);
  const size =
    usedBytes === sizeBytes
      ? markup`The database file has ${sizeData(sizeBytes)}.`
      : markup`The database has ${sizeData(usedBytes)}. With preallocated space, its file has ${sizeData(sizeBytes)}.`;
  return markup`<p class="note">${size} ${note}</p>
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

export function largestSection({ largest, hasNamespaces }: SpaceFigures, redaction: Redaction): Markup {
  const names = redaction.shown === 'common' && !hasNamespaces ? ' --show-keys shows their names.' : '';
  const note = `The keys that take the most space, with their history.${names}`;
  return keysTable('largest-keys', note, largest, redaction);
}

export const busiestSection = ({ busiest }: SpaceFigures, redaction: Redaction): Markup =>
  keysTable('busiest-keys', 'The keys with the most stored revisions.', busiest, redaction);

function keysTable(id: string, note: string, keys: readonly SpaceRow[], redaction: Redaction): Markup {
  if (keys.length === 0) return markup`<p class="note">There are no readable keys.</p>`;
  const rows = keys.map((row) => [
    redaction.name('key', row.name),
    countData(row.recordCount),
    ...[sumBytes(row), row.liveBytes].map(sizeData),
  ]);
  return markup`<p class="note">${note}</p>${htmlTable(id, ['key', 'revisions', 'size', 'live'], rows)}`;
}
