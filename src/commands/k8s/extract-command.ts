/** The `k8s extract` command. */
import { plural } from '../../base/text/humanize.ts';
import { argument, sh, type ShellText, withOperands } from '../../base/text/shell.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { Flags } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeError } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { hintLines, labeledLine, stepLines } from '../../ui/print/text.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { describeNothing, describeUnknownFields } from './absent-print.ts';
import type { K8sExtractResult, Unreadable } from './extract.ts';
import { KIND_OPERAND, REGISTRY_FLAGS, REVISION_FLAGS } from './flags.ts';

const FLAGS = {
  ...KIND_OPERAND,
  output: {
    ...SHARED_FLAGS.output,
    text: 'Write the manifests to this directory, which must be absent or empty',
    isRequired: true,
  },
  namespace: SHARED_FLAGS.namespace,
  selector: SHARED_FLAGS.selector,
  'apply-ready': {
    kind: 'boolean',
    text: 'Omit status, ids, addresses and generated objects, for kubectl apply',
  },
  deleted: { kind: 'boolean', text: 'Write what was deleted after --rev or --until, as it last was' },
  ...REVISION_FLAGS,
  ...REGISTRY_FLAGS,
} as const satisfies Flags;

const STATUSES = { complete: 'good', partial: 'damage', empty: 'failed' } as const;

export const k8sExtractCommand = defineOperation({
  name: 'k8s extract',
  summary: 'Write Kubernetes objects as manifests, one file each',
  detail: [
    'The directory must be absent or empty, and appears only when all its files are written. File names sort in the order that kubectl apply -f needs.',
    'With --apply-ready, manifests keep only the fields needed to create the object, and objects that the cluster generates are skipped and reported.',
    'Exits with 3 if an object cannot be read in full, such as an encrypted Secret without --encryption-config; the other manifests are still written. Exits with 1 if there is nothing to write.',
  ],
  operands: { usage: '<file|dir> [kind]', min: 1, max: 2, isOneBackup: true, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s extract backup.db -n shop -o shop --apply-ready', 'extract a namespace for kubectl apply -f shop'],
    ['k8s extract backup.db deploy -o deployments', 'extract deployments unchanged, including status'],
  ],
  load: async () => (await import('./extract.ts')).k8sExtract,
  skipsDamage: true,
  text: extractText,
  status: ({ verdict }) => STATUSES[verdict],
  async run(call, { perform, print }) {
    const path = call.operands[0]!;
    // The findings end before the report, which names the next steps.
    const damage = new DamageReport();
    const result = await perform({ onFinding: damage.sink });
    const { fileCount, leftOut, unreadable } = result;
    const isEmpty = fileCount === 0 && leftOut.length === 0 && unreadable.length === 0;
    if (isEmpty) writeError(describeNothing(result, path, call.flags));
    writeError(describeUnknownFields(result.unknownFields));
    damage.finish(path);
    if (!isEmpty || chooseFormat(call) !== 'simple') print(result);
    for (const kind of new Set(unreadable.map((object) => object.kind))) writeError(hintLines(HINTS[kind]));
    return STATUSES[result.verdict];
  },
});

/** Writes objects as manifests. Read `verdict` before you use them. Throws `restore.target-exists`, and like `k8sGet`. */
export const k8sExtract = k8sExtractCommand.call;

const HINTS: Readonly<Record<Unreadable['kind'], string>> = {
  encrypted: 'extract to a new directory with --encryption-config and a file that has these keys',
  kms: '--encryption-config cannot read KMS objects; connect an API server to serve --snapshot',
  undecodable: '--rev selects an earlier version, and etcdkit k8s dump shows what is stored',
  'unknown-fields': 'use a newer etcdkit, or add the missing fields to the manifests',
};

function extractText(
  { verdict, output, revision, fileCount, leftOut, unreadable, keptVolumes }: K8sExtractResult,
  { flags }: CommandCall<typeof FLAGS>,
): string {
  const { 'apply-ready': isApplyReady, deleted: isOnlyDeleted, kind, namespace } = flags;
  const isIncomplete = verdict === 'partial';
  const written = fileCount === 0 ? 'no manifests' : `${plural(fileCount, 'manifest')} in ${output}`;
  let text = `${isIncomplete ? 'PARTIAL: ' : ''}${written}, ${isOnlyDeleted ? 'deleted after' : 'as of'} revision ${revision}\n`;
  for (const { key, reason } of unreadable) text += labeledLine('unreadable', `${key}: ${reason}`);
  for (const { reason, objectCount: count, firstKey: first } of leftOut)
    text += labeledLine('left out', `${first}${count > 1 ? ` and ${count - 1} more` : ''}: ${reason}`);
  for (const volume of keptVolumes)
    text += stepLines(
      `Before a claim can have the volume ${volume} back`,
      sh`kubectl patch pv ${withOperands([volume], RELEASE)}`,
    );
  if (!isApplyReady || fileCount === 0) return text;
  const what = isIncomplete ? 'the objects of this incomplete result' : 'the objects';
  const command = (verb: string): ShellText => sh`kubectl ${argument(verb)} -f ${argument(output)}`;
  if (isOnlyDeleted) return text + stepLines(`To create ${what}`, command('apply'));
  if (kind === undefined && namespace !== undefined)
    return text + stepLines(`To create ${what}, and set any that exist back to this state`, command('apply'));
  return (
    text +
    stepLines(`To create ${what} that are missing, and leave the others as they are`, command('create')) +
    stepLines('With apply instead of create, the others are set back to this state')
  );
}

/** Arguments of `kubectl patch` that release a retained volume by removing the uid of its deleted claim. */
const RELEASE = sh`--type json -p '[{"op":"remove","path":"/spec/claimRef/uid"}]'`;
