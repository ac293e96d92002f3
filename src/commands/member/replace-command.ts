/** The `member replace` command. */
import { GATHER_FLAGS } from '../../host/flags.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { openDialogue, PLAN_FLAGS } from './plan-command.ts';
import { replacePlanText, replaceText } from './plan-text.ts';

const FLAGS = {
  ...PLAN_FLAGS,
  compare: GATHER_FLAGS.compare,
  'copy-from': {
    kind: 'text',
    text: 'Take the data of this member (name, id or peer URL), without a comparison, even at a loss of writes',
  },
  stopped: { kind: 'text', text: 'After member restore: refuse if the data has changed since this receipt' },
  standby: { kind: 'boolean', text: 'Leave the new member a learner, without a vote' },
} as const satisfies Flags;

export const memberReplaceCommand = defineOperation({
  name: 'member replace',
  summary: "Replace this host's member with a copy from the healthy others",
  detail: [
    'Works for a static pod, a systemd unit and a container of Docker or podman. Run it as root.',
    'It refuses with 4 unless all other voters serve, agree and are a quorum, and unless they have every write of this member. It checks that again after it has stopped etcd.',
    'It first fetches a backup of each other voter into TMPDIR, and refuses if their records differ, or if there is no room for four times the database. --copy-from skips that.',
    'The old data is kept as member.old-TIME, and a second run continues an interrupted one. A member that serves is left alone, except with --copy-from. If the cluster has users, set ETCDCTL_USER and ETCDCTL_PASSWORD.',
  ],
  operands: { usage: '', min: 0, max: 0, upstream: 'own' },
  flags: FLAGS,
  unusedFlags: ['identity'],
  examples: [
    ['member replace', 'show the plan, ask, and replace the member'],
    ['member replace --dry-run', 'only check the conditions'],
    ['member replace --copy-from cp2 --yes', 'give up the writes that cp2 lacks'],
  ],
  callbacks: ['onPlan', 'onConfirm', 'onStep'],
  load: async () => (await import('./replace.ts')).memberReplace,
  inputCount: 0,
  text: (result, { flags }) => replaceText(result, flags.stopped !== undefined),
  async run(call, { perform, print }) {
    const dialogue = await openDialogue(call, replacePlanText);
    return print(await perform(dialogue));
  },
});

/**
 * Makes this host a new member, with the data of the others. The old data is kept.
 * It needs the option `yes` or `onConfirm`, and never prompts. Throws `declined`, `member.refused`, `member.deadline`,
 * and `host.` errors.
 */
export const memberReplace = memberReplaceCommand.call;
