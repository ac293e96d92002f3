/** Formats the report of `doctor`. Only a command stands on a line that starts with five spaces. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plural } from '../../base/text/humanize.ts';
import type { DoctorFacts } from '../../host/doctor/facts.ts';
import { wrapped, memberText } from '../../ui/print/text.ts';
import type { Step } from '../../base/text/step.ts';
import type { DoctorCause, DoctorMember, DoctorResult } from './types.ts';

const LABEL_WIDTH = 14;
const COMMAND_INDENT = '     ';
/** A longer name would push the state out of the line. */
const NAME_LENGTH_MAX = 40;

const labelled = (label: string, lines: readonly string[]): string =>
  lines.map((line, at) => wrapped(`  ${at === 0 ? label : ''}`.padEnd(LABEL_WIDTH), line)).join('');

function headline({ verdict, cause, risks, running }: DoctorResult): string {
  if (cause) return `CAUSE FOUND: ${cause.summary}`;
  const count = risks.length > 0 ? `, with ${plural(risks.length, 'warning')}` : '';
  const isLearner = risks.some(({ id }) => id === 'learner');
  if (verdict === 'healthy')
    return `HEALTHY${count}: etcd ${isLearner ? 'follows its leader as a learner' : 'serves reads through its quorum'}`;
  if (running) return 'UNDECIDED: etcd runs, but may not serve its clients, and no check shows why';
  if (running === null) return 'UNDECIDED: the checks that could run have found no cause';
  return 'UNDECIDED: etcd is not running, and no check shows why';
}

function hostLines({ cause, members: [own], memberCount }: DoctorResult, facts: DoctorFacts): string {
  const { host, settings } = facts;
  const member = [
    memberText(settings.name, memberCount ?? 0),
    settings.minor ? `etcd 3.${settings.minor}` : 'version unknown',
    ...(own!.clusterId ? [`cluster ${own!.clusterId}`] : []),
    ...(facts.peers.length > 0 ? [] : [own!.state, own!.problem ?? []].flat()),
  ];
  // Without a manifest, the name and the state are unknown.
  const lines = cause?.id === 'manifest-invalid' ? [] : [member.join(', ')];
  return labelled('host', [`${host.kind}, ${host.source}`]) + labelled('member', lines);
}

/** Shows the cluster ids only if they differ, and the hashes only if there are any. */
function membersTable(members: readonly DoctorMember[]): string {
  const clusterIds = new Set(members.flatMap(({ clusterId }) => clusterId ?? []));
  const columns: Array<[heading: string, cell: (row: DoctorMember) => string | number | null]> = [
    ['name', ({ name, local }) => `${name.slice(0, NAME_LENGTH_MAX)}${local ? ' (here)' : ''}`],
    ['state', ({ state }) => state],
    ['revision', ({ revision }) => revision],
  ];
  if (clusterIds.size > 1) columns.push(['cluster', ({ clusterId }) => clusterId]);
  if (members.some(({ hashKv }) => hashKv !== null)) columns.push(['hash', ({ hashKv }) => hashKv]);
  const cells = columns.map(([heading, cell]) => [
    heading,
    ...members.map((row) => escapeControls(String(cell(row) ?? '-'))),
  ]);
  const widths = cells.map((column) => Math.max(...column.map(({ length }) => length)) + 2);
  const problems = [null, ...members.map(({ problem }) => problem)];
  const lines = problems.map((problem, row) => {
    const label = `  ${row === 0 ? 'members' : ''}`.padEnd(LABEL_WIDTH);
    const start = label + cells.map((column, at) => column[row]!.padEnd(widths[at]!)).join('');
    return problem === null ? `${start.trimEnd()}\n` : wrapped(start, problem, LABEL_WIDTH + 2);
  });
  return lines.join('');
}

function stepsText(steps: readonly Step[]): string {
  const texts = steps.map(({ text, commands }, at) => {
    const heading = wrapped(steps.length > 1 ? `${at + 1}. ` : '', commands.length > 0 ? `${text}:` : text);
    const lines = commands.map((command) => COMMAND_INDENT + command);
    return commands.length > 0 ? `${heading}${lines.join(' &&\n')}\n` : heading;
  });
  return texts.join('');
}

const adviceText = (cause: DoctorCause | null): string => (cause?.advice ? wrapped('', cause.advice) : '');

export function doctorText(result: DoctorResult, { isReplay = false } = {}): string {
  const { verdict, cause, risks, steps, members, notes } = result;
  const facts = result.facts as DoctorFacts;
  const replay = `facts from ${facts.time} UTC; the commands are for that host, and only as safe as the file`;
  const lastError = result.lastError ?? 'none in the log, or there is no log';
  return [
    wrapped('', headline(result)),
    labelled('replay', isReplay ? [replay] : []),
    labelled(
      'all here',
      result.installations.map(({ name, state }) => `${name}: ${state}`),
    ),
    hostLines(result, facts),
    labelled('proof', cause?.proof ?? []),
    labelled('last error', verdict === 'undecided' ? [lastError] : []),
    members.length > 1 ? membersTable(members) : '',
    labelled('note', notes),
    stepsText(steps),
    adviceText(cause),
    ...risks.map(
      (risk) => `\n${wrapped('WARNING: ', risk.summary)}${labelled('proof', risk.proof)}${adviceText(risk)}`,
    ),
  ].join('');
}
