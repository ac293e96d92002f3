/** The `member stop` command. */
import { defineOperation } from '../../ui/operation.ts';
import { openDialogue, PLAN_FLAGS } from './plan-command.ts';
import { controlPlanText, stopText } from './plan-text.ts';
import type { MemberControlPlan } from './types.ts';

export const memberStopCommand = defineOperation({
  name: 'member stop',
  summary: "Stop this host's member, also for the next reboot",
  detail: [
    'Works for a static pod, a systemd unit and a container of Docker or podman. Run it as root.',
    'On kubeadm, it also stops the API server, the controller manager and the scheduler. It goes on even if the cluster loses its quorum, as before a restore. member start and member install undo it.',
    'It prints a receipt for member restore on another host, which is valid for an hour. A second run prints a new one.',
    'With --restored, it then compares the data with the source of that restore. If a rescue lacks writes, it exits with 4, and the member stays stopped. The flag also takes the file member/restore-source.json alone.',
  ],
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: {
    ...PLAN_FLAGS,
    restored: {
      kind: 'text',
      text: 'Check that the rescue in this restored directory lacks no write of this member',
    },
  },
  unusedFlags: ['identity'],
  examples: [['member stop', 'show the plan, ask, and stop the member']],
  callbacks: ['onPlan', 'onConfirm', 'onStep'],
  load: async () => (await import('./control.ts')).memberStop,
  inputCount: 0,
  text: stopText,
  async run(call, { perform, print }) {
    const dialogue = await openDialogue(call, (plan: MemberControlPlan) => controlPlanText(plan, 'stop'));
    return print(await perform(dialogue));
  },
});

/**
 * Stops the etcd of this host, also for the next reboot, until `memberStart` or `memberInstall`.
 * It needs the option `yes` or `onConfirm`, and never prompts. Throws `declined`, `member.refused`, `member.deadline`,
 * and `host.` errors.
 */
export const memberStop = memberStopCommand.call;
