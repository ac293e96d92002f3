/** Renders a report as one HTML document. The document has no script and loads nothing. */
import { createHash } from 'node:crypto';
import { join, relative } from 'node:path';
import { latin1 } from '../../base/bytes/order.ts';
import { joinWithAnd, plural, withCommas } from '../../base/text/humanize.ts';
import { argument, sh } from '../../base/text/shell.ts';
import { formatTime } from '../../base/text/time.ts';
import { adviceSteps } from '../../check/advice.ts';
import { countsAsDamage, worstOutcome } from '../../check/outcome.ts';
import { type VerifyReport } from '../../check/report.ts';
import { describeVerifyVerdict, listVerdictLimits } from '../../check/verdict-text.ts';
import { describeCode, type Finding } from '../../errors.ts';
import { isDirectoryKind } from '../../datadir/paths.ts';
import { CHANGES, type ChangeCounts, countChanges } from '../../inspect/diff/group-counts.ts';
import { VERSION } from '../../version.ts';
import type { SectionFigures, DiffFigures, Figures } from './figures.ts';
import { collapsed, type Content, countData, htmlTable, Markup, markup } from './markup.ts';
import { pagesSection } from './pages-section.ts';
import type { Redaction, ShownNames } from './redaction.ts';
import { SHARING_KEYS_MIN } from './shared-prefixes.ts';
import { busiestSection, largestSection, spaceSection } from './space-sections.ts';
import { STYLESHEET } from './stylesheet.ts';
import { explainState } from './explanation.ts';
import { factsSection } from './facts-section.ts';
import { writesSection } from './writes-section.ts';

const FINDINGS_SHOWN = 50;
const FINDINGS_EXPANDED = 5;
const AUTH_CHANGES_SHOWN = 50;

const NAME_NOTES: Record<ShownNames, string> = {
  all: '',
  common: ` It names Kubernetes objects, and prefixes with ${SHARING_KEYS_MIN} keys or more. Numbers replace other names; --show-keys shows them.`,
  none: ' Numbers replace the names of keys, prefixes, namespaces and members.',
};

export function renderPage(figures: Figures, redaction: Redaction, nowMs: number): string {
  const { verified, space, pages, other, digest } = figures;
  const hash = createHash('sha256').update(STYLESHEET).digest('base64');
  const policy = `default-src 'none'; style-src 'sha256-${hash}'; base-uri 'none'; form-action 'none'`;
  const sections: Array<[id: string, title: string, content: Content]> = [
    ['space', 'Space', ifRead(space, (read) => spaceSection(read, redaction))],
  ];
  if (typeof space === 'object')
    sections.push(
      ['largest', 'Largest keys', largestSection(space, redaction)],
      ['busiest', 'Busiest keys', busiestSection(space, redaction)],
      ['writes', 'Writes', writesSection(space)],
    );
  // One error is enough.
  if (typeof pages === 'object' || typeof space === 'object')
    sections.push(['pages', 'Pages', ifRead(pages, pagesSection)]);
  if (other) sections.push(['differences', 'Differences', differences(verified, other, redaction)]);
  if (verified.findings.length > 0) sections.unshift(['findings', 'Findings', findings(verified, redaction)]);
  const firstFinding = (report: VerifyReport): Content => {
    const damage = report.findings.find(countsAsDamage);
    if (damage === undefined) return false;
    const { message, place } = redaction.finding(withoutFile(damage, report.path));
    return markup`The first finding: ${message}${place && ` (${place})`}.`;
  };
  const explanation = firstFinding(verified) || explainState(figures, redaction);
  const inputs = other && isRemarkable(other.verified) ? [verified, other.verified] : [verified];
  const date = formatTime(Math.floor(nowMs / 1000) * 1000);
  const page = markup`<!doctype html><html lang="en"><head><meta charset="utf-8">
    <meta http-equiv="Content-Security-Policy" content="${new Markup(policy)}">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>${inputs.map((input) => `${describeVerifyVerdict(input)}: ${input.path}`).join('; ')}</title><style>${new Markup(STYLESHEET)}</style></head><body>
    <header><h1><small>etcdkit ${VERSION} report, <time>${date}</time></small> ${verified.path}</h1>
    <nav aria-label="Sections">${sections.map(([id, title]) => markup`<a href="#${id}">${title}</a>`)}</nav>
    ${digest && markup`<p class="note" id="digest">SHA-256 of the ${digest.subject}: <code>${digest.sha256}</code></p>`}</header>
    <main>${inputs.map((input) => verdict(input, input === verified ? explanation : markup`The second input, ${input.path}. ${firstFinding(input) || 'Only a report on it alone shows its space.'}`))}${factsSection(figures, redaction)}
    ${sections.map(([id, title, content]) => markup`<section id="${id}"><h2>${title}</h2>${content}</section>`)}
    </main><footer>This report holds no values.${NAME_NOTES[redaction.shown]}
    ${isDirectoryKind(verified.kind) && ' Space, keys, writes and pages describe the database without the WAL.'}
    </footer></body></html>`;
  return `${page.text}\n`;
}

