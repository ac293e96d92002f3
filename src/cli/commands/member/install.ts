/** The `member install` command. */
import type { Flags } from '../../../library/flags.ts';
import { defineCommand } from '../../command.ts';
import { PLAN_FLAGS, runControl } from './plan.ts';

const FLAGS = {
  ...PLAN_FLAGS,
  gone: { kind: 'list', text: 'Go on although this member does not answer, because its host is gone' },
  'allow-lower-revision': { kind: 'boolean', text: 'Go on although clients can see the revision fall' },
} as const satisfies Flags;

export const install = defineCommand({
  name: 'member install',
  summary: 'Put a restored directory into service on this host',
  detail:
    'Takes a directory from restore --all-members. Works for a static pod and for a systemd unit. Run it as root, after member stop on all other hosts. It refuses with 4 if the directory is damaged, is of another member or has a lower revision, if the disk lacks room, or if a peer may run another cluster. The old data is kept as member.old-TIME. It ends when the member serves, or names the peers that it waits for. A second run continues an interrupted one, and keeps later writes.',
  operands: { usage: 'DIR', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['member install out/cp1.etcd', 'show the plan, ask, and install the directory'],
    ['member install out/cp1.etcd --gone cp3', 'the host of cp3 is lost for good'],
  ],
  async run(call) {
    const { installMember } = await import('../../../ops/member/install.ts');
    const choices = { gone: call.flags.gone, allowsLowerRevision: call.flags['allow-lower-revision'] };
    await runControl(call, 'install', (options, context) =>
      installMember(call.operands[0]!, { ...options, ...choices }, context),
    );
  },
});
