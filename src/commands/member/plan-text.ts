/** The text of the plans and the results of the commands that change the member of this host. */
import { joinWithAnd } from '../../base/text/humanize.ts';
import {
  dataLine,
  labeledLine,
  labeledLines,
  nextStepLines,
  sentenceLines,
  wrapped,
} from '../../ui/print/text.ts';
import { step } from '../../base/text/step.ts';
import { sh } from '../../base/text/shell.ts';
import type {
  MemberControlPlan,
  MemberOutcome,
  MemberReplacePlan,
  MemberReplaceResult,
  MemberRestoreResult,
  MemberStep,
  MemberStopResult,
} from './types.ts';

const UNCHANGED = 'Nothing was changed.\n';

const numberedSteps = (steps: readonly MemberStep[]): string =>
  steps.map(({ text }, at) => wrapped(`  ${at + 1}. `, text)).join('');

const keptDataText = (paths: readonly string[]): string =>
  paths.map((path) => labeledLine('old data', `${path}; remove it when you no longer need it`)).join('');

export function controlPlanText({ name, steps, notes, warnings }: MemberControlPlan, verb: string): string {
  return (
    wrapped('', `Plan to ${verb} ${name}:`) +
    numberedSteps(steps) +
    labeledLines('note', notes) +
    labeledLines('warning', warnings)
  );
}

/** Returns the result of `member stop`, `member start` or `member install`. */
export function controlText(result: MemberControlPlan & MemberOutcome, verb: string): string {
  if (result.steps.length === 0) return stateText(result) + labeledLines('note', result.notes);
  if (result.dryRun) return controlPlanText(result, verb) + UNCHANGED;
  return stateText(result) + keptDataText(result.keptPaths) + labeledLines('warning', result.warnings);
}

export function stopText(result: MemberStopResult): string {
  const { receipt } = result;
  return controlText(result, 'stop') + (receipt === null ? '' : dataLine('receipt', receipt));
}

export function restoreResultText(result: MemberRestoreResult): string {
  const isPlan = result.dryRun && result.steps.length > 0;
  return controlText(result, 'restore') + (isPlan ? '' : result.joinSteps.map(nextStepLines).join(''));
}

function stateText({ name, state, absentNames: absent, revision }: MemberControlPlan): string {
  const texts = {
    installed: `is installed${revision === null ? '' : ` at revision ${revision}`}; start etcd when all members are installed`,
    stopped: 'is stopped, also after a reboot; etcdkit member start undoes that',
    waiting: `runs, and waits for ${joinWithAnd(absent)}. When they run, check it with`,
    running: 'runs, but has served no read',
    serving: `serves at revision ${revision}${absent.length > 0 ? `, so far without ${joinWithAnd(absent)}` : ''}`,
  };
  const commands = state === 'waiting' ? [sh`etcdkit member start`] : [];
  return sentenceLines('', step(`${name} ${texts[state]}`, commands), 2);
}

export function replacePlanText({ name, sourceNames, steps, warnings, notes }: MemberReplacePlan): string {
  return [
    wrapped('', `Plan to replace ${name} with the data of ${joinWithAnd(sourceNames) || 'its cluster'}:`),
    numberedSteps(steps),
    labeledLines('warning', warnings),
    labeledLines('note', notes),
  ].join('');
}

export function replaceText(result: MemberReplaceResult, isJoin: boolean): string {
  const { name, memberId, revision } = result;
  if (result.steps.length === 0) {
    const remedy = isJoin
      ? 'It has joined before.'
      : 'To replace it anyway, add --copy-from with the name of another member.';
    return (
      wrapped('', `${name} serves in its cluster, so nothing was changed. ${remedy}`) +
      labeledLines('note', result.notes) +
      labeledLines('warning', result.warnings)
    );
  }
  if (result.dryRun) return replacePlanText(result) + UNCHANGED;
  return [
    wrapped('', `${name} is replaced: it serves as member ${memberId}, at revision ${revision}`),
    keptDataText(result.keptPaths),
    labeledLines('warning', result.warnings),
  ].join('');
}
