/** Formats the report of `doctor`: the verdict, each cause with its proof and commands, and what was not checked. */
import { plural } from '../../bytes/text/humanize.ts';
import type { Cause } from '../../host/doctor/diagnosis.ts';
import type { RemedyStep } from '../../host/doctor/remedies.ts';
import type { DoctorReport } from '../../ops/doctor.ts';
import { wrapped } from '../print/text.ts';

/** Above this number, the text only counts the checks that could not run. JSON lists them all. */
const LISTED_IDS_MAX = 12;

const LABEL_WIDTH = 14;

const labelled = (label: string, lines: readonly string[]): string =>
  lines.map((line, at) => wrapped(`  ${at === 0 ? label : ''}`.padEnd(LABEL_WIDTH), line)).join('');

function stepsText(steps: readonly RemedyStep[]): string {
  const texts = steps.map(({ text, commands, conditionalCommands = [] }, at) => {
    // A conditional command does nothing if it is pasted with the others.
    const lines = [...commands, ...conditionalCommands.map((command) => `# ${command}`)];
    const heading = wrapped(steps.length > 1 ? `${at + 1}. ` : '', lines.length > 0 ? `${text}:` : text);
    return heading + lines.map((line) => `     ${line}\n`).join('');
  });
  const commandCount = steps.flatMap((one) => one.conditionalCommands ?? one.commands).length;
  return `${commandCount > 2 ? 'Run these in order, and stop if a command fails.\n' : ''}${texts.join('')}`;
}

function causeText({ proof, steps, avoid }: Cause): string {
  return labelled('proof', proof) + stepsText(steps) + (avoid ? wrapped('', avoid) : '');
}

function headlineOf({ verdict, causes, warnings, isRunning }: DoctorReport): string {
  if (verdict === 'CAUSE FOUND') return `${verdict}: ${causes[0]!.summary}`;
  const service = warnings.some(({ id }) => id === 'learner')
    ? 'follows its leader, but only as a learner'
    : 'serves reads through its quorum';
  if (verdict === 'HEALTHY')
    return `${verdict}${warnings.length > 0 ? `, with ${plural(warnings.length, 'warning')}` : ''}: etcd ${service}`;
  if (isRunning === undefined) return `${verdict}: the checks that could run have found no cause`;
  return `${verdict}: etcd ${isRunning ? 'runs, but may not serve its clients' : 'is not running'}, and no check shows why`;
}

function hostLines({ host, memberCount, isRunning, clusterId, causes }: DoctorReport): string {
  const isCounted = memberCount > 0 && causes.every(({ id }) => id !== 'member-removed');
  const state = isRunning === undefined ? [] : [isRunning ? 'running' : 'not running'];
  const member = [
    `${host.name}${isCounted ? ` of ${memberCount}` : ''}`,
    host.version ? `etcd ${host.version}` : 'version unknown',
    ...(clusterId ? [`cluster ${clusterId}`] : []),
    ...state,
  ];
  return labelled('host', [`${host.kind}, ${host.source}`]) + labelled('member', [member.join(', ')]);
}

export function doctorText(report: DoctorReport): string {
  const { causes, warnings, notChecked, undecided } = report;
  // Without a manifest, the name and the state are unknown.
  const hasSettings = causes[0]?.id !== 'manifest-invalid';
  let text = wrapped('', headlineOf(report)) + (hasSettings ? hostLines(report) : '');
  if (undecided) {
    text +=
      labelled('known', undecided.facts) +
      labelled('last error', [undecided.lastError ?? 'none in the log, or there is no log']);
    text += stepsText(undecided.steps);
  }
  for (const [at, cause] of causes.entries())
    text += (at === 0 ? '' : `\n${wrapped('ALSO: ', cause.summary)}`) + causeText(cause);
  if (report.unexplainedError !== undefined)
    text += `\nALSO: etcd has exited, and no check shows why\n${labelled('last error', [report.unexplainedError])}`;
  for (const warning of warnings) text += `\n${wrapped('WARNING: ', warning.summary)}${causeText(warning)}`;
  const reasons = [...new Set(notChecked.map(({ reason }) => reason))];
  const lines = reasons.map((reason) => {
    const ids = notChecked.flatMap((one) => (one.reason === reason ? one.id : []));
    return `${ids.length > LISTED_IDS_MAX ? `${ids.length} other causes` : ids.join(', ')}: ${reason}`;
  });
  return text + (lines.length > 0 ? `\n${labelled('not checked', lines)}` : '');
}
