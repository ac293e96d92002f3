/** The `member stop` command. */
import { defineCommand } from '../../ui/command.ts';
import { PLAN_FLAGS, runControl } from './plan-print.ts';

export const stop = defineCommand({
  name: 'member stop',
  summary: "Stop this host's member, also for the next reboot",
  detail:
    'Works for a static pod, a systemd unit and a Docker container. Run it as root. On kubeadm, it also stops the API server, the controller manager and the scheduler. It goes on even if the cluster loses its quorum, as before a restore. member start and member install undo it.',
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: PLAN_FLAGS,
  examples: [['member stop', 'show the plan, ask, and stop the member']],
  async run(call) {
    const { stopLocalMember } = await import('./control.ts');
    await runControl(call, 'stop', stopLocalMember);
  },
});
