/** The options of `k8s extract`, and its library function. */
import { argument, sh } from '../../base/text/shell.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { type FindingSink, UsageError } from '../../errors.ts';
import type { Context } from '../../context.ts';
import type { ExtractOptions, ExtractReport } from './extract.ts';
import { callLenient } from '../../ui/old-call.ts';
import { type FlagCall, type Flags, flagText } from '../../ui/flags.ts';
import { OBJECT_OPERANDS, objectsOptions } from './flags.ts';
import type { DamageOptions, OptionsOf } from '../../ui/options.ts';
import { type DocumentOf, documentOf, type ReportEntry } from '../../ui/report-entry.ts';
import { SHARED_FLAGS } from '../../ui/shared-flags.ts';

export const K8S_EXTRACT_FLAGS = {
  output: {
    kind: 'text',
    short: 'o',
    writes: 'plain',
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
  rev: SHARED_FLAGS.rev,
  until: SHARED_FLAGS.until,
  'encryption-config': SHARED_FLAGS['encryption-config'],
  'registry-prefix': SHARED_FLAGS['registry-prefix'],
  'wal-dir': SHARED_FLAGS['wal-dir'],
} as const satisfies Flags;

const FLAGS = { ...K8S_EXTRACT_FLAGS, ...OBJECT_OPERANDS };

/** The options of {@link k8sExtract}. */
export type K8sExtractOptions = OptionsOf<typeof FLAGS> & DamageOptions;

/** Writes objects as manifests. Read `complete` before you use them. Throws `restore.target-exists`, and like `k8sGet`. */
export function k8sExtract(input: string, options: K8sExtractOptions): Promise<K8sExtractResult> {
  return callLenient({ flags: FLAGS, inputs: [input], options }, async (call, context, sink) => {
    const { kind, name } = call.flags;
    const { extractObjects } = await import('./extract.ts');
    let isDamaged = false;
    const note: FindingSink = (finding) => {
      isDamaged ||= countsAsDamage(finding);
      sink(finding);
    };
    const report = await extractObjects(
      input,
      { ...readExtractOptions(input, call, note, context), kind, name },
      context,
    );
    return documentOf(extractEntry(report, isDamaged || report.unreadable.length > 0));
  });
}

export function readExtractOptions(
  input: string,
  call: FlagCall<typeof K8S_EXTRACT_FLAGS>,
  report: FindingSink,
  context: Context,
): ExtractOptions {
  const { flags } = call;
  if (flags.deleted && flags.rev === 0 && flags.until === undefined)
    throw new UsageError('usage', `${flagText('deleted')} needs ${flagText('rev')} or ${flagText('until')}`, {
      hint: `to find the revision: ${sh`etcdkit k8s deleted ${argument(input)}`}`,
    });
  return {
    ...objectsOptions(call, report, context),
    directory: flags.output,
    isApplyReady: flags['apply-ready'],
    isOnlyDeleted: flags.deleted,
  };
}

/** The report of {@link k8sExtract}, as `--json` prints it. */
export type K8sExtractResult = DocumentOf<ReturnType<typeof extractEntry>>;

export function extractEntry(report: ExtractReport, isIncomplete: boolean) {
  const { directory, revision, fileCount, leftOut, unreadable, keptVolumes } = report;
  const encrypted = unreadable.filter(({ cause }) => cause === 'encrypted' || cause === 'kms');
  const leftOutCount = leftOut.reduce((sum, { count }) => sum + count, 0);
  return [
    { json: 'output', field: 'Output', column: 'output', value: directory },
    { json: 'revision', field: 'Revision', column: 'revision', value: revision },
    { json: 'files', field: 'Files', column: 'files', value: fileCount },
    { json: 'leftOut', value: leftOut.map((part) => ({ ...part })) },
    { field: 'Left out', column: 'left out', value: leftOutCount },
    { json: 'complete', field: 'Complete', value: !isIncomplete && fileCount > 0 },
    { json: 'unreadable', value: unreadable.map((object) => ({ ...object })) },
    { field: 'Unreadable', column: 'unreadable', value: unreadable.length },
    { json: 'encryptedKeys', field: 'Encrypted keys', value: encrypted.map(({ key }) => key) },
    { json: 'unknownFields', field: 'Unknown fields', value: report.unknownFields },
    { json: 'keptVolumes', field: 'Kept volumes', value: keptVolumes },
  ] as const satisfies ReportEntry;
}
