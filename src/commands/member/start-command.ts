/** The `member start` command. */
import { defineOperation } from '../../ui/operation.ts';
import { openDialogue, PLAN_FLAGS } from './plan-command.ts';
import { controlPlanText, controlText } from './plan-text.ts';
import type { MemberControlPlan } from './types.ts';

export const memberStartCommand = defineOperation({
  name: 'member start',
  summary: "Start this host's member, as after member stop",
  detail: [
    'Works for a static pod, a systemd unit and a container of Docker or podman. Run it as root.',
    'It refuses with 4 if the data is missing, damaged, or not that of the running peers. It ends when the member serves and, on kubeadm, kubectl works; or it names the peers that it waits for. Otherwise it exits with 1, also for a learner.',
  ],
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: PLAN_FLAGS,
  unusedFlags: ['identity'],
  examples: [['member start', 'check the data, ask, and start the member']],
  callbacks: ['onPlan', 'onConfirm', 'onStep'],
  load: async () => (await import('./control.ts')).memberStart,
  inputCount: 0,
  text: (result) => controlText(result, 'start'),
  async run(call, { perform, print }) {
    const dialogue = await openDialogue(call, (plan: MemberControlPlan) => controlPlanText(plan, 'start'));
    return print(await perform(dialogue));
  },
});

/**
 * Starts the etcd of this host, if its data is fit for its cluster.
 * It needs the option `yes` or `onConfirm`, and never prompts. Throws `declined`, `member.refused`, `member.deadline`,
 * `member.learner`, and `host.` errors.
 */
export const memberStart = memberStartCommand.call;
