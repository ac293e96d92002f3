/** The `member start` command. */
import { defineCommand } from '../../ui/command.ts';
import { PLAN_FLAGS, runControl } from './plan-print.ts';

export const start = defineCommand({
  name: 'member start',
  summary: "Start this host's member, as after member stop",
  detail:
    'Works for a static pod, a systemd unit and a Docker container. Run it as root. It refuses with 4 if the data is missing, damaged, or not that of the running peers. It ends when the member serves and, on kubeadm, kubectl works; or it names the peers that it waits for.',
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: PLAN_FLAGS,
  examples: [['member start', 'check the data, ask, and start the member']],
  async run(call) {
    const { startLocalMember } = await import('./control.ts');
    await runControl(call, 'start', startLocalMember);
  },
});
