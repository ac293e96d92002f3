/** The `k8s extract` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plural } from '../../base/text/humanize.ts';
import type { CommandCall } from '../../ui/command.ts';
import { type Flags, flagText } from '../../ui/flags.ts';
import { defineOperation } from '../../ui/operation.ts';
import { writeError } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { dataLine, hintLines, labeledLine, nextStepLines, stepLines } from '../../ui/print/text.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';
import { describeNothing, describeUnknownFields } from './absent-print.ts';
import { AS_EXTRACT, planApplySteps } from './apply-steps.ts';
import { type LostPart, DIFFERENCE_TEXTS } from './differences.ts';
import type { K8sExtractResult } from './extract.ts';
import {
  MISSING_FROM_FLAG,
  REGISTRY_FLAGS,
  REVISION_FLAGS,
  SELECTION_FLAGS,
  SELECTION_HELP,
} from './flags.ts';
import { UNREADABLE_HINTS } from '../../inspect/kube/unreadable.ts';

const FLAGS = {
  ...SELECTION_FLAGS,
  output: {
    ...SHARED_FLAGS.output,
    text: 'Write the manifests to this directory, which must be absent or empty',
    isRequired: true,
  },
  'apply-ready': {
    kind: 'boolean',
    text: 'Omit status, ids, addresses and generated objects, for kubectl apply',
  },
  deleted: { kind: 'boolean', text: 'Write what was deleted after --rev or --until, as it last was' },
  ...MISSING_FROM_FLAG,
  ...REVISION_FLAGS,
  ...REGISTRY_FLAGS,
} as const satisfies Flags;

const STATUSES = { complete: 'good', partial: 'damage', empty: 'failed' } as const;

/** Server-side apply rejects a duplicate variable or port, and a field that a newer definition has dropped. */
const REFUSED_FILE_ADVICE = `If a file is rejected as invalid, use kubectl create --validate=warn ${AS_EXTRACT} -f on it`;

export const k8sExtractCommand = defineOperation({
  name: 'k8s extract',
  summary: 'Write Kubernetes objects as manifests, one file each',
  detail: [
    SELECTION_HELP,
    'The directory appears only when all its files are written. The CRDs and the retained PersistentVolumes that the objects need go into subfolders. Other cluster-wide objects that refer to them are named.',
    'If --missing-from names the directory of a member, each object has its last version from that WAL, also if it was created after the backup. --rev and --until keep the objects as they were at that point.',
    'With --apply-ready, manifests keep only the fields needed to create the object, objects that the cluster generates are skipped, and the commands for kubectl are printed. The last one gives the fields back to their managers, such as Helm. The output names the addresses, tokens, owners and statuses that do not come back.',
    'Exits with 3 if an object cannot be read in full, such as an encrypted Secret without --encryption-config; the other manifests are still written. Exits with 1 if there is nothing to write.',
  ],
  operands: { usage: '<file|dir> [kind] [name]', min: 1, max: 3, upstream: 'own' },
  flags: FLAGS,
  examples: [
    ['k8s extract backup.db -n shop -o shop --apply-ready', 'get a namespace back'],
    ['k8s extract backup.db secret db-credentials -n shop -o secret --apply-ready', 'get one secret back'],
    [
      'k8s extract yesterday.db --missing-from today.db -o missing --apply-ready',
      'get back all that is missing now',
    ],
    ['k8s extract backup.db deploy -o deployments', 'extract deployments unchanged, including status'],
  ],
  load: async () => (await import('./extract.ts')).k8sExtract,
  skipsDamage: true,
  text(result, call) {
    const text = extractText(result, call);
    return result.verdict === 'partial' ? { text, verdict: 'partial' } : text;
  },
  status: ({ verdict }) => STATUSES[verdict],
  async run(call, { perform, print }) {
    // The findings end before the report, which names the next steps.
    const damage = new DamageReport(call);
    const result = await perform({ onFinding: damage.sink });
    const { revision, deletions, unreadable } = result;
    if (deletions) writeError(describeNothing(revision, deletions, call.flags.selector));
    writeError(describeUnknownFields(result.unknownFields));
    const found = damage.finish([call.operands[0]!, call.flags['missing-from'] ?? []].flat());
    if (!deletions || chooseFormat(call) !== 'simple') print(result);
    for (const kind of new Set(unreadable.map((object) => object.kind)))
      writeError(hintLines(UNREADABLE_HINTS[kind]));
    const isUnsupported = unreadable.length > 0 && unreadable.every(({ kind }) => kind === 'unsupported');
    return isUnsupported && found !== 'damage' ? 'unsupported' : STATUSES[result.verdict];
  },
});

