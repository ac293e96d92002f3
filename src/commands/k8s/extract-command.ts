/** The `k8s extract` command. */
import { plural } from '../../base/text/humanize.ts';
import { argument, sh, type ShellText, withOperands } from '../../base/text/shell.ts';
import { extractEntry, K8S_EXTRACT_FLAGS, readExtractOptions } from './extract-options.ts';
import type { ExtractOptions, ExtractReport, Unreadable } from './extract.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { writeError } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { choosePrinter } from '../../ui/print/printer.ts';
import { hintLines, labeledLine, stepLines } from '../../ui/print/text.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';
import { describeNothing, describeUnknownFields } from './absent-print.ts';

type ExtractCall = CommandCall<typeof K8S_EXTRACT_FLAGS>;

export const extract = defineCommand({
  name: 'k8s extract',
  summary: 'Write Kubernetes objects as manifests, one file each',
  detail:
    'The directory must be absent or empty, and appears only when all its files are written. File names sort in the order that kubectl apply -f needs. With --apply-ready, manifests keep only the fields needed to create the object, and objects that the cluster generates are skipped and reported. Exits with 3 if an object cannot be read in full, such as an encrypted Secret without --encryption-config; the other manifests are still written. Exits with 1 if there is nothing to write.',
  operands: { usage: '<file|dir> [kind]', min: 1, max: 2, isOneBackup: true, upstream: 'own' },
  flags: K8S_EXTRACT_FLAGS,
  examples: [
    ['k8s extract backup.db -n shop -o shop --apply-ready', 'extract a namespace for kubectl apply -f shop'],
    ['k8s extract backup.db deploy -o deployments', 'extract deployments unchanged, including status'],
  ],
  run,
});

async function run(call: ExtractCall): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const [path = '', kind] = call.operands;
  const damage = new DamageReport();
  const context = await call.context();
  const options = { ...readExtractOptions(path, call, damage.sink, context), kind };
  const { extractObjects } = await import('./extract.ts');
  const report = await extractObjects(path, options, context);
  const { fileCount, leftOut, unreadable } = report;
  const isEmpty = fileCount === 0 && leftOut.length === 0 && unreadable.length === 0;
  if (isEmpty) writeError(describeNothing(report, path, options));
  writeError(describeUnknownFields(report.unknownFields));
  const isIncomplete = damage.finish(path) !== 'good' || unreadable.length > 0;
  if (call.flags['write-out'] !== 'simple') print({ entries: [extractEntry(report, isIncomplete)] });
  else if (!isEmpty) writeVerdicts(call, extractText(report, { ...options, isIncomplete }));
  for (const cause of new Set(unreadable.map((object) => object.cause))) writeError(hintLines(HINTS[cause]));
  if (isIncomplete) return 'damage';
  return fileCount === 0 ? 'failed' : 'good';
}

const HINTS: Readonly<Record<Unreadable['cause'], string>> = {
  encrypted: 'extract to a new directory with --encryption-config and a file that has these keys',
  kms: '--encryption-config cannot read KMS objects; connect an API server to serve --snapshot',
  undecodable: '--rev selects an earlier version, and etcdkit k8s dump shows what is stored',
  'unknown-fields': 'use a newer etcdkit, or add the missing fields to the manifests',
};

function extractText(
  { directory, revision, fileCount, leftOut, unreadable, keptVolumes }: ExtractReport,
  { isIncomplete, isApplyReady, isOnlyDeleted, kind, namespace }: ExtractOptions & { isIncomplete: boolean },
): string {
  const written = fileCount === 0 ? 'no manifests' : `${plural(fileCount, 'manifest')} in ${directory}`;
  let text = `${isIncomplete ? 'PARTIAL: ' : ''}${written}, ${isOnlyDeleted ? 'deleted after' : 'as of'} revision ${revision}\n`;
  for (const { key, reason } of unreadable) text += labeledLine('unreadable', `${key}: ${reason}`);
  for (const { reason, count, first } of leftOut)
    text += labeledLine('left out', `${first}${count > 1 ? ` and ${count - 1} more` : ''}: ${reason}`);
  for (const volume of keptVolumes)
    text += stepLines(
      `Before a claim can have the volume ${volume} back`,
      sh`kubectl patch pv ${withOperands([volume], RELEASE)}`,
    );
  if (!isApplyReady || fileCount === 0) return text;
  const what = isIncomplete ? 'the objects of this incomplete result' : 'the objects';
  const command = (verb: string): ShellText => sh`kubectl ${argument(verb)} -f ${argument(directory)}`;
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
