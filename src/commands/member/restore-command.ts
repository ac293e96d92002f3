/** The `member restore` command. */
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { repeatCommand } from '../../ui/repeat.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { INSTALL_FLAGS, openDialogue, PLAN_FLAGS } from './plan-command.ts';
import { controlPlanText, restoreResultText } from './plan-text.ts';
import type { MemberRestorePlan } from './types.ts';

const FLAGS = {
  backup: { kind: 'text', position: 0, text: 'The backup to restore' },
  until: SHARED_FLAGS.until,
  ...PLAN_FLAGS,
  stopped: { kind: 'list', text: 'The receipt that member stop has printed on another host' },
  gone: INSTALL_FLAGS.gone,
  'accept-loss': {
    kind: 'boolean',
    text: 'Go on although the input is damaged, or a rescue may lack writes',
  },
  'allow-missing-keys': INSTALL_FLAGS['allow-missing-keys'],
} as const satisfies Flags;

export const memberRestoreCommand = defineOperation({
  name: 'member restore',
  summary: 'Make this host the first member of a restored cluster',
  detail: [
    "Restores a backup, or the newest state of a folder, or that of --until. Without one, it rescues this host's own data after a lost quorum. Works for a static pod and a systemd unit. Run it as root.",
    'Each other old member needs --stopped with the receipt of member stop, or --gone. Until then, the command checks the input, changes nothing, prints those steps, and exits with 4.',
    'A rescue refuses unless it has the last write of each receipt. The old data is kept as member.old-TIME, and a second run continues an interrupted one. At the end, it prints the command with which each other host joins.',
  ],
  operands: { usage: '[BACKUP]', min: 0, max: 1, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['member restore /var/backups/etcd', 'check the newest backup, and print the steps'],
    ['member restore s3://backups/etcd --until 13:59', 'go back to a moment of backup --follow'],
    ['member restore --stopped "$RECEIPT" --gone cp3', 'rescue this member; the host of cp3 is lost'],
  ],
  callbacks: ['onPlan', 'onConfirm', 'onStep'],
  load: async () => (await import('./restore.ts')).memberRestore,
  inputCount: 0,
  text: restoreResultText,
  async run(call, { perform, print }) {
    const dialogue = await openDialogue(call, (plan: MemberRestorePlan) => controlPlanText(plan, 'restore'));
    const repeat = () => repeatCommand(call.line, { flags: { 'dry-run': null } });
    return print(await perform({ ...dialogue, fromCommand: { repeat } }));
  },
});

/**
 * Makes this host the first member of a new cluster, from a backup or from its own data. The old data is kept.
 * It needs the option `yes` or `onConfirm`, and never prompts. Throws `declined`, `member.refused`, `member.deadline`,
 * `host.` errors, and like `restore` for its input.
 */
export const memberRestore = memberRestoreCommand.call;