/** Returns whether a second input belongs at the top. Otherwise the section on the differences has its verdict. */
const isRemarkable = (report: VerifyReport): boolean =>
  report.damageCount + listVerdictLimits(report).length > 0;

function ifRead<T extends object>(figures: SectionFigures<T>, render: (figures: T) => Markup): Markup {
  if (typeof figures === 'object') return render(figures);
  return markup`<p class="note">Not available: ${describeCode(figures)} (${figures}).</p>`;
}

function verdict(report: VerifyReport, explanation?: Content): Markup {
  const { damageCount, layers } = report;
  const [word, ...limit] = describeVerifyVerdict(report).split(', ');
  const tone = listVerdictLimits(report).length > 0 ? 'failed' : worstOutcome([report]);
  const next = adviceSteps(report.next).map(({ text, commands }, at) => [
    at > 0 ? '; ' : '',
    text && commands.length > 0 ? `${text}: ` : text,
    commands.map((command) => markup`<code class="command">${command}</code>`),
  ]);
  const incomplete = layers.filter(({ status }) => status === 'incomplete').map(({ layer }) => layer);
  return markup`<div class="verdict ${tone}">
    <p><strong>${word}</strong> <span>${[...limit, ...(damageCount > 0 ? [plural(damageCount, 'finding')] : [])].join(', ')}</span></p>
    <div>${explanation && markup`<p id="explanation">${explanation}</p>`}<p>${report.next.step?.kind === 'start' ? describeStart(report) : markup`Next: ${next}`}</p>
    ${report.verdict === 'DAMAGED' && markup`<p class="note">${incomplete.length > 0 && `The damage has prevented a full check of the ${joinWithAnd(incomplete)}. `}Any figures count only the readable data.</p>`}</div></div>`;
}

/** Names versions only if a newer etcd would fail, as after an upgrade. */
function describeStart({ starts }: VerifyReport): string {
  const oldest = starts.findIndex(({ obstacle }) => obstacle === undefined);
  const limits = starts.slice(oldest).flatMap(({ version, obstacle, needs }) => {
    if (obstacle !== undefined) return `etcd ${version} cannot.`;
    if (!needs) return [];
    return `etcd ${version} needs ${needs.release} or later${needs.setting ? ` with ${needs.setting}` : ''}.`;
  });
  const name = limits.length > 0 ? `etcd ${starts[oldest]!.version}` : 'etcd';
  return [`${name} can start from it.`, ...limits].join(' ');
}

/** Leaves out the path of the input, which the page has already named. */
function withoutFile({ where: { file, ...place }, ...finding }: Finding, path: string): Finding {
  const rest = file?.startsWith(join(path, '/')) ? relative(path, file) : file;
  return { ...finding, where: rest === undefined || file === path ? place : { ...place, file: rest } };
}