/** Writes objects as manifests. Read `verdict` before you use them. Throws `restore.target-exists`, and like `k8sGet`. */
export const k8sExtract = k8sExtractCommand.call;

function extractText(result: K8sExtractResult, { flags }: CommandCall<typeof FLAGS>): string {
  const { verdict, output, revision, fileCount, leftOut, unreadable, definitions, keptVolumes, referrers } =
    result;
  const { laterVersionCount } = result;
  const { deleted: isOnlyDeleted, 'missing-from': missingFrom } = flags;
  const written =
    fileCount === 0 ? 'no manifests' : `${plural(fileCount, 'manifest')} in ${escapeControls(output)}`;
  const filter =
    missingFrom === undefined ? '' : `, of the objects that ${escapeControls(missingFrom)} lacks`;
  const point = `${isOnlyDeleted ? 'deleted after' : 'as of'} revision ${revision}`;
  let text = `${verdict === 'partial' ? 'PARTIAL: ' : ''}${written}, ${point}${filter}\n`;
  if (laterVersionCount > 0)
    text += labeledLine(
      'newer',
      `${plural(laterVersionCount, 'manifest')}, as last written after that revision`,
    );
  for (const { key, reason } of unreadable) text += labeledLine('unreadable', `${key}: ${reason}`);
  for (const { reason, objectCount, firstKey } of leftOut)
    text += labeledLine('left out', `${nameFirst(firstKey, objectCount)}: ${reason}`);
  if (definitions.length > 0) text += dataLine('CRD', nameFirst(definitions[0]!, definitions.length));
  if (keptVolumes.length > 0) text += dataLine('PV', nameFirst(keptVolumes[0]!, keptVolumes.length));
  text += referrers.map((referrer, at) => dataLine(at === 0 ? 'related' : '', referrer)).join('');
  text += differenceLines(result.differences);
  const steps = flags['apply-ready'] ? planApplySteps(result) : [];
  text += steps.map(nextStepLines).join('');
  if (steps.length > 0 && fileCount > result.prerequisiteCount) text += stepLines(REFUSED_FILE_ADVICE);
  if (steps.length > 0 && !isOnlyDeleted && missingFrom === undefined)
    text += stepLines(
      `These steps do not roll back an object that still exists: it keeps its new fields, and a changed one conflicts, unless it has no manager. To skip such objects, extract with ${flagText('missing-from')} and a current backup. To roll them back, use k8s diff ${flagText('revert')} instead`,
    );
  if (result.referrersCommand === null) return text;
  return (
    text +
    stepLines('If the cluster also lacks the related objects, extract them too', result.referrersCommand)
  );
}

/** Number of objects that are named for each kind of difference. */
const DIFFERENCES_SHOWN = 3;

function differenceLines(differences: readonly LostPart[]): string {
  let text = '';
  for (const [part, consequence] of Object.entries(DIFFERENCE_TEXTS)) {
    const all = differences.filter((difference) => difference.part === part);
    if (all.length > 0) text += labeledLine(part, `${consequence}:`);
    for (const { key, oldValues } of all.slice(0, DIFFERENCES_SHOWN))
      text += dataLine('', `  ${key}${oldValues.length > 0 ? ` had ${oldValues.join(', ')}` : ''}`);
    if (all.length > DIFFERENCES_SHOWN)
      text += dataLine('', `  and ${all.length - DIFFERENCES_SHOWN} more, which -w json lists`);
  }
  return text;
}

const nameFirst = (first: string, count: number): string =>
  count > 1 ? `${first} and ${count - 1} more` : first;
