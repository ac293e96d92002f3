/** Draws a treemap of one or two levels as SVG. The tiles stretch with the page, but the labels keep their size. */
import { hierarchy, type HierarchyRectangularNode, treemap, treemapSquarify } from 'd3-hierarchy';
import { humanizeBytes } from '../../base/text/humanize.ts';
import { type Markup, markup } from './markup.ts';

export interface Tile {
  label: string;
  bytes: number;
  /** Whether the tile stands for all groups that have no tile of their own. */
  isRest?: boolean;
  /** Subdivisions, whose sizes add up to `bytes`. */
  children?: readonly Tile[];
}

type Placed = HierarchyRectangularNode<Tile>;

const WIDTH = 1080;
const HEIGHT = 340;
const LINE = 18;
const INSET = 6;
/** Estimated width of a character. A label that is wider than estimated is clipped. */
const CHARACTER_WIDTH = 7.5;
const HUES = 8;
/** The least width of the map in pixels, for each class of labels. The stylesheet shows one class at a time. */
const LABEL_WIDTHS = { narrow: 400, medium: 700, wide: WIDTH };

export function drawTreemap(title: string, tiles: readonly Tile[]): Markup {
  const root = hierarchy<Tile>({ label: title, bytes: 0, children: tiles });
  root.sum(({ bytes, children }) => (children?.length ? 0 : bytes));
  const layout = treemap<Tile>()
    .tile(treemapSquarify.ratio(1.4))
    .size([WIDTH, HEIGHT])
    .round(true)
    .paddingInner(({ depth }) => (depth === 0 ? 3 : 1))
    .paddingTop((node) => (node.depth === 1 && isSubdivided(node) ? LINE + 4 : 0));
  const groups = (layout(root).children ?? []).map(
    (node, i) => markup`<g class="${node.data.isRest ? 'rest' : `hue${i % HUES}`}">${drawGroup(node)}</g>`,
  );
  return markup`<svg class="treemap" height="${HEIGHT}" role="img" aria-label="${title}">${groups}</svg>`;
}

/** Returns whether a tile has subdivisions, and room for them below its heading. */
function isSubdivided({ children, x0, x1, y0, y1 }: Placed): boolean {
  return children !== undefined && x1 - x0 >= 80 && y1 - y0 >= 2.5 * LINE;
}

function drawGroup(node: Placed): Markup[] {
  const { label, bytes } = node.data;
  const size = humanizeBytes(bytes);
  if (!isSubdivided(node)) return [drawTile(node, 'group', () => [label, size])];
  const heading = `${label} · ${size}`;
  return [
    drawTile(node, 'group', (room) => [heading.length <= room ? heading : label]),
    ...node.children!.map((part) =>
      drawTile(part, 'part', () => [part.data.label, humanizeBytes(part.data.bytes)]),
    ),
  ];
}

/** `linesFor` returns the lines of the label, given the number of characters that fit. */
function drawTile(node: Placed, type: 'group' | 'part', linesFor: (room: number) => string[]): Markup {
  const { x0, x1, y0, y1, data, parent } = node;
  const texts = Object.entries(LABEL_WIDTHS).flatMap(([name, width]) => {
    const room = Math.floor((((x1 - x0) * width) / WIDTH - INSET) / CHARACTER_WIDTH);
    const isTooNarrow = room < Math.min(data.label.length, type === 'part' ? 9 : 6);
    return linesFor(room)
      .slice(0, isTooNarrow ? 0 : Math.floor((y1 - y0 - 2) / LINE))
      .filter((line, i) => i === 0 || line.length <= room)
      .map((line) => (line.length > room ? `${line.slice(0, room - 1)}…` : line))
      .map(
        (line, i) =>
          markup`<text class="${name}${i === 0 && ' name'}" x="${INSET}" y="${(i + 1) * LINE - 3}">${line}</text>`,
      );
  });
  const name = type === 'part' ? `${parent!.data.label}, ${data.label}` : data.label;
  const percent = (length: number): number => (100 * length) / WIDTH;
  return markup`<svg class="${type}" x="${percent(x0)}%" y="${y0}" width="${percent(x1 - x0)}%" height="${y1 - y0}">
    <title>${name}: ${humanizeBytes(data.bytes)}</title>
    <rect width="100%" height="100%"/>${texts}</svg>`;
}
