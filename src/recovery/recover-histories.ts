/** Describes each of the histories among the inputs of a recovery, so that the operator can choose one. */
import type { Pacer } from '../base/work/pacer.ts';
import { ignoreDataError, RefusedError } from '../errors.ts';
import type { OpenedInput } from '../input/input.ts';
import { listMemberFiles } from '../input/member-files.ts';
import { InputFacts } from './evidence/facts.ts';
import { RecoveryInputs } from './planner/inputs/inputs.ts';
import type { DifferentHistories } from './planner/pages/record-set.ts';
import { planRecovery, type RecoveryOptions } from './planner/plan.ts';
import { Overlay } from '../store/backend/overlay.ts';
import { MvccStore } from '../store/mvcc/store.ts';
import { step } from '../base/text/step.ts';
import { commandOfHistory, describeHistory, type InputHistory } from './recover-summary.ts';

/** Plans each group of inputs on its own. Leaves out a group that leads to no state. */
export async function planHistories(
  groups: ReadonlyArray<readonly OpenedInput[]>,
  { keepTail }: Pick<RecoveryOptions, 'keepTail'>,
  pacer: Pacer,
): Promise<InputHistory[]> {
  const plan = async (group: readonly OpenedInput[]): Promise<InputHistory> => {
    using facts = new InputFacts(pacer);
    const inputs = await RecoveryInputs.read(group, facts);
    const { rows, revision } = await planRecovery(inputs, { keepTail }, pacer);
    const keyCount = (await MvccStore.open(new Overlay(rows), pacer)).count({
      key: new Uint8Array(1),
      end: new Uint8Array(),
    });
    return { paths: group.map(({ name }) => name), revision, keyCount };
  };
  const histories: InputHistory[] = [];
  for (const group of groups) {
    const history = await plan(group).catch(ignoreDataError);
    if (history) histories.push(history);
  }
  return histories;
}

/** Returns the inputs without the files of other histories, and then each input that has such a file. */
export function groupByHistory(
  inputs: readonly OpenedInput[],
  otherFiles: readonly string[],
): OpenedInput[][] {
  const others = inputs.filter((input) => otherFiles.some((path) => holdsFile(input, path)));
  const rest = inputs.filter((input) => !others.includes(input));
  return others.length > 0 && rest.length > 0 ? [rest, ...others.map((other) => [other])] : [];
}

function holdsFile(input: OpenedInput, path: string): boolean {
  const { databases, walDir } = listMemberFiles(input);
  return [...databases, walDir, input.path].includes(path);
}

/** Returns the refusal of two histories with the state of each, if both can be planned. */
export async function withHistories(
  error: DifferentHistories,
  inputs: readonly OpenedInput[],
  options: Pick<RecoveryOptions, 'keepTail'>,
  pacer: Pacer,
): Promise<RefusedError> {
  const groups = error.paths.map((path) => inputs.filter((input) => holdsFile(input, path)));
  const isApart = groups.every((group) => group.length === 1) && groups[0]![0] !== groups[1]![0];
  const histories = isApart ? await planHistories(groups, options, pacer) : [];
  if (histories.length < 2) return error;
  const steps = histories.map((history) =>
    step(`for ${describeHistory(history)}`, commandOfHistory(history)),
  );
  return new RefusedError(error.code, error.message, {
    hint: ['recover each with its own files', ...steps],
  });
}
