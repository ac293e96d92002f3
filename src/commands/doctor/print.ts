/** Formats the report of `doctor`. Only a command stands on a line that starts with five spaces. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plural } from '../../base/text/humanize.ts';
import type { Diagnosis } from '../../host/doctor/diagnosis.ts';
import type { Cause, MemberRow, RemedyStep } from '../../host/doctor/report.ts';
import { wrapped, memberText } from '../../ui/print/text.ts';

const LABEL_WIDTH = 14;
const COMMAND_INDENT = '     ';
/** A longer name would push the state out of the line. */
const NAME_LENGTH_MAX = 40;

const labelled = (label: string, lines: readonly string[]): string =>
  lines.map((line, at) => wrapped(`  ${at === 0 ? label : ''}`.padEnd(LABEL_WIDTH), line)).join('');

function headlineOf({ verdict, cause, warnings, facts }: Diagnosis): string {
  if (cause) return `${verdict}: ${cause.summary}`;
  const count = warnings.length > 0 ? `, with ${plural(warnings.length, 'warning')}` : '';
  const isLearner = warnings.some(({ id }) => id === 'learner');
  if (verdict === 'HEALTHY')
    return `${verdict}${count}: etcd ${isLearner ? 'follows its leader as a learner' : 'serves reads through its quorum'}`;
  if (facts.isRunning) return `${verdict}: etcd runs, but may not serve its clients, and no check shows why`;
  if (facts.unobserved !== undefined) return `${verdict}: the checks that could run have found no cause`;
  return `${verdict}: etcd is not running, and no check shows why`;
}

function hostLines({ facts, cause, members: [own], memberCount }: Diagnosis): string {
  const { host, settings } = facts;
  const member = [
    memberText(settings.name, memberCount),
    settings.minor ? `etcd 3.${settings.minor}` : 'version unknown',
    ...(own!.clusterId ? [`cluster ${own!.clusterId}`] : []),
    ...(facts.peers.length > 0 ? [] : [own!.state, own!.problem ?? []].flat()),
  ];
  // Without a manifest, the name and the state are unknown.
  const lines = cause?.id === 'manifest-invalid' ? [] : [member.join(', ')];
  return labelled('host', [`${host.kind}, ${host.source}`]) + labelled('member', lines);
}

/** Shows the cluster ids only if they differ, and the hashes only if there are any. */
function membersTable(members: readonly MemberRow[]): string {
  const clusterIds = new Set(members.flatMap(({ clusterId }) => clusterId ?? []));
  const columns: Array<[heading: string, cell: (row: MemberRow) => string | number | undefined]> = [
    ['name', ({ name, isHere }) => `${name.slice(0, NAME_LENGTH_MAX)}${isHere ? ' (here)' : ''}`],
    ['state', ({ state }) => state],
    ['revision', ({ revision }) => revision],
  ];
  if (clusterIds.size > 1) columns.push(['cluster', ({ clusterId }) => clusterId]);
  if (members.some(({ hash }) => hash !== undefined)) columns.push(['hash', ({ hash }) => hash]);
  const cells = columns.map(([heading, cell]) => [
    heading,
    ...members.map((row) => escapeControls(String(cell(row) ?? '-'))),
  ]);
  const widths = cells.map((column) => Math.max(...column.map(({ length }) => length)) + 2);
  const problems = [undefined, ...members.map(({ problem }) => problem)];
  const lines = problems.map((problem, row) => {
    const label = `  ${row === 0 ? 'members' : ''}`.padEnd(LABEL_WIDTH);
    const start = label + cells.map((column, at) => column[row]!.padEnd(widths[at]!)).join('');
    return problem === undefined ? `${start.trimEnd()}\n` : wrapped(start, problem, LABEL_WIDTH + 2);
  });
  return lines.join('');
}

function stepsText(steps: readonly RemedyStep[]): string {
  const texts = steps.map(({ text, commands }, at) => {
    const heading = wrapped(steps.length > 1 ? `${at + 1}. ` : '', commands.length > 0 ? `${text}:` : text);
    const lines = commands.map((command) => COMMAND_INDENT + command);
    return commands.length > 0 ? `${heading}${lines.join(' &&\n')}\n` : heading;
  });
  return texts.join('');
}

const adviceText = (cause: Cause | undefined): string => (cause?.advice ? wrapped('', cause.advice) : '');

export function doctorText(report: Diagnosis, { isReplay = false } = {}): string {
  const { verdict, cause, warnings, steps, members, notChecked, facts } = report;
  const replay = `facts from ${facts.time} UTC; the commands are for that host, and only as safe as the file`;
  const lastError = facts.lastError ?? 'none in the log, or there is no log';
  return [
    wrapped('', headlineOf(report)),
    labelled('replay', isReplay ? [replay] : []),
    hostLines(report),
    labelled('proof', cause?.proof ?? []),
    labelled('last error', verdict === 'UNDECIDED' ? [lastError] : []),
    members.length > 1 ? membersTable(members) : '',
    labelled('note', notChecked),
    stepsText(steps),
    adviceText(cause),
    ...warnings.map(
      (one) => `\n${wrapped('WARNING: ', one.summary)}${labelled('proof', one.proof)}${adviceText(one)}`,
    ),
  ].join('');
}
