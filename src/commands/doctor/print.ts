/** Formats the report of `doctor`. Only a command stands on a line that starts with five spaces. */
import { plural } from '../../base/text/humanize.ts';
import { timeText } from '../../base/text/time.ts';
import { NO_VOTER_TO_SPARE } from '../../host/doctor/causes.ts';
import type { DoctorFacts } from '../../host/doctor/facts.ts';
import { wrapped, memberText } from '../../ui/print/text.ts';
import type { Step } from '../../base/text/step.ts';
import { type MemberColumn, membersTable } from '../../ui/print/members.ts';
import type { DoctorCause, DoctorMember, DoctorResult, DoctorWal } from './types.ts';

const LABEL_WIDTH = 14;
const COMMAND_INDENT = '     ';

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
  const version = own!.release ?? (settings.minor ? `3.${settings.minor}` : undefined);
  const member = [
    memberText(settings.name, memberCount ?? 0),
    version ? `etcd ${version}` : 'version unknown',
    ...(own!.clusterId ? [`cluster ${own!.clusterId}`] : []),
    ...(facts.peers.length > 0 ? [] : [own!.state, own!.problem ?? []].flat()),
  ];
  // Without a manifest, the name and the state are unknown.
  const lines = cause?.id === 'manifest-invalid' ? [] : [member.join(', ')];
  return labelled('host', [`${host.kind}, ${host.source}`]) + labelled('member', lines);
}

function describeWal({ firstIndex, appliedCount, beganByAt }: DoctorWal): string {
  const length = appliedCount === null ? '' : `${plural(appliedCount, 'entry', 'entries')}, `;
  const time = beganByAt === null ? '' : `, from before ${timeText(beganByAt)}`;
  return `reaches back ${length}to entry ${firstIndex}${time}`;
}

/** Shows the versions and the cluster ids only if they differ, and the hashes only if there are any. */
function membersLines(members: readonly DoctorMember[]): string {
  const clusterIds = new Set(members.flatMap(({ clusterId }) => clusterId ?? []));
  const versions = new Set(members.flatMap(({ release }) => release ?? []));
  const columns: Array<MemberColumn<DoctorMember>> = [['revision', ({ revision }) => revision]];
  if (versions.size > 1) columns.push(['version', ({ release }) => release]);
  if (clusterIds.size > 1) columns.push(['cluster', ({ clusterId }) => clusterId]);
  if (members.some(({ hashKv }) => hashKv !== null)) columns.push(['hash', ({ hashKv }) => hashKv]);
  return membersTable(members, columns, LABEL_WIDTH);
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
  const isSettled = cause !== null && !facts.isCompareAsked;
  return [
    wrapped('', headline(result)),
    labelled('replay', isReplay ? [replay] : []),
    labelled(
      'all here',
      result.installations.map(({ name, state }) => `${name}: ${state}`),
    ),
    hostLines(result, facts),
    labelled('WAL', result.wal ? [describeWal(result.wal)] : []),
    labelled('proof', cause?.proof ?? []),
    labelled('last error', verdict === 'undecided' ? [lastError] : []),
    members.length > 1 ? membersLines(members) : '',
    labelled('note', isSettled ? notes.filter((note) => note !== NO_VOTER_TO_SPARE) : notes),
    stepsText(steps),
    adviceText(cause),
    ...risks.map(
      (risk) => `\n${wrapped('WARNING: ', risk.summary)}${labelled('proof', risk.proof)}${adviceText(risk)}`,
    ),
  ].join('');
}
