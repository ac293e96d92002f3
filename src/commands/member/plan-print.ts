/** The flags and the output that the commands share which change the member of this host. */
import { joinWithAnd } from '../../base/text/humanize.ts';
import type { Flags } from '../../ui/flags.ts';
import { diagnosisOptionsOf, GATHER_FLAGS } from '../doctor/options.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import type { Context } from '../../context.ts';
import type { ControlOptions, ControlReport } from './control.ts';
import type { MemberStep, MemberCommandOptions } from './local-member.ts';
import type { CommandCall } from '../../ui/command.ts';
import { askToContinue } from '../../ui/confirm.ts';
import { ignoreHangup } from '../../ui/process-context.ts';
import { writeError, writeReport } from '../../ui/output.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { labeledLine, wrapped } from '../../ui/print/text.ts';

const { compare: _, ...LOOK_FLAGS } = GATHER_FLAGS;

export const PLAN_FLAGS = {
  ...LOOK_FLAGS,
  timeout: { ...GATHER_FLAGS.timeout, default: '5s' },
  'dry-run': { kind: 'boolean', text: 'Check the conditions and show the plan, but change nothing' },
  yes: { kind: 'boolean', text: 'Do not ask before the first change' },
  deadline: { kind: 'duration', default: '10m', text: 'Give up after this time; a second run continues' },
} as const satisfies Flags;

type PlanCall = CommandCall<typeof PLAN_FLAGS>;

export function planOptionsOf<Plan>(
  call: PlanCall,
  { signal }: Context,
  textOf: (plan: Plan) => string,
): MemberCommandOptions<Plan> {
  const { flags } = call;
  return {
    ...diagnosisOptionsOf({ ...call, flags: { compare: false, ...flags } }),
    isDryRun: flags['dry-run'],
    deadlineMs: flags.deadline || Infinity,
    async confirm(plan) {
      writeError(textOf(plan));
      if (!flags.yes) await askToContinue(signal);
      ignoreHangup();
      return !flags.yes;
    },
    onStep: ({ id, text }) => writeError(wrapped('', `step ${id}: ${text}`, 2)),
  };
}

export const numberedSteps = (steps: readonly MemberStep[]): string =>
  steps.map(({ text }, at) => wrapped(`  ${at + 1}. `, text)).join('');

export const keptDataText = (paths: readonly string[]): string =>
  paths.map((path) => labeledLine('old data', `${path}; remove it when you no longer need it`)).join('');

/** Runs `member stop`, `member start` or `member install`, and prints its plan and its result. */
export async function runControl(
  call: PlanCall,
  verb: string,
  operate: (options: ControlOptions, context: Context) => Promise<ControlReport>,
): Promise<void> {
  const print = choosePrinter(call);
  const context = await call.context();
  const planText = (plan: ControlReport): string =>
    wrapped('', `Plan to ${verb} ${plan.name}:`) + numberedSteps(plan.steps) + notesText(plan);
  const report = await operate(planOptionsOf(call, context, planText), context);
  const isPlan = call.flags['dry-run'] && report.steps.length > 0;
  if (formatOf(call) !== 'simple') print({ entries: [entryOf(report)] });
  else if (isPlan) writeReport(`${planText(report)}Nothing was changed.\n`);
  else if (report.steps.length === 0) writeReport(wrapped('', stateText(report)) + notesText(report));
  else writeReport(wrapped('', stateText(report)) + keptDataText(report.keptPaths));
}

const notesText = ({ notes }: ControlReport): string =>
  notes.map((note) => labeledLine('note', note)).join('');

function stateText({ name, state, absent, revision }: ControlReport): string {
  const texts = {
    installed: `is installed${revision === undefined ? '' : ` at revision ${revision}`}; start etcd when all members are installed`,
    stopped: 'is stopped, also after a reboot; etcdkit member start undoes that',
    waiting: `runs, and waits for ${joinWithAnd(absent)}. When they run, check it with: etcdkit member start`,
    running: 'runs, but has served no read',
    serving: `serves at revision ${revision}${absent.length > 0 ? `, so far without ${joinWithAnd(absent)}` : ''}`,
  };
  return `${name} ${texts[state]}`;
}

function entryOf(report: ControlReport): ReportEntry {
  return [
    { json: 'name', field: 'Name', column: 'name', value: report.name },
    { json: 'state', field: 'State', column: 'state', value: report.state },
    { json: 'revision', field: 'Revision', column: 'revision', value: report.revision ?? null },
    { json: 'absent', field: 'Absent', value: report.absent },
    { json: 'steps', value: report.steps.map((step) => ({ ...step })) },
    { json: 'kept', field: 'Kept', value: report.keptPaths },
    { json: 'notes', value: report.notes },
  ];
}
