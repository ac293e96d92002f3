/** The stylesheet of a report. It follows the colour scheme of the system, and prints in the light one. */

const HUES = [215, 28, 165, 275, 345, 48, 192, 105];

/** Colours of the kinds of pages, which the other charts share. */
const COLOURS = {
  meta: '#8e5bb5',
  branch: '#e08a2b',
  leaf: '#3273c4',
  overflow: '#8dbbe8',
  freelist: '#8c6d46',
  free: 'var(--line)',
  mixed: 'var(--mixed)',
  other: '#8b96a5',
  lost: '#f2c930',
  unreached: '#b8a13c',
  damaged: '#d7191c',
  missing: 'var(--text)',
};

export const STYLESHEET = `
:root { color-scheme: light; --page: #f4f6f9; --card: #fff; --text: #1b2430; --note: #566172; --line: #e0e5ec;
  --mixed: #bfccdb; --link: #1d5fb4; --good: #17713a; --bad: #bd1c20; --failed: #8a5a00;
  --saturation: 62%; --group: 76%; --part: 88% }
@media screen and (prefers-color-scheme: dark) {
  :root { color-scheme: dark; --page: #10141a; --card: #1a2029; --text: #e6eaf0; --note: #9eaaba; --line: #303946;
    --mixed: #4a5b70; --link: #83b7f7; --good: #5dcb86; --bad: #ff8a86; --failed: #e9b64f;
    --saturation: 38%; --group: 31%; --part: 22% }
}
* { box-sizing: border-box; print-color-adjust: exact }
body { max-width: 1170px; margin: 0 auto; padding: 20px 24px; background: var(--page); color: var(--text);
  font: 14px/1.45 system-ui, sans-serif; overflow-wrap: anywhere }
header { display: flex; flex-wrap: wrap; gap: 8px 24px; align-items: end; justify-content: space-between;
  margin-bottom: 14px }
h1, h2, h3, p, dl, dd, ul { margin: 0; padding: 0 }
h1 { font-size: 22px }
h1 small { display: block; color: var(--note); font-size: 13px; font-weight: 400 }
h2 { font-size: 16px }
h3 { display: none; margin: 10px 0 4px; font-size: 14px }
nav { display: flex; flex-wrap: wrap; gap: 4px 18px }
a, summary { color: var(--link) }
a { text-decoration: none }
a:hover { text-decoration: underline }
:focus-visible, input:focus-visible + label { outline: 2px solid var(--link); outline-offset: 2px }
code { font: 13px ui-monospace, monospace }
main { display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 12px }
main > * { grid-column: 1 / -1; padding: 14px 20px; background: var(--card); border: 1px solid var(--line);
  border-radius: 8px }
@media (min-width: 800px) { #largest, #busiest, #writes, #pages { grid-column: auto } }
section > * + * { margin-top: 8px }
section > h2 + .note { margin-top: 0 }
footer { margin-top: 12px }
.note, footer, dt, thead { color: var(--note) }
.bad { color: var(--bad) }
.good { --tone: var(--good) }
.damage { --tone: var(--bad) }
.failed { --tone: var(--failed) }
.verdict { display: flex; flex-wrap: wrap; gap: 8px 28px; align-items: center; padding-left: 16px;
  border-left: 6px solid var(--tone) }
#digest { flex-basis: 100% }
#explanation { margin-bottom: 6px; font-weight: 600 }
.verdict > p { max-width: 220px }
.verdict > div { flex: 1 1 320px }
.verdict strong { display: block; color: var(--tone); font-size: 24px; line-height: 1.2 }
.command { display: block; margin: 5px 0; padding: 6px 10px; background: var(--page); border-radius: 5px;
  user-select: all }
dl { display: flex; flex-wrap: wrap; gap: 8px 28px; justify-content: space-between }
dl:first-child:not(:last-child) { justify-content: start; column-gap: 64px }
dl + dl { margin-top: 10px; padding-top: 10px; border-top: 1px solid var(--line) }
dd { font-size: 18px; font-weight: 600 }
dd.note { font-size: 13px; font-weight: 400 }
ul { list-style: none }
.findings li { display: flex; gap: 12px; padding: 5px 0; border-top: 1px solid var(--line) }
.findings b { flex: 0 0 52px }
.findings code { margin-right: 6px; font-weight: 600 }
.legend { display: flex; flex-wrap: wrap; gap: 2px 16px; font-size: 13px }
.legend data { color: var(--note) }
.legend i { display: inline-block; width: 10px; height: 10px; margin-right: 6px; border-radius: 2px }
table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums }
th, td { padding: 3px 0 3px 16px; border-bottom: 1px solid var(--line); font-weight: 400; text-align: right;
  white-space: nowrap }
th:first-child { padding-left: 0; text-align: left; white-space: normal }
summary { width: fit-content; cursor: pointer }
section > .views { position: relative; margin-top: 14px }
.views input { position: absolute; opacity: 0 }
.views label { display: inline-block; margin: 0 6px 10px 0; padding: 3px 12px; border: 1px solid var(--line);
  border-radius: 14px; cursor: pointer }
.views :checked + label { background: var(--text); border-color: var(--text); color: var(--card) }
.view { display: none }
.view details { margin-top: 8px }
#by-kind:checked ~ #view-kind, #by-namespace:checked ~ #view-namespace, #by-prefix:checked ~ #view-prefix {
  display: block }
.treemap, .map, .chart, .bar { display: block; width: 100% }
.bar { height: 14px; border-radius: 4px }
text { fill: var(--text); font-size: 12px }
.chart text { fill: var(--note) }
.group rect { fill: hsl(var(--hue) var(--saturation) var(--group)) }
.group .name { font-weight: 600; font-size: 11px }
.medium, .wide { display: none }
@media (min-width: 800px) { .narrow { display: none } .medium { display: inline } }
@media (min-width: 1170px) { .medium { display: none } .wide { display: inline } }
.part rect { fill: hsl(var(--hue) var(--saturation) var(--part)) }
.rest rect { fill: var(--line) }
.axis { stroke: var(--mixed) }
.grid { stroke: var(--card); stroke-width: .12 }
.cross { stroke: #fff; stroke-width: .12 }
${HUES.map((hue, i) => `.hue${i} { --hue: ${hue} }`).join('\n')}
${Object.entries(COLOURS)
  .map(([name, colour]) => `.${name} { fill: ${colour}; background: ${colour} }`)
  .join('\n')}
@media print {
  body { padding: 0; background: none; font-size: 12px }
  nav, .views input, .views label { display: none }
  main, h3, .view { display: block }
  main > * { margin-bottom: 10px }
  svg, tr, li, .verdict { break-inside: avoid }
  h2, h3, summary { break-after: avoid }
  summary { color: var(--note); list-style: none }
  details::details-content { content-visibility: visible }
}
`;
