/** The `member install` command. */
import type { Flags } from '../../ui/flags.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { INSTALL_FLAGS, openDialogue, PLAN_FLAGS } from './plan-command.ts';
import { controlPlanText, controlText } from './plan-text.ts';
import type { MemberControlPlan } from './types.ts';

const FLAGS = {
  ...PLAN_FLAGS,
  'data-dir': { kind: 'text', text: 'Install into this directory, and manage no service' },
  'no-lock': SHARED_FLAGS['no-lock'],
  gone: INSTALL_FLAGS.gone,
  'accept-loss': { kind: 'boolean', text: 'Go on although the old data has writes that a rescue lacks' },
  'allow-lower-revision': { kind: 'boolean', text: 'Go on although clients can see the revision fall' },
  'allow-missing-keys': INSTALL_FLAGS['allow-missing-keys'],
} as const satisfies Flags;

export const memberInstallCommand = defineOperation({
  name: 'member install',
  summary: 'Put a restored directory into service on this host',
  detail: [
    'Takes a directory from restore --all-members. Works for a static pod, a systemd unit and a container of Docker or podman. Run it as root, after member stop on all other hosts.',
    'It refuses with 4 if the directory is damaged, is of another member or has a lower revision, if the disk lacks room, if a peer may run another cluster, or if the API server of kubeadm cannot decrypt its objects.',
    'It also refuses a rescue whose source was behind the old data of this host, or of another history. Each old member that the restore leaves out needs --gone.',
    'The old data is kept as member.old-TIME. It ends when the member serves and, on kubeadm, kubectl works; or it names the peers that it waits for. A second run finishes an interrupted one. It refuses a directory whose cluster has taken writes since.',
    'With --data-dir, it only exchanges the data, as in the volume of a StatefulSet. DIR can then be - for a tar stream.',
  ],
  operands: { usage: 'DIR', min: 1, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['member install out/cp1.etcd', 'show the plan, ask, and install the directory'],
    ['member install out/cp1.etcd --gone cp3', 'the host of cp3 is lost for good'],
    ['member install - --data-dir /data --yes < cp1.tar.gz', 'install a stream into a volume'],
  ],
  callbacks: ['onPlan', 'onConfirm', 'onStep'],
  load: async () => (await import('./install.ts')).memberInstall,
  text: (result) => controlText(result, 'install'),
  async run(call, { perform, print }) {
    const dialogue = await openDialogue(call, (plan: MemberControlPlan) => controlPlanText(plan, 'install'));
    return print(await perform(dialogue));
  },
});

/**
 * Puts a restored data directory, or an archive of it, into service on this host. The old data is kept.
 * It needs the option `yes` or `onConfirm`, and never prompts. Throws `declined`, `member.refused`, `member.deadline`,
 * and `host.` errors.
 */
export const memberInstall = memberInstallCommand.call;
