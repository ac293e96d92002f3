/** The `member replace` command. */
import { joinWithAnd } from '../../base/text/humanize.ts';
import { userOf } from '../../client/user.ts';
import type { Flags } from '../../ui/flags.ts';
import { GATHER_FLAGS } from '../doctor/options.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { ReplaceReport } from './replace.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { writeReport } from '../../ui/output.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { labeledLine, wrapped } from '../../ui/print/text.ts';
import { keptDataText, numberedSteps, PLAN_FLAGS, planOptionsOf } from './plan-print.ts';

const FLAGS = {
  ...PLAN_FLAGS,
  compare: GATHER_FLAGS.compare,
  'copy-from': { kind: 'text', text: 'Take the data of this member, even if writes of this host are lost' },
  standby: { kind: 'boolean', text: 'Leave the new member a learner, without a vote' },
} as const satisfies Flags;

export const replace = defineCommand({
  name: 'member replace',
  summary: "Replace this host's member with a copy from the healthy others",
  detail:
    'Works for a static pod, a systemd unit and a Docker container. Run it as root. It refuses with 4 unless all other voters serve, agree and are a quorum, and unless they have every write of this member. It checks that again after it has stopped etcd. The old data is kept as member.old-TIME, and a second run continues an interrupted one. A member that serves is left alone, except with --copy-from. If the cluster has users, set ETCDCTL_USER and ETCDCTL_PASSWORD.',
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['member replace', 'show the plan, ask, and replace the member'],
    ['member replace --dry-run', 'only check the conditions'],
    ['member replace --copy-from cp2 --yes', 'give up the writes that cp2 lacks'],
  ],
  run,
});

async function run(call: CommandCall<typeof FLAGS>): Promise<void> {
  const { flags, environment } = call;
  const print = choosePrinter(call);
  const context = await call.context();
  const { replaceMember } = await import('./replace.ts');
  const report = await replaceMember(
    {
      ...planOptionsOf(call, context, planText),
      copyFrom: flags['copy-from'],
      staysLearner: flags.standby,
      user: userOf(environment['ETCDCTL_USER'] || undefined, environment['ETCDCTL_PASSWORD'] || undefined),
    },
    context,
  );
  if (formatOf(call) !== 'simple') print({ entries: [entryOf(report, flags['dry-run'])] });
  else if (report.steps.length === 0) writeReport(soundText(report));
  else writeReport(flags['dry-run'] ? `${planText(report)}Nothing was changed.\n` : resultText(report));
}

const uncheckedText = ({ notChecked }: ReplaceReport): string =>
  notChecked.map((line) => labeledLine('note', line)).join('');

function planText(plan: ReplaceReport): string {
  const { name, sources, steps, loss } = plan;
  return [
    wrapped('', `Plan to replace ${name} with the data of ${joinWithAnd(sources) || 'its cluster'}:`),
    numberedSteps(steps),
    loss === undefined ? '' : labeledLine('loss', `writes of this member may be given up: ${loss}`),
    uncheckedText(plan),
  ].join('');
}

const soundText = (report: ReplaceReport): string =>
  wrapped(
    '',
    `${report.name} serves in its cluster, so nothing was changed. To replace it anyway, add --copy-from with the name of another member.`,
  ) + uncheckedText(report);

function resultText({ name, memberId, revision, keptPaths, alarms }: ReplaceReport): string {
  return [
    wrapped('', `${name} is replaced: it serves as member ${memberId}, at revision ${revision}`),
    keptDataText(keptPaths),
    ...alarms.map((alarm) =>
      labeledLine('alarm', `${alarm.toUpperCase()} is still active; run: etcdkit doctor`),
    ),
  ].join('');
}

function entryOf(report: ReplaceReport, isDryRun: boolean): ReportEntry {
  const isReplaced = report.steps.length > 0 && !isDryRun;
  return [
    { json: 'name', field: 'Name', column: 'name', value: report.name },
    { json: 'replaced', field: 'Replaced', column: 'replaced', value: isReplaced },
    { json: 'memberId', field: 'Member', column: 'member', value: report.memberId ?? null },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision ?? null },
    { json: 'steps', value: report.steps.map((step) => ({ ...step })) },
    { json: 'loss', value: report.loss ?? null },
    { json: 'kept', field: 'Kept', value: report.keptPaths },
    { json: 'alarms', field: 'Alarms', value: report.alarms },
    { json: 'notChecked', value: report.notChecked },
  ];
}
