// Draws the picture of the README from a run of `npm start`, after a build: `node scripts/picture.mjs >docs/start.svg`.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { paintVerdicts } from '../dist/src/ui/print/verdict-colours.js';

/** The commands to show. Their output has no times and no random ids. */
const SHOWN = /^\$ etcdkit (?:verify|doctor|recover) /;
const COLOURS = { text: '#d8dee9', green: '#a3d977', red: '#ff7b72', yellow: '#f0c674', command: '#79c0ff' };
const [FONT_SIZE, COLUMN_WIDTH, LINE_HEIGHT, MARGIN] = [13, 7.9, 17, 16];

const paint = (colour, text) => `<tspan fill="${COLOURS[colour]}" font-weight="bold">${text}</tspan>`;
const escape = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');

const demo = fileURLToPath(new URL('demo.mjs', import.meta.url));
const output = execFileSync(process.execPath, [demo], { encoding: 'utf8' });
const runs = output.split(/^(?=[$#] )/m).filter((run) => SHOWN.test(run));
const lines = runs
  .map((run) => run.trimEnd())
  .join('\n\n')
  .split('\n');

const width = Math.ceil(2 * MARGIN + COLUMN_WIDTH * Math.max(...lines.map(({ length }) => length)));
const height = 2 * MARGIN + LINE_HEIGHT * lines.length;
const texts = lines.map(escape).map((line, at) => {
  const painted = line.startsWith('$ ') ? paint('command', line) : paintVerdicts(line, { paint });
  return `<text x="${MARGIN}" y="${MARGIN + FONT_SIZE + LINE_HEIGHT * at}" xml:space="preserve">${painted}</text>`;
});
process.stdout
  .write(`<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">
<rect width="100%" height="100%" rx="8" fill="#161b22"/>
<g font-family="Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="${FONT_SIZE}" fill="${COLOURS.text}">
${texts.join('\n')}
</g>
</svg>
`);