function findings({ path, findings, layers, next }: VerifyReport, redaction: Redaction): Markup {
  const count = layers.reduce((sum, { fatal, lossy, notes }) => sum + fatal + lossy + notes, 0);
  const items = findings
    .toSorted((a, b) => Number(a.severity === 'note') - Number(b.severity === 'note'))
    .slice(0, FINDINGS_SHOWN)
    .map((finding) => {
      const { message, place } = redaction.finding(withoutFile(finding, path));
      return markup`<li><b class="${countsAsDamage(finding) ? 'bad' : 'note'}">${countsAsDamage(finding) ? 'fault' : 'note'}</b>
        <div><code>${finding.code}</code> ${message}<p class="note">${place}</p></div></li>`;
    });
  const list = (shown: Markup[]): Markup => markup`<ul class="findings">${shown}</ul>`;
  const more = items.splice(FINDINGS_EXPANDED);
  return markup`${list(items)}${more.length > 0 && collapsed(plural(more.length, 'more finding'), list(more))}
    <p class="note">${count > FINDINGS_SHOWN && `${withCommas(count - FINDINGS_SHOWN)} more are not listed. `}
    For the full messages, run <code>${sh`etcdkit verify ${argument(path)} --verbose${next.inputFlags ?? ''}`}</code></p>`;
}

function differences(
  first: VerifyReport,
  other: NonNullable<Figures['other']>,
  redaction: Redaction,
): Markup {
  const { verified, digest, diff } = other;
  const isSound = worstOutcome([first, verified]) === 'good';
  return markup`<p class="note">From the first input to ${isRemarkable(verified) ? 'the second' : `${verified.path}, which is ${describeVerifyVerdict(verified)}`}.</p>
    ${verified.findings.length > 0 && findings(verified, redaction)}
    ${digest && markup`<p class="note">SHA-256 of its ${digest.subject}: <code>${digest.sha256}</code></p>`}
    ${!isSound && markup`<p class="bad">An input is not known to be good, so differences can be false or hidden.</p>`}
    ${ifRead(diff, (read) => markup`${changes(read, redaction)}${authChanges(read, redaction)}`)}
    <p class="note">To compare the values, run <code>${sh`etcdkit diff ${argument(first.path)} ${argument(verified.path)} --values`}</code></p>`;
}

function authChanges({ auth = [] }: DiffFigures, redaction: Redaction): Content {
  const rows = auth
    .slice(0, AUTH_CHANGES_SHOWN)
    .map(({ subject, name, change }) => [
      subject,
      subject === 'authentication' ? '' : redaction.name(subject, latin1(Buffer.from(name!))),
      change,
    ]);
  return (
    auth.length > 0 &&
    markup`<p>Users and roles have ${plural(auth.length, 'difference')}.</p>
    ${htmlTable('diff-auth', ['subject', 'name', 'change'], rows)}`
  );
}

function changes(diff: DiffFigures, redaction: Redaction): Markup {
  const { by, groups, changes } = diff;
  if (countChanges(diff) === 0) return markup`<p>The inputs have the same keys, values and leases.</p>`;
  const row = (name: string, counts: ChangeCounts): Content[] => [
    name,
    ...CHANGES.map((change) => countData(counts[change])),
  ];
  const rows = groups.rows.map((group) => row(redaction.name(by, group.name), group));
  if (groups.others.groupCount > 0)
    rows.push(row(`(${withCommas(groups.others.groupCount)} more)`, groups.others));
  rows.push(row('(in all)', diff));
  const keys = changes.map(({ key, change }) => [redaction.name('key', key), change]);
  const title =
    keys.length < countChanges(diff) ? `The first ${keys.length} keys that differ` : 'The keys that differ';
  return markup`${htmlTable('diff-groups', [by, ...CHANGES], rows)}
    ${collapsed(title, htmlTable('diff-keys', ['key', 'change'], keys))}`;
}
