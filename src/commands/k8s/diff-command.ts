/** The `k8s diff` command. */
import { parseSide } from '../../inspect/diff/side-name.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeOut } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { detectTerminal } from '../../ui/terminal.ts';
import { diffText } from './diff-print.ts';
import { SELECTION_FLAGS, SELECTION_HELP } from './flags.ts';

const FLAGS = {
  ...SELECTION_FLAGS,
  kind: { ...SELECTION_FLAGS.kind, position: 2 },
  name: { ...SELECTION_FLAGS.name, position: 3 },
  until: { ...SHARED_FLAGS.until, text: 'Read <old> at a revision, index:N, before-delete:KEY or a time' },
  backups: SHARED_FLAGS.backups,
  'show-status': {
    kind: 'boolean',
    text: 'Also compare status, and the annotations with the state of tools',
  },
  'show-generated': { kind: 'boolean', text: 'Also list Events, leases and objects that a controller owns' },
  'show-secrets': { kind: 'boolean', text: 'Show the values of Secrets' },
  revert: {
    kind: 'boolean',
    text: 'Write patches that undo the changes, and print the commands for kubectl',
  },
  output: {
    ...SHARED_FLAGS.output,
    text: 'Write the patches to this directory, which must be absent or empty',
  },
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
} as const satisfies Flags;

export const k8sDiffCommand = defineOperation({
  name: 'k8s diff',
  summary: 'Show the changes to Kubernetes objects, and write patches that undo them',
  detail: [
    'Lists added (+), removed (-) and changed (~) objects, with the fields, and who wrote them when. FILE@REVISION selects an earlier revision. Events, leases and objects that a controller owns are listed only if their kind is named.',
    SELECTION_HELP,
    '--revert needs a selector. It writes a JSON Patch for each changed object, which fails if one of its fields has changed again. For removed objects it prints k8s extract. It never deletes an object.',
    'Exits with 0 if nothing is listed, 1 if something is, 2 on failure and 3 if an object cannot be read. With --revert, a difference exits with 0.',
  ],
  operands: { usage: '<old> <new> [kind] [name]', min: 2, max: 4, upstream: 'own' },
  flags: FLAGS,
  isComparison: true,
  isList: true,
  examples: [
    ['k8s diff yesterday.db today.db', 'list what was changed since yesterday'],
    ['k8s diff backup.db@312 backup.db -n shop', 'list the changes of a namespace since revision 312'],
    [
      'k8s diff yesterday.db today.db deploy/web -n shop --revert -o undo',
      'undo the changes of a deployment',
    ],
  ],
  load: async () => (await import('./diff.ts')).k8sDiff,
  inputCount: 2,
  skipsDamage: true,
  async run(call, { perform, print }) {
    const { operands, flags, environment } = call;
    const damage = new DamageReport(call);
    const result = await perform({ onFinding: damage.sink });
    // `print` would escape the colours.
    if (chooseFormat(call) === 'simple') writeOut(diffText(result, detectTerminal(environment).paint));
    else print(result);
    const inputs = new Set(operands.slice(0, 2).map((operand) => parseSide(operand).path));
    const found = damage.finish([...inputs]);
    if (found !== 'good') return found;
    return result.items.length > 0 && !flags.revert ? 'different' : 'good';
  },
});

/** Returns the Kubernetes objects that differ. An input may be `FILE@REVISION`. Throws `restore.target-exists`, and like `k8sGet`. */
export const k8sDiff = k8sDiffCommand.call;
