/** The flags and the dialogue of the commands that change the member of this host. */
import { GATHER_FLAGS } from '../../host/flags.ts';
import type { CommandCall } from '../../ui/command.ts';
import { askToContinue } from '../../ui/confirm.ts';
import type { Flags } from '../../ui/flags.ts';
import { writeError } from '../../ui/output.ts';
import { wrapped } from '../../ui/print/text.ts';
import type { MemberChangeOptions } from './types.ts';

const { compare: _, ...LOOK_FLAGS } = GATHER_FLAGS;

export const PLAN_FLAGS = {
  ...LOOK_FLAGS,
  timeout: { kind: 'duration', text: 'Wait this long for each answer of a member (default: 5s)' },
  'dry-run': { kind: 'boolean', text: 'Check the conditions and show the plan, but change nothing' },
  yes: { kind: 'boolean', text: 'Do not ask before the first change' },
  deadline: { kind: 'duration', text: 'Give up after this time; a second run continues (default: 10m)' },
} as const satisfies Flags;

export const INSTALL_FLAGS = {
  gone: { kind: 'list', text: 'Go on without this member (name, id or peer URL), which is down for good' },
  'allow-missing-keys': {
    kind: 'boolean',
    text: 'Go on although the API server cannot decrypt some objects',
  },
} as const satisfies Flags;

/** Returns the callbacks that show a plan and its steps, and ask the operator. A confirmed plan survives a hangup. */
export async function openDialogue<Plan>(
  call: Pick<CommandCall<typeof PLAN_FLAGS>, 'flags' | 'context'>,
  planText: (plan: Plan) => string,
): Promise<Pick<MemberChangeOptions<Plan>, 'onPlan' | 'onConfirm' | 'onStep'>> {
  const { yes, quiet } = call.flags;
  const { signal } = await call.context();
  const { ignoreHangup } = await import('../../ui/process-context.ts');
  return {
    onPlan(plan) {
      if (!yes || !quiet) writeError(planText(plan));
      if (yes) ignoreHangup();
    },
    async onConfirm() {
      await askToContinue(signal);
      ignoreHangup();
      return true;
    },
    onStep({ id, text }) {
      if (!quiet) writeError(wrapped('', `step ${id}: ${text}`, 2));
    },
  };
}
